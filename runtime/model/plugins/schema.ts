// The schemas of what a node reports about plugins: their descriptions, the check of a bundle before it enters the lock
// (an offer) and afterwards (a verification), the test of a new version (a proof), and traced calls. The lock is the
// cluster's list of plugins (records/plugin-lock.ts). The plugin host imports only the types.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Traits } from "../../../sdk/agent-traits.ts";
import { PLUGIN_KINDS } from "../plugin-kinds.ts";
import { closed, type Immutable } from "../values/schema.ts";

const texts = Type.Array(Type.String());
const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

const parameterSchema = closed({
  name: Type.String(),
  description: Type.String(),
  /** string, integer, number, boolean, duration, words, secret, or the allowed values joined by `|`. */
  type: Type.String(),
  required: Type.Boolean(),
  /** As it would be written in the CIB. */
  default: Type.Optional(Type.String()),
  /** The restrictions of its value, such as `minimum 1, maximum 65535`. */
  limits: Type.Optional(Type.String()),
  /** The current name, if `name` is a former one. */
  renamedTo: Type.Optional(Type.String()),
  /** What to do instead of using it. */
  deprecated: Type.Optional(Type.String()),
});
export type ParameterDescription = Immutable<Static<typeof parameterSchema>>;

/**
 * The traits of a plugin, as documented in the SDK. Unknown members are allowed, because a later release may record
 * more.
 */
export const traitsSchema = Type.Object({
  stateless: Type.Optional(Type.Boolean()),
  passive: Type.Optional(Type.Boolean()),
  singlePrimary: Type.Optional(Type.Boolean()),
  supplies: Type.Optional(Type.Enum(["address", "device", "mount", "service"])),
  addressParameter: Type.Optional(Type.String()),
  interfaceParameter: Type.Optional(Type.String()),
  diskParameter: Type.Optional(Type.String()),
  mountParameter: Type.Optional(Type.String()),
  unitParameter: Type.Optional(Type.String()),
  packagedUnits: Type.Optional(Type.String()),
  containerParameter: Type.Optional(Type.String()),
  pingParameter: Type.Optional(Type.String()),
  siteDefaultsParameter: Type.Optional(Type.String()),
  switchTime: Type.Optional(Type.String()),
  failsWith: Type.Optional(Type.Enum(["nothing", "power", "host", "zone"])),
} satisfies Record<keyof Traits, Type.TSchema>);

/** Traits, with what is needed to read the parameters that they name. */
export const knownTraitsSchema = Type.Object({
  ...traitsSchema.properties,
  defaults: Type.Optional(Type.Record(Type.String(), Type.String())),
  /** Current names, by former name. */
  renames: Type.Optional(Type.Record(Type.String(), Type.String())),
});
export type KnownTraits = Immutable<Static<typeof knownTraitsSchema>>;

/** A discovered plugin, usable or not. */
export const pluginSchema = closed({
  kind: Type.Enum([...PLUGIN_KINDS, "unknown"]),
  name: Type.String(),
  /** `ocf:systole:dummy`, `stonith:systole:dummy`, `systole:webhook`, or a transport's name. */
  reference: Type.String(),
  summary: Type.String(),
  file: Type.String(),
  /**
   * bundled: with the release; configured: in this node's configuration; agreed: in the cluster's lock; installed: an
   * OCF or fence agent.
   */
  origin: Type.Enum(["bundled", "configured", "agreed", "installed"]),
  /**
   * The plugin's isolation. Transports run inside the node. Others have their own process: Deno without permissions, or
   * unconfined Node.js where there is no Deno. Full trust, which only the node's configuration file grants, gives all
   * of Node.js and the node's privileges.
   */
  trust: Type.Enum(["in-process, trusted", "sandboxed", "not sandboxed", "full trust"]),
  api: Type.Optional(Type.Number()),
  verbs: texts,
  parameters: Type.Array(parameterSchema),
  permissions: Type.Record(Type.String(), texts),
  timeouts: Type.Record(Type.String(), Type.String()),
  cloneMeta: Type.Optional(Type.Record(Type.String(), Type.String())),
  exclusive: Type.Optional(closed({ reason: Type.String(), unless: Type.Optional(Type.Record(Type.String(), texts)) })),
  /** The parameters that change without a restart. Absent if the agent can reload nothing. */
  reloadable: Type.Optional(texts),
  /** Sorted by name. */
  actions: Type.Optional(
    Type.Array(closed({ name: Type.String(), summary: Type.String(), warning: Type.Optional(Type.String()) })),
  ),
  traits: Type.Optional(traitsSchema),
  /** About members of its definition that have no effect, and about the lax version that it would replace. */
  warnings: Type.Optional(texts),
  /** Why it cannot be used, if so. */
  problem: Type.Optional(closed({ code: Type.String(), text: Type.String() })),
});
export type PluginDescription = Immutable<Static<typeof pluginSchema>>;
export type Trust = PluginDescription["trust"];

