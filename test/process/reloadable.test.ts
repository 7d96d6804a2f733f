// Parameters that change without a restart, on real nodes, also for a service that an earlier version of its agent has
// started.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/** An agent that logs each node's operations to a file, with the `limit` that they got: "start1" is a start with 1. */
const agent = (reloadable: string) => `import { defineResourceAgent, Type } from "systole/sdk";
const become = (verb, role) => async ({ fs, node, params, promotionScore, state }) => {
  const file = params.directory + "/" + node + ".calls";
  await fs.writeText(file, ((await fs.readText(file)) ?? "") + verb + params.limit + " ");
  await promotionScore(node === "n1" ? 100 : 10);
  await (role === undefined ? state.remove("role") : state.set("role", role));
};
export default defineResourceAgent({
  name: "tuned", summary: "Has a limit",
  parameters: Type.Object({ directory: Type.String(), limit: Type.Integer({ default: 1 }), port: Type.Integer({ default: 1 }) }),
  reloadable: ${reloadable},
  permissions: { read: ["{directory}/*"], write: ["{directory}/*"], promotionScore: true },
  async monitor({ params, state }) {
    const role = await state.get("role");
    return role === undefined ? "stopped" : { state: role, detail: "limit-" + params.limit };
  },
  start: become("start", "running"),
  stop: become("stop"),
  promotion: { promote: become("promote", "promoted"), demote: become("demote", "running") },
});
`;

test("a reloadable parameter reaches the monitor and the stop, and disturbs no instance", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [one] = cluster.nodes;
  assert.ok(one);
  await cluster.startAll();

  const run = async (line: string): Promise<string> => {
    const ran = await runCommand(cluster, one, ...line.split(" "));
    assert.equal(ran.code, 0, `systole ${line}\n${ran.out}${ran.err}`);
    return ran.out;
  };
  const install = (verb: string, reloadable: string): Promise<string> => {
    writeFileSync(join(cluster.directory, "tuned.ts"), agent(reloadable));
    return run(`plugin ${verb} ./tuned.ts --yes`);
  };
  /** The operations of n1 and n2 since the last call. */
  const takeCalls = (): string[] =>
    ["n1", "n2"].map((node) => {
      const file = join(cluster.directory, `${node}.calls`);
      const text = readFileSync(file, "utf8");
      writeFileSync(file, "");
      return text.trim();
    });
  const plannedVerbs = async (parameter: string): Promise<string[]> => {
    const { actions, notes } = JSON.parse(await run(`resource update db --param ${parameter} --plan --json`));
    assert.equal(notes.length, 1);
    return actions.map(({ verb }: { verb: string }) => verb);
  };
  const setLimit = async (limit: number): Promise<void> => {
    await run(`resource update db --param limit=${limit} --wait`);
    const isSeen = async () => (await run("resource list --json")).split(`limit-${limit}`).length === 3;
    await eventually(isSeen, "both monitors have the new limit");
  };

  await run("property set stonith-enabled false");
  await install("add", "undefined");
  await run(`resource create db tuned --promotable --param directory=${cluster.directory}`);
  assert.deepEqual(takeCalls(), ["start1 promote1", "start1"]);

  await install("update", `["limit"]`);
  for (const node of cluster.nodes) {
    const described = async () => (await cluster.client(node).call("plugin-describe", { name: "tuned" })).plugins[0];
    await eventually(async () => (await described())?.reloadable?.join() === "limit", "it is updated");
  }
  await run("resource cleanup db");
  await eventually(async () => (await run("resource list")).includes("Promoted n1"), "it is probed again");
  await run("resource start db --wait");
  assert.deepEqual(await plannedVerbs("limit=2"), ["Reload", "Reload"]);
  await setLimit(2);
  await setLimit(3);
  assert.deepEqual(takeCalls(), ["", ""]);

  assert.deepEqual(await plannedVerbs("port=2"), ["Restart", "Restart"]);
  await run("resource restart db --node n2");
  assert.deepEqual(takeCalls(), ["", "stop3 start3"]);

  // The probes at the end of a maintenance keep what has changed meanwhile.
  const callsAfterMaintenance = async (parameter: string): Promise<string[]> => {
    for (const line of ["maintenance on", `resource update db --param ${parameter}`, "maintenance off --yes --wait"])
      await run(line);
    return takeCalls();
  };
  assert.deepEqual(await callsAfterMaintenance("limit=4"), ["", ""]);
  assert.deepEqual(await callsAfterMaintenance("port=2"), ["demote4 stop4 start4 promote4", "stop4 start4"]);
});
