// What a node had when it stopped and left services running, as a record of that node. services/controller/returning.ts writes and uses it.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import { KEPT_STATE, nodeRecord } from "./node-records.ts";

// An open object: a later release may add members.
const keptStateSchema = Type.Object({
  /** The one that has stopped. */
  incarnation: Type.Integer(),
  /** MACHINE.BOOT; empty where it is not known. */
  boot: Type.String(),
  services: Type.Array(Type.String()),
  /** The agent of each service, so that one that is deleted meanwhile can still be probed. */
  agents: Type.Optional(
    Type.Array(
      Type.Object({
        id: Type.String(),
        class: Type.String(),
        provider: Type.Optional(Type.String()),
        type: Type.String(),
      }),
    ),
  ),
  /** Transient attributes: name and value. */
  attributes: Type.Array(Type.Tuple([Type.String(), Type.String()])),
});

export type KeptState = Static<typeof keptStateSchema>;

const validator = Compile(keptStateSchema);

/** What cannot be read counts as absent. */
export function keptStateOf(cib: Element, nodeId: string): KeptState | undefined {
  const text = nodeRecord(cib, nodeId, KEPT_STATE);
  if (text === undefined) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return validator.Check(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