/** This node's description of a bundle that is proposed for the lock. */
export const offerSchema = closed({
  sha512: Type.String(),
  plugin: pluginSchema,
  signature: closed({
    /** Fingerprints of the trusted keys that signed it. */
    signers: texts,
    text: Type.String(),
    /** Why it is refused (policy require) or warned about (policy warn). */
    problem: Type.Optional(Type.String()),
    policy: Type.Enum(["require", "warn", "off"]),
  }),
});
export type PluginOffer = Immutable<Static<typeof offerSchema>>;

export const verificationSchema = closed({
  kind: Type.String(),
  name: Type.String(),
  sha512: Type.String(),
  good: Type.Boolean(),
  /** The result of each check. */
  findings: Type.Array(
    closed({
      what: Type.Enum(["bytes", "manifest", "approval", "signature", "process"]),
      good: Type.Boolean(),
      text: Type.String(),
    }),
  ),
});
export type PluginVerification = Immutable<Static<typeof verificationSchema>>;
export type PluginFinding = PluginVerification["findings"][number];

/** The same check, made by the current and by the new version of a plugin. */
const comparisonSchema = closed({
  /** Id of the resource or device; `NODE through DEVICE` for a power reading. */
  subject: Type.String(),
  verb: Type.String(),
  /** Each version's result: running, stopped, failed, on, off, unknown, error. */
  present: Type.String(),
  candidate: Type.String(),
  agree: Type.Boolean(),
  reason: Type.Optional(Type.String()),
});
export type ProbeComparison = Immutable<Static<typeof comparisonSchema>>;

/** The result of testing a new version. */
export const proofSchema = closed({
  good: Type.Boolean(),
  /** One sentence. */
  text: Type.String(),
  comparisons: Type.Array(comparisonSchema),
});
export type PluginProof = Immutable<Static<typeof proofSchema>>;

/** One capability call, formatted as source code. */
const capabilityCallSchema = closed({
  text: Type.String(),
  tookMs: Type.Number({ minimum: 0 }),
  result: Type.Optional(Type.String()),
  failure: Type.Optional(closed({ denied: Type.Boolean(), text: Type.String() })),
});
export type TracedCapabilityCall = Immutable<Static<typeof capabilityCallSchema>>;

/** A line that the plugin has logged, or written to `console`. */
const logLineSchema = closed({
  level: Type.Enum(["debug", "info", "warn", "error"]),
  text: Type.String(),
  /** The number of capability calls before it. */
  afterDeeds: count,
});
export type TracedLogLine = Immutable<Static<typeof logLineSchema>>;

/** One call of a plugin, for `systole dev`. */
export const tracedCallSchema = closed({
  subject: Type.String(),
  verb: Type.String(),
  tookMs: Type.Number({ minimum: 0 }),
  /** The number of omitted capability calls. */
  more: count,
  /** `running`, `done`, `error`, ... */
  outcome: Type.String(),
  reason: Type.Optional(Type.String()),
  good: Type.Boolean(),
  /** The calls that the plugin made through its capabilities, such as running a program. */
  deeds: Type.Array(capabilityCallSchema),
  /** Absent if it is empty. */
  log: Type.Optional(Type.Array(logLineSchema)),
});
export type TracedCall = Immutable<Static<typeof tracedCallSchema>>;
