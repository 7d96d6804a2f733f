// The exit code of commands that wait, on real nodes with an agent that fails.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/**
 * A promotable agent that prefers n1, then n2. A file `start-NODE` fails its start there, and `promote-NODE` makes it
 * failed once it is promoted.
 */
const FRAIL = `import { defineResourceAgent, Type } from "systole/sdk";
const isBroken = async ({ fs, node, params }, verb) => (await fs.readText(params.directory + "/" + verb + "-" + node)) !== undefined;
export default defineResourceAgent({
  name: "frail", summary: "Fails", parameters: Type.Object({ directory: Type.String() }),
  permissions: { read: ["{directory}/*"], promotionScore: true },
  timeouts: { promote: "30min" },
  async monitor(ctx) {
    const role = (await ctx.state.get("role")) ?? "stopped";
    return role === "promoted" && (await isBroken(ctx, "promote")) ? { failed: "the log is corrupt" } : role;
  },
  async start(ctx) {
    if (await isBroken(ctx, "start")) throw new Error("the port is taken");
    await ctx.state.set("role", "running");
    await ctx.promotionScore({ n1: 30, n2: 20, n3: 10 }[ctx.node]);
  },
  stop: ({ state }) => state.remove("role"),
  promotion: { promote: ({ state }) => state.set("role", "promoted"), demote: ({ state }) => state.set("role", "running") },
});
`;

test("a command that waits exits with 0 only if the state is reached, and names the operation that failed", async (t) => {
  const cluster = await Cluster.create(t);
  const [one] = cluster.nodes;
  assert.ok(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const run = async (line: string, code = 0): Promise<string> => {
    const ran = await runCommand(cluster, one, ...line.split(" "));
    assert.equal(ran.code, code, `systole ${line}\n${ran.out}${ran.err}`);
    return ran.out + ran.err;
  };
  const failure = async (line: string): Promise<string> => JSON.parse(await run(`${line} --json`, 1)).error.message;
  const directory = join(cluster.directory, "faults");
  mkdirSync(directory);
  writeFileSync(join(cluster.directory, "frail.ts"), FRAIL);
  await run("property set stonith-enabled false");
  await run("plugin add ./frail.ts --yes");
  await run(`resource create db frail --promotable --param directory=${directory}`);
  await run("resource move db n1 --promoted");
  await run("resource clear db --wait");

  // One instance of a clone does not come back. That failure does not count against the next command.
  writeFileSync(join(directory, "start-n3"), "");
  assert.match(await failure("resource restart db"), /start of db on n3.*the port is taken/);
  await run("property set batch-limit 20 --wait");

  // The promotion is retried forever.
  writeFileSync(join(directory, "promote-n2"), "");
  assert.match(await failure("standby n1 --wait"), /promote of db on n2.*the log is corrupt/);

  // It is not retried, and the cluster settles without a primary.
  rmSync(join(directory, "promote-n2"));
  await run("resource stop db --wait");
  await run("resource cleanup db --node n2");
  await run("resource update db --meta migration-threshold=1");
  writeFileSync(join(directory, "promote-n2"), "");
  assert.match(await failure("resource start db --wait"), /promote of db on n2.*the log is corrupt/);

  // The cluster recovers from a failure.
  await run("online n1 --wait");
  const created = await run(`resource create web frail --on n3,n1 --param directory=${directory}`);
  for (const pattern of [/the port is taken/, /runs on n1/]) assert.match(created, pattern);
});
