// The query of the view "What if".

import * as Type from "typebox";
import { defineQuery } from "./query.ts";

/** Runs the scheduler for each node and reads real fence devices, so a view must not repeat it on each change. */
export const whatIf = defineQuery(Type.Object({}, { additionalProperties: false }), (cluster) =>
  cluster.diagnostics.whatIf(),
);
