// Tests live migration with a counting process as the virtual machine: after a live migration it keeps counting, after
// a restart it begins at 1. Whatever fails, exactly one machine runs in the end, and never two at once. Uses a custom
// agent, both as a plugin and as an OCF script.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, pairs } from "../lab/cluster.ts";

/** The virtual machine. $1: directory, $2: node, $3: memory contents. On SIGUSR1 it saves its memory and exits. */
const MACHINE = `#!/bin/sh
n=$3
trap 'echo "$n" > "$1/memory.part"; mv "$1/memory.part" "$1/memory"; exit 0' USR1
while :; do n=$((n+1)); echo "$2 $$ $n" >> "$1/counted"; sleep 0.05; done
`;

/** The agent as a plugin. Files in the directory inject faults: `refuse-from`, `refuse-to`, `hang-to`, `hang-from`. */
const PLUGIN = `import { AgentError, defineResourceAgent, Type } from "systole/sdk";
const machine = (directory, node, memory) => [directory + "/machine", directory, node, memory];
const obey = async ({ fs, params, sleep }, half) => {
  if ((await fs.readText(params.directory + "/refuse-" + half)) !== undefined) throw new AgentError("generic", "no room for it");
  while ((await fs.readText(params.directory + "/hang-" + half)) !== undefined) await sleep(50);
};
export default defineResourceAgent({
  name: "machine",
  summary: "Plays a virtual machine",
  parameters: Type.Object({ directory: Type.String() }),
  permissions: { daemon: ["sh {directory}/machine {directory} {node} *"], read: ["{directory}/*"], write: ["{directory}/memory"] },
  async monitor({ daemon }) {
    return (await daemon.adopt()).identity === undefined ? "stopped" : "running";
  },
  async start({ daemon, node, params }) {
    await daemon.start("sh", machine(params.directory, node, "0"));
  },
  async stop({ daemon }) {
    await daemon.stop({ graceMs: 0 });
  },
  migration: {
    async to(ctx, target) {
      await obey(ctx, "to");
      await ctx.daemon.signal("SIGUSR1");
      while ((await ctx.fs.readText(ctx.params.directory + "/memory")) === undefined) await ctx.sleep(20);
      ctx.log.info("sent to " + target);
    },
    async from(ctx, source) {
      await obey(ctx, "from");
      const memory = await ctx.fs.readText(ctx.params.directory + "/memory");
      if (memory === undefined) throw new AgentError("generic", "nothing has come from " + source);
      await ctx.fs.remove(ctx.params.directory + "/memory");
      await ctx.daemon.start("sh", machine(ctx.params.directory, ctx.node, memory.trim()));
    },
  },
});
`;

/** The same agent as a script, which tracks its process in one file per node. */
const SCRIPT = `#!/bin/sh
d=$OCF_RESKEY_directory
node=$(crm_node -n)
pid=$(cat "$d/pid-$node" 2>/dev/null)
runs() { [ -n "$pid" ] && kill -0 "$pid" 2>/dev/null; }
begin() { setsid sh "$d/machine" "$d" "$node" "$1" >/dev/null 2>&1 & echo $! > "$d/pid-$node"; }
obey() { [ ! -e "$d/refuse-$1" ] || { echo "ocf-exit-reason:no room for it" >&2; exit 1; }; while [ -e "$d/hang-$1" ]; do sleep 0.05; done; }
case $1 in
  meta-data) echo '<resource-agent name="machine"><version>1</version><parameters><parameter name="directory"><content type="string"/></parameter></parameters><actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/><action name="migrate_to" timeout="20s"/><action name="migrate_from" timeout="20s"/></actions></resource-agent>' ;;
  monitor) runs && exit 0; exit 7 ;;
  start) runs || begin 0 ;;
  stop) runs && kill -KILL "$pid"; rm -f "$d/pid-$node" ;;
  migrate_to) obey to; kill -USR1 "$pid"; while [ ! -e "$d/memory" ]; do sleep 0.02; done ;;
  migrate_from) obey from; memory=$(cat "$d/memory") || exit 1; rm "$d/memory"; begin "$memory" ;;
  *) exit 3 ;;
esac
`;

