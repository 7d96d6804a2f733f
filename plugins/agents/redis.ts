// Redis with one primary and replicas. The promoted instance is the primary, and all others follow it.
//
// Who can be promoted is decided in shared/replicas.ts.

import { AgentError, type Context, Duration, defineResourceAgent, Secret, Type } from "systole/sdk";
import { type Ask, readReplication, withRedis } from "./shared/redis/client.ts";
import {
  addressOf,
  addressParameter,
  judgePrimary,
  judgeReplica,
  lossParameter,
  primaryNode,
  promoteNewest,
  tellOwnPosition,
} from "./shared/replicas.ts";

/** What a server follows while there is no primary: nobody listens there, and so it takes no writes. */
const NOBODY = { host: "127.0.0.1", port: 1 };
const PAUSE_MS = 20;
/** When a primary gives up its role, its replicas have this time to get the last writes. */
const LAST_WRITES_MS = 2_000;

interface Parameters {
  readonly configuration: string;
  readonly port: number;
  readonly addresses: readonly string[];
  readonly takeDataOf?: string;
  readonly password?: string;
  readonly user: string;
  readonly killAfter: number;
  readonly program: string;
}

const parameters = Type.Object({
  configuration: Type.String({
    description:
      "Its configuration file, the same on all nodes. `bind` must name 127.0.0.1 and the address by which other nodes reach it",
    title: "an absolute path, such as /etc/redis/redis.conf",
    pattern: "^/\\S*$",
    default: "/etc/redis/redis.conf",
  }),
  port: Type.Integer({ description: "Its port", default: 6379, minimum: 1, maximum: 65_535 }),
  addresses: addressParameter(),
  takeDataOf: lossParameter(),
  password: Type.Optional(Secret("Its password: `requirepass` in the configuration file")),
  user: Type.String({
    description: "The user that it runs as",
    title: "the name of a user",
    pattern: "^[A-Za-z_][\\w.-]*$",
    default: "redis",
  }),
  killAfter: Duration("When it stops, it saves its data; if it has not ended by then, it is killed", {
    defaultMs: 10_000,
  }),
  program: Type.String({
    description: "The program: its name in PATH or its absolute path",
    title: "a program, such as redis-server or /opt/redis/bin/redis-server",
    pattern: "^[^\\s-]\\S*$",
    default: "redis-server",
  }),
});

const permissions = {
  daemon: ["{program} {configuration} --port {port} --daemonize no --supervised no --replicaof 127.0.0.1 1"],
  user: ["{user}"],
  net: ["127.0.0.1:{port}/tcp"],
  attributes: ["data-of-{resource}"],
  cluster: true,
  promotionScore: true,
} as const;

type Ctx = Context<Parameters, typeof permissions>;

async function withServer<Result>({ params, tcp }: Ctx, work: (ask: Ask) => Promise<Result>): Promise<Result> {
  const { port, password } = params;
  return await withRedis(tcp, { host: "127.0.0.1", port, ...(password === undefined ? {} : { password }) }, work);
}

function serverOn({ params }: Ctx, node: string | undefined): { readonly host: string; readonly port: number } {
  return node === undefined ? NOBODY : { host: addressOf(params.addresses, node), port: params.port };
}

async function follow(ctx: Ctx, ask: Ask, node: string | undefined): Promise<void> {
  const { host, port } = serverOn(ctx, node);
  if (ctx.params.password !== undefined) await ask("CONFIG", "SET", "masterauth", ctx.params.password);
  await ask("REPLICAOF", host, `${port}`);
}

async function isLoading(ctx: Ctx): Promise<boolean> {
  try {
    await withServer(ctx, (ask) => ask("PING"));
    return false;
  } catch (error) {
    const { identity, ended } = await ctx.daemon.adopt();
    if (identity === undefined) throw new AgentError("generic", `${ended ?? "It ended"}.`);
    if (error instanceof Error && /NOAUTH|WRONGPASS|without any password/.test(error.message)) throw error;
    return true;
  }
}

