// Tests daily operations and common failures through the CLI: stopping nodes, crashing services, failed starts and
// stops, and custom plugins.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { ClusterEvent } from "../../runtime/services/messages.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy, pairs, processesOf } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/** A user-written agent whose stop fails while the file `stubborn` exists. */
const OWN_AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "own",
  summary: "A user's own service",
  parameters: Type.Object({ directory: Type.String({ description: "Where it keeps its marks" }) }),
  permissions: { read: ["{directory}/*"], write: ["{directory}/*"] },
  timeouts: { monitor: "5s", start: "5s", stop: "5s" },
  async monitor({ fs, node, params }) {
    return (await fs.readText(\`\${params.directory}/\${node}.running\`))?.trim() === "yes" ? "running" : "stopped";
  },
  async start({ fs, node, params }) {
    await fs.writeText(\`\${params.directory}/\${node}.running\`, "yes");
  },
  async stop({ fs, node, params }) {
    if ((await fs.readText(\`\${params.directory}/stubborn\`)) !== undefined) throw new Error("it will not stop");
    await fs.writeText(\`\${params.directory}/\${node}.running\`, "no");
  },
});
`;

/** Failure modes of a systole:dummy device, with the expected messages. */
const FAILING = [
  ["fail", "refuses to switch n3 off"],
  ["lie", "still read as on"],
  ["hang", "did not answer in time"],
] as const;

const parameters = (id: string, values: Readonly<Record<string, string>>): string =>
  `<instance_attributes id="${id}-parameters">${pairs(id, values)}</instance_attributes>`;

interface Trio {
  readonly cluster: Cluster;
  readonly one: ClusterNode;
  readonly two: ClusterNode;
  readonly three: ClusterNode;
}

/** Three nodes in one view. */
async function begin(
  t: Parameters<typeof Cluster.create>[0],
  config: Readonly<Record<string, unknown>>,
): Promise<Trio> {
  const cluster = await Cluster.create(t, { losesNodes: true, config });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  writeFileSync(join(cluster.directory, "own.ts"), OWN_AGENT);
  writeFileSync(join(cluster.directory, "broken.ts"), `throw new Error("no licence found");\n`);
  mkdirSync(join(cluster.directory, "marks"));
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  return { cluster, one, two, three };
}

/** Runs a command that must succeed, and returns its output. */
async function mustRun(cluster: Cluster, node: ClusterNode, ...args: readonly string[]): Promise<string> {
  const output = await runCommand(cluster, node, ...args);
  assert.equal(output.code, 0, `systole ${args.join(" ")}: ${output.err}`);
  return output.out;
}

/**
 * Waits for the probes that follow a cleanup. The cleanup returns once the history is cleared, and the cluster does not
 * know where a service runs until it has probed again.
 */
async function waitForProbes(cluster: Cluster, node: ClusterNode, ...resources: readonly string[]): Promise<void> {
  await mustRun(cluster, node, "resource", "start", ...resources, "--wait");
}

/** Returns the pid of the resource, which must run on `node` and nowhere else. */
async function processOf(cluster: Cluster, node: ClusterNode): Promise<number> {
  const [pid, ...more] = (
    await Promise.all(cluster.nodes.map((one) => processesOf(cluster, one, "sleep infinity")))
  ).flat();
  assert.deepEqual(more, [], "it runs once");
  assert.deepEqual(await processesOf(cluster, node, "sleep infinity"), [pid]);
  return pid ?? 0;
}

/** An operator's day: stop, standby, maintenance, moves, a dying service, cleanup. */
async function dailyOperations({ cluster, one, two, three }: Trio): Promise<void> {
  const prefer = `<rsc_location id="prefer" rsc="app" node="n2" score="50"/>`;
  const meta = `<meta_attributes id="app-meta">${pairs("app-meta", { "migration-threshold": "2" })}</meta_attributes>`;
  await cluster.give(one, configuration(cluster, { constraints: prefer, resources: dummy("app", "300ms", meta) }));
  const on = (name: string): Promise<string> => cluster.runs(one, "app", (where) => where === name);
  await on("n2");

  const before = cluster.watch.events.length;
  assert.equal(await mustRun(cluster, two, "stop"), "n2 has stopped.\n");
  assert.equal(await cluster.ended(two), 0);
  await cluster.runs(one, "app", (where) => where !== "n2");
  const output = cluster.watch.events.slice(before);
  assert.deepEqual(
    output.filter((event) => event.kind === "fence"),
    [],
  );
  const departed = await cluster.event("n2 left", before, (event) => event.code === "departed" && event.node === "n2");
  assert.match(departed.text, /left/);
  cluster.start(two);
  await cluster.together(one, two, three);
  await on("n2");

  await mustRun(cluster, one, "standby", "n2");
  await cluster.runs(one, "app", (where) => where !== "n2");
  const held = await cluster.systole(one, "resource", "move", "app", "n2");
  assert.equal(held.code, 1);
  assert.match(held.err, /"app" does not move to n2, because n2 is in standby.* To allow it: systole online n2\./);
  await mustRun(cluster, one, "resource", "clear", "app");
  await mustRun(cluster, one, "online", "n2");
  await on("n2");
  assert.match(await mustRun(cluster, one, "resource", "move", "app", "n1"), /"app" runs on n1 now\.\n$/);
  assert.match(await mustRun(cluster, one, "resource", "move", "app", "--from", "n1"), /"app" runs on n[23] now\.\n$/);
  await mustRun(cluster, one, "resource", "clear", "app");
  await on("n2");

  await mustRun(cluster, one, "maintenance", "on");
  process.kill(await processOf(cluster, two), "SIGKILL");
  assert.match(await mustRun(cluster, one, "resource", "why", "app"), /maintenance-mode is true/);
  assert.deepEqual(await processesOf(cluster, two, "sleep infinity"), []);
  const resumed = cluster.watch.events.length;
  await mustRun(cluster, one, "maintenance", "off");
  await cluster.event("app again", resumed, (event) => event.code === "start-done" && event.resource === "app");
  await on("n2");
  const first = await processOf(cluster, two);

  await mustRun(cluster, one, "resource", "cleanup", "app");
  await waitForProbes(cluster, one, "app");
  const failures = cluster.watch.events.length;
  process.kill(await processOf(cluster, two), "SIGKILL");
  await cluster.event("app recovered", failures, (event) => event.code === "start-done" && event.resource === "app");
  assert.notEqual(await processOf(cluster, two), first);
  await on("n2");
  assert.match(
    await mustRun(cluster, one, "status"),
    /app failed on n2 1 time, moves away at 2\. After the fix: systole resource cleanup app/,
  );
  const again = cluster.watch.events.length;
  process.kill(await processOf(cluster, two), "SIGKILL");
  await cluster.event("app elsewhere", again, (event) => event.code === "start-done" && event.resource === "app");
  await cluster.runs(one, "app", (where) => where !== "n2");
  const cause = await cluster.event("the cause", again, (event) => event.text.startsWith("app is moved from n2 to"));
  assert.match(cause.text, /, because its monitor .* failed on n2: /);
  const past = await mustRun(cluster, three, "events", "--resource", "app", "--since", "1h");
  assert.match(past, /Z {2}app is moved from n2 to n[13], because/);
  assert.match(
    await mustRun(cluster, one, "resource", "why", "app"),
    /n2 was not chosen because app has failed on n2 2 times \(migration-threshold 2, last error: /,
  );
  await mustRun(cluster, three, "resource", "cleanup", "app");
  await on("n2");
  assert.doesNotMatch(await mustRun(cluster, one, "status"), /Failures/);

  await mustRun(cluster, one, "resource", "stop", "app");
  await cluster.until("app stopped", () =>
    cluster.status(one)?.resources.find(({ id }) => id === "app")?.activities.length === 0 ? true : undefined,
  );
  assert.match(await mustRun(cluster, one, "resource", "why", "app"), /\(systole resource\s+start\s+app\)/);
  assert.deepEqual(await processesOf(cluster, two, "sleep infinity"), []);
  await mustRun(cluster, one, "resource", "start", "app");
  await on("n2");
}

/** Mistakes: unknown agents, mistyped parameters, a plugin that throws; a failed stop is fenced. */
async function mistakes({ cluster, one }: Trio): Promise<void> {
  const own = (directory: string): string =>
    `<primitive id="own" class="ocf" provider="systole" type="own">${parameters("own", { directory })}<operations><op id="own-monitor" name="monitor" interval="1s"/></operations></primitive>`;
  const wrong = `<primitive id="wrong" class="ocf" provider="systole" type="dummy">${parameters("wrong", { dellay: "1s" })}</primitive>`;
  const ghost = `<primitive id="ghost" class="ocf" provider="systole" type="dumy"/>`;
  const marks = (cluster: Cluster): string => join(cluster.directory, "marks");
  await cluster.give(one, configuration(cluster, { resources: dummy("app") + own(marks(cluster)) + wrong + ghost }));
  await cluster.runs(one, "app");
  await cluster.runs(one, "own");
  const status = await mustRun(cluster, one, "status");
  assert.match(status, /wrong: .*has no parameter dellay/);
  assert.match(status, /ghost: .*no resource-agent ocf:systole:dumy/);
  assert.match(
    await mustRun(cluster, one, "resource", "why", "wrong"),
    /wrong is stopped because:\s+- its probe failed on n1, n2 and n3: .*wrong parameters/s,
  );
  assert.match(await mustRun(cluster, one, "plugin", "list"), /broken\.ts.*no licence found/);

  const delayed = dummy("app").replace("<operations>", `${parameters("app", { delay: "soon" })}<operations>`);
  const mistake = cluster.watch.events.length;
  const file = join(cluster.directory, "mistake.xml");
  writeFileSync(file, configuration(cluster, { resources: delayed + own(marks(cluster)) }));
  const refused = await cluster.systole(one, "cib", "apply", file);
  assert.equal(refused.code, 65);
  assert.match(refused.err, /Nothing was changed.*The parameter delay must be a duration/s);
  assert.match(await mustRun(cluster, one, "cib", "apply", file, "--force"), /Applied/);
  await cluster.event("app refused", mistake, (event) => event.code === "start-failed" && event.resource === "app");
  await cluster.until("rest", () => (cluster.status(one)?.transition === undefined ? true : undefined));
  await eventually(
    async () => /app: start .*parameter delay must be a duration/.test(await mustRun(cluster, one, "status")),
    "the status names the failed start",
  );
  assert.deepEqual(
    cluster.watch.events.slice(mistake).filter((event) => event.kind === "fence"),
    [],
  );
  // The stop of `own` will fail. The command that moves it waits for the fence, however long that takes.
  const power = { pcmk_delay_base: "2s" };
  await cluster.give(one, configuration(cluster, { power, resources: dummy("app") + own(marks(cluster)) }));
  await mustRun(cluster, one, "resource", "cleanup");
  await waitForProbes(cluster, one, "app", "own");
  await cluster.runs(one, "app");

  const victim = cluster.node(await cluster.runs(one, "own"));
  const since = cluster.watch.events.length;
  writeFileSync(join(marks(cluster), "stubborn"), "yes");
  const other = cluster.nodes.find((node) => node !== victim);
  assert.ok(other);
  await mustRun(cluster, other, "resource", "move", "own");
  const fenced = await cluster.event("fenced for a failed stop", since, (event) => event.code === "fenced");
  assert.equal(fenced.node, victim.name);
  assert.equal(await cluster.ended(victim), "SIGKILL");
  const started = await cluster.event(
    "own elsewhere",
    since,
    (event) => event.code === "start-done" && event.resource === "own",
  );
  assert.ok(started.node !== victim.name && started.epochMs >= fenced.epochMs);
}

/**
 * With a fence device that refuses, misreports or hangs, nothing starts elsewhere, and the status gives reason and
 * remedy. Begins with n3 off.
 */
async function failingDevices({ cluster, one, two, three }: Trio): Promise<void> {
  const device = (of: Cluster, mode: string): string =>
    `<primitive id="power" class="stonith" type="systole:dummy">${parameters("power", { directory: join(of.directory, "marks"), mode, pcmk_host_list: "n1 n2 n3" })}</primitive>`;
  const prefer = `<rsc_location id="prefer" rsc="app" node="n3" score="50"/>`;
  const configurationOf = (of: Cluster, mode: string): string =>
    configuration(of, { fencing: device(of, mode), constraints: prefer, options: { "stonith-timeout": "1500ms" } });
  await cluster.give(one, configurationOf(cluster, "fail"));
  cluster.start(three);
  await cluster.together(one, two, three);
  await cluster.runs(one, "app", (where) => where === "n3");
  const since = cluster.watch.events.length;
  await cluster.powerOff(three);
  await cluster.together(one, two);
  for (const [mode, cause] of FAILING) {
    const before = cluster.watch.events.length;
    await cluster.give(one, configurationOf(cluster, mode));
    // An attempt with the previous device configuration may still finish first.
    const ended = (event: ClusterEvent): boolean => event.code === "fence-failed" && event.text.includes(cause);
    await cluster.event(`fencing fails: ${mode}`, before, ended);
    // On a busy machine, a later attempt can time out instead.
    const status = await eventually(async () => {
      const text = await mustRun(cluster, one, "status");
      const problems = /^Problems\n(.+\n)+/m.exec(text)?.[0].replace(/\s+/g, " ") ?? text;
      assert.match(problems, new RegExp(`n3 could not be fenced \\(power: .*${cause}.*systole fence confirm n3`));
      return text;
    }, `the status names the cause: ${mode}`);
    assert.match(await mustRun(cluster, one, "resource", "why", "app"), /systole\s+fence\s+confirm\s+n3/);
    assert.match(status, /n3 +UNCLEAN/);
    assert.deepEqual(
      cluster.watch.events.slice(since).filter((event) => event.resource === "app" && event.code === "start"),
      [],
    );
  }
  await cluster.give(one, configurationOf(cluster, "fail"));
  assert.match(await mustRun(cluster, two, "fence", "confirm", "n3", "--yes"), /n3 counts as off, as confirmed by/);
  await cluster.runs(one, "app", (where) => where !== "n3");
}

/** A conventional fence agent. Each plug is a file that exists while the power is off. */
const FENCE_AGENT = `#!/bin/sh
while read -r line; do
  case $line in action=*) action=\${line#*=} ;; plug=*) plug=\${line#*=} ;; esac
done
marks=$(dirname "$0")/../marks
case $action in
  metadata) echo '<resource-agent name="fence_file"><parameter name="plug"/><action name="reboot"/></resource-agent>' ;;
  off) touch "$marks/$plug"; echo "off $plug" >> "$marks/switched" ;;
  on) rm -f "$marks/$plug"; echo "on $plug" >> "$marks/switched" ;;
  status) if [ -e "$marks/$plug" ]; then echo "Status: OFF"; exit 2; else echo "Status: ON"; fi ;;
esac
`;

/** A third-party fence agent powers off a lost node, and its services start elsewhere. */
async function thirdPartyAgent({ cluster, one, two, three }: Trio): Promise<void> {
  const settings = parameters("plugs", { pcmk_host_map: "n1:11;n2:12;n3:13" });
  const fencing = `<primitive id="plugs" class="stonith" type="fence_file">${settings}</primitive>`;
  const prefer = `<rsc_location id="prefer" rsc="app" node="n3" score="50"/>`;
  const configurationOf = (of: Cluster): string => {
    mkdirSync(join(of.directory, "sbin"));
    writeFileSync(join(of.directory, "sbin", "fence_file"), FENCE_AGENT, { mode: 0o755 });
    return configuration(of, { fencing, constraints: prefer });
  };
  await cluster.give(one, configurationOf(cluster));
  await cluster.runs(one, "app", (where) => where === "n3");
  await cluster.powerOff(three);
  await cluster.together(one, two);
  await cluster.runs(one, "app", (where) => where !== "n3");
  assert.match(readFileSync(join(cluster.directory, "marks", "switched"), "utf8"), /^off 13\n/);
}

test("daily operations, mistakes, and a failed stop that is fenced", async (t) => {
  const trio = await begin(t, { plugins: ["../own.ts", "../broken.ts"] });

  await dailyOperations(trio);
  await mistakes(trio);
});

test("services fail over after a third-party fence agent succeeds, and not while a device fails", async (t) => {
  const trio = await begin(t, { fenceFolders: ["../sbin"] });

  await thirdPartyAgent(trio);
  await failingDevices(trio);
});
