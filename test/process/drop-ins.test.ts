// Tests plugins in the drop-in directory of real nodes: they are discovered without a restart, and never run before
// approval.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readPluginLock } from "../../runtime/model/records/plugin-lock.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";

/** The source of an agent whose start writes its `summary` into a file, which shows the version that ran. */
const lamp = (summary: string, name = "lamp"): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "${name}",
  summary: "${summary}",
  parameters: Type.Object({ file: Type.String() }),
  permissions: { read: ["{file}"], write: ["{file}"] },
  monitor: async ({ fs, params }) => ((await fs.readText(params.file)) === undefined ? "stopped" : "running"),
  start: ({ fs, params }) => fs.writeText(params.file, "${summary}"),
  stop: ({ fs, params }) => fs.remove(params.file),
});
`;

/** Writes a file into the node's drop-in directory, and returns its path. */
function drop(node: ClusterNode, name: string, text: string): string {
  const file = join(node.directory, "plugins.d", name);
  mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
  writeFileSync(file, text, { mode: 0o644 });
  return file;
}

function operator(cluster: Cluster) {
  const run = async (code: number, node: ClusterNode, ...args: string[]): Promise<string> => {
    const output = await cluster.systole(node, ...args);
    assert.equal(output.code, code, `${args.join(" ")}: ${output.out}${output.err}`);
    return output.out + output.err;
  };
  /** The state of each drop-in, by the name of its file. */
  const states = async (node: ClusterNode): Promise<Record<string, string>> => {
    const { dropIns } = await cluster.client(node).call("plugin-drop-ins", {}, { timeoutMs: 120_000 });
    return Object.fromEntries(dropIns.map(({ file, state }) => [file.replace(/^.*\//, ""), state]));
  };
  const lock = async (node: ClusterNode) =>
    readPluginLock((await cluster.client(node).call("cib-query", {}, { timeoutMs: 60_000 })).element).plugins;
  return { run, states, lock };
}

test("a drop-in waits for approval, is updated only on request, and outlives its file", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 3 });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const { run, states, lock } = operator(cluster);
  const light = join(cluster.directory, "light");

  // Without quorum, a drop-in is discovered, but cannot be approved.
  cluster.start(one);
  await eventually(() => cluster.status(one), "n1 answers");
  const file = drop(one, "lamp.ts", lamp("first"));
  await eventually(() => cluster.status(one)?.plugins?.dropIns?.[0]?.state === "pending", "it is found by itself");
  assert.match(
    (await cluster.systole(one, "status")).out,
    /lamp\.ts\) is waiting for approval:\s+systole plugin approve lamp/,
  );
  assert.match(await run(0, one, "plugin", "list"), /^lamp +resource-agent +drop-in: .*systole plugin approve lamp$/m);
  assert.notEqual((await cluster.systole(one, "plugin", "approve", "lamp", "--yes")).code, 0);

  for (const node of [two, three]) cluster.start(node);
  await cluster.together(...cluster.nodes);
  drop(two, "lamp.ts", lamp("first"));
  const parameters = `<instance_attributes id="p"><nvpair id="p-f" name="file" value="${light}"/></instance_attributes>`;
  const resources = `<primitive id="light" class="ocf" provider="systole" type="lamp">${parameters}</primitive>`;
  const constraints = ["n2", "n3"]
    .map(
      (node) =>
        `<rsc_location id="not-${node}" rsc="light" node="${node}" score="-INFINITY" resource-discovery="never"/>`,
    )
    .join("");
  await cluster.give(one, configuration(cluster, { resources, constraints }));
  await run(1, one, "plugin", "approve", "lamp");
  assert.deepEqual([await lock(one), existsSync(light)], [[], false]);

  // Concurrently on each node that has the file, as a configuration management tool would.
  await Promise.all([one, two].map((node) => run(0, node, "plugin", "approve", "lamp", "--update", "--yes")));
  await cluster.runs(one, "light");
  assert.deepEqual(await states(two), { "lamp.ts": "approved" });
  await eventually(
    async () => (await cluster.systole(three, "plugin", "verify")).code === 0,
    "n3 has it without a file",
  );
  assert.equal(
    JSON.parse(await run(0, one, "plugin", "approve", "lamp", "--update", "--yes", "--json")).changed,
    false,
  );
  const [first] = await lock(one);

  drop(two, "lamp.ts", lamp("second"));
  assert.deepEqual([await states(one), await states(two)], [{ "lamp.ts": "approved" }, { "lamp.ts": "changed" }]);
  await run(0, two, "plugin", "approve", "lamp", "--yes");
  assert.deepEqual(await lock(two), [first], "only --update replaces code");
  await run(0, two, "plugin", "approve", "lamp", "--update", "--yes");
  await eventually(async () => (await states(one))["lamp.ts"] === "superseded", "n1 has the version before");
  assert.equal(readFileSync(light, "utf8"), "first", "the resource was not restarted");

  rmSync(file);

  // A file that is only half written.
  drop(two, "lamp.ts", lamp("third").slice(0, 200));
  assert.deepEqual([await states(one), await states(two)], [{}, { "lamp.ts": "refused" }]);
  for (const node of cluster.nodes) await cluster.powerOff(node);
  rmSync(light);
  for (const node of cluster.nodes) await cluster.ended(node).then(() => cluster.start(node));
  await eventually(() => existsSync(light), "the resource starts again", { timeoutMs: 180_000 });
  assert.equal(readFileSync(light, "utf8"), "second");
});

test("a drop-in that cannot be approved shows the reason, and editor leftovers are ignored", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const { run, states, lock } = operator(cluster);
  cluster.start(node);
  await cluster.together(node);
  for (const name of [
    "a.ts~",
    ".a.ts.swp",
    "#a.ts#",
    "a.ts.dpkg-old",
    "a.bak.ts",
    "a.test.ts",
    "a.old/mod.ts",
    "README",
  ])
    drop(node, name, lamp("leftover"));
  assert.deepEqual(await states(node), {});

  drop(node, "folder/mod.ts", 'export { default } from "./lib/lamp.ts";');
  drop(node, "folder/lib/lamp.ts", lamp("in a folder", "folder"));
  drop(node, "twin-a.ts", lamp("a", "twin"));
  drop(node, "twin-b.ts", lamp("b", "twin"));
  drop(node, "torch.ts", lamp("has another name than its file", "beacon"));
  drop(node, "dummy.ts", lamp("a name of the release", "dummy"));
  drop(node, "native/package.json", JSON.stringify({ systole: { fullTrust: true } }));
  drop(node, "native/mod.ts", lamp("asks for full trust", "native"));
  chmodSync(drop(node, "open.ts", lamp("anybody can change it", "open")), 0o666);
  for (const [name, why] of [
    ["twin", /twin-b\.ts defines/],
    ["torch", /"beacon"/],
    ["dummy", /The release has/],
    ["native", /trustedPlugins/],
    ["open", /chmod o-w/],
  ] as const)
    assert.match(await run(1, node, "plugin", "approve", name, "--yes"), why);
  assert.deepEqual(await lock(node), []);

  drop(node, "script.ts", lamp("has a shell", "script").replace("permissions: {", "permissions: { shell: true,"));
  assert.match(await run(1, node, "plugin", "approve", "script"), /shell +can run anything/);

  await run(0, node, "plugin", "approve", "folder", "--without", "write", "--yes");
  assert.deepEqual((await lock(node))[0]?.current.grants, { read: ["{file}"] });
  drop(node, "folder/lib/lamp.ts", lamp("changed below", "folder"));
  assert.equal((await states(node))["folder"], "changed");
  assert.match(await run(0, node, "plugin", "remove", "folder"), /plugins\.d\/folder is still there/);
  assert.deepEqual([(await states(node))["folder"], await lock(node)], ["pending", []]);

  chmodSync(join(node.directory, "plugins.d"), 0o777);
  assert.deepEqual(new Set(Object.values(await states(node))), new Set(["refused"]));
});

test("a node that requires signatures offers a drop-in only with one beside it", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const { run, states } = operator(cluster);
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const [secret, trusted] = [join(cluster.directory, "key.pem"), join(cluster.directory, "key.pub.pem")];
  writeFileSync(secret, privateKey.export({ type: "pkcs8", format: "pem" }));
  writeFileSync(trusted, publicKey.export({ type: "spki", format: "pem" }));
  cluster.configure(node, { pluginSignatures: { policy: "require", keys: [trusted] } });
  const file = drop(node, "lamp.ts", lamp("signed"));
  cluster.start(node);
  await cluster.together(node);
  assert.deepEqual(await states(node), { "lamp.ts": "refused" });
  await run(0, node, "plugin", "sign", file, "--key", secret, "--out", `${file}.sig`);
  await run(0, node, "plugin", "approve", "lamp", "--yes");
  await eventually(async () => (await cluster.systole(node, "plugin", "verify")).code === 0, "it can run");
  drop(node, "lamp.ts", lamp("changed after it was signed"));
  assert.deepEqual(await states(node), { "lamp.ts": "refused" });
});
