// Steps that one node asks of the others' files. This release asks for two: whether a list of nodes could be written (`check`), and to store a
// new key (`learn`); the rest follows from the log. Nodes of feature level 4 or less lead a whole change by these steps.

import type { Static } from "typebox";
import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";
import type { Immutable } from "./type-equality.ts";

const closed = { additionalProperties: false } as const;

/** So many lists of before are remembered. */
const MAX_LISTS = 64;

/** One step of a change. Every node takes a step before the next one begins. */
export const settingsStepSchema = Type.Union([
  /** Nodes take part in one change at a time: `begin` comes before all other steps of a change, and `end` after them. */
  Type.Object(
    {
      what: Type.Literal("turn"),
      step: Type.Union([Type.Literal("begin"), Type.Literal("end")]),
      change: Type.String({ pattern: "^[0-9a-f-]{36}$" }),
    },
    closed,
  ),
  /** `check`: could this node take the list? `take`: it does, in its file and at once. */
  Type.Object(
    {
      what: Type.Literal("nodes"),
      step: Type.Union([Type.Literal("check"), Type.Literal("take")]),
      nodes: nodeListSchema,
    },
    closed,
  ),
  /** For a member that was away during a change and came back with a list of before: these are the fingerprints of such lists. */
  Type.Object(
    {
      what: Type.Literal("nodes"),
      step: Type.Literal("renew"),
      nodes: nodeListSchema,
      insteadOf: Type.Array(Type.String({ maxLength: 64 }), { maxItems: MAX_LISTS }),
    },
    closed,
  ),
  /**
   * `learn`: hear others that use this key; without `key`, the node has its file already. `use`: speak with it. `forget`: hear
   * nobody any more who uses another one. `drop`: not all have learned it, so forget it again.
   */
  Type.Object(
    {
      what: Type.Literal("key"),
      step: Type.Union([Type.Literal("learn"), Type.Literal("use"), Type.Literal("forget"), Type.Literal("drop")]),
      fingerprint: Type.String({ pattern: "^[0-9a-f]{12}$" }),
      key: Type.Optional(Type.String({ pattern: "^[0-9a-f]{64}$" })),
    },
    closed,
  ),
]);

export type SettingsStep = Immutable<Static<typeof settingsStepSchema>>;
