// Tests a plugin's lifecycle in a real cluster through the CLI: added on one node, fetched by the others, updated while
// a resource runs, refused when its results differ, and rolled back. No resource is stopped.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, type CommandResult, configuration, PROGRAM } from "../lab/cluster.ts";

/** A lamp, represented by a file. `monitor` is code that runs before the check. */
const lamp = (
  summary: string,
  monitor = "",
  more = "",
): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "lamp",
  summary: "${summary}",
  parameters: Type.Object({ directory: Type.String() }),
  permissions: { read: ["{directory}/*"], write: ["{directory}/*"]${more} },
  timeouts: { monitor: "5s", start: "5s", stop: "5s" },
  async monitor({ fs, node, params }) {
    ${monitor}
    return (await fs.readText(\`\${params.directory}/\${node}\`)) === "on" ? "running" : "stopped";
  },
  start: async ({ fs, node, params }) => fs.writeText(\`\${params.directory}/\${node}\`, "on"),
  stop: async ({ fs, node, params }) => fs.remove(\`\${params.directory}/\${node}\`),
});
`;

/** Waits until the plugin with that summary runs on all nodes. */
async function runsEverywhere(cluster: Cluster, summary: string): Promise<void> {
  for (const node of cluster.nodes) {
    await eventually(async () => {
      // The call fails until the node has fetched the plugin.
      const answer = cluster.client(node).call("plugin-describe", { name: "lamp" });
      const text = JSON.stringify(await answer.catch(String));
      assert.ok(text.includes(`"summary":"${summary}"`), text);
      return true;
    }, `${summary} runs on ${node.name}`);
  }
}

/** Starts a cluster, and writes the versions of the plugin. `run` runs `systole plugin`, and asserts its exit code. */
async function begin(t: Parameters<typeof Cluster.create>[0], nodes: number) {
  const cluster = await Cluster.create(t, { nodes });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const [one] = cluster.nodes;
  assert.ok(one);
  await cluster.give(one, configuration(cluster, { resources: "" }));
  mkdirSync(join(cluster.directory, "marks"));
  const write = (file: string, text: string): void => writeFileSync(join(cluster.directory, file), text);
  write("first.ts", lamp("first"));
  write("second.ts", lamp("second", "/* looks twice */"));
  write("demanding.ts", lamp("demanding").replace("Type.String()", "Type.String(), lock: Type.String()"));
  write("third.ts", lamp("third", "", ', run: ["lampctl *"]'));
  write("blind.ts", lamp("blind", 'return "stopped";'));
  const run = async (code: number, node: ClusterNode, ...args: readonly string[]): Promise<CommandResult> => {
    const output = await cluster.systole(node, "plugin", ...args);
    assert.equal(output.code, code, `plugin ${args.join(" ")}: ${output.out}${output.err}`);
    return output;
  };
  return { cluster, one, run };
}

/** Adds the plugin on one node, and the resource. Returns the node that runs it. */
async function startLamp({ cluster, one, run }: Awaited<ReturnType<typeof begin>>): Promise<ClusterNode> {
  await run(0, one, "add", "./first.ts", "--yes");
  const element = parseXml(
    `<primitive id="light" class="ocf" provider="systole" type="lamp"><instance_attributes id="light-p"><nvpair id="light-p-d" name="directory" value="${cluster.directory}/marks"/></instance_attributes><operations><op id="light-monitor" name="monitor" interval="300ms" timeout="10s"/></operations></primitive>`,
  );
  const parent = [{ name: "configuration" }, { name: "resources" }];
  await change(cluster.client(one), [{ edit: "put", parent, element }], "test");
  return cluster.node(await cluster.runs(one, "light"));
}

/** A resource that was configured before its plugin was added starts automatically. */
async function latePlugin({ cluster, one, run }: Awaited<ReturnType<typeof begin>>): Promise<void> {
  const made = await cluster.systole(undefined, "new", "resource-agent", "blinker");
  assert.equal(made.code, 0, made.err);
  const file = join(cluster.directory, "marks/blinker");
  const blinker = `<primitive id="blink" class="ocf" provider="systole" type="blinker"><instance_attributes id="blink-p"><nvpair id="blink-p-f" name="file" value="${file}"/></instance_attributes></primitive>`;
  writeFileSync(join(cluster.directory, "cib.xml"), `<cib>${configuration(cluster, { resources: blinker })}</cib>`);
  const applied = await cluster.systole(one, "cib", "apply", "cib.xml");
  assert.equal(applied.code, 0, applied.err);
  assert.match(applied.out + applied.err, /blinker/, "it is said that the plugin is missing");
  await cluster.until("each node has said that it cannot run it", () => {
    const failed = cluster.status(one)?.failedOperations.filter(({ resource }) => resource === "blink");
    return failed?.length === cluster.nodes.length || undefined;
  });
  await run(0, one, "add", "./blinker", "--yes");
  await cluster.runs(one, "blink");
  assert.deepEqual(cluster.status(one)?.failedOperations, []);
}

test("a plugin is added, fetched by the other nodes, updated, shadowed, refused and rolled back while its resource runs", async (t) => {
  const begun = await begin(t, 2);
  const { cluster, run } = begun;
  await t.test("a resource waits for its plugin", () => latePlugin(begun));

  const home = await startLamp(begun);
  await runsEverywhere(cluster, "first");
  for (const node of cluster.nodes)
    assert.match((await run(0, node, "verify")).out, /ok {2}process {3}runs here as agreed/);
  const lock = readFileSync(join(home.directory, "state", "plugins.lock.json"), "utf8");
  assert.match(lock, /"resource-agent lamp": \{\n {6}"sha512": "sha512-/);

  const since = cluster.watch.events.length;
  const updated = await run(0, home, "update", "./second.ts", "--yes");
  assert.match(updated.out, /It requests the same permissions as before:/);
  assert.match(
    updated.out,
    /Started beside the present one: it starts and reports the same states as the present version\.\n {3}monitor of light {2}both report running/,
  );
  for (const node of cluster.nodes.filter(({ name }) => name !== home.name))
    assert.match(updated.out, new RegExp(`On ${node.name}: it starts`));
  await runsEverywhere(cluster, "second");

  const blind = await run(1, home, "update", "./blind.ts", "--yes");
  assert.match(
    blind.err,
    /Nothing was changed: the new version reports other states than the present one: light \(running before, stopped now\)\./,
  );

  const elsewhere = cluster.nodes.find((node) => node.name !== home.name) ?? home;
  const blindElsewhere = await run(1, elsewhere, "update", "./blind.ts", "--yes");
  assert.match(
    blindElsewhere.err,
    new RegExp(
      `Nothing was changed: On ${home.name}: the new version reports other states than the present one: light`,
    ),
    "the node that the resource runs on is asked, whoever asks",
  );

  assert.match((await run(1, elsewhere, "update", "./demanding.ts", "--yes")).err, /light as started on \w+: .*lock/);

  const wider = await run(1, home, "update", "./third.ts");
  assert.match(wider.err, /the plugin needs your approval/);
  assert.match(wider.err, /\+ {2}run {4}lampctl \* {6}run programs .*WIDER: it could not do this before/);

  const watched = await run(0, home, "update", "./third.ts", "--canary", "--for", "2500ms", "--yes");
  assert.match(
    watched.out,
    /Watched beside the present one for 2\.5 s: it starts and reports the same states as the present version in [23] rounds\./,
  );
  await runsEverywhere(cluster, "third");

  assert.match((await run(0, home, "rollback", "lamp")).out, /is rolled back to its previous version \(second\.ts\)\./);
  await runsEverywhere(cluster, "second");
  assert.match(
    (await run(1, home, "remove", "lamp")).err,
    /is used by light, which could not be started again without it\. Delete that first\./,
  );

  await run(0, home, "update", "./demanding.ts", "--yes", "--force");
  await runsEverywhere(cluster, "demanding");
  await run(0, elsewhere, "rollback", "lamp");
  await runsEverywhere(cluster, "second");
  assert.match((await run(1, elsewhere, "rollback", "lamp")).err, /light as started on \w+: .*lock/);

  const operations = cluster.watch.events
    .slice(since)
    .filter(({ kind, resource }) => kind === "operation" && resource === "light");
  assert.deepEqual(operations, [], "no operation but monitors, and those said nothing new");
  assert.equal(await cluster.runs(home, "light"), home.name);
});

test("under systole dev a file change is live at once, an error changes nothing, and the resource keeps running", async (t) => {
  const begun = await begin(t, 1);
  const { cluster, one } = begun;
  await startLamp(begun);
  const since = cluster.watch.events.length;
  const dev = spawn(process.execPath, [PROGRAM, "dev", "./first.ts", "--yes", "--socket", one.socketPath], {
    cwd: cluster.directory,
    stdio: ["ignore", "pipe", "pipe"],
  });
  t.after(() => dev.kill("SIGKILL"));
  let output = "";
  for (const stream of [dev.stdout, dev.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));
  const until = (what: RegExp) =>
    eventually(() => what.exec(output), `the output matches ${what}`, { state: () => output });
  await until(/Watching .*; Ctrl-C ends it, and lamp keeps its last version\./);
  await until(/light monitor {2}\d+ ms {2}running\n +\d+ ms {2}fs\.readText\("\S+\/marks\/\S+"\)\n += "on"\n/);
  writeFileSync(join(cluster.directory, "first.ts"), lamp("written a"));
  await until(/no resource was stopped for it\. \(\d+ ms\)/);
  writeFileSync(join(cluster.directory, "first.ts"), "export default {");
  await until(
    /first\.ts: Plugin \.\/first\.ts does not compile at first\.ts:1:\d+: .* The previous version keeps running\./,
  );
  writeFileSync(join(cluster.directory, "first.ts"), 'throw new Error("half done"); export default 1;');
  await until(/failed while it was loaded: .*half done.* The previous version keeps running\.\n +> 1 \| throw/);
  writeFileSync(join(cluster.directory, "first.ts"), lamp("written d", "", ', run: ["lampctl *"]'));
  await until(/\+ run lampctl \*/);
  await runsEverywhere(cluster, "written d");
  const curious = 'await fs.readText("/etc/passwd").catch(() => undefined);';
  writeFileSync(join(cluster.directory, "first.ts"), lamp("written e", curious));
  await until(/fs\.readText\("\/etc\/passwd"\)\n +denied: .*may not read \/etc\/passwd/);
  writeFileSync(join(cluster.directory, "first.ts"), lamp("written f", 'console.log("seen", { by: "dev" });'));
  await until(/light monitor .*\n(.+\n)*? +info {2}seen \{ by: 'dev' \}\n/);
  dev.kill("SIGINT");
  const [code] = await once(dev, "close");
  assert.equal(code, 0);
  const operations = cluster.watch.events
    .slice(since)
    .filter(({ kind, resource }) => kind === "operation" && resource === "light");
  assert.deepEqual(operations, []);
});
