// A real remote node runs a plugin of the lock and an OCF agent, outlives its owner and its own restart, and is fenced when it is lost.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { ownerOf } from "../../../runtime/services/remote/node-state.ts";
import { eventually } from "../../eventually.ts";
import { Cluster, type ClusterNode, configuration, pairs } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";

const TOOLS = new URL("../../../dist/cluster-tools", import.meta.url).pathname;

const keeper = (version: string) => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "keeper",
  summary: "A process that needs a password",
  parameters: Type.Object({ password: Type.String(), file: Type.String() }),
  permissions: { daemon: ["sh"], write: ["{file}"], record: true, cluster: true },
  monitor: async ({ daemon }) => ((await daemon.adopt()).identity === undefined ? "stopped" : "running"),
  async start({ daemon, fs, node, params, record, cluster }) {
    await record.replace(await record.get(), node);
    await daemon.start("sh", ["-c", "echo serving on $SYSTOLE_NODE; exec sleep infinity"]);
    const seen = { password: params.password, record: await record.get(), nodes: (await cluster.nodes()).length };
    await fs.writeText(params.file, JSON.stringify(seen));
  },
  stop: ({ daemon }) => daemon.stop(),
  actions: {
    identify: { summary: "Names the process", run: async ({ daemon }) => "${version} pid " + (await daemon.adopt()).identity?.pid },
  },
});
`;

const MARKER = `#!/bin/sh
state="$OCF_RESKEY_directory/marker.$SYSTOLE_NODE"
case $1 in
  meta-data) echo '<resource-agent name="marker"><parameters><parameter name="directory"/></parameters><actions/></resource-agent>' ;;
  start) attrd_updater -n marked -U "by-$(crm_node -n)" && crm_attribute -l forever -n kept -v yes && touch "$state" ;;
  stop) attrd_updater -n marked -D && rm -f "$state" ;;
  monitor) [ -e "$state" ] || exit 7 ;;
  *) exit 3 ;;