interface Count {
  readonly node: string;
  readonly pid: string;
  readonly number: number;
}

/** A virtual machine in a three-node cluster. */
class Lab {
  readonly cluster: Cluster;
  readonly id: string;
  readonly #directory: string;
  readonly #provider: string;

  private constructor(cluster: Cluster, id: string, provider: string) {
    this.id = id;
    this.cluster = cluster;
    this.#directory = join(cluster.directory, id);
    this.#provider = provider;
    mkdirSync(this.#directory);
    writeFileSync(join(this.#directory, "machine"), MACHINE);
  }

  static async begin(cluster: Cluster, id: string, provider: string): Promise<Lab> {
    const lab = new Lab(cluster, id, provider);
    await lab.prefer("n1");
    await lab.runsOn("n1");
    return lab;
  }

  /** Configures the machine's preferred node. `patience` is the timeout of each half of a migration. */
  async prefer(name: string, patience = "90s"): Promise<void> {
    const operation = (verb: string, timeout: string) =>
      `<op id="vm-${verb}" name="${verb}" interval="0" timeout="${timeout}"/>`;
    const operations = `<op id="vm-monitor" name="monitor" interval="10s" timeout="20s"/>${operation("migrate_to", patience)}${operation("migrate_from", patience)}`;
    const parameters = `<instance_attributes id="vm-i">${pairs("vm", { directory: this.#directory })}</instance_attributes>`;
    const meta = `<meta_attributes id="vm-m">${pairs("vm-m", { "allow-migrate": "true" })}</meta_attributes>`;
    const resources = `<primitive id="${this.id}" class="ocf" provider="${this.#provider}" type="machine">${meta}${parameters}<operations>${operations}</operations></primitive>`;
    const constraints = `<rsc_location id="where" rsc="${this.id}" node="${name}" score="50"/>`;
    await this.cluster.give(this.#witness, configuration(this.cluster, { resources, constraints }));
  }

  async stop(): Promise<void> {
    const { code, err } = await this.cluster.systole(this.#witness, "resource", "stop", this.id, "--wait");
    assert.equal(code, 0, err);
  }

  get #witness(): ClusterNode {
    return this.cluster.node("n3");
  }

  /** Waits until the machine counts on that node and the cluster is idle. */
  async runsOn(name: string): Promise<void> {
    await this.cluster.runs(this.#witness, this.id, (on) => on === name);
    await eventually(() => this.counted().at(-1)?.node === name, `it counts on ${name}`);
  }

  counted(): readonly Count[] {
    const path = join(this.#directory, "counted");
    if (!existsSync(path)) return [];
    const lines = readFileSync(path, "utf8").split("\n").slice(0, -1);
    return lines.map((line) => {
      const [node = "", pid = "", number = ""] = line.split(" ");
      return { node, pid, number: Number(number) };
    });
  }

  /** A failed arrival leaves its memory behind, which the next migration would take for its own. */
  discardMemory(): void {
    rmSync(join(this.#directory, "memory"), { force: true });
  }

  /** Creates or removes the file that injects the fault `how`. */
  misbehave(how: string, wanted: boolean): void {
    const path = join(this.#directory, how);
    if (wanted) writeFileSync(path, "");
    else rmSync(path);
  }

  /**
   * Where the machine has run, in order: "n2" for a fresh start, and "goes on on n2" for a live migration. Asserts that
   * it has never run twice at once.
   */
  story(): string {
    const parts: string[] = [];
    const over = new Set<string>();
    let last: Count | undefined;
    for (const count of this.counted()) {
      if (count.pid !== last?.pid) {
        assert.ok(!over.has(count.pid), `${count.node} counted while another machine ran`);
        if (last !== undefined) over.add(last.pid);
        parts.push(last !== undefined && count.number === last.number + 1 ? `goes on on ${count.node}` : count.node);
        if (!parts.at(-1)?.startsWith("goes")) assert.equal(count.number, 1, "it begins with nothing in memory");
      } else assert.equal(count.number, last.number + 1);
      last = count;
    }
    return parts.join(", ");
  }
}

/** A machine moves live. It stays if it cannot leave, and is restarted if it cannot arrive. */
async function migrations(lab: Lab): Promise<void> {
  // An earlier change would abort the migration with a restart.
  const sourceStops = (since: number) =>
    lab.cluster.event("the source's stop", since, ({ code, resource }) => code === "stop-done" && resource === lab.id);

  const begin = lab.cluster.watch.events.length;
  await lab.prefer("n2");
  await sourceStops(begin);
  await lab.runsOn("n2");
  assert.equal(lab.story(), "n1, goes on on n2");

  for (const how of ["refuse-to", "refuse-from", "hang-to", "hang-from"]) {
    const [target, parts] = [lab.story().endsWith("n2") ? "n1" : "n2", lab.story()];
    const since = lab.cluster.watch.events.length;
    lab.misbehave(how, true);
    await lab.prefer(target, how.startsWith("hang") ? "4s" : undefined);
    const failed = await lab.cluster.event(
      `${how} fails`,
      since,
      ({ code, resource }) => resource === lab.id && /failed/.test(code),
    );
    assert.match(failed.text, how.startsWith("refuse") ? /no room for it/ : /timed out/);
    lab.misbehave(how, false);
    await lab.cluster.runs(lab.cluster.node("n3"), lab.id);

    const hasStayed = how.endsWith("-to");
    if (hasStayed) {
      assert.equal(lab.story(), parts, how);
      lab.discardMemory();
      await lab.prefer(target);
      await lab.cluster.systole(lab.cluster.node("n3"), "resource", "cleanup", lab.id);
      await sourceStops(since);
    }
    await lab.runsOn(target);
    assert.equal(lab.story(), `${parts}, ${hasStayed ? "goes on on " : ""}${target}`, how);
  }
}

/** A node that dies during a migration is fenced before the machine is restarted. */
async function nodeLosses(lab: Lab): Promise<void> {
  const { cluster } = lab;
  // First the source node, then the target.
  for (const [how, target, victim] of [
    ["hang-to", "n2", "n1"],
    ["hang-from", "n1", "n1"],
  ] as const) {
    const [since, parts] = [cluster.watch.events.length, lab.story()];
    lab.misbehave(how, true);
    await lab.prefer(target);
    const half = how === "hang-to" ? "migrate_to" : "migrate_from";
    await cluster.event(`${half} begins`, since, ({ code, resource }) => code === half && resource === lab.id);
    await cluster.powerOff(cluster.node(victim));
    await cluster.event("the fence", since, ({ code, node }) => code === "fenced" && node === victim);
    lab.misbehave(how, false);
    const home = await cluster.runs(cluster.node("n3"), lab.id, (on) => on !== victim);
    await lab.runsOn(home);
    assert.equal(lab.story(), `${parts}, ${home}`, how);
    await lab.prefer(home);
    cluster.start(cluster.node(victim));
    await cluster.together(...cluster.nodes);
    await lab.runsOn(home);
    assert.equal(lab.story(), `${parts}, ${home}`, "it stays where it is");
  }
}

test("a migrating machine never runs twice", async (t) => {
  const cluster = await Cluster.create(t, { config: { plugins: ["../machine.ts"], agentFolders: ["../ocf"] } });
  writeFileSync(join(cluster.directory, "machine.ts"), PLUGIN);
  mkdirSync(join(cluster.directory, "ocf", "own"), { recursive: true });
  writeFileSync(join(cluster.directory, "ocf", "own", "machine"), SCRIPT, { mode: 0o755 });
  await cluster.startAll();

  // Each scenario has its own resource, so that it inherits no failures.
  for (const [name, id, provider, scenario] of [
    ["with a plugin", "vm1", "systole", migrations],
    ["with a script", "vm2", "own", migrations],
    ["when a node dies", "vm3", "systole", nodeLosses],
  ] as const) {
    await t.test(name, async () => {
      const lab = await Lab.begin(cluster, id, provider);
      await scenario(lab);
      await lab.stop();
    });
  }
});
