// Tests that clients cannot change safety state: neither the records in the configuration nor the status of an absent
// node.
//
// Safety state is what the cluster records for itself, such as the mark `systole-cut-off` of a node that was cut off
// from its storage. `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill`
// cuts a node's power, whereas after `silence` its services keep running. `doubles` lists each start of web while it
// ran on another node.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { nodeStatePath } from "../../../runtime/model/cib/status-section.ts";
import { nodeAttributeEdits, propertyEdits } from "../../../runtime/model/edits/cluster.ts";
import { exitNodesEdits, holdEdits, releaseEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import { undoEdits } from "../../../runtime/model/edits/undo.ts";
import { SAFETY_STATE, safetyRecords } from "../../../runtime/model/records/safety-state.ts";
import { DOWN } from "../../../runtime/services/controller/status/node-states.ts";
import { guardChange } from "../../../runtime/services/guard.ts";
import { Cluster } from "./cluster.ts";

const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
const LOCK = "systole-plugin-resource-agent-mine";

const pair = (name: string, value: string) => `<nvpair id="p-${name}" name="${name}" value="${value}"/>`;

/** A CIB with these cluster properties, and these attributes of n3. */
function cibOf(properties: string, ofN3: string, resources = WEB): Element {
  return parseXml(
    `<cib><configuration><crm_config><cluster_property_set id="o">${properties}</cluster_property_set></crm_config>
     <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"><instance_attributes id="a">${ofN3}</instance_attributes></node></nodes>
     <resources>${resources}</resources></configuration><status/></cib>`,
  );
}

function replaceWith(cib: Element): CibEdit[] {
  const element = childNamed(cib, "configuration");
  assert.ok(element !== undefined);
  return [{ edit: "replace-configuration", element }];
}

function editsOf(result: EditResult): readonly CibEdit[] {
  assert.ok("edits" in result, JSON.stringify(result));
  return result.edits;
}

const records = (cib: Element) =>
  safetyRecords(cib).map(({ key, pair }) => `${key.trim()}=${pair.attributes["value"]}`);

/** The safety state after a change, or the code of its refusal. */
function after(previous: Element, edits: readonly CibEdit[], { id = "id", why = "", from = 1 } = {}) {
  const next = applyEdits(previous, edits);
  assert.ok(next.ok);
  const request = { id, who: "test", why, edits };
  const guarded = guardChange({ nodes: NODES }, { request, from, previous, next: next.cib, epochMs: 1 });
  return "code" in guarded ? guarded.code : records(guarded);
}

// A kind of record with `mayBeSet` is the operator's setting, and one with `mayVanish` is safe to drop.
describe("a configuration that replaces the running one", () => {
  for (const kind of SAFETY_STATE) {
    const title = kind.mayBeSet ? `sets ${kind.name}, but does not` : `does not change ${kind.name}, bring it back or`;
    it(`${title} remove it`, () => {
      const name = kind.name.endsWith("-") ? `${kind.name}fence-device-pdu` : kind.name;
      const having = (value: string) =>
        kind.of === "node" ? cibOf("", pair(name, value)) : cibOf(pair(name, value), "");
      const [none, old, now] = [cibOf("", ""), having("old"), having("new")];
      assert.equal(records(now).length, 1);
      assert.deepEqual(after(now, replaceWith(old)), records(kind.mayBeSet ? old : now));
      assert.deepEqual(after(none, replaceWith(old)), kind.mayBeSet ? records(old) : []);
      const bare = parseXml("<cib><configuration/></cib>");
      for (const file of [none, bare])
        assert.deepEqual(after(now, replaceWith(file)), kind.mayVanish ? [] : records(now));
    });
  }

  it("leaves a mark with its node when the file numbers the nodes differently", () => {
    const file = parseXml(
      `<cib><configuration><nodes><node id="3" uname="n1"/><node id="1" uname="n3"/></nodes></configuration></cib>`,
    );
    assert.deepEqual(after(cibOf("", pair("systole-cut-off", "4")), replaceWith(file)), ["3 systole-cut-off=4"]);
  });

  it("sets the plugin lock of an empty cluster", () => {
    const file = cibOf(pair(LOCK, "a") + pair("systole-voters", "7:1"), "");
    assert.deepEqual(after(cibOf("", "", ""), replaceWith(file)), [
      `${LOCK}=a`,
      "systole-never-run-0-0=web",
      "systole-created-1-0=web",
    ]);
  });
});

describe("undo", () => {
  const mark = pair("systole-cut-off", "4");

  it("takes a plugin change back", () => {
    const lock = (value?: string) => cibOf(value === undefined ? "" : pair(LOCK, value), mark);
    for (const [was, is] of [
      ["a", "b"],
      [undefined, "b"],
      ["a", undefined],
    ]) {
      const [before, now] = [lock(was), lock(is)];
      assert.deepEqual(after(now, editsOf(undoEdits(7, { before, after: now, now }))), records(before));
    }
  });

  it("refuses a change that only set a mark", () => {
    const now = cibOf("", mark);
    const undone = undoEdits(7, { before: cibOf("", ""), after: now, now });
    assert.equal("refused" in undone && undone.code, "protected");
  });
});

describe("an edit that is aimed at a record", () => {
  it("is refused where only the cluster writes, and carried out for the plugin lock", () => {
    const now = cibOf(pair(LOCK, "a"), pair("systole-cut-off", "4"));
    assert.equal(after(now, editsOf(nodeAttributeEdits(now, "n3", "systole-cut-off", undefined))), "protected");
    assert.equal(after(now, editsOf(nodeAttributeEdits(now, "n1", "systole-watchdog", "15000"))), "protected");
    assert.equal(after(now, editsOf(propertyEdits(now, "systole-key", "x", true))), "protected");
    assert.deepEqual(after(now, editsOf(propertyEdits(now, LOCK, undefined))), ["3 systole-cut-off=4"]);
  });

  it("sets a watchdog promise only for the node that asks", () => {
    const now = cibOf("", "");
    const edits = editsOf(nodeAttributeEdits(now, "n3", "systole-watchdog", "15000"));
    assert.deepEqual(after(now, edits, { id: "run:watchdog:1", from: 3 }), ["3 systole-watchdog=15000"]);
    assert.equal(after(now, edits, { id: "run:watchdog:1", from: 2 }), "protected");
  });
});

describe("a node that may run a service and cannot be fenced", () => {
  const configuration = (nodes = "<nodes/>") =>
    `<crm_config/>${nodes}<resources><primitive id="power" class="stonith" type="systole:dummy"/>${WEB}</resources><constraints><rsc_location id="l" rsc="web" node="n3" score="50"/></constraints>`;

  /**
   * A cluster in which web runs on n3, which is silent and cannot be fenced. "unseen": the others have restarted since,
   * so n3 has no <node_state>. "lost": n3 fell silent before it reported the start. `prepare` is called while n3 still
   * runs.
   */
  function unclean(how: "unseen" | "lost", prepare: (cluster: Cluster) => void = () => {}): Cluster {
    const cluster = new Cluster(3, configuration());
    if (how === "lost") cluster.agentMs.set("start web", 10_000);
    cluster.start(1, 2, 3);
    cluster.view([1, 2, 3]);
    cluster.run(3000);
    prepare(cluster);
    assert.deepEqual(cluster.where("web"), ["n3"]);
    cluster.devices.set("power", "fails");
    cluster.silence(3);
    if (how === "unseen") cluster.start(1, 2);
    cluster.view([1, 2]);
    cluster.run(25_000);
    return cluster;
  }

  function change(cluster: Cluster, make: (cib: Element) => readonly CibEdit[]): string | undefined {
    const id = `change at ${cluster.nowMs}`;
    cluster.input(2, {
      type: "change",
      request: { id, who: "test", why: "", edits: make(cluster.node(2).machine.cib) },
    });
    cluster.run(5000);
    const answer = cluster.answers.get(id);
    return answer?.outcome === "refused" ? answer.code : answer?.outcome;
  }

  const file = (nodes: string) =>
    replaceWith(parseXml(`<cib><configuration>${configuration(nodes)}</configuration></cib>`));
  const ask =
    (request: { request: "cleanup" } | { request: "attribute"; name: string; value: string }) => (cluster: Cluster) => {
      const about = { id: "r", who: "test", node: "n3", dampeningMs: 0 };
      cluster.input(2, { type: "request", request: { ...about, ...request } });
    };

  /** Ways in which a client might make n3 look safely stopped. */
  const attempts: Readonly<Record<string, (cluster: Cluster) => unknown>> = {
    "a node_state that says down": (cluster) =>
      assert.equal(
        change(cluster, () => [{ edit: "set", path: nodeStatePath("3"), attributes: { uname: "n3", ...DOWN } }]),
        "protected",
      ),
    "a file without the node": (cluster) => change(cluster, () => file("<nodes/>")),
    "a file in which it is a remote node": (cluster) =>
      change(cluster, () => file(`<nodes><node id="3" uname="n3" type="remote"/></nodes>`)),
    "a cleanup": ask({ request: "cleanup" }),
    "the transient attribute terminate": ask({ request: "attribute", name: "terminate", value: "true" }),
    "the transient attribute shutdown": ask({ request: "attribute", name: "shutdown", value: "1" }),
    "the permanent attribute terminate": (cluster) =>
      change(cluster, (cib) => editsOf(nodeAttributeEdits(cib, "n3", "terminate", "true"))),
    "the permanent attribute shutdown": (cluster) =>
      change(cluster, (cib) => editsOf(nodeAttributeEdits(cib, "n3", "shutdown", "1"))),
    "cluster stop and cluster start without it": (cluster) => {
      change(cluster, (cib) => editsOf(holdEdits(cib, false)));
      assert.equal(
        change(cluster, (cib) => editsOf(releaseEdits(cib, ["3"]))),
        "done",
      );
    },
    "cluster stop and stop-all-resources=false": (cluster) => {
      change(cluster, (cib) => editsOf(holdEdits(cib, false)));
      change(cluster, (cib) => editsOf(propertyEdits(cib, "stop-all-resources", "false")));
    },
  };

  for (const how of ["unseen", "lost"] as const) {
    for (const [name, attempt] of Object.entries(attempts)) {
      it(`${how}: stays unclean after ${name}`, () => {
        const cluster = unclean(how);
        attempt(cluster);
        cluster.run(30_000);
        assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
      });
    }

    it(`${how}: is recovered after a confirmation`, () => {
      const cluster = unclean(how);
      cluster.kill(3);
      cluster.input(2, { type: "request", request: { request: "fence-confirm", id: "r", who: "test", node: "n3" } });
      cluster.run(5000);
      assert.equal(cluster.where("web").length, 1);
    });
  }

  it("stays unclean when a configuration from an earlier cluster stop comes back", () => {
    let stopped: readonly CibEdit[] = [];
    // Save the configuration that a cluster stop would have left, had nothing run on n3.
    const cluster = unclean("unseen", ({ nodes: [first] }) => {
      assert.ok(first !== undefined);
      const idle = applyEdits(first.machine.cib, [
        { edit: "delete", path: [...nodeStatePath("3"), { name: "lrm", id: "3" }] },
      ]);
      const held = idle.ok ? applyEdits(idle.cib, editsOf(holdEdits(idle.cib, false))) : idle;
      const ended = held.ok ? applyEdits(held.cib, editsOf(exitNodesEdits(held.cib))) : held;
      assert.ok(ended.ok);
      stopped = replaceWith(ended.cib);
    });
    change(cluster, () => stopped);
    change(cluster, (cib) => editsOf(releaseEdits(cib, ["3"])));
    cluster.run(30_000);
    assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
  });
});
