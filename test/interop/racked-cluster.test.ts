// Tests three nodes as in a rack: each has a BMC, and a PDU outlet that feeds both node and BMC. Our drivers control
// third-party simulators. A power cut kills all processes of that node, and an outlet also kills its BMC.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { FencingRecord } from "../../runtime/model/status/schema.ts";
import { freePort } from "../free-port.ts";
import { Cluster, type ClusterNode, configuration, dummy, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { LAB } from "./fence-harness.ts";

const POLL_INTERVAL_MS = 20;
const LOGIN = { username: "admin", password: "secret" };

/**
 * Timeouts by what the BMC does. Only those that are meant to expire are short: a simulator may wait seconds for a
 * core.
 */
const BMC_TIMEOUTS = {
  works: { answerTimeout: "20s", pcmk_off_timeout: "60s" },
  lies: { answerTimeout: "20s", pcmk_off_timeout: "10s" },
  silent: { answerTimeout: "200ms", pcmk_off_timeout: "4s" },
} as const;
type BmcBehaviour = keyof typeof BMC_TIMEOUTS;

/** The devices of the rack. */
class Rack {
  readonly #cluster: Cluster;
  readonly #directory: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #bmcPort: number;
  /** Powered-off nodes, each with a promise that resolves when its last process is dead. */
  readonly #poweredOff = new Map<string, Promise<void>>();

  constructor(t: TestContext, cluster: Cluster, bmcPort: number) {
    this.#cluster = cluster;
    this.#bmcPort = bmcPort;
    // Not in the test cluster's directory, which is removed before the simulators stop.
    this.#directory = mkdtempSync(join(tmpdir(), "systole-rack-"));
    this.#env = { ...process.env, LAB_DIR: this.#directory };
    const timer = setInterval(() => this.#applyPower(), POLL_INTERVAL_MS);
    t.after(() => {
      clearInterval(timer);
      for (const { name } of cluster.nodes) this.run("bmc-sim", "stop", name);
      this.run("pdu-sim", "stop", "rack");
      rmSync(this.#directory, { recursive: true, force: true });
    });
  }

  run(program: string, ...args: readonly string[]): void {
    const { status, stderr } = spawnSync(join(LAB, program), args, { env: this.#env, encoding: "utf8" });
    assert.equal(status, 0, `${program} ${args.join(" ")}: ${stderr}`);
  }

  startBmc({ id, name }: ClusterNode): void {
    const place = ["--addr", `127.0.0.${10 + id}`, "--port", `${this.#bmcPort}`];
    this.run("bmc-sim", "start", name, "--engine", "py", ...place);
  }

  /** Restores power and all devices, and starts the node. */
  async repair(node: ClusterNode): Promise<void> {
    // A power cut still in progress would kill the restarted node.
    this.#applyPower();
    await this.#poweredOff.get(node.name);
    this.run("pdu-sim", "outlet", "rack", `${node.id}`, "on");
    // A hung device would stay hung.
    this.run("bmc-sim", "stop", node.name);
    this.startBmc(node);
    this.run("bmc-sim", "power", node.name, "on");
    this.#poweredOff.delete(node.name);
    this.#cluster.start(node);
  }

  // Powers off each node whose outlet or BMC is off. Without its outlet, the BMC stops answering too.
  #applyPower(): void {
    const read = (...path: readonly string[]) => readFileSync(join(this.#directory, ...path), "utf8");
    const outlets = read("pdu", "rack", "outlets").split("\n");
    for (const node of this.#cluster.nodes) {
      const isFed = outlets.some((line) => line.startsWith(`${node.id} `) && line.endsWith(" on"));
      if ((isFed && read("bmc", node.name, "power").trim() === "on") || this.#poweredOff.has(node.name)) continue;
      if (!isFed) this.run("bmc-sim", "fault", node.name, "deaf");
      this.#poweredOff.set(node.name, this.#cluster.powerOff(node));
    }
  }
}

function fencingOf(cluster: Cluster, bmcPort: number, rackPort: number, behaviour: BmcBehaviour): string {
  const device = (id: string, type: string, values: Readonly<Record<string, string>>) =>
    `<primitive id="${id}" class="stonith" type="systole:${type}"><instance_attributes id="${id}-i">${pairs(id, values)}</instance_attributes></primitive>`;
  const addresses = cluster.nodes.map(({ id }) => `127.0.0.${10 + id}`);
  const bmc = {
    addresses: addresses.join(" "),
    port: `${bmcPort}`,
    ...LOGIN,
    ...BMC_TIMEOUTS[behaviour],
    pcmk_host_map: cluster.nodes.map(({ name }, at) => `${name}:${addresses[at]}`).join(";"),
    pcmk_off_retries: "1",
  };
  const rack = {
    address: "127.0.0.1",
    port: `${rackPort}`,
    community: "private",
    answerTimeout: "20s",
    pcmk_host_map: cluster.nodes.map(({ id, name }) => `${name}:${id}`).join(";"),
  };
  return device("bmc", "ipmi", bmc) + device("rack", "pdu", rack);
}

const LEVELS = ["n1", "n2", "n3"].flatMap((target) =>
  ["bmc", "rack"].map(
    (device, at) =>
      `<fencing-level id="${target}-${at + 1}" target="${target}" index="${at + 1}" devices="${device}"/>`,
  ),
);

const skip = requires("../shared/lab", { python3: "python3", snmpd: "snmpd" });

test("a lost node is powered off by its BMC, or by the PDU when the BMC hangs, misreports or has no power", {
  skip,
}, async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const [bmcPort, rackPort] = [await freePort(), await freePort()];
  const rack = new Rack(t, cluster, bmcPort);
  rack.run("pdu-sim", "start", "rack", "--port", `${rackPort}`, "--outlets", "3");
  for (const node of cluster.nodes) rack.startBmc(node);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  const configure = async (behaviour: BmcBehaviour): Promise<void> => {
    const wanted = configuration(cluster, {
      options: { "stonith-action": "off" },
      fencing: fencingOf(cluster, bmcPort, rackPort, behaviour),
      resources: dummy("app"),
      constraints: `<rsc_location id="prefer" rsc="app" node="n3" score="50"/>`,
    });
    await cluster.give(
      one,
      wanted.replace("</configuration>", `<fencing-topology>${LEVELS.join("")}</fencing-topology></configuration>`),
    );
  };

  /**
   * Each row has the failure of n3, the timeouts for its BMC, a function that causes the failure, the device that must
   * fence n3, and the expected text of the history entry.
   */
  const troubles: readonly (readonly [string, BmcBehaviour, () => void, string, RegExp])[] = [
    ["killed", "works", () => cluster.signal(three, "SIGKILL"), "bmc", /^[^.]*$/],
    [
      "frozen, and its BMC hangs",
      "silent",
      () => {
        rack.run("bmc-sim", "fault", "n3", "hang:30");
        cluster.signal(three, "SIGSTOP");
      },
      "rack",
      /Earlier attempts failed: bmc: /,
    ],
    [
      "killed, and its BMC lies",
      "lies",
      () => {
        rack.run("bmc-sim", "fault", "n3", "ignore");
        cluster.signal(three, "SIGKILL");
      },
      "rack",
      /Earlier attempts failed: bmc: the power is still read as on/,
    ],
    [
      "without power",
      "silent",
      () => rack.run("pdu-sim", "outlet", "rack", "3", "off"),
      "rack",
      /Earlier attempts failed: bmc: /,
    ],
  ];
  for (const [what, behaviour, breakIt, device, text] of troubles) {
    await configure(behaviour);
    await cluster.runs(one, "app", (where) => where === "n3");
    const before = cluster.watch.events.length;
    breakIt();
    await cluster.event(`n3 is fenced when it is ${what}`, before, ({ code }) => code === "fenced");
    await cluster.runs(one, "app", (where) => where !== "n3");
    const record: FencingRecord | undefined = cluster
      .status(one)
      ?.fencingHistory.findLast(({ target }) => target === "n3");
    assert.deepEqual([record?.state, record?.device], ["done", device], what);
    assert.match(record?.text ?? "", text, what);
    await rack.repair(three);
    await cluster.together(one, two, three);
  }
});
