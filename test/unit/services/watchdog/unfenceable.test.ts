// Tests clusters in which n3 loses its watchdog or the shared disk: its mark, its promise, and where the service runs.
//
// `Site` runs three whole nodes in virtual time (../cluster.ts), and plays their watchdog devices and leases.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import type { WatchdogOrder } from "../../../../runtime/kernel/watchdog/types.ts";
import { promiseOfNode } from "../../../../runtime/model/watchdog.ts";
import { committedMark } from "../../../../runtime/services/watchdog/marks.ts";
import { Cluster } from "../cluster.ts";

const ALL: readonly NodeId[] = [1, 2, 3];
/** Longer than the timeout of a start, and than the pause before a watchdog is armed again. */
const LONG_MS = 130_000;

const WATCHDOG = `<primitive id="wd" class="stonith" type="systole:watchdog"><instance_attributes id="i"><nvpair id="d" name="disk" value="/dev/shared"/></instance_attributes></primitive>`;
const POWER = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
const location = (node: string, score: string) =>
  `<rsc_location id="${node}" rsc="web" node="${node}" score="${score}"/>`;

type Fault = "watchdog" | "disk";

/** web prefers n3, and then n2. In a view with quorum, the others grant leases at once. */
class Site extends Cluster {
  #fault: Fault | undefined;
  #order: WatchdogOrder | undefined;
  #hasReadSlot = true;

  constructor({ devices = WATCHDOG, constraints = location("n2", "10") } = {}) {
    const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
    super(
      3,
      `<crm_config/><nodes/><resources>${devices}${web}</resources><constraints>${location("n3", "50")}${constraints}</constraints>`,
    );
    this.beforeEffect = (id, effect) => {
      if (effect.type !== "watchdog") return false;
      if (id === 3) this.#order = effect;
      this.after(1, () => this.#answer(id, effect));
      return false;
    };
    this.start(...ALL);
    this.view(ALL);
    this.run(3000);
    assert.deepEqual([this.where("web"), this.mark, this.isPromised], [["n3"], undefined, true]);
  }

  #answer(id: NodeId, { terms, timeoutMs }: WatchdogOrder): void {
    const fault = id === 3 ? this.#fault : undefined;
    if (terms === undefined) return;
    this.input(id, { type: "watchdog-device", device: fault === "watchdog" ? { problem: "Gone." } : { timeoutMs } });
    if (fault === "watchdog") return;

    const disk = { readsSlot: id !== 3 || this.#hasReadSlot, hasLostDisk: fault === "disk" };
    const lease = { number: terms.number, held: terms.view !== undefined, resetRequested: false };
    this.input(id, { type: "watchdog-word", ...lease, ...disk });
  }

  get mark(): string | undefined {
    return committedMark(this.node(1).machine.cib, "3");
  }

  get isPromised(): boolean {
    return promiseOfNode(this.node(1).machine.cib, "3") !== undefined;
  }

  get stops(): number {
    return this.actions.filter(({ action, resource }) => action === "stop" && resource === "web").length;
  }

  /** Breaks or repairs n3, and lets time pass. n3 notices a repaired watchdog only when it tries to arm it again. */
  setFault(fault: Fault | undefined): void {
    const isOfDisk = this.#fault === "disk" || fault === "disk";
    this.#fault = fault;
    this.#hasReadSlot ||= fault === undefined;
    if (isOfDisk && this.#order !== undefined) this.#answer(3, this.#order);
    this.run(LONG_MS);
  }

  rebootWith(fault: Fault): void {
    this.input(3, { type: "shutdown" });
    this.run(5000, () => !this.node(3).up);
    this.view([1, 2], "left");
    this.run(3000);

    this.#fault = fault;
    this.#hasReadSlot = false;
    this.boot(3);
    this.view(ALL);
    this.run(LONG_MS);
  }
}

// A node without the disk keeps its promise, because its lease from the other members still ends in time.
for (const { fault, keepsPromise } of [
  { fault: "disk", keepsPromise: true },
  { fault: "watchdog", keepsPromise: false },
] as const) {
  test(`a node that boots without its ${fault} gets its service only when that is back`, () => {
    const site = new Site();
    site.rebootWith(fault);
    assert.deepEqual([site.where("web"), site.mark, site.stops], [["n2"], fault, 1]);
    assert.equal(site.isPromised, keepsPromise);
    assert.equal(site.node(3).machine.fencingProblems.length, 1);
    assert.equal(site.whenEvent({ code: "watchdog-usable" }), undefined);

    site.setFault(undefined);
    assert.deepEqual([site.where("web"), site.mark, site.isPromised], [["n3"], undefined, true]);
    assert.deepEqual(site.node(3).machine.fencingProblems, []);
  });

  test(`a node that boots without its ${fault} runs services if a power device can fence it`, () => {
    const site = new Site({ devices: WATCHDOG + POWER });
    site.rebootWith(fault);
    assert.deepEqual([site.where("web"), site.mark, site.isPromised], [["n3"], undefined, false]);
  });
}

test("a node that loses the disk keeps its service and its promise", () => {
  const site = new Site();
  site.setFault("disk");
  assert.deepEqual([site.where("web"), site.mark, site.isPromised, site.stops], [["n3"], "disk", true, 0]);
});

test("the mark is set again if somebody removes it, and ends with watchdog fencing", () => {
  const site = new Site();
  site.setFault("disk");
  site.input(3, { type: "attribute", name: "systole-unfenceable", value: null });
  site.run(3000);
  assert.equal(site.mark, "disk");

  const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "wd" }];
  site.input(1, { type: "change", request: { id: "1", who: "test", why: "", edits: [{ edit: "delete", path }] } });
  site.run(3000);
  assert.equal(site.mark, undefined);
});

const ONLY_N3 = { constraints: location("n1", "-INFINITY") + location("n2", "-INFINITY") };

test("the only node of a service runs it without a watchdog", () => {
  const site = new Site(ONLY_N3);
  site.rebootWith("watchdog");
  assert.deepEqual([site.where("web"), site.mark], [["n3"], "watchdog"]);
});

test("a start that waits for the lease fails, and names the disk", () => {
  const site = new Site(ONLY_N3);
  site.rebootWith("disk");
  // A retry may be waiting for the lease now.
  site.run(LONG_MS, () => site.xml(1).includes("fail-count-web"));
  assert.deepEqual(site.where("web"), []);
  assert.match(site.xml(1), /name="fail-count-web#start_0"/);
  assert.match(site.xml(1), /exit-reason="[^"]*\/dev\/shared/);
});
