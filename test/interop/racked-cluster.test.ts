// Tests three nodes as in a rack: each has a BMC, and a PDU outlet that feeds both node and BMC. Our drivers control third-party simulators. A power cut kills
// all processes of that node, and an outlet also kills its BMC.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { FencingRecord } from "../../runtime/model/status/schema.ts";
import { configuration, dummy, Field, type FieldNode, pairs } from "../process/field.ts";
import { freePort, LAB, missing } from "./fence-bench.ts";

const LOOK_INTERVAL_MS = 20;
const LOGIN = { username: "admin", password: "secret" };

/** The devices of the rack. */
class Rack {
  readonly #field: Field;
  readonly #folder: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #bmcPort: number;
  /** Powered-off nodes, each with a promise that resolves when its last process is dead. */
  readonly #dark = new Map<string, Promise<void>>();

  constructor(t: TestContext, field: Field, bmcPort: number) {
    this.#field = field;
    this.#bmcPort = bmcPort;
    // Not in the test cluster's directory, which is removed before the simulators stop.
    this.#folder = mkdtempSync(join(tmpdir(), "systole-rack-"));
    this.#env = { ...process.env, LAB_DIR: this.#folder };
    const timer = setInterval(() => this.#look(), LOOK_INTERVAL_MS);
    t.after(() => {
      clearInterval(timer);
      for (const { name } of field.nodes) this.run("bmc-sim", "stop", name);
      this.run("pdu-sim", "stop", "rack");
      rmSync(this.#folder, { recursive: true, force: true });
    });
  }

  run(program: string, ...words: readonly string[]): void {
    const { status, stderr } = spawnSync(join(LAB, program), words, { env: this.#env, encoding: "utf8" });
    assert.equal(status, 0, `${program} ${words.join(" ")}: ${stderr}`);
  }

  startBmc({ id, name }: FieldNode): void {
    const place = ["--addr", `127.0.0.${10 + id}`, "--port", `${this.#bmcPort}`];
    this.run("bmc-sim", "start", name, "--engine", "py", ...place);
  }

  /** Restores power and all devices, and starts the node. */
  async repair(node: FieldNode): Promise<void> {
    // A power cut still in progress would kill the restarted node.
    this.#look();
    await this.#dark.get(node.name);
    this.run("pdu-sim", "outlet", "rack", `${node.id}`, "on");
    // A hung device would stay hung.
    this.run("bmc-sim", "stop", node.name);
    this.startBmc(node);
    this.run("bmc-sim", "power", node.name, "on");
    this.#dark.delete(node.name);
    this.#field.start(node);
  }

  #look(): void {
    const read = (...path: readonly string[]) => readFileSync(join(this.#folder, ...path), "utf8");
    const outlets = read("pdu", "rack", "outlets").split("\n");
    for (const node of this.#field.nodes) {
      const isFed = outlets.some((line) => line.startsWith(`${node.id} `) && line.endsWith(" on"));
      if ((isFed && read("bmc", node.name, "power").trim() === "on") || this.#dark.has(node.name)) continue;
      if (!isFed) this.run("bmc-sim", "fault", node.name, "deaf");
      this.#dark.set(node.name, this.#field.powerOff(node));
    }
  }
}

function fencingOf(field: Field, bmcPort: number, rackPort: number): string {
  const device = (id: string, type: string, values: Readonly<Record<string, string>>) =>
    `<primitive id="${id}" class="stonith" type="systole:${type}"><instance_attributes id="${id}-i">${pairs(id, values)}</instance_attributes></primitive>`;
  const addresses = field.nodes.map(({ id }) => `127.0.0.${10 + id}`);
  const bmc = {
    addresses: addresses.join(" "),
    port: `${bmcPort}`,
    ...LOGIN,
    answerTimeout: "200ms",
    pcmk_host_map: field.nodes.map(({ name }, at) => `${name}:${addresses[at]}`).join(";"),
    pcmk_off_timeout: "4s",
    pcmk_off_retries: "1",
  };
  const rack = {
    address: "127.0.0.1",
    port: `${rackPort}`,
    community: "private",
    pcmk_host_map: field.nodes.map(({ id, name }) => `${name}:${id}`).join(";"),
  };
  return device("bmc", "ipmi", bmc) + device("rack", "pdu", rack);
}

const LEVELS = ["n1", "n2", "n3"].flatMap((target) =>
  ["bmc", "rack"].map(
    (device, at) =>
      `<fencing-level id="${target}-${at + 1}" target="${target}" index="${at + 1}" devices="${device}"/>`,
  ),
);

const skip = missing({ python3: "python3", snmpd: "snmpd" });

test("a lost node is powered off by its BMC, or by the PDU when the BMC hangs, misreports or has no power", {
  skip,
}, async (t) => {
  const field = await Field.create(t, { losesNodes: true });
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  const [bmcPort, rackPort] = [await freePort("udp"), await freePort("udp")];
  const rack = new Rack(t, field, bmcPort);
  rack.run("pdu-sim", "start", "rack", "--port", `${rackPort}`, "--outlets", "3");
  for (const node of field.nodes) rack.startBmc(node);
  for (const node of field.nodes) field.start(node);
  await field.together(one, two, three);
  const wanted = configuration(field, {
    options: { "stonith-action": "off" },
    fencing: fencingOf(field, bmcPort, rackPort),
    resources: dummy("app"),
    constraints: `<rsc_location id="prefer" rsc="app" node="n3" score="50"/>`,
  });
  await field.give(
    one,
    wanted.replace("</configuration>", `<fencing-topology>${LEVELS.join("")}</fencing-topology></configuration>`),
  );

  /** Each fault, and the expected end of the history entry. */
  const troubles: readonly (readonly [string, () => void, string, RegExp])[] = [
    ["killed", () => field.signal(three, "SIGKILL"), "bmc", /^[^.]*$/],
    [
      "frozen, and its BMC hangs",
      () => {
        rack.run("bmc-sim", "fault", "n3", "hang:30");
        field.signal(three, "SIGSTOP");
      },
      "rack",
      /Before that failed bmc: /,
    ],
    [
      "killed, and its BMC lies",
      () => {
        rack.run("bmc-sim", "fault", "n3", "ignore");
        field.signal(three, "SIGKILL");
      },
      "rack",
      /Before that failed bmc: the power is still read as on/,
    ],
    ["without power", () => rack.run("pdu-sim", "outlet", "rack", "3", "off"), "rack", /Before that failed bmc: /],
  ];
  for (const [what, breakIt, device, text] of troubles) {
    await field.runs(one, "app", (where) => where === "n3");
    const before = field.watch.events.length;
    breakIt();
    await field.event(`n3 is fenced when it is ${what}`, before, ({ code }) => code === "fenced");
    await field.runs(one, "app", (where) => where !== "n3");
    const record: FencingRecord | undefined = field
      .status(one)
      ?.fencingHistory.findLast(({ target }) => target === "n3");
    assert.deepEqual([record?.state, record?.device], ["done", device], what);
    assert.match(record?.text ?? "", text, what);
    await rack.repair(three);
    await field.together(one, two, three);
  }
});
