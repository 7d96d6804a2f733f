// Tests on real nodes that a failure names its cause, and that administrators, and only they, can read a service's
// output from any node.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connectApi } from "../../runtime/client/connection.ts";
import { connect, type LogEntry } from "../../runtime/client/mod.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";

const ALL_TIME = { sinceEpochMs: 0, untilEpochMs: Number.MAX_SAFE_INTEGER, limit: 1_000 };

const primitive = (id: string, agent: string, parameters: Record<string, string>, startTimeout = "60s") => {
  const [provider, type] = agent.split(":");
  const operations = `<op id="${id}-m" name="monitor" interval="1s" timeout="60s"/><op id="${id}-s" name="start" interval="0" timeout="${startTimeout}"/>`;
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}"><instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes><operations>${operations}</operations></primitive>`;
};

/** A service that crashes once when the file $1 appears. */
const SERVICE = `#!/bin/sh
echo "serving on $SYSTOLE_NODE with $DB_PASSWORD and $(ulimit -n) files"
until rm "$1" 2>/dev/null; do sleep 0.1; done
echo "record of Ann is damaged" >&2; exit 3
`;

test("a crash is explained, and output is read and followed across nodes by administrators only", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 3 });
  const [n1, n3] = [cluster.node("n1"), cluster.node("n3")];
  const [program, crash] = [join(cluster.directory, "service"), join(cluster.directory, "crash")];
  writeFileSync(program, SERVICE, { mode: 0o755 });
  await cluster.startAll();

  const parameters = { program, arguments: crash, environment: "DB_PASSWORD=kiwi-lime", limits: "nofile=99" };
  const each = primitive("each", "systole:process", { ...parameters, arguments: "/none" });
  const unique = `<meta_attributes id="all-m">${pairs("all-m", { "globally-unique": "true" })}</meta_attributes>`;
  const resources = `${primitive("web", "systole:process", parameters)}<clone id="all">${unique}${each}</clone>`;
  const constraints = `<rsc_location id="home" rsc="web" node="n1" score="50"/>`;
  await cluster.give(n1, configuration(cluster, { resources, constraints }));
  await cluster.runs(n3, "web", (on) => on === "n1");

  const client = await connect({ socket: n3.socketPath });
  const following = new AbortController();
  const entries: LogEntry[] = [];
  const follower = (async () => {
    for await (const entry of client.resources.followLogs("web", { signal: following.signal })) entries.push(entry);
  })();
  t.after(client.close);
  const followed = () => entries.flatMap((one) => (one.type === "line" && one.text[0] !== "[" ? [one.text] : []));
  const serving = (node: string) => `serving on ${node} with ****** and 99 files`;
  await eventually(() => followed().length === 1, "the first line is followed");

  writeFileSync(crash, "");
  const cause = /exit code 3.*Ann is damaged/;
  await cluster.event("the event has the cause", 0, ({ text }) => cause.test(text));
  await eventually(() => followed().length === 3, "the restart is followed");
  assert.match((await client.status()).failedOperations[0]?.reason ?? "", cause);
  assert.match((await cluster.systole(n3, "incident", "last", "--json")).out, cause);

  await cluster.systole(n3, "resource", "move", "web", "n2");
  await eventually(() => followed().length === 4, "the move is followed");
  assert.deepEqual(followed(), [serving("n1"), "record of Ann is damaged", serving("n1"), serving("n2")]);

  const logs = (...words: string[]) => cluster.systole(n3, "resource", "logs", ...words);
  assert.equal((await logs("web", "--lines", "1")).out, `n1 | ${serving("n1")}\nn2 | ${serving("n2")}\n`);
  assert.equal((await logs("web", "--node", "n2")).out, `${serving("n2")}\n`);
  const { lines } = await client.resources.logs("all", { lines: 1 });
  assert.deepEqual(lines.map(({ resource }) => resource).sort(), ["each:0", "each:1", "each:2"]);
  await assert.rejects(client.resources.logs("web", { node: "n3" }), { code: "no-output" });
  await assert.rejects(client.resources.logs("wbe"), { code: "not-found" });
  await assert.rejects(client.resources.logs("web", { lines: -1 }), { code: "usage" });

  const [reader, administrator] = [await connectApi(n3.socketPath), await connectApi(n3.socketPath)];
  t.after(() => [reader, administrator].map((one) => one.close()));

  // Both connections become read-only. `keepOutput` keeps the output of services only for an administrator, so it has
  // no effect on a connection that is read-only already.
  await reader.call("look-only", {});
  await reader.call("look-only", { keepOutput: true });
  await administrator.call("look-only", { keepOutput: true });
  const seenBy = (one: typeof reader) =>
    Promise.all([one.call("overview", {}), one.call("cib-query", {}), one.call("events", ALL_TIME)]);
  for (const answer of await seenBy(administrator)) assert.match(JSON.stringify(answer), cause);
  for (const answer of [...(await seenBy(reader)), await reader.call("accounts", {})]) {
    assert.match(JSON.stringify(answer), /exit code 3/);
    assert.doesNotMatch(JSON.stringify(answer), /Ann is/);
  }
  const query = { node: "n1", resources: ["web"], lines: 10, cursors: [] };
  await assert.rejects(reader.call("resource-output", query), { code: "not-allowed" });

  cluster.signal(n1, "SIGTERM");
  await cluster.ended(n1);
  await eventually(() => entries.some((one) => one.type === "notice" && one.code === "not-member"), "n1 is missed");
  const { notices } = JSON.parse((await logs("web", "--json")).out);
  assert.deepEqual([notices.length, notices[0].code, notices[0].node], [1, "not-member", "n1"]);

  following.abort();
  await follower;
});

