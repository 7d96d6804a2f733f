// Schemas of the control API's plugin methods.

import type { Static } from "typebox";
import * as Type from "typebox";
import { PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { closed } from "../../model/values/schema.ts";
import type { PluginDescription, PluginOffer, PluginProof, PluginVerification } from "../../plugin-host/contracts.ts";
import { MAX_BUNDLE_BYTES } from "../../plugin-host/contracts.ts";
import type { Proven, Same } from "../peer/type-equality.ts";

const texts = Type.Array(Type.String());

/** A discovered plugin, usable or not; see `PluginDescription`. */
const pluginSchema = closed({
  kind: Type.Enum([...PLUGIN_KINDS, "unknown"]),
  name: Type.String(),
  reference: Type.String(),
  summary: Type.String(),
  file: Type.String(),
  origin: Type.Enum(["bundled", "configured", "agreed", "installed"]),
  trust: Type.Enum(["in-process, trusted", "sandboxed", "not sandboxed", "full trust"]),
  api: Type.Optional(Type.Number()),
  verbs: texts,
  parameters: Type.Array(
    closed({
      name: Type.String(),
      description: Type.String(),
      type: Type.String(),
      required: Type.Boolean(),
      default: Type.Optional(Type.String()),
      limits: Type.Optional(Type.String()),
      renamedTo: Type.Optional(Type.String()),
      deprecated: Type.Optional(Type.String()),
    }),
  ),
  permissions: Type.Record(Type.String(), texts),
  timeouts: Type.Record(Type.String(), Type.String()),
  cloneMeta: Type.Optional(Type.Record(Type.String(), Type.String())),
  exclusive: Type.Optional(closed({ reason: Type.String(), unless: Type.Optional(Type.Record(Type.String(), texts)) })),
  reloadable: Type.Optional(texts),
  actions: Type.Optional(
    Type.Array(closed({ name: Type.String(), summary: Type.String(), warning: Type.Optional(Type.String()) })),
  ),
  problem: Type.Optional(closed({ code: Type.String(), text: Type.String() })),
});
export const plugins = closed({ plugins: Type.Array(pluginSchema) });

/** Room for the largest bundle in base64. */
export const bundleBytes = Type.String({
  maxLength: Math.ceil(MAX_BUNDLE_BYTES / 3) * 4,
  pattern: "^[A-Za-z0-9+/]*={0,2}$",
});
export const signature = Type.String({ pattern: "^[A-Za-z0-9+/]{86}==$" });

export const offerSchema = closed({
  sha512: Type.String(),
  plugin: pluginSchema,
  signature: closed({
    signers: texts,
    text: Type.String(),
    problem: Type.Optional(Type.String()),
    policy: Type.Union([Type.Literal("require"), Type.Literal("warn"), Type.Literal("off")]),
  }),
});

export const verificationSchema = closed({
  kind: Type.String(),
  name: Type.String(),
  sha512: Type.String(),
  good: Type.Boolean(),
  findings: Type.Array(
    closed({
      what: Type.Union([
        Type.Literal("bytes"),
        Type.Literal("manifest"),
        Type.Literal("approval"),
        Type.Literal("signature"),
        Type.Literal("process"),
      ]),
      good: Type.Boolean(),
      text: Type.String(),
    }),
  ),
});

export const proofSchema = closed({
  good: Type.Boolean(),
  text: Type.String(),
  comparisons: Type.Array(
    closed({
      subject: Type.String(),
      verb: Type.String(),
      present: Type.String(),
      candidate: Type.String(),
      agree: Type.Boolean(),
      reason: Type.Optional(Type.String()),
    }),
  ),
});

/** Another node's trial result. An `absent` node is not a member now, and runs its own trial when it joins. */
export const nodeProofSchema = closed({
  node: Type.String(),
  state: Type.Union([Type.Literal("proven"), Type.Literal("refused"), Type.Literal("silent"), Type.Literal("absent")]),
  text: Type.String(),
});

/** Compile-time proof that the schemas match the types. */
export type PluginProofs = [
  Proven<Same<Static<typeof pluginSchema>, PluginDescription>>,
  Proven<Same<Static<typeof offerSchema>, PluginOffer>>,
  Proven<Same<Static<typeof verificationSchema>, PluginVerification>>,
  Proven<Same<Static<typeof proofSchema>, PluginProof>>,
];
