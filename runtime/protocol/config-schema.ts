// Schemas of the configuration files of members and of remote nodes.

import type { Static } from "typebox";
import * as Type from "typebox";
import { NAME, nodeListSchema } from "../model/node-list.ts";

const MAX_TRUSTED_KEYS = 64;

const VARIABLE_NAME = "^[A-Za-z_][A-Za-z0-9_]*$";
/** A zero byte would end the variable. */
const VARIABLE_VALUE = "^[^\\x00]*$";

const closed = { additionalProperties: false } as const;
const name = Type.String({ pattern: NAME });
const path = Type.String({ minLength: 1, maxLength: 4096 });
const flag = Type.Optional(Type.Boolean());

export const configSchema = Type.Object(
  {
    cluster: name,
    node: name,
    nodes: nodeListSchema,
    keyFile: path,
    stateDirectory: path,
    socket: Type.Optional(path),
    transport: Type.Optional(
      Type.Object({ name, parameters: Type.Optional(Type.Record(Type.String(), Type.Unknown())) }, closed),
    ),
    heartbeatIntervalMs: Type.Optional(Type.Integer({ minimum: 5, maximum: 60_000 })),
    detectionTimeoutMs: Type.Optional(Type.Integer({ minimum: 50, maximum: 300_000 })),
    mainSilenceMs: Type.Optional(Type.Integer({ minimum: 200, maximum: 300_000 })),
    persistTimeoutMs: Type.Optional(Type.Integer({ minimum: 100, maximum: 300_000 })),
    quorum: Type.Optional(
      Type.Object(
        {
          expectedVotes: Type.Optional(Type.Integer({ minimum: 1, maximum: 10_000 })),
          twoNode: flag,
          waitForAll: flag,
          autoTieBreaker: flag,
          acceptLoss: flag,
          arbiter: Type.Optional(
            Type.Object(
              {
                plugin: name,
                parameters: Type.Optional(Type.Record(Type.String(), Type.String({ maxLength: 65_536 }))),
              },
              closed,
            ),
          ),
        },
        closed,
      ),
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
      Type.Object(
        { device: Type.Optional(path), timeoutMs: Type.Optional(Type.Integer({ minimum: 1_000, maximum: 60_000 })) },
        closed,
      ),
    ),
    audit: Type.Optional(path),
    realTimePriority: flag,
    warnWithoutPriority: flag,
    access: Type.Optional(
      Type.Object(
        {
          readOnly: Type.Optional(name),
          /** @deprecated Use `readOnly`, which wins if both are given. */
          look: Type.Optional(name),
          change: Type.Optional(name),
        },
        closed,
      ),
    ),
    sandbox: Type.Optional(
      Type.Object(
        {
          requireSandbox: flag,
          bubblewrap: flag,
          /** @deprecated Use `bubblewrap`, which wins if both are given. */
          wall: flag,
          uid: Type.Optional(Type.Integer({ minimum: 1, maximum: 4_294_967_294 })),
        },
        closed,
      ),
    ),
    pluginSignatures: Type.Optional(
      Type.Object(
        {
          policy: Type.Union([Type.Literal("require"), Type.Literal("warn"), Type.Literal("off")]),
          keys: Type.Optional(Type.Array(path, { maxItems: MAX_TRUSTED_KEYS })),
        },
        closed,
      ),
    ),
    metrics: Type.Optional(
      Type.Object(
        { address: Type.String({ minLength: 1 }), port: Type.Integer({ minimum: 1, maximum: 65_535 }) },
        closed,
      ),
    ),
    log: Type.Optional(
      Type.Object(
        {
          level: Type.Optional(
            Type.Union([Type.Literal("debug"), Type.Literal("info"), Type.Literal("warn"), Type.Literal("error")]),
          ),
          format: Type.Optional(Type.Union([Type.Literal("json"), Type.Literal("human")])),
          file: Type.Optional(path),
        },
        closed,
      ),
    ),
  },
  closed,
);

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

export const remoteConfigSchema = Type.Object(
  {
    ...machineSchema.properties,
    node: name,
    listen: Type.Optional(
      Type.Object(
        {
          address: Type.Optional(Type.String({ minLength: 1 })),
          port: Type.Optional(Type.Integer({ minimum: 1, maximum: 65_535 })),
        },
        closed,
      ),
    ),
  },
  closed,
);

export type RemoteConfigFile = Static<typeof remoteConfigSchema>;