/** An agent that never sees its service running, and does not notice its exit. */
const PLUGIN = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "naive",
  summary: "Never sees its service",
  parameters: Type.Object({ script: Type.String(), waits: Type.Boolean({ default: false }) }),
  permissions: { daemon: ["sh"] },
  monitor: async () => "stopped",
  async start({ daemon, params, sleep }) {
    await daemon.start("sh", ["-c", params.script]);
    if (params.waits) await sleep(600_000);
  },
  stop: ({ daemon }) => daemon.stop({ graceMs: 0 }),
});
`;

const SCRIPT = `#!/bin/sh
case $1 in
  start) echo "waiting for the disk" >&2; exec sleep 600 ;;
  monitor) exit 7 ;;
esac
`;

test("a start that times out names its cause, without any code in the agent", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const [plugin, agents] = [join(cluster.directory, "naive.ts"), join(cluster.directory, "agents")];
  writeFileSync(plugin, PLUGIN);
  mkdirSync(join(agents, "trial"), { recursive: true });
  writeFileSync(join(agents, "trial/slow"), SCRIPT, { mode: 0o755 });
  cluster.configure(node, { agentFolders: [agents], trustedPlugins: [plugin] });
  cluster.start(node);
  await cluster.together(node);

  const resources = [
    primitive("polled", "systole:naive", { script: "echo no licence; exit 4" }, "4s"),
    primitive("waiting", "systole:naive", { script: "echo no memory; kill -ABRT $$", waits: "true" }, "4s"),
    primitive("alive", "systole:naive", { script: "echo still loading; exec sleep 600", waits: "true" }, "4s"),
    primitive("script", "trial:slow", {}, "4s"),
  ];
  await cluster.give(node, configuration(cluster, { resources: resources.join("") }));

  for (const [id, cause] of [
    ["polled", /exit code 4.*no licence/],
    ["waiting", /SIGABRT.*no memory/],
    ["alive", /still loading/],
    ["script", /waiting for the disk/],
  ] as const)
    await cluster.event(`${id} says why`, 0, ({ resource, text }) => resource === id && cause.test(text));

  const { out } = await cluster.systole(node, "resource", "logs", "script", "--json");
  assert.match(out, /"no-output"/);
});

/**
 * An agent without a daemon, as for a service behind an API. Its monitors overlap, and its start fails on request. The
 * member `usr` is a deliberate typo.
 */
const TALKER = `import { defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "talker",
  summary: "Logs in every way",
  usr: "nobody",
  parameters: Type.Object({ token: Secret("A token"), fails: Type.Boolean({ default: false }) }),
  async monitor({ state, log, resource, sleep }) {
    await sleep(300);
    console.log("polled", resource);
    log.debug("hidden");
    return (await state.get("on")) ? "running" : "stopped";
  },
  async start({ params, state, log, resource }) {
    log.info("starting with " + params.token);
    void Promise.reject(new RangeError("forgotten by " + resource));
    await state.set("on", "yes");
    if (params.fails) throw new TypeError("no route for " + params.token);
  },
  stop: ({ state }) => state.remove("on"),
});
`;

test("an agent's log lines and stack traces are read from any node, and its unknown member is reported once", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  const plugin = join(cluster.directory, "talker.ts");
  writeFileSync(plugin, TALKER);
  await cluster.startAll();

  const ids = ["good", "twin", "bad"];
  const resources = ids.map((id) => primitive(id, "systole:talker", { token: "kiwi-lime", fails: `${id === "bad"}` }));
  const constraints = ids.map((id) => `<rsc_location id="${id}-home" rsc="${id}" node="n1" score="50"/>`);
  const client = await connect({ socket: n2.socketPath });
  t.after(client.close);
  await cluster.give(n1, configuration(cluster, { resources: resources.join(""), constraints: constraints.join("") }));
  assert.match((await cluster.systole(n1, "plugin", "add", plugin, "--yes")).out, /"usr"/);

  const logOf = async (id: string): Promise<string> => {
    const { lines } = await client.resources.logs(id, { node: "n1" }).catch(() => ({ lines: [] }));
    return lines.map(({ agent, text }) => `${agent?.level} ${text.replace(/^\[agent .*?\] /, "")}`).join("\n");
  };
  const shows = (id: string, pattern: RegExp) =>
    eventually(async () => pattern.test(await logOf(id)), `${id} logs ${pattern}`);
  await shows("bad", /^error start threw TypeError: no route for \*{6}\nerror +at talker\.ts:\d+/m);
  for (const id of ["good", "twin"]) {
    await shows(id, new RegExp(`info starting with \\*{6}\nwarn Unhandled.*forgotten by ${id}\nwarn +at talker`));
    await shows(id, new RegExp(`forgotten.*polled ${id}`, "s"));
  }
  assert.doesNotMatch(await logOf("good"), /twin|bad|kiwi|hidden/);
  assert.match((await cluster.systole(n2, "resource", "logs", "good")).out, /^n1 \| \[agent \S+ info\] polled good$/m);

  assert.match((await cluster.systole(n2, "plugin", "describe", "talker")).out, /"usr"/);
  const api = await connectApi(n2.socketPath);
  t.after(() => api.close());
  const { events } = await api.call("events", ALL_TIME);
  // The events of two nodes are merged only if they are close in time.
  const reporters = events.filter(({ code }) => code === "plugin-manifest").flatMap(({ recordedBy }) => recordedBy);
  assert.deepEqual(reporters.sort(), ["n1", "n2"]);
});
