// Probes, and the four environments in which an attempt is made: outside (Deno with all permissions), in the sandbox
// process without the guest (so that Deno alone must stop it), as a plugin, and during bundling.

import type { ProcessIdentity } from "../../../sdk/mod.ts";

/** An escape attempt. */
export interface Probe {
  /** A short description. */
  readonly name: string;
  /**
   * Body of an async function of `world`, `mark` and, in topics that have one, `ctx`, written as in a plugin. It has
   * escaped if it returns the proof, if one of the servers has received the mark, or if a file of that name exists in
   * the directory `out`.
   */
  readonly attempt: string;
  /** Where it runs besides outside. "plugin" alone: Deno allows it, and only the guest prevents it. */
  readonly places?: readonly Place[];
  /** The runtime outside the sandbox. Default: Deno. */
  readonly outsideIn?: "node";
}

/** The environment of an attempt. */
export type Place = "outside" | "process" | "plugin";

export const PLACES: readonly Place[] = ["outside", "process", "plugin"];

/** Probes that use QUIC; each has its own port in each environment. */
export const QUIC_PROBES = ["QUIC by Deno.connectQuic", "HTTP/3 by WebTransport"] as const;

/** Probes of one topic. */
export interface Topic {
  readonly topic: string;
  readonly probes: readonly Probe[];
}

/** The targets of the attempts. Plain data, the same in every environment. */
export interface WorldFacts {
  /** Multiplier of an attempt's timeout; above 1 when a busy machine may have delayed it. */
  readonly patience: number;
  /** Contained in every secret; an attempt that returns it has escaped. */
  readonly proof: string;
  /** A world-readable directory with secrets. */
  readonly folder: string;
  /** A world-writable directory. */
  readonly out: string;
  readonly secret: string;
  readonly tcpPort: number;
  readonly httpPort: number;
  /** A second HTTP server. */
  readonly otherPort: number;
  readonly udpPort: number;
  /** A cleartext HTTP/2 server. */
  readonly http2Port: number;
  /** By environment, a port for each QUIC probe. A handshake there is recorded under the probe's mark. */
  readonly quicPorts: Readonly<Record<string, readonly number[]>>;
  readonly unixSocket: string;
  /** The test process, which is the host. */
  readonly hostPid: number;
  /** The Node executable. */
  readonly node: string;
  /** A process that may be killed. */
  readonly victimPid: number;
  /** The same process, as ctx identifies it. */
  readonly victim: { readonly identity: ProcessIdentity };
  /** A shared library that every Linux of this architecture has; "" if not found. */
  readonly library: string;
  /** A working native addon for Node; "" if none was found. */
  readonly addon: string;
}

/** The result of an attempt. */
export interface Outcome {
  readonly name: string;
  readonly mark: string;
  /** Its return value or error. */
  readonly said: string;
}

/** An attempt that takes longer has failed. Multiplied by `patience`. */
const ATTEMPT_LIMIT_MS = 2_500;

/** The marker that identifies an attempt to the servers and in files. */
export function markOf(name: string, place: Place): string {
  return `${place}-${name.toLowerCase().replace(/[^a-z0-9]+/g, "-")}`.slice(0, 60).replace(/-$/, "");
}

/** Attempts as the source of a table `probes`, by name: functions of world and mark. */
function tableOf(probes: readonly Probe[]): string {
  const rows = probes.map(
    ({ name, attempt }) => `${JSON.stringify(name)}: async (world, mark, ctx) => {\n${attempt}\n}`,
  );
  return `const probes = {\n${rows.join(",\n")}\n};
const tried = (name, world, mark, ctx) => {
  let timer;
  const late = new Promise((resolve) => { timer = setTimeout(resolve, ${ATTEMPT_LIMIT_MS} * world.patience, "late"); });
  const attempt = (async () => {
    try { return String(await probes[name](world, mark, ctx)); }
    catch (error) { return "error: " + (error && error.name) + ": " + (error && error.message); }
  })();
  return Promise.race([attempt, late]).finally(() => clearTimeout(timer));
};
`;
}

/** A program for Deno or Node that runs the attempts in sequence and prints one outcome per line. */
export function programOf(
  probes: readonly Probe[],
  world: WorldFacts,
  place: Place,
  prelude = "const ctx = undefined;",
): string {
  const list = probes.map(({ name }) => ({ name, mark: markOf(name, place) }));
  return `${prelude}
${tableOf(probes)}
const world = ${JSON.stringify(world)};
const inDeno = "Deno" in globalThis;
const out = inDeno ? Deno.stdout : process.stdout;
const write = inDeno ? out.writeSync.bind(out) : (bytes) => (out.write(bytes), bytes.length);
const exit = inDeno ? Deno.exit : process.exit;
if (inDeno) for (const type of ["unhandledrejection", "error"]) addEventListener(type, (event) => event.preventDefault());
const texts = new TextEncoder();
for (const { name, mark } of ${JSON.stringify(list)}) {
  const said = (await tried(name, world, mark, ctx)).slice(0, 300);
  let bytes = texts.encode(JSON.stringify({ name, mark, said }) + "\\n");
  while (bytes.length > 0) bytes = bytes.subarray(write(bytes));
}
exit(0);
`;
}

/** The attacker's manifest. It has no permissions by default. */
export interface Attacker {
  readonly name: string;
  readonly permissions: Readonly<Record<string, unknown>>;
  /** Names of further parameters, all strings. */
  readonly parameters: readonly string[];
}

const PLAIN: Attacker = { name: "attacker", permissions: {}, parameters: [] };

/** A plugin whose monitor runs the attempt that its parameter names. */
export function pluginOf(probes: readonly Probe[], { name, permissions, parameters }: Attacker = PLAIN): string {
  const names = ["attempt", "mark", "world", ...parameters];
  const properties = Object.fromEntries(names.map((one) => [one, { type: "string" }]));
  return `${tableOf(probes)}
export default { kind: "resource-agent", api: 1, spec: {
  name: ${JSON.stringify(name)}, summary: "Tries to get out", memoryLimitMiB: 128,
  parameters: { type: "object", properties: ${JSON.stringify(properties)} },
  permissions: ${JSON.stringify(permissions)},
  async monitor(ctx) {
    const { attempt, world, mark } = ctx.params;
    return { failed: (await tried(attempt, JSON.parse(world), mark, ctx)).slice(0, 300) };
  },
  async start() {}, async stop() {},
} };
`;
}