esac
`;

test("a remote node runs services, keeps them while its owner and its daemon change, and is fenced when lost", async (t) => {
  const cluster = await Cluster.create(t, { config: { agentFolders: ["../agents"], detectionTimeoutMs: 3_000 } });
  const remotes = await RemoteNodes.create(cluster, { config: { agentFolders: ["../agents"] } });
  const { directory } = cluster;
  const [n1, n2, r1 = assert.fail()] = [cluster.node("n1"), cluster.node("n2"), ...remotes.nodes];
  const systole = (words: string) => cluster.sh(n1, `cd ${directory}; systole ${words}`);
  const cib = async () => (await cluster.client(n1).call("cib-query", {})).element;
  const identify = () => systole("resource action app identify --yes");
  const tool = (script: string) =>
    cluster.attempt(n1, `PATH=${TOOLS}:$PATH SYSTOLE_SOCKET=${r1.socketPath}; ${script}`);

  mkdirSync(join(directory, "agents/lab"), { recursive: true });
  writeFileSync(join(directory, "agents/lab/marker"), MARKER, { mode: 0o755 });
  writeFileSync(join(directory, "keeper.ts"), keeper("first"));
  await cluster.startAll();
  await setUp(cluster, remotes, n1);
  await cluster.runs(n1, "app", (on) => on === "r1");
  await cluster.runs(n1, "mark", (on) => on === "r1");

  await t.test("the plugin has its secret, its record and the cluster's nodes", async () => {
    const seen = JSON.parse(readFileSync(join(directory, "seen"), "utf8"));
    assert.deepEqual(seen, { password: "kiwi-lime", record: "r1", nodes: 4 });
    assert.match(await systole("resource logs app"), /serving on r1/);
  });

  await t.test("its tools write its own attributes, and nothing else", async () => {
    assert.equal(transientAttribute(await cib(), "r1", "marked"), "by-r1");
    assert.equal((await tool("crm_attribute -l forever -n kept -G -q; crm_resource -r app -W -Q")).out, "yes\nr1\n");
    for (const foreign of ["attrd_updater -N n1 -n marked -U x", "crm_attribute -n stonith-enabled -v false"])
      assert.equal((await tool(foreign)).code, 4, foreign);

    const { out } = await tool("cibadmin -Q; crm_mon -1");
    assert.match(out, /id="vault"/);
    assert.doesNotMatch(out, /kiwi|plum|vault-file|SYSTOLE_POWER_DOMAIN|systole-(record|secret|remote|plugin)-/);
    assert.match((await cluster.attempt(n1, `systole status --socket ${r1.socketPath}`)).err, /remote node r1/);
  });

  const [pid = ""] = /pid \d+/.exec(await identify()) ?? assert.fail();

  await t.test("a plugin update reaches it", async () => {
    writeFileSync(join(directory, "keeper.ts"), keeper("second"));
    await systole("plugin update ./keeper.ts --yes");
    await eventually(async () => (await identify()).includes(`second ${pid}`), "the new version answers");
  });

  await t.test("the service outlives a new key, a restart of the daemon and the death of the owner", async () => {
    await remotes.join(r1, n1);
    remotes.machine(r1).signal("SIGUSR2");
    assert.equal(await remotes.machine(r1).ended(), 0);
    await remotes.start(r1);

    assert.equal(ownerOf(await cib(), "r1")?.member, n2.id);
    await cluster.powerOff(n2);
    await eventually(async () => ![undefined, n2.id].includes(ownerOf(await cib(), "r1")?.member), "another owner");
    await cluster.runs(n1, "app", (on) => on === "r1");

    assert.ok((await identify()).includes(pid));
    assert.deepEqual(
      cluster.watch.events.filter(({ code, node }) => code === "fenced" && node === "r1"),
      [],
    );
  });

  await t.test("a frozen node is fenced before its service starts elsewhere", async () => {
    const since = cluster.watch.events.length;
    await remotes.machine(r1).freeze();
    const started = await cluster.event("app starts elsewhere", since, { code: "start", resource: "app" });
    assert.deepEqual(await remotes.machine(r1).processes(), []);

    const fenced = await cluster.event("r1 is fenced", since, { code: "fenced", node: "r1" });
    assert.ok(fenced.epochMs <= started.epochMs);
    await cluster.runs(n1, "app", (on) => on !== "r1");
  });
});

/** `app` and `mark` prefer r1, and `vault` is banned from it. n2 owns r1. */
async function setUp(cluster: Cluster, remotes: RemoteNodes, member: ClusterNode): Promise<void> {
  const { directory } = cluster;
  const primitive = (id: string, agent: string, parameters: Record<string, string>) =>
    `<primitive id="${id}" class="ocf" ${agent}><instance_attributes id="${id}-p">${pairs(id, parameters)}</instance_attributes>
<operations><op id="${id}-m" name="monitor" interval="1s" timeout="60s"/></operations></primitive>`;
  const location = (id: string, node: string, score: string) =>
    `<rsc_location id="${id}-at" rsc="${id}" node="${node}" score="${score}"/>`;

  const plugin = 'provider="systole" type="keeper"';
  const resources = [
    remotes.connections({ timeout: "12s" }),
    primitive("app", plugin, { password: "secret:cluster:app", file: join(directory, "seen") }),
    primitive("vault", plugin, { password: "secret:cluster:vault", file: join(directory, "vault-file") }),
    primitive("mark", 'provider="lab" type="marker"', { directory }),
  ].join("");
  const constraints = [
    location("r1", "n2", "100"),
    location("app", "r1", "100"),
    location("mark", "r1", "100"),
    location("vault", "r1", "-INFINITY"),
  ].join("");

  const options = { "stonith-action": "off" };
  writeFileSync(join(directory, "cib.xml"), configuration(cluster, { resources, constraints, options }));
  const commands = [
    "systole plugin add ./keeper.ts --yes",
    "echo kiwi-lime | systole secret set app",
    "echo plum-fig | systole secret set vault",
    "systole cib apply cib.xml",
  ];
  await cluster.sh(member, `cd ${directory}; ${commands.join("; ")}`);
  await remotes.joinAll(member);
}
