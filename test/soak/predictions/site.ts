// Builds the real cluster of a layout: a virtual IP and a web server on the victim, and a client.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Cluster, type ClusterNode, configuration, PROGRAM, pairs } from "../../lab/cluster.ts";
import { overlayMachines } from "../../lab/machines/overlay.ts";
import { FakeWatchdog, waitForWatchdogs } from "../../process/watchdog-fake.ts";
import type { Scope } from "../../scope.ts";
import { type Layout, QUORUM_MODES } from "./layout.ts";

export const PROGRAM_PATH = "/srv/nginx";
export const CONFIGURATION = "/srv/nginx.conf";
export const MONITOR_INTERVAL_MS = 5_000;

const ADDRESS = "192.0.2.10";
const PORT = 8080;
const ARBITER = "192.0.2.254:7800";
const REQUEST_INTERVAL_MS = 50;
const WATCHDOG = '<primitive id="watchdog" class="stonith" type="systole:watchdog"/>';
const NGINX = `daemon off; pid /run/web.pid; error_log stderr; events {} http { server { listen ${PORT}; access_log off; return 200 ok; } }`;

function primitive(id: string, type: string, parameters: Readonly<Record<string, string>>, more = ""): string {
  const monitor = `<op id="${id}-monitor" name="monitor" interval="${MONITOR_INTERVAL_MS}ms" timeout="20s"/>`;
  const attributes = `<instance_attributes id="${id}-i">${pairs(id, parameters)}</instance_attributes>`;
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${attributes}${more}<operations>${monitor}</operations></primitive>`;
}

function resourcesOf({ agent, fencing }: Layout): string {
  const parameters =
    agent === "nginx"
      ? { program: PROGRAM_PATH, configuration: CONFIGURATION }
      : { program: PROGRAM_PATH, arguments: `-c ${CONFIGURATION}` };
  const demand = `<utilization id="web-u">${pairs("web-u", { memory: "2" })}</utilization>`;
  const address = primitive("address", "ip-address", { address: `${ADDRESS}/24`, device: "eth0" });

  const watchdog = fencing === "levels" ? WATCHDOG : "";
  return `${watchdog}<group id="site">${address}${primitive("web", agent, parameters, demand)}</group>`;
}

export class Site {
  readonly cluster: Cluster;
  readonly victim: ClusterNode;
  /** It survives every fault, and runs the commands. */
  readonly witness: ClusterNode;
  readonly standbys: readonly ClusterNode[];
  /** When the client was served. The list grows. */
  readonly answersEpochMs: number[] = [];
  readonly #scope: Scope;
  readonly #layout: Layout;
  #arbiter: ChildProcess | undefined;

  constructor(scope: Scope, cluster: Cluster, layout: Layout) {
    this.#scope = scope;
    this.#layout = layout;
    this.cluster = cluster;
    this.victim = cluster.node(`n${layout.victim}`);
    this.standbys = cluster.nodes.filter((node) => node !== this.victim);
    this.witness = cluster.node(layout.victim === 1 ? "n2" : "n1");
  }

  /** Resolves when the service runs on the victim, and the client has started. */
  static async build(scope: Scope, layout: Layout, detectionTimeoutMs: number): Promise<Site> {
    const nodes = QUORUM_MODES[layout.quorum];
    const options = { nodes, networks: true, machines: overlayMachines, config: { detectionTimeoutMs } };
    const site = new Site(scope, await Cluster.create(scope, options), layout);

    await site.#startNodes();
    await site.#configure();
    site.#startClient();
    return site;
  }

  async killArbiter(): Promise<void> {
    assert.ok(this.#arbiter);
    this.#arbiter.kill("SIGKILL");
    await once(this.#arbiter, "exit");
  }

  /** Resolves when the cluster has dealt with it. */
  async loseStandby(): Promise<void> {
    const { cluster, witness, standbys } = this;
    const lost = standbys.findLast((node) => node !== witness);
    assert.ok(lost);

    await cluster.powerOff(lost);
    await cluster.together(...cluster.nodes.filter((node) => node !== lost));
    await cluster.runs(witness, "web");
  }

  #spawnOnHub(...command: readonly string[]) {
    const [program = "", ...words] = [...this.cluster.enter("client"), process.execPath, ...command];
    const child = spawn(program, words, { stdio: ["pipe", "pipe", "inherit"] });
    this.#scope.after(() => child.kill("SIGKILL"));
    return child;
  }

  async #quorumSettings(): Promise<object> {
    const { quorum } = this.#layout;
    if (quorum !== "arbiter") return { twoNode: quorum === "two-node", autoTieBreaker: quorum === "tie-breaker" };

    const directory = join(this.cluster.directory, "arbiter");
    const arbiter = this.#spawnOnHub(PROGRAM, "arbiter", "--listen", ARBITER, "--dir", directory);
    this.#arbiter = arbiter;
    await once(arbiter.stdout, "data");

    const token = readFileSync(join(directory, "token"), "utf8").trim();
    return { arbiter: { plugin: "http-register", parameters: { url: `http://${ARBITER}/registers/lab`, token } } };
  }

  get #hasWatchdogs(): boolean {
    return this.#layout.fencing === "watchdog" || this.#layout.fencing === "levels";
  }

  async #startNodes(): Promise<void> {
    const { cluster } = this;
    const quorum = await this.#quorumSettings();
    for (const node of cluster.nodes) {
      const watchdog = this.#hasWatchdogs ? new FakeWatchdog(cluster, node) : undefined;
      this.#scope.after(() => watchdog?.close());
      cluster.configure(node, { quorum, ...watchdog?.config });
      await cluster.sh(
        node,
        `cp "$(PATH=$PATH:/usr/sbin command -v nginx)" ${PROGRAM_PATH}; echo '${NGINX}' >${CONFIGURATION}`,
      );
    }
    await cluster.startAll();
  }

  async #configure(): Promise<void> {
    const { cluster, victim, witness } = this;
    const { fencing, quorum } = this.#layout;
    const devices = { power: {}, levels: {}, watchdog: { fencing: WATCHDOG }, disabled: { fencing: "" } }[fencing];
    const contents = {
      ...devices,
      options: { "stonith-enabled": `${fencing !== "disabled"}`, "placement-strategy": "utilization" },
      capacity: { memory: "4" },
      resources: resourcesOf(this.#layout),
      constraints: `<rsc_location id="on-victim" rsc="site" node="${victim.name}" score="100"/>`,
    };
    await cluster.give(witness, configuration(cluster, contents));

    for (const { name } of fencing === "levels" ? cluster.nodes : [])
      await cluster.sh(witness, `systole fence level add ${name} 1 power; systole fence level add ${name} 2 watchdog`);
    if (this.#hasWatchdogs) await waitForWatchdogs(cluster);
    if (quorum === "arbiter")
      await cluster.until("the arbiter has a vote", () => cluster.status(witness)?.quorum?.arbiter?.votes || undefined);
    await cluster.runs(witness, "web", (on) => on === victim.name);
  }

  #startClient(): void {
    const program = join(import.meta.dirname, "../../bench/takeover-client.ts");
    const client = this.#spawnOnHub("--import", "tsx", program, ADDRESS, `${PORT}`, `${REQUEST_INTERVAL_MS}`);
    createInterface(client.stdout).on("line", (line) => this.answersEpochMs.push(Number.parseInt(line, 10)));
  }
}
