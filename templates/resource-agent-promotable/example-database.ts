// A service with one primary and several replicas, here Redis. Replace the commands by those of your service.
//
// Every instance starts as a replica. The cluster promotes the one with the highest score, and notifies the others, which then follow it.
// Replication is asynchronous: a failover can lose the last writes.

import {
  AgentError,
  type Context,
  defineResourceAgent,
  pollUntil,
  Secret,
  type Static,
  Type,
  Words,
} from "systole/sdk";

const parameters = Type.Object({
  addresses: Words("Where the server of each node listens, such as n1=10.0.0.1:6379 n2=10.0.0.2:6379"),
  directory: Type.String({ description: "An existing directory for this resource's data", pattern: "^/[\\w./-]+$" }),
  password: Secret("Password of clients and replicas"),
});

const permissions = {
  daemon: ["redis-server {directory}/{node}.conf"],
  run: [
    "redis-cli -e -s {directory}/{node}.sock INFO replication",
    "redis-cli -e -s {directory}/{node}.sock REPLICAOF * *",
  ],
  write: ["{directory}/{node}.conf"],
  promotionScore: true,
  cluster: true,
  record: true,
} as const;

type Ctx = Context<Static<typeof parameters>, typeof permissions>;
type Address = readonly [host: string, port: string];

/** An instance without a score is never promoted. */
const SCORE = { primary: 1000, synchronized: 100, lastPrimary: 10 };
/** Nothing listens on port 0: a replica of it refuses writes, and keeps its data. */
const NO_PRIMARY: Address = ["127.0.0.1", "0"];
const POLL_MS = 200;

function addressOf({ params }: Ctx, node: string): Address {
  const entry = params.addresses.find((one) => one.startsWith(`${node}=`)) ?? "";
  const [, host, port] = /=([\w.-]+):(\d+)$/.exec(entry) ?? [];
  if (host !== undefined && port !== undefined) return [host, port];
  throw new AgentError("not-configured", `The parameter addresses has no entry ${node}=HOST:PORT. Add it.`);
}

function redis({ $, node, params }: Ctx, ...command: string[]) {
  // Other users can read the arguments of a process, so the password goes into the environment.
  const options = { env: { REDISCLI_AUTH: params.password }, timeout: 5_000 };
  return $(options)`redis-cli -e -s ${`${params.directory}/${node}.sock`} ${command}`;
}

function configuration(ctx: Ctx): string {
  const { node, params } = ctx;
  const [host, port] = addressOf(ctx, node);
  const password = JSON.stringify(params.password);
  return `bind ${host}
port ${port}
unixsocket ${params.directory}/${node}.sock
requirepass ${password}
masterauth ${password}
dir ${params.directory}
dbfilename ${node}.rdb
appendonly yes
appendfilename ${node}.aof
replicaof ${NO_PRIMARY.join(" ")}
`;
}

async function followPrimary(ctx: Ctx, primary: string | undefined): Promise<void> {
  if (primary !== undefined && primary !== ctx.node) await redis(ctx, "REPLICAOF", ...addressOf(ctx, primary));
}

export default defineResourceAgent({
  name: "example-database",
  summary: "A Redis server with one primary and replicas",
  parameters,
  permissions,
  timeouts: { monitor: "10s", start: "60s", stop: "30s", promote: "20s", demote: "20s", notify: "20s" },
  cloneMeta: { notify: "true" },

  async monitor(ctx) {
    const { identity, leftBehind } = await ctx.daemon.adopt();
    if (leftBehind.length > 0) return { failed: `processes are left: ${leftBehind.join(", ")}` };
    if (identity === undefined) return "stopped";
    // The role comes from the server itself, never from what the agent remembers.
    const info = await redis(ctx, "INFO", "replication").nothrow();
    const lines = info.stdout.split("\r\n");
    if (info.ok && lines.includes("role:master")) {
      await ctx.promotionScore(SCORE.primary);
      return "promoted";
    }
    if (!info.ok || !lines.includes("role:slave")) return { failed: `it does not answer: ${info.text().trim()}` };
    // A replica keeps its score when the link goes down: that is just when it may have to take over.
    if (!lines.includes("master_link_status:up")) return { state: "running", degraded: "It follows no primary." };
    await ctx.promotionScore(SCORE.synchronized);
    return "running";
  },

  // Always as a replica, also where the primary ran: another node may have been promoted meanwhile.
  async start(ctx) {
    const file = `${ctx.params.directory}/${ctx.node}.conf`;
    await ctx.fs.writeText(file, configuration(ctx));
    await ctx.daemon.start("redis-server", [file]);
    await pollUntil(ctx, { interval: POLL_MS }, async () => {
      if ((await redis(ctx, "INFO", "replication").nothrow()).ok) return true;
      const { identity, ended } = await ctx.daemon.adopt();
      if (identity === undefined) throw new AgentError("generic", `redis-server did not start: ${ended}`);
      return false;
    });
    await followPrimary(ctx, (await ctx.cluster.instances()).find(({ role }) => role === "promoted")?.node);
    // After all nodes were down, only the last primary is sure to have the newest data.
    const lastPrimary = await ctx.record.get();
    if (lastPrimary === undefined || lastPrimary === ctx.node) await ctx.promotionScore(SCORE.lastPrimary);
  },

  // By signals, and by force well within the timeout: a server that hangs takes no command.
  async stop({ daemon }) {
    await daemon.stop({ graceMs: 20_000 });
  },

  promotion: {
    async promote(ctx) {
      // Recorded before the first write is taken.
      if (!(await ctx.record.replace(await ctx.record.get(), ctx.node)))
        throw new AgentError("generic", "Another node has just recorded itself as the primary.");
      await redis(ctx, "REPLICAOF", "NO", "ONE");
    },
    async demote(ctx) {
      // The cluster also demotes a primary that has died.
      if ((await ctx.daemon.adopt()).identity !== undefined) await redis(ctx, "REPLICAOF", ...NO_PRIMARY);
    },
  },

  async notify(ctx, { type, operation, promoting }) {
    if (type === "post" && operation === "promote") await followPrimary(ctx, promoting[0]?.node);
  },
});
