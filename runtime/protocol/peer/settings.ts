// Schema of the steps that a node asks the others to take on their configuration and key files. The rest of such a
// change follows from the replicated log.

import * as Type from "typebox";
import { nodeListSchema } from "../../model/node-list.ts";
import { quorumRulesSchema } from "../../model/records/quorum.ts";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";

export const arbiterSettingSchema = closed({
  plugin: Type.String({ maxLength: 1_024 }),
  parameters: Type.Record(Type.String(), Type.String({ maxLength: 65_536 })),
});

export const settingsStepSchema = Type.Union([
  /** Tests whether the node could adopt the list. */
  closed({ what: Type.Literal("nodes"), step: Type.Literal("check"), nodes: nodeListSchema }),
  /** Tests whether the node could change to the addresses of this list. */
  closed({ what: Type.Literal("addresses"), nodes: nodeListSchema }),
  /** Tests whether the node could write these rules and reach the arbiter, or writes them. */
  closed({
    what: Type.Literal("quorum"),
    step: Type.Enum(["check", "write"]),
    rules: quorumRulesSchema,
    arbiter: Type.Optional(arbiterSettingSchema),
  }),
  /** Accepts this key beside the current one. Without `key`, the node already has its file. */
  closed({
    what: Type.Literal("key"),
    step: Type.Literal("learn"),
    fingerprint: Type.String({ pattern: "^[0-9a-f]{12}$" }),
    key: Type.Optional(Type.String({ pattern: "^[0-9a-f]{64}$" })),
  }),
]);

export type SettingsStep = Infer<typeof settingsStepSchema>;