/** Lets the replicas have the last writes, while new ones wait. */
async function handOver(ctx: Ctx, ask: Ask): Promise<void> {
  await ask("CLIENT", "PAUSE", `${LAST_WRITES_MS}`, "WRITE");
  for (let waitedMs = 0; waitedMs < LAST_WRITES_MS; waitedMs += PAUSE_MS) {
    const { offset, replicaOffsets } = await readReplication(ask);
    if (replicaOffsets.every((one) => one >= offset)) return;
    await ctx.sleep(PAUSE_MS);
  }
}

export default defineResourceAgent({
  name: "redis",
  summary: "Redis with one primary and replicas",
  parameters,
  permissions,
  cloneMeta: { notify: "true" },
  timeouts: { monitor: "20s", start: "120s", stop: "60s", promote: "30s", demote: "30s", notify: "20s" },
  async monitor(ctx) {
    const { identity, leftBehind, ended } = await ctx.daemon.adopt();
    if (identity === undefined && leftBehind.length === 0) return "stopped";
    if (identity === undefined) return { failed: `${ended ?? "It ended"}, and left processes behind` };
    const primary = await primaryNode(ctx);
    return await withServer(ctx, async (ask) => {
      const now = await readReplication(ask);
      if (now.isPrimary) {
        await judgePrimary(ctx);
        return "promoted";
      }
      const { host, port } = serverOn(ctx, primary);
      if (primary !== undefined && now.follows !== `${host}:${port}`) await follow(ctx, ask, primary);
      else await judgeReplica(ctx, now, primary);
      return "running";
    });
  },
  async start(ctx) {
    const { daemon, params, sleep } = ctx;
    const { program, configuration, port, user } = params;
    const primary = await primaryNode(ctx);
    if ((await daemon.adopt()).identity === undefined) {
      const words = [configuration, "--port", `${port}`, "--daemonize", "no", "--supervised", "no"];
      await daemon.start(program, [...words, "--replicaof", NOBODY.host, `${NOBODY.port}`], { user });
    }
    while (await isLoading(ctx)) await sleep(PAUSE_MS);
    await withServer(ctx, async (ask) => {
      const now = await readReplication(ask);
      if (now.isPrimary) return;
      await judgeReplica(ctx, now, primary);
      if (primary !== undefined) await follow(ctx, ask, primary);
    });
  },
  async stop({ daemon, params }) {
    await daemon.stop({ to: "leader", graceMs: params.killAfter });
  },
  promotion: {
    async promote(ctx) {
      const { identity, ended } = await ctx.daemon.adopt();
      if (identity === undefined) throw new AgentError("generic", `Redis does not run. ${ended ?? ""}`);
      await withServer(ctx, async (ask) => {
        const now = await readReplication(ask);
        if (now.isPrimary) return;
        await promoteNewest(ctx, now, async () => void (await ask("REPLICAOF", "NO", "ONE")));
      });
    },
    async demote(ctx) {
      if ((await ctx.daemon.adopt()).identity === undefined) return;
      await withServer(ctx, async (ask) => {
        if (!(await readReplication(ask)).isPrimary) return;
        await handOver(ctx, ask);
        await follow(ctx, ask, await primaryNode(ctx));
        await ask("CLIENT", "UNPAUSE");
      });
    },
  },
  async notify(ctx, { type, operation, promoting }) {
    if (operation !== "promote" || (await ctx.daemon.adopt()).identity === undefined) return;
    await withServer(ctx, async (ask) => {
      const now = await readReplication(ask);
      if (now.isPrimary) return;
      const [chosen] = promoting;
      if (type === "pre") await tellOwnPosition(ctx, now);
      else if (chosen !== undefined && chosen.node !== ctx.node) await follow(ctx, ask, chosen.node);
    });
  },
});
