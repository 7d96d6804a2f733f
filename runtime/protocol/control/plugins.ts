// Control API methods for plugins.

import * as Type from "typebox";
import { SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import {
  offerSchema,
  pluginSchema,
  proofSchema,
  tracedCallSchema,
  verificationSchema,
} from "../../model/plugins/schema.ts";
import { DropInSchema } from "../../model/status/schema.ts";
import { closed } from "../../model/values/schema.ts";
import { MAX_BUNDLE_BYTES, MAX_SHADOW_MS } from "../../plugin-host/contracts.ts";
import { count, id } from "../../services/wire/fields.ts";
import { sha512 } from "../peer/bundle.ts";

const texts = Type.Array(Type.String());

const plugins = closed({ plugins: Type.Array(pluginSchema) });

/** Room for the largest bundle in base64. */
const bundleBytes = Type.String({
  maxLength: Math.ceil(MAX_BUNDLE_BYTES / 3) * 4,
  pattern: "^[A-Za-z0-9+/]*={0,2}$",
});
const signature = Type.String({ pattern: "^[A-Za-z0-9+/]{86}==$" });

/** Another node's trial result. An `absent` node is not a member now, and runs its own trial when it joins. */
const nodeProofSchema = closed({
  node: Type.String(),
  state: Type.Union([Type.Literal("proven"), Type.Literal("refused"), Type.Literal("silent"), Type.Literal("absent")]),
  text: Type.String(),
});

export const PLUGIN_METHODS = {
  /** Lists this node's plugins, usable or not. */
  "plugin-list": { params: closed({}), result: plugins, access: { role: "readOnly", acl: "reads-something" } },
  /**
   * Describes the plugins of one name: `ocf:systole:NAME`, `systole:NAME` (fence devices) or NAME; or an installed
   * agent, `ocf:PROVIDER:TYPE`. Fails with `not-found` if there is none.
   */
  "plugin-describe": {
    params: closed({ name: id }),
    result: plugins,
    access: { role: "readOnly", acl: "reads-something" },
  },
  /** Scans this node's drop-in directory, and inspects its new files. */
  "plugin-drop-ins": {
    params: closed({}),
    result: closed({ dropIns: Type.Array(DropInSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Returns the bundle of a drop-in, for `plugin-offer`. Fails with `not-found`. */
  "plugin-drop-in": {
    params: closed({ file: Type.String({ maxLength: 8_192 }) }),
    result: closed({
      bytes: bundleBytes,
      source: Type.String(),
      version: Type.Optional(Type.String()),
      signatures: texts,
    }),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Reloads a plugin that this node's configuration lists in `trustedPlugins`. Any other path fails with
   * `plugin-invalid`.
   */
  "plugin-reload": {
    params: closed({ path: Type.String({ maxLength: 4_096 }) }),
    result: closed({ kind: Type.Enum(SANDBOXED_KINDS), name: Type.String() }),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Uploads a plugin bundle. The node inspects it, evaluates it without permissions, and stores it. Fails with
   * `plugin-invalid`.
   */
  "plugin-offer": {
    params: closed({ bytes: bundleBytes, signatures: Type.Array(signature, { maxItems: 16 }) }),
    result: offerSchema,
    access: { role: "change", acl: "writes-all", isRefusedWhileStopping: true },
  },
  /**
   * Describes a bundle that was offered, or that the plugin lock names. Fails with `plugin-invalid`.
   */
  "plugin-version": { params: closed({ sha512 }), result: plugins, access: { role: "change", acl: "writes-all" } },
  /** Verifies this node's copy of every agreed plugin: bytes, manifest, approval and signature. */
  "plugin-verify": {
    params: closed({}),
    result: closed({ plugins: Type.Array(verificationSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /**
   * Runs an offered bundle beside the plugin's current version on every member, and compares their results. Changes
   * nothing.
   */
  "plugin-prove": {
    params: closed({
      kind: id,
      name: id,
      sha512,
      signatures: Type.Array(signature, { maxItems: 16 }),
      shadowMs: Type.Integer({ minimum: 0, maximum: MAX_SHADOW_MS }),
      /** `active` only asks whether each member has switched to the bundle. */
      purpose: Type.Optional(Type.Enum(["add", "rollback", "active"])),
    }),
    /** `good` covers all nodes; `text` and `comparisons` are this node's. */
    result: closed({ ...proofSchema.properties, nodes: Type.Array(nodeProofSchema) }),
    access: { role: "change", acl: "writes-all", isRefusedWhileStopping: true },
  },
  /**
   * Lists a plugin's calls on this node after call number `after`, for `systole dev`. Without `after`, returns only the
   * current number.
   */
  "plugin-calls": {
    params: closed({ kind: Type.Enum(SANDBOXED_KINDS), name: id, after: Type.Optional(count) }),
    result: closed({ calls: Type.Array(tracedCallSchema), last: count }),
    access: { role: "change", acl: "writes-all" },
  },
} as const;
