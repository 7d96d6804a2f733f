// Two nodes in memory that run the Redis agent.

import type { TestContext } from "node:test";
import type { Installation, Parameters } from "../../plugins/agents/redis/parameters.ts";
import agent from "../../plugins/agents/redis.ts";
import { newReplicationId, redisWorld } from "./redis-fake.ts";
import { SOME_FILE } from "./system-calls-fake.ts";

export const { spec } = agent;
export const PARAMS: Parameters & Installation = {
  configuration: "/etc/redis/redis.conf",
  port: 6379,
  siteDefaults: false,
  user: "redis",
  program: "redis-server",
  password: "secret",
  maxLag: 20_000,
  maxLagBytes: 1_000,
  addresses: ["node1=192.0.2.1", "node2=192.0.2.2"],
};
export const NOBODY = "127.0.0.1 1";

export function twoNodes() {
  const record = {};
  const inMaintenance = new Set<string>();
  const lostAtMs = new Map<string, number>();
  const params: { -readonly [Name in keyof Parameters]?: Parameters[Name] } = {};
  const manifest = { changedAtMs: 0 };
  const listeners = { stdout: "LISTEN 0 511 *:6379 *:*" };
  const route = { stdout: "192.0.2.0/24 dev eth0", code: 0 };
  const disk = { freeBytes: 1e9 };
  const nodeOf = (node: string) => {
    const hasSaved = () => redis.commands.includes("BGSAVE");
    const status = async (path: string) => ({
      ...SOME_FILE,
      modifiedAtMs: path === "/dump.rdb" && hasSaved() ? Date.now() : manifest.changedAtMs,
    });
    const commands = { ip: () => route, ss: () => listeners };
    const { world, redis } = redisWorld({ node, record, commands });
    const hasKeptData = () => [...world.files.keys()].some((path) => path.startsWith("/dump.rdb.kept-"));
    world.files.set("/dump.rdb", "");
    const context = () => {
      const ctx = world.context({ ...PARAMS, ...params }, { intervalMs: 10_000 });
      const nodes = async () => [
        ...(await ctx.cluster.nodes()).map((one) =>
          inMaintenance.has(one.name) ? { ...one, maintenance: true as const } : one,
        ),
        ...[...lostAtMs].map(([name, timeMs]) => ({ name, online: false, lostAtMs: timeMs })),
      ];
      return {
        ...ctx,
        fs: { ...ctx.fs, status, freeBytes: async () => disk.freeBytes },
        cluster: { ...ctx.cluster, nodes },
      };
    };
    const degraded = async (): Promise<string> => {
      const report = await spec.monitor(context());
      return (typeof report === "object" && "state" in report && report.degraded) || "";
    };
    const isEligible = async (): Promise<boolean> => {
      await spec.monitor(context());
      return (world.promotionScores.at(-1) ?? 0) > 0;
    };
    /** Restarts from the append-only file: the data stays, and the replication state is lost. */
    const restart = async (data: Partial<typeof redis> = {}): Promise<void> => {
      await spec.stop(context());
      Object.assign(redis, { replicationId: newReplicationId(), offset: 0, replicas: {} }, data);
      await spec.start(context());
    };
    return { node, world, redis, context, degraded, isEligible, restart, hasKeptData };
  };
  const [one, two] = [nodeOf("node1"), nodeOf("node2")];
  one.world.others.set(two.node, two.world.attributes);
  two.world.others.set(one.node, one.world.attributes);
  const setPrimary = (primary?: string): void => {
    const instances = [one, two].map(
      ({ node }) => ({ instance: "resource1", node, role: node === primary ? "promoted" : "running" }) as const,
    );
    for (const { world } of [one, two]) world.instances.splice(0, 2, ...instances);
  };
  const promote = async ({ node, context }: typeof one): Promise<void> => {
    await spec.promotion?.promote(context());
    setPrimary(node);
  };
  /** node1 writes up to this offset, and node2 has it all. */
  const replicate = async (offset: number): Promise<void> => {
    await spec.monitor(two.context());
    Object.assign(one.redis, { offset, keys: 5, replicas: { "192.0.2.2": offset } });
    await spec.monitor(one.context());
    const { replicationId, library, keys } = one.redis;
    Object.assign(two.redis, { replicationId, library, keys, offset, isStreaming: true });
    await spec.monitor(two.context());
  };
  const losePrimary = (): void => {
    setPrimary();
    two.world.instances.shift();
    two.world.others.delete(one.node);
    two.redis.isStreaming = false;
  };
  return {
    one,
    two,
    params,
    manifest,
    disk,
    route,
    listeners,
    inMaintenance,
    lostAtMs,
    setPrimary,
    losePrimary,
    promote,
    replicate,
  };
}

export async function replicating(renamed: readonly string[] = []) {
  const nodes = twoNodes();
  for (const { redis, context } of [nodes.one, nodes.two]) {
    redis.renamed = renamed;
    await spec.start(context());
  }
  await nodes.promote(nodes.one);
  await nodes.replicate(400);
  await nodes.replicate(500);
  return nodes;
}

/** Returns a function that advances the wall clock. */
export function useClock(t: TestContext): (seconds: number) => void {
  let nowMs = Date.parse("2030-01-01T00:00:00Z");
  t.mock.method(Date, "now", () => nowMs);
  return (seconds) => {
    nowMs += 1_000 * seconds;
  };
}
