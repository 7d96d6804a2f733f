// Schema of the steps that one node requests on the other nodes' files. This release requests checks of a node list,
// and to `learn` a new key; the rest follows from the log.
// Nodes of feature level 4 or lower lead a whole change by these steps.

import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";
import { closed } from "../../model/values/schema.ts";
import type { Immutable } from "./type-equality.ts";

/** The number of earlier lists that a node remembers. */
const MAX_LISTS = 64;

/** Every node completes a step before the next one starts. */
export const settingsStepSchema = Type.Union([
  /** A lock for one change at a time: `begin` precedes its other steps, and `end` follows them. */
  closed({
    what: Type.Literal("turn"),
    step: Type.Union([Type.Literal("begin"), Type.Literal("end")]),
    change: Type.String({ pattern: "^[0-9a-f-]{36}$" }),
  }),
  /** `check` tests whether the node could adopt the list. `take` adopts it, in the file and at run time. */
  closed({
    what: Type.Literal("nodes"),
    step: Type.Union([Type.Literal("check"), Type.Literal("take")]),
    nodes: nodeListSchema,
  }),
  /** Tests whether the node could change to the addresses of this list. Since feature level 6. */
  closed({ what: Type.Literal("addresses"), nodes: nodeListSchema }),
  /** For a member that missed a change. It adopts the list if its own has one of the fingerprints in `insteadOf`. */
  closed({
    what: Type.Literal("nodes"),
    step: Type.Literal("renew"),
    nodes: nodeListSchema,
    insteadOf: Type.Array(Type.String({ maxLength: 64 }), { maxItems: MAX_LISTS }),
  }),
  /**
   * `learn`: accept this key; without `key`, the node already has its file. `use`: encrypt with it.
   * `forget`: reject all other keys. `drop`: roll back, because not every node has learned it.
   */
  closed({
    what: Type.Literal("key"),
    step: Type.Union([Type.Literal("learn"), Type.Literal("use"), Type.Literal("forget"), Type.Literal("drop")]),
    fingerprint: Type.String({ pattern: "^[0-9a-f]{12}$" }),
    key: Type.Optional(Type.String({ pattern: "^[0-9a-f]{64}$" })),
  }),
]);

export type SettingsStep = Immutable<Static<typeof settingsStepSchema>>;
