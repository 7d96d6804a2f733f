// Vetoes and operator actions on real nodes: the request reaches the instance on another node, and the primary is not
// touched.

import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { operatorChanges } from "../lab/history.ts";
import { runCommand } from "./in-process.ts";

/** A promotable agent that prefers n2, then n3. It vetoes a switchover while there is a file `lag`. */
const PAIR = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "pair", summary: "Vetoes", parameters: Type.Object({ directory: Type.String() }),
  permissions: { read: ["{directory}/*"], promotionScore: true },
  async monitor({ state }) {
    const role = await state.get("role");
    return role === undefined ? "stopped" : role === "promoted" ? "promoted" : "running";
  },
  async start({ node, promotionScore, state }) {
    await state.set("role", "running");
    await promotionScore({ n1: -1000000, n2: 30, n3: 20 }[node]);
  },
  stop: ({ state }) => state.remove("role"),
  promotion: {
    promote: ({ state }) => state.set("role", "promoted"),
    demote: ({ state }) => state.set("role", "running"),
    async veto({ fs, node, params }, { target }) {
      return (await fs.readText(params.directory + "/lag")) !== undefined ? target + " lags behind " + node : undefined;
    },
  },
  actions: {
    reinit: { summary: "Copies again", warning: "It takes long.", run: async ({ node }) => node + " is copying." },
    fail: { summary: "Fails", run: async () => { throw new Error("no room"); } },
    hang: { summary: "Hangs", run: ({ sleep }) => sleep(60000) },
  },
});
`;

test("a veto keeps the primary, and actions run on the named node", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const run = async (line: string, code = 0, on = one): Promise<string> => {
    const ran = await runCommand(cluster, on, ...line.split(" "));
    assert.equal(ran.code, code, `systole ${line}\n${ran.out}${ran.err}`);
    return ran.out + ran.err;
  };
  const promotedOn = (node: string) =>
    eventually(async () => (await run("resource list")).includes(` Promoted ${node}`), `${node} is promoted`);
  const directory = join(cluster.directory, "marks");
  mkdirSync(directory);
  writeFileSync(join(directory, "lag"), "");
  writeFileSync(join(cluster.directory, "pair.ts"), PAIR);
  await run("property set stonith-enabled false");
  await run("plugin add ./pair.ts --yes");
  await run(`resource create db pair --promotable --param directory=${directory}`);
  await promotedOn("n2");

  const since = cluster.watch.events.length;
  const history = await operatorChanges(cluster.client(one));
  assert.match(await run("standby n2", 1), /n3 lags behind n2.*--force/s);
  assert.match(await run("resource move db n1 --promoted", 1), /n1 lags behind n2/);
  assert.match(await run("stop", 1, two), /n3 lags behind n2/);
  assert.deepEqual(await operatorChanges(cluster.client(one)), history);

  const outputOf = async (...words: string[]) => (await runCommand(cluster, one, ...words)).out;
  await eventually(async () => /^n3: .*n3 lags behind n2/m.test(await outputOf("doctor")), "doctor names the veto");
  assert.match(await outputOf("what-if", "n2", "--json"), /"code":"veto"/);

  assert.equal(await run("resource reinit db --node n3 --yes"), "n3 is copying.\n");
  assert.match(await run("resource action db fail --node n2", 1), /no room/);
  assert.match(await run("resource action db hang --node n2 --timeout 300ms --json", 69), /"timeout"/);
  assert.match(await run("events"), /requested the action "reinit" of db on n3/);
  const disturbed = cluster.watch.events.slice(since).filter(({ code }) => /^(demote|stop)|fail/.test(code));
  assert.deepEqual(disturbed, []);

  await run("standby n2 --force --wait");
  await promotedOn("n3");
  await run("online n2 --force --wait");
  await promotedOn("n2");
  rmSync(join(directory, "lag"));
  assert.doesNotMatch(await outputOf("what-if", "n2", "--json"), /"code":"veto"/);
  await run("stop", 0, two);
  await promotedOn("n3");
});
