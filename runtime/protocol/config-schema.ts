// Schemas of the configuration files of members and of remote nodes.

import type { Static } from "typebox";
import * as Type from "typebox";
import { NAME, NAME_RULE, nodeListSchema } from "../model/node-list.ts";
import { closed } from "../model/values/schema.ts";

const MAX_TRUSTED_KEYS = 64;

const VARIABLE_NAME = "^[A-Za-z_][A-Za-z0-9_]*$";
/** A zero byte would end the variable. */
const VARIABLE_VALUE = "^[^\\x00]*$";

/** What each pattern demands, phrased to follow the key. */
export const PATTERN_RULES: ReadonlyMap<string, string> = new Map([
  [NAME, `is not a valid name (${NAME_RULE})`],
  [VARIABLE_NAME, 'has an invalid name of a variable (letters, digits and "_", with no digit first)'],
  [VARIABLE_VALUE, "contains a zero byte"],
]);

const name = Type.String({ pattern: NAME });
const path = Type.String({ minLength: 1, maxLength: 4096 });
const flag = Type.Optional(Type.Boolean());

export const configSchema = closed({
  cluster: name,
  node: name,
  nodes: nodeListSchema,
  keyFile: path,
  stateDirectory: path,
  socket: Type.Optional(path),
  transport: Type.Optional(closed({ name, parameters: Type.Optional(Type.Record(Type.String(), Type.Unknown())) })),
  heartbeatIntervalMs: Type.Optional(Type.Integer({ minimum: 5, maximum: 60_000 })),
  detectionTimeoutMs: Type.Optional(Type.Integer({ minimum: 50, maximum: 300_000 })),
  mainSilenceMs: Type.Optional(Type.Integer({ minimum: 200, maximum: 300_000 })),
  persistTimeoutMs: Type.Optional(Type.Integer({ minimum: 100, maximum: 300_000 })),
  quorum: Type.Optional(
    closed({
      expectedVotes: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_000 })),
      twoNode: flag,
      waitForAll: flag,
      autoTieBreaker: flag,
      acceptLoss: flag,
      arbiter: Type.Optional(
        closed({
          plugin: name,
          parameters: Type.Optional(Type.Record(Type.String(), Type.String({ maxLength: 65_536 }))),
        }),
      ),
    }),
  ),
  gatherMonitors: flag,
  plugins: Type.Optional(Type.Array(path, { maxItems: 256 })),
  trustedPlugins: Type.Optional(Type.Array(path, { maxItems: 256 })),
  dropInDirectory: Type.Optional(path),
  alertFolders: Type.Optional(Type.Array(path, { maxItems: 64 })),
  fenceFolders: Type.Optional(Type.Array(path, { maxItems: 64 })),
  agentFolders: Type.Optional(Type.Array(path, { maxItems: 64 })),
  agentEnvironment: Type.Optional(
    Type.Record(Type.String(), Type.String({ pattern: VARIABLE_VALUE }), {
      propertyNames: { pattern: VARIABLE_NAME },
    }),
  ),
  watchdog: Type.Optional(
    closed({
      device: Type.Optional(path),
      timeoutMs: Type.Optional(Type.Integer({ minimum: 1_000, maximum: 60_000 })),
    }),
  ),
  audit: Type.Optional(path),
  realTimePriority: flag,
  warnWithoutPriority: flag,
  access: Type.Optional(
    closed({
      readOnly: Type.Optional(name),
      /** @deprecated Use `readOnly`, which wins if both are given. */
      look: Type.Optional(name),
      change: Type.Optional(name),
    }),
  ),
  sandbox: Type.Optional(
    closed({
      requireSandbox: flag,
      bubblewrap: flag,
      /** @deprecated Use `bubblewrap`, which wins if both are given. */
      wall: flag,
      uid: Type.Optional(Type.Integer({ minimum: 1, maximum: 4_294_967_294 })),
    }),
  ),
  pluginSignatures: Type.Optional(
    closed({
      policy: Type.Union([Type.Literal("require"), Type.Literal("warn"), Type.Literal("off")]),
      keys: Type.Optional(Type.Array(path, { maxItems: MAX_TRUSTED_KEYS })),
    }),
  ),
  metrics: Type.Optional(
    closed({ address: Type.String({ minLength: 1 }), port: Type.Integer({ minimum: 1, maximum: 65_535 }) }),
  ),
  log: Type.Optional(
    closed({
      level: Type.Optional(
        Type.Union([Type.Literal("debug"), Type.Literal("info"), Type.Literal("warn"), Type.Literal("error")]),
      ),
      format: Type.Optional(Type.Union([Type.Literal("json"), Type.Literal("human")])),
      file: Type.Optional(path),
    }),
  ),
});

export type ConfigFile = Static<typeof configSchema>;

/** The keys that mean the same on a remote node. */
const machineSchema = Type.Pick(configSchema, [
  "cluster",
  "keyFile",
  "stateDirectory",
  "socket",
  "plugins",
  "trustedPlugins",
  "agentFolders",
  "agentEnvironment",
  "watchdog",
  "audit",
  "realTimePriority",
  "warnWithoutPriority",
  "sandbox",
  "pluginSignatures",
  "log",
]);

export type MachineFile = Static<typeof machineSchema>;

export const remoteConfigSchema = closed({
  ...machineSchema.properties,
  node: name,
  listen: Type.Optional(
    closed({
      address: Type.Optional(Type.String({ minLength: 1 })),
      port: Type.Optional(Type.Integer({ minimum: 1, maximum: 65_535 })),
    }),
  ),
});

export type RemoteConfigFile = Static<typeof remoteConfigSchema>;
