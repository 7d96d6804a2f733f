// The result of the method `links`: for each configured node, what it hears of the others.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { heardSchema } from "../peer/links.ts";

export const linksSchema = closed({
  transport: Type.String(),
  nodes: Type.Array(
    closed({
      id: Type.Integer(),
      name: Type.String(),
      /** One for each link. */
      addresses: Type.Array(Type.String()),
      /** `absent`: not in this node's view. `older`: its release cannot tell. `silent`: it did not respond. */
      state: Type.Enum(["answered", "silent", "older", "absent"]),
      heard: Type.Optional(heardSchema),
    }),
  ),
});
