// One instance of the PostgreSQL agent, on node1, around a scripted server.

import type { DaemonStop, Placement, ResourceReport, RunOptions, RunResult } from "systole/sdk";
import type { Parameters } from "../../../plugins/agents/postgresql/parameters.ts";
import type { Reading } from "../../../plugins/agents/postgresql/reading.ts";
import agent from "../../../plugins/agents/postgresql.ts";
import type { Notice } from "../../../plugins/agents/shared/replication/peers.ts";
import type { ReplicationRecord } from "../../../plugins/agents/shared/replication/record.ts";
import { postgresWorld } from "../postgresql-fake.ts";

export const { spec } = agent;
const PARAMS: Parameters = {
  dataDirectory: "/data",
  binaries: "/bin",
  socket: "/run/postgresql",
  siteDefaults: false,
  addresses: [],
  user: "postgres",
  synchronous: "on",
  killAfter: 30_000,
  maxLag: 20_000,
  maxLagBytes: 1_000,
};
const RECORD: ReplicationRecord = {
  term: 1,
  primary: "node2",
  database: "7",
  history: "00000001",
  floor: 0,
  isClosed: false,
  inSync: ["node1"],
  acks: 0,
  followers: [],
  joins: 0,
};

/** `answers` override the scripted server's, keyed by a substring of the command. */
export function instance(record: Partial<ReplicationRecord> = {}, params: Partial<Parameters> = {}) {
  const world = postgresWorld();
  world.record.value = JSON.stringify({ ...RECORD, ...record });
  const answers = new Map<string, Partial<RunResult> | (() => Partial<RunResult>)>();
  const stops: DaemonStop[] = [];
  const placement: Placement = { isExcluded: false, isUnmanaged: false, virtualIps: [] };
  /** `changes`: to the placement. */
  const context = (changes: Partial<Placement> = {}, intervalMs = 10_000) => {
    const ctx = world.context({ ...PARAMS, ...params }, { intervalMs });
    const run = async (program: string, args: readonly string[] = [], options: RunOptions = {}) => {
      const line = [program, ...args].join(" ");
      const [, answer] = [...answers].find(([text]) => line.includes(text)) ?? [];
      if (answer === undefined) return await ctx.run(program, args, options);
      world.commands.push(line);
      return { code: 0, stdout: "", stderr: "", ...(typeof answer === "function" ? answer() : answer) };
    };
    const stop = async (options: DaemonStop = {}) => {
      if (world.daemon() !== undefined) stops.push(options);
      await ctx.daemon.stop(options);
    };
    return { ...ctx, placement: { ...placement, ...changes }, run, daemon: { ...ctx.daemon, stop } };
  };

  const addPeer = (node: string, role: "promoted" | "running", more: Partial<Notice> = {}): void => {
    const notice = JSON.stringify({ role: role === "promoted" ? "primary" : "replica", ...more });
    world.others.set(node, new Map([["replication-resource1", notice]]));
    if (!world.instances.some((one) => one.node === node)) world.instances.push({ instance: "resource1", node, role });
  };
  const promote = async (): Promise<void> => {
    await spec.start(context());
    await spec.promotion?.promote(context());
  };
  const monitor = async (): Promise<Partial<ResourceReport & { failed: string }>> => {
    const answer = await spec.monitor(context());
    return typeof answer === "string" ? {} : answer;
  };
  const ran = (text: string) => world.commands.filter((line) => line.includes(text));
  const stored = (): ReplicationRecord => JSON.parse(world.record.value ?? "");
  const changeReading = (changes: Partial<Reading>): void => void Object.assign(world.server.reading, changes);
  return { world, answers, stops, context, addPeer, promote, monitor, ran, stored, changeReading };
}

/** For a server that takes its time to exit. */
export function deferred() {
  let resolve = (_: Promise<void>): void => undefined;
  const promise = new Promise<void>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}
