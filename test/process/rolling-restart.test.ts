// Restarts of one instance, and rolling restarts, on real nodes.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect, hasCode } from "../../runtime/client/mod.ts";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/**
 * A promotable agent that prefers n1, then n2. A file `NODE-behind` degrades the instance from its next start on,
 * `NODE-broken` fails that start, and `NODE-vetoes` makes it veto a switchover.
 */
const REPLICATED = `import { defineResourceAgent, Type } from "systole/sdk";
const has = async ({ fs, node, params }, mark) => (await fs.readText(params.directory + "/" + node + "-" + mark)) !== undefined;
const become = async ({ node, promotionScore, state }, role) => {
  await state.set("role", role);
  await promotionScore(role === "promoted" ? 1000 : { n1: 30, n2: 20, n3: 10 }[node]);
};
export default defineResourceAgent({
  name: "replicated", summary: "Replicates", parameters: Type.Object({ directory: Type.String() }),
  permissions: { read: ["{directory}/*"], promotionScore: true },
  async monitor(ctx) {
    const state = await ctx.state.get("role");
    if (state === undefined) return "stopped";
    const isBehind = (await ctx.state.get("behind")) === "true" && (await has(ctx, "behind"));
    return isBehind ? { state, degraded: "It is behind." } : state;
  },
  async start(ctx) {
    if (await has(ctx, "broken")) throw new Error("no binary");
    await ctx.state.set("behind", String(await has(ctx, "behind")));
    await become(ctx, "running");
  },
  stop: ({ state }) => state.remove("role"),
  promotion: {
    promote: (ctx) => become(ctx, "promoted"),
    demote: (ctx) => become(ctx, "running"),
    veto: async (ctx, { target }) => ((await has(ctx, "vetoes")) ? target + " lags" : undefined),
  },
});
`;

test("a clone restarts one instance at a time", async (t) => {
  const cluster = await Cluster.create(t);
  const [one] = cluster.nodes;
  assert.ok(one);
  await cluster.startAll();
  const client = await connect({ socket: one.socketPath });
  t.after(() => client.close());

  const run = async (line: string, code = 0): Promise<string> => {
    const ran = await runCommand(cluster, one, ...line.split(" "));
    assert.equal(ran.code, code, `systole ${line}\n${ran.out}${ran.err}`);
    return ran.out + ran.err;
  };
  const refusalOf = async (line: string): Promise<string> =>
    /"code":"([^"]+)"/.exec(await run(`${line} --json`, 1))?.[1] ?? "";

  const directory = join(cluster.directory, "marks");
  /** Creates one of the agent's fault files, and returns a function that removes it. */
  const mark = (name: string): (() => void) => {
    writeFileSync(join(directory, name), "");
    return () => rmSync(join(directory, name));
  };

  let seen = 0;
  /** Asserts the operations of `db` since the last call. */
  const expectOperations = async (expected: string): Promise<void> => {
    const all = (): string[] =>
      cluster.watch.events.flatMap(({ code, node, resource }) => {
        const [, operation] = /^(start|stop|promote|demote)-done$/.exec(code) ?? [];
        return resource === "db" && operation !== undefined ? `${operation} ${node}` : [];
      });
    await eventually(() => all().length - seen >= expected.split(",").filter(Boolean).length, expected);
    assert.equal(all().slice(seen).join(", "), expected);
    seen = all().length;
  };

  mkdirSync(directory);
  writeFileSync(join(cluster.directory, "replicated.ts"), REPLICATED);
  await run("property set stonith-enabled false");
  await run("plugin add ./replicated.ts --yes");
  await run(`resource create db replicated --promotable --monitor 500ms --param directory=${directory}`);

  // Skip the three starts and the promotion.
  seen = 4;

  await t.test("--node restarts only that instance, and a primary only after its veto", async () => {
    await run("resource restart db --node n3");
    await expectOperations("stop n3, start n3");

    const unmark = mark("n1-vetoes");
    assert.equal(await refusalOf("resource restart db-clone --node n1"), "vetoed");
    unmark();
    assert.equal(JSON.parse(await run("resource restart db --node n1 --plan --json")).notes.length, 1);
    await expectOperations("");
  });

  await t.test(
    "the replicas come first, each healthy before the next, and the primary after a switchover",
    async () => {
      const constraints = await run("constraint list --json");
      const { steps } = JSON.parse(await run("resource restart db --rolling --plan --json"));
      assert.deepEqual(
        steps.map(({ kind, node }: Record<string, string>) => `${kind} ${node}`),
        ["restart n2", "restart n3", "switchover n1", "restart n1"],
      );

      const unmark = mark("n2-behind");
      const waits: string[] = [];
      const restart = await client.resources.rollingRestart("db");
      const result = restart.apply({ onProgress: ({ text }) => void waits.push(text) });
      await eventually(() => waits.some((text) => text.includes("It is behind.")), "it waits for n2");
      await expectOperations("stop n2, start n2");

      unmark();
      assert.deepEqual((await result).restarted, ["n2", "n3", "n1"]);
      await expectOperations("stop n3, start n3, demote n1, promote n2, stop n1, start n1");
      assert.equal(await run("constraint list --json"), constraints);
    },
  );

  await t.test("it ends when another restart is requested", async () => {
    const unmark = mark("n1-behind");
    const result = (await client.resources.rollingRestart("db")).apply().catch((error: unknown) => error);
    await expectOperations("stop n1, start n1");
    await run("resource restart db --node n1");
    unmark();

    const error = await result;
    assert.ok(hasCode(error, "stale"), String(error));
    await expectOperations("stop n1, start n1");
  });

  await t.test("it stops at an instance that does not come back", async () => {
    mark("n1-broken");
    const error = await (await client.resources.rollingRestart("db")).apply().catch((error: unknown) => error);

    assert.ok(hasCode(error, "held"), String(error));
    assert.deepEqual([error.data["restarting"], error.data["remaining"]], ["n1", ["n2", "n3"]]);
    await expectOperations("stop n1, stop n1");
  });
});
