// Tests when whole nodes let their watchdog expire, and when they must not.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import type { WatchdogTerms } from "../../../../runtime/kernel/watchdog/types.ts";
import { promiseOfNode } from "../../../../runtime/model/watchdog.ts";
import { Cluster } from "../cluster.ts";

const ALL: readonly NodeId[] = [1, 2, 3];
const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
const WEB = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }];

/**
 * Three nodes with watchdogs, and web on n3. Membership is scripted: in a view with quorum, the others grant leases at
 * once.
 */
class Armed extends Cluster {
  readonly #terms = new Map<NodeId, WatchdogTerms | undefined>();

  constructor() {
    super(
      3,
      `<crm_config/><nodes/><resources><primitive id="wd" class="stonith" type="systole:watchdog"/><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources><constraints><rsc_location id="l" rsc="web" node="n3" score="50"/></constraints>`,
    );
    this.beforeEffect = (id, effect) => {
      if (effect.type !== "watchdog") return false;
      const { terms, timeoutMs } = effect;
      this.#terms.set(id, terms);
      if (terms === undefined) return false;
      const word = { number: terms.number, held: terms.view !== undefined, resetRequested: false, readsSlot: false };
      this.after(1, () => this.input(id, { type: "watchdog-device", device: { timeoutMs } }));
      this.after(2, () => this.input(id, { type: "watchdog-word", ...word }));
      return false;
    };
    this.start(...ALL);
    this.view(ALL);
    this.run(3000);
    assert.deepEqual([this.where("web"), this.promised], [["n3"], ALL]);
  }

  get promised(): NodeId[] {
    return ALL.filter((id) => promiseOfNode(this.node(3).machine.cib, `${id}`) !== undefined);
  }

  /**
   * True if nothing feeds the node's watchdog, so that it will be reset: the node is armed, busy and without quorum.
   */
  isStarving(id: NodeId): boolean {
    const terms = this.#terms.get(id);
    return terms !== undefined && !terms.idle && terms.view === undefined;
  }

  set(parent: typeof OPTIONS, name: string, value: string): void {
    const edits = [
      { edit: "set", path: [...parent, { name: "nvpair", id: name }], attributes: { name, value } },
    ] as const;
    this.input(3, { type: "change", request: { id: name, who: "test", why: "", edits } });
    this.run(1000);
  }

  /** Stops these nodes at the same moment; each leaves the view when it has ended. */
  stop(...ids: NodeId[]): void {
    for (const id of ids) this.input(id, { type: "shutdown" });
    for (let stopping = ids; stopping.length > 0; ) {
      this.run(5000, () => stopping.some((id) => !this.node(id).up));
      const still = stopping.filter((id) => this.node(id).up);
      assert.notEqual(still.length, stopping.length, `n${stopping.join(", n")} do not stop`);
      stopping = still;
      const up = ALL.filter((id) => this.node(id).up);
      if (up.length > 0) this.view(up, "left");
    }
    this.run(1000);
  }
}

const UNMANAGE: Readonly<Record<string, (cluster: Armed) => void>> = {
  "maintenance of the cluster": (cluster) => cluster.set(OPTIONS, "maintenance-mode", "true"),
  "maintenance of the node": (cluster) => cluster.input(3, { type: "attribute", name: "maintenance", value: "true" }),
  "is-managed=false": (cluster) => cluster.set([...WEB, { name: "meta_attributes", id: "m" }], "is-managed", "false"),
};

for (const [name, unmanage] of Object.entries(UNMANAGE)) {
  test(`${name}: the last node is not reset when the others have stopped, and promises again when they are back`, () => {
    const cluster = new Armed();
    unmanage(cluster);
    cluster.stop(1);
    assert.ok(cluster.promised.includes(3), "two nodes still have quorum");
    cluster.stop(2);
    assert.deepEqual([cluster.isStarving(3), cluster.where("web"), cluster.promised], [false, ["n3"], [1, 2]]);
    cluster.start(1, 2);
    cluster.view(ALL);
    cluster.run(3000);
    assert.deepEqual(cluster.promised, ALL);
  });
}

test("all nodes stop at once in maintenance, and the service runs on", () => {
  const cluster = new Armed();
  cluster.set(OPTIONS, "maintenance-mode", "true");
  cluster.stop(...ALL);
  assert.deepEqual([cluster.isStarving(3), cluster.where("web")], [false, ["n3"]]);
});

test("a node that is isolated in maintenance is reset", () => {
  const cluster = new Armed();
  cluster.set(OPTIONS, "maintenance-mode", "true");
  cluster.view([3]);
  cluster.run(5000);
  assert.equal(cluster.isStarving(3), true);
});

test("outside of maintenance the last node keeps its promise, and stops its service", () => {
  const cluster = new Armed();
  cluster.stop(1, 2);
  assert.deepEqual([cluster.isStarving(3), cluster.where("web"), cluster.promised], [false, [], ALL]);
});

test("a node that starts alone after a clean stop is not reset while it waits for the others", () => {
  const cluster = new Armed();
  cluster.stop(1, 2);
  cluster.stop(3);
  cluster.start(1);
  cluster.view([1]);
  cluster.run(3000);
  assert.equal(cluster.isStarving(1), false);
});
