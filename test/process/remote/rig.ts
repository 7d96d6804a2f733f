// Three real members and the remote node r1, with a plugin of the lock and a promotable OCF agent.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { NodeStatus } from "../../../runtime/model/status/schema.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import { Cluster, type ClusterNode, type CommandResult, configuration, pairs } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import type { Scope } from "../../scope.ts";

const TOOLS = new URL("../../../dist/cluster-tools", import.meta.url).pathname;

/** The silence after which r1 is lost. */
const DETECTION = "10s";

export const keeper = (version: string): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "keeper",
  summary: "A process that needs a password",
  parameters: Type.Object({ password: Type.String(), file: Type.String() }),
  permissions: { daemon: ["sh"], write: ["{file}"], record: true, cluster: true },
  monitor: async ({ daemon }) => ((await daemon.adopt()).identity === undefined ? "stopped" : "running"),
  preflight: async ({ node, params }) =>
    node === "r1" && params.password === "pear-date" ? { notReady: "It lacks a licence.", cause: "local" } : "ready",
  async start({ daemon, fs, node, params, record, cluster, log }) {
    log.info("starting with " + params.password);
    await record.replace(await record.get(), node);
    await daemon.start("sh", ["-c", "echo serving on $SYSTOLE_NODE; exec sleep infinity"]);
    const nodes = (await cluster.nodes()).map(({ name }) => name).join();
    await fs.writeText(params.file, JSON.stringify({ password: params.password, record: await record.get(), nodes }));
  },
  stop: ({ daemon }) => daemon.stop(),
  reloadable: [],
  reload: async ({ log, node }) => log.info("reloading on " + node),
  actions: {
    identify: { summary: "Names the process", run: async ({ daemon }) => "${version} pid " + (await daemon.adopt()).identity?.pid },
  },
});
`;

/** An instance is a process, so it ends with its machine. Its promotion score is highest on r1. */
const MARKER = `#!/bin/sh
state="$OCF_RESKEY_directory/marker.$SYSTOLE_NODE"
case $1 in start | stop | promote | demote) echo "$1 $SYSTOLE_NODE" >> "$OCF_RESKEY_directory/journal" ;; esac
case $1 in
  meta-data) echo '<resource-agent name="marker"><parameters><parameter name="directory"/></parameters>
    <actions><action name="promote" timeout="60s"/><action name="demote" timeout="60s"/></actions></resource-agent>' ;;
  start)
    sleep infinity > /dev/null 2>&1 &
    echo "$! 0" > "$state"
    [ "$(crm_node -n)" = r1 ] || exec crm_master -l reboot -v 10
    attrd_updater -n marked -U yes && crm_attribute -l forever -n kept -v yes && crm_master -l reboot -v 100 ;;
  stop) [ ! -e "$state" ] || { kill "$(cut -d' ' -f1 "$state")"; rm "$state"; }; crm_master -l reboot -D ;;
  promote) sed -i 's/ 0$/ 8/' "$state" ;;
  demote) sed -i 's/ 8$/ 0/' "$state" ;;
  monitor) [ -e "$state" ] && read -r pid code < "$state" && grep -q sleep "/proc/$pid/cmdline" && exit "$code"; rm -f "$state"; exit 7 ;;
  *) exit 3 ;;
