// An agent's attributes on whole nodes: its writes return at once, and the cluster does not act on its result before
// they are committed.
//
// `Cluster` (../cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a
// node's process is dead or hung, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { property } from "../../kernel/cluster.ts";
import { Cluster } from "../cluster.ts";

const dummy = (id: string) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-stop" name="stop" interval="0" timeout="100ms"/></operations></primitive>`;

/**
 * `db` runs on the node that has the attribute `on`. Then `web` starts on n3, and `app` on the home node unless that
 * has a `veto`.
 */
const configuration = (home: number) => `<crm_config><cluster_property_set id="options">
<nvpair id="f" name="stonith-enabled" value="false"/><nvpair id="s" name="symmetric-cluster" value="false"/><nvpair id="d" name="cluster-delay" value="100ms"/>
</cluster_property_set></crm_config><nodes/><resources>${dummy("db")}${dummy("web")}${dummy("app")}</resources>
<constraints><rsc_location id="db-on" rsc="db"><rule id="r1" score="1"><expression id="e1" attribute="on" operation="defined"/></rule></rsc_location>
<rsc_location id="app-home" rsc="app" node="n${home}" score="1"/><rsc_location id="web-n3" rsc="web" node="n3" score="1"/>
<rsc_location id="app-veto" rsc="app"><rule id="r2" score="-INFINITY"><expression id="e2" attribute="veto" operation="defined"/></rule></rsc_location>
<rsc_order id="o1" first="db" then="web"/><rsc_order id="o2" first="db" then="app"/></constraints>`;

/** n1 is the coordinator. */
class Rig extends Cluster {
  readonly home: number;
  /** The `veto` of the home node, as the agent of `web` has read it in its start. */
  readonly seen: (string | undefined)[] = [];

  constructor(home: number) {
    super(4, configuration(home));
    this.home = home;
    this.start(1, 2, 3, 4);
    this.view([1, 2, 3, 4]);
    this.run(1000);
  }

  set(name: string, value: string | null): void {
    this.input(this.home, { type: "attribute", name, value });
  }

  /** Runs `act` while that operation of `db` is under way. */
  during(verb: AgentCall["verb"], act: () => void): void {
    this.onAgentCall = (_node, call) => {
      if (call.verb === verb && call.resource.id === "db") this.after(1, act);
      if (call.verb === "start" && call.resource.id === "web")
        this.seen.push(transientAttribute(this.node(3).machine.cib, `${this.home}`, "veto"));
      return undefined;
    };
  }

  /** n4 hangs, and a change that waits for it holds up all later commits. */
  stall(): void {
    this.silence(4);
    this.input(1, { type: "change", request: { id: "slow", edits: [property("x", "1")], who: "test", why: "test" } });
  }
}

for (const home of [1, 2]) {
  test(`n${home}: what follows an operation is decided with its attributes, and reads them on another node`, () => {
    const rig = new Rig(home);
    rig.during("start", () => {
      rig.stall();
      rig.set("other", "1");
      rig.set("veto", "yes");
    });
    rig.set("on", "1");
    rig.run(1000);
    rig.view([1, 2, 3]);
    rig.run(1000);

    assert.equal(rig.whenDone({ action: "start", resource: "app" }), undefined);
    assert.deepEqual([rig.where("db"), rig.seen], [[`n${home}`], ["yes"]]);
  });
}

test("a result waits no longer than the commit, and not for later updates", () => {
  const rig = new Rig(2);
  const write = (count: number): void => {
    rig.input(1, {
      type: "change",
      request: { id: `c${count}`, edits: [property("x", `${count}`)], who: "", why: "" },
    });
    rig.set("replication-db", `${count}`);
    if (rig.where("web").length === 0) rig.after(1, () => write(count + 1));
  };
  rig.during("start", () => write(0));
  rig.set("on", "1");
  rig.run(1000, () => rig.where("web").length > 0);

  assert.deepEqual(rig.where("web"), ["n3"]);
});

test("an attribute that is committed at once delays nothing", () => {
  const [plain, writing] = [false, true].map((writes) => {
    const rig = new Rig(2);
    rig.during("start", () => writes && rig.set("replication-db", "1"));
    rig.set("on", "1");
    rig.run(1000);
    return rig.whenDone({ action: "start", resource: "web" });
  });

  assert.notEqual(plain, undefined);
  assert.equal(writing, plain);
});

test("a stop whose result waits for a commit does not time out", () => {
  const rig = new Rig(2);
  rig.set("on", "1");
  rig.run(1000);
  rig.during("stop", () => {
    rig.stall();
    rig.set("other", "1");
  });
  rig.set("on", null);
  rig.run(1500);
  rig.view([1, 2, 3]);
  rig.run(1000);

  assert.deepEqual(rig.where("db"), []);
  assert.deepEqual(
    rig.events.filter(({ resource, severity }) => resource === "db" && severity !== "info"),
    [],
  );
});

test("an agent's increments need no view", () => {
  const cluster = new Cluster(1, configuration(1));
  cluster.start(1);
  for (const increment of [1, 2]) cluster.input(1, { type: "attribute", name: "count", value: "1", increment });
  cluster.view([1]);
  cluster.run(1000);

  assert.equal(transientAttribute(cluster.node(1).machine.cib, "1", "count"), "3");
});