esac
`;

export class Rig {
  readonly cluster: Cluster;
  readonly remotes: RemoteNodes;
  /** Commands run here. */
  readonly n1: ClusterNode;
  readonly r1: ClusterNode;

  private constructor(cluster: Cluster, remotes: RemoteNodes) {
    this.cluster = cluster;
    this.remotes = remotes;
    this.n1 = cluster.node("n1");
    this.r1 = remotes.nodes[0] ?? assert.fail();
  }

  /**
   * `app` runs on r1, and `mark` is promoted there. `spare` may run there but is not ready, and `vault` is banned. n2
   * owns r1.
   */
  static async start(scope: Scope): Promise<Rig> {
    const config = { agentFolders: ["../agents"] };
    const cluster = await Cluster.create(scope, { config: { ...config, detectionTimeoutMs: 4_000 } });
    const rig = new Rig(cluster, await RemoteNodes.create(cluster, { config }));

    mkdirSync(rig.path("agents/lab"), { recursive: true });
    writeFileSync(rig.path("agents/lab/marker"), MARKER, { mode: 0o755 });
    writeFileSync(rig.path("keeper.ts"), keeper("first"));
    writeFileSync(rig.path("cib.xml"), rig.#configuration());
    await cluster.startAll();

    await rig.systole("plugin add ./keeper.ts --yes");
    for (const [name, value] of Object.entries({ app: "kiwi-lime", vault: "plum-fig", spare: "pear-date" }))
      await cluster.sh(rig.n1, `echo ${value} | systole secret set ${name}`);
    await rig.systole("cib apply cib.xml");
    await rig.remotes.joinAll(rig.n1);
    await rig.servesOn("r1");
    return rig;
  }

  get node(): NodeStatus | undefined {
    return this.cluster.status(this.n1)?.nodes.find(({ name }) => name === "r1");
  }

  /** The actions of `mark` so far, such as "start r1". */
  get journal(): string[] {
    return this.read("journal").trimEnd().split("\n");
  }

  get fences(): ClusterEvent[] {
    return this.cluster.watch.events.filter(({ code, node }) => code === "fenced" && node === "r1");
  }

  path(name: string): string {
    return join(this.cluster.directory, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), "utf8");
  }

  systole(words: string): Promise<string> {
    return this.cluster.sh(this.n1, `cd ${this.cluster.directory}; systole ${words}`);
  }

  /** Runs Pacemaker's tools. */
  tools({ socketPath }: ClusterNode, script: string): Promise<CommandResult> {
    return this.cluster.attempt(this.n1, `PATH=${TOOLS}:$PATH SYSTOLE_SOCKET=${socketPath}; ${script}`);
  }

  async cib(): Promise<Element> {
    return (await this.cluster.client(this.n1).call("cib-query", {})).element;
  }

  /** The version of the plugin, and the pid of `app`. */
  async identify(): Promise<string> {
    const [identity] = /\w+ pid \d+/.exec(await this.systole("resource action app identify --yes")) ?? assert.fail();
    return identity;
  }

  async ownedBy(member: string): Promise<void> {
    await this.cluster.until(`${member} owns r1`, () => this.node?.connection?.owner === member || undefined);
  }

  /** Waits until `app` runs there, `mark` is promoted there, and the cluster is idle. */
  async servesOn(node: string): Promise<void> {
    await this.cluster.until(`mark is promoted on ${node}`, () => {
      const instances = this.cluster.status(this.n1)?.resources.find(({ id }) => id === "marks")?.members ?? [];
      return instances
        .flatMap(({ activities }) => activities)
        .find((one) => one.role === "Promoted" && one.node === node);
    });
    await this.cluster.runs(this.n1, "app", (on) => on === node);
  }

  #configuration(): string {
    const monitor = (id: string, interval: string, role = "") =>
      `<op id="${id}-${interval}" name="monitor" interval="${interval}" timeout="60s" ${role}/>`;
    const primitive = (id: string, agent: string, parameters: Record<string, string>, monitors: string) =>
      `<primitive id="${id}" class="ocf" ${agent}><instance_attributes id="${id}-p">${pairs(id, parameters)}</instance_attributes>
<operations>${monitors}</operations></primitive>`;
    const kept = (id: string) => {
      const parameters = { password: `secret:cluster:${id}`, file: this.path(`${id}-file`) };
      return primitive(id, 'provider="systole" type="keeper"', parameters, monitor(id, "2s"));
    };

    const monitors = monitor("mark", "30s") + monitor("mark", "29s", 'role="Promoted"');
    const mark = primitive("mark", 'provider="lab" type="marker"', { directory: this.cluster.directory }, monitors);
    const meta = pairs("marks", { promotable: "true", "clone-max": "2" });
    const clone = `<clone id="marks"><meta_attributes id="marks-meta">${meta}</meta_attributes>${mark}</clone>`;
    const resources =
      this.remotes.connections({ timeout: DETECTION }) + ["app", "vault", "spare"].map(kept).join("") + clone;

    const scores = {
      r1: { n2: "100", n3: "50" },
      app: { r1: "100", n1: "50" },
      marks: { r1: "100", n1: "50" },
      spare: { n1: "100" },
      vault: { n1: "100", r1: "-INFINITY" },
    };
    const constraints = Object.entries(scores).flatMap(([id, byNode]) =>
      Object.entries(byNode).map(
        ([node, score]) => `<rsc_location id="${id}-on-${node}" rsc="${id}" node="${node}" score="${score}"/>`,
      ),
    );
    const options = { "stonith-action": "off" };
    return configuration(this.cluster, { resources, constraints: constraints.join(""), options });
  }
}
