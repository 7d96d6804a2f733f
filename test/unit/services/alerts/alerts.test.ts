// Tests which node sends which alerts, in whole clusters under virtual time.
//
// `Cluster` (../cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { MAX_RECIPIENTS } from "../../../../runtime/services/alerts/alerts.ts";
import { LAST_ALERTS_MS, STOPPED_TOGETHER_MS } from "../../../../runtime/services/shutdown.ts";
import type { Alert } from "../../../../sdk/mod.ts";
import { Cluster, EPOCH_MS } from "../cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="true"/><nvpair id="o-a" name="stonith-action" value="off"/></cluster_property_set></crm_config><nodes/>`;
const POWER = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-m" name="monitor" interval="10s" timeout="5s"/></operations></primitive>`;
const PREFER = `<constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`;
const ALL = "<select><select_nodes/><select_fencing/><select_resources/><select_attributes/></select>";
const OPS = `<alert id="ops" path="systole:webhook">${ALL}</alert>`;

interface Delivery {
  readonly by: string;
  readonly sink: string;
  readonly alert: Alert;
}

class Harness {
  readonly cluster: Cluster;
  readonly told: Delivery[] = [];
  /** The calls without an alert, by which a node checks that it could deliver. Each is "node sink". */
  readonly checked: string[] = [];

  constructor(alerts = OPS, count = 3) {
    this.cluster = new Cluster(
      count,
      `${OPTIONS}<resources>${POWER}${WEB}</resources>${PREFER}<alerts>${alerts}</alerts>`,
    );
    this.cluster.onAlertCall = (by, { sink, alert }) => {
      if (alert === undefined) this.checked.push(`${by} ${sink.id}`);
      else this.told.push({ by, sink: sink.id, alert });
      return undefined;
    };
  }

  settle(): void {
    const ids = this.cluster.nodes.map(({ id }) => id);
    this.cluster.start(...ids);
    this.cluster.view(ids);
    this.cluster.run(3_000);
  }

  /**
   * Takes the alerts since the last call, as "SENDER: TEXT", sorted. A test calls it without using the result to
   * discard the alerts so far.
   */
  words(kind?: Alert["kind"]): string[] {
    const taken = this.told.splice(0).filter(({ alert }) => kind === undefined || alert.kind === kind);
    return taken.map(({ by, alert }) => `${by}: ${formatAlert(alert)}`).sort();
  }
}

/** A short text for an alert. That of an operation has its exit code and the expected one, such as "7/0". */
function formatAlert(alert: Alert): string {
  switch (alert.kind) {
    case "node":
      return `${alert.node} ${alert.state}${alert.cause === undefined ? "" : ` ${alert.cause}`}${alert.primary ? "" : " (minority)"}`;
    case "fencing":
      return `${alert.action} of ${alert.node} ${alert.ok ? "done" : "failed"}`;
    case "resource":
      return `${alert.operation} ${alert.resource} on ${alert.node} ${alert.rc}/${alert.targetRc} ${alert.status}`;
    case "attribute":
      return `${alert.name} of ${alert.node} ${alert.value}`;
    case "dropped":
      return `dropped ${alert.count}`;
  }
}

test("when a cluster forms, the coordinator reports the members and each node its own operations, all once", () => {
  const harness = new Harness();
  harness.settle();
  assert.deepEqual(harness.checked, ["n1 ops", "n2 ops", "n3 ops"], "each node looks whether it could tell");
  const words = harness.words();
  assert.deepEqual(
    words.filter((line) => line.includes("member")),
    ["n1: n1 member", "n1: n2 member", "n1: n3 member"],
  );
  assert.deepEqual(
    words.filter((line) => line.includes("web")),
    ["n2: monitor web on n2 0/0 done", "n2: start web on n2 0/0 done"],
    "probes that found what was expected are no news",
  );
  assert.equal(new Set(words).size, words.length);
});

test("an alert has an id, a sequence number, a time, a sender and a message", () => {
  const harness = new Harness();
  harness.settle();
  const own = harness.told.filter(({ by }) => by === "n1").map(({ alert }) => alert);
  assert.deepEqual(
    own.map(({ sequence }) => sequence),
    own.map((_, at) => at + 1),
  );
  assert.equal(new Set(harness.told.map(({ alert }) => alert.deliveryId)).size, harness.told.length);
  const [first] = own;
  assert.ok(first !== undefined && first.epochMs >= EPOCH_MS && first.epochMs < EPOCH_MS + 1_000);
  assert.equal(first.sender, "n1");
  assert.match(first.timestamp, /^\d\d:\d\d:\d\d\.\d{6}$/);
  assert.equal(first.text, "n1 is a member of the cluster");
});

test("a node's loss, its fence and the failover are reported once, and a dead coordinator by its successor", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  harness.cluster.kill(2);
  harness.cluster.run(1_000);
  harness.cluster.view([1, 3]);
  harness.cluster.run(3_000);
  const words = harness.words();
  assert.deepEqual(
    words.filter((line) => /lost|off/.test(line)),
    ["n1: n2 lost silent", "n1: off of n2 done"],
  );
  assert.equal(words.filter((line) => /start web .* 0\/0/.test(line)).length, 1);
  harness.cluster.start(2);
  harness.cluster.view([1, 2, 3]);
  harness.cluster.run(3_000);
  assert.deepEqual(harness.words("node"), ["n1: n2 member"]);
  harness.cluster.kill(1);
  harness.cluster.view([2, 3]);
  harness.cluster.run(5_000);
  const then = harness.words("node");
  assert.deepEqual(then, ["n3: n1 lost silent"], "n3 has been there for longer than n2");
});

test("a node that restarts within the detection time is lost and a member again", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  harness.cluster.silence(3);
  harness.cluster.start(3);
  harness.cluster.view([1, 2, 3]);
  harness.cluster.run(100);
  assert.deepEqual(harness.words("node"), ["n1: n3 lost restarted", "n1: n3 member"]);
});

test("a partition reports that it may not act, the other partition reports the changes, and nothing is repeated after healing", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  harness.cluster.devices.set("power", "fails");
  harness.cluster.view([3]);
  harness.cluster.view([1, 2]);
  harness.cluster.run(2_000);
  assert.deepEqual(harness.words("node"), [
    "n1: n3 lost silent",
    "n3: n1 lost silent (minority)",
    "n3: n2 lost silent (minority)",
  ]);
  harness.cluster.view([1, 2, 3]);
  harness.cluster.run(2_000);
  assert.deepEqual(harness.words("node"), ["n1: n3 member"]);
});

test("a failed fence and a manually confirmed one are reported", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  harness.cluster.devices.set("power", "fails");
  harness.cluster.kill(2);
  harness.cluster.view([1, 3]);
  harness.cluster.run(5_000);
  assert.ok(harness.words("fencing").includes("n1: off of n2 failed"));
  harness.cluster.input(3, {
    type: "request",
    request: { id: "c", request: "fence-confirm", node: "n2", who: "anna" },
  });
  harness.cluster.run(1_000);
  assert.deepEqual(
    harness.told
      .filter(({ alert }) => alert.kind === "fencing" && alert.ok)
      .map(({ by, alert }) => `${by}: ${alert.text}`),
    ["n1: n2 counts as off, as anna has confirmed"],
  );
});

test("a result is alerted once by its node, even when it is resent to a new coordinator", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  harness.cluster.beforeEffect = (id, effect) => {
    if (id === 2 && effect.type === "send" && effect.message.type === "operation-result") harness.cluster.kill(1);
    return false;
  };
  harness.cluster.node(2).services.delete("web");
  harness.cluster.run(10_000);
  assert.equal(harness.cluster.node(1).up, false, "the coordinator was gone before it heard of it");
  harness.cluster.beforeEffect = undefined;
  harness.cluster.view([2, 3]);
  harness.cluster.run(5_000);
  assert.notEqual(
    harness.cluster.whenDone({ action: "stop", resource: "web", node: "n2" }),
    undefined,
    "its successor has heard of it",
  );
  assert.deepEqual(
    harness.words("resource").filter((line) => line.includes("monitor web on n2 7/0")),
    ["n2: monitor web on n2 7/0 done"],
  );
});

test("a node that starts alone causes no alert before it joins a cluster that may act", () => {
  const harness = new Harness();
  for (const id of [1, 2]) {
    harness.cluster.start(id);
    harness.cluster.view([id]);
  }
  harness.cluster.run(1_000);
  assert.deepEqual(harness.words("node"), []);
  harness.cluster.view([1, 2]);
  harness.cluster.run(500);
  assert.deepEqual(harness.words("node"), ["n1: n1 member", "n1: n2 member"]);
});

test("attributes: the coordinator reports new and removed values, but not unchanged ones", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  const set = (value: string | null) => {
    harness.cluster.input(3, { type: "attribute", name: "ping", value });
    harness.cluster.run(500);
  };
  set("100");
  set("100");
  set("0");
  set(null);
  assert.deepEqual(
    harness.told
      .filter(({ alert }) => alert.kind === "attribute")
      .map(({ by, alert }) => `${by}: ${formatAlert(alert)}`),
    ["n1: ping of n3 100", "n1: ping of n3 0", "n1: ping of n3 null"],
  );
});

test("an attribute of the configuration is reported like one of the status", () => {
  const harness = new Harness();
  harness.settle();
  harness.words();
  const path = [
    ...[{ name: "configuration" }, { name: "nodes" }, { name: "node", id: "3" }],
    ...[
      { name: "instance_attributes", id: "n3-a" },
      { name: "nvpair", id: "n3-standby" },
    ],
  ];
  const edits = [{ edit: "set" as const, path, attributes: { name: "standby", value: "on" } }];
  harness.cluster.input(2, { type: "change", request: { id: "s", who: "t", why: "t", edits } });
  harness.cluster.run(500);
  assert.deepEqual(harness.words("attribute"), ["n1: standby of n3 on"]);
});

test("attributes are reported only if selected, and only those of the selected names", () => {
  const some = `<alert id="a" path="systole:a"/><alert id="b" path="systole:b"><select><select_attributes><attribute id="x" name="ping"/></select_attributes></select></alert>`;
  const harness = new Harness(some);
  harness.settle();
  harness.told.splice(0);
  for (const name of ["ping", "cpu"]) harness.cluster.input(2, { type: "attribute", name, value: "1" });
  harness.cluster.run(500);
  assert.deepEqual(
    harness.told.map(({ sink, alert }) => `${sink} ${formatAlert(alert)}`),
    ["b ping of n2 1"],
  );
});

test("the attributes of a departed node disappear without an alert", () => {
  const harness = new Harness();
  harness.settle();
  harness.cluster.input(3, { type: "attribute", name: "ping", value: "100" });
  harness.cluster.run(500);
  harness.words();
  harness.cluster.kill(3);
  harness.cluster.view([1, 2]);
  harness.cluster.run(3_000);
  assert.deepEqual(harness.words("attribute"), []);
});

test("a hanging recipient affects neither the cluster nor another recipient", () => {
  const run = (alerts: string, hang: boolean) => {
    const harness = new Harness(alerts);
    const { onAlertCall } = harness.cluster;
    harness.cluster.onAlertCall = (node, call) => {
      const answer = onAlertCall?.(node, call);
      return hang && call.sink.id === "stuck" ? "hang" : answer;
    };
    harness.settle();
    harness.cluster.kill(2);
    harness.cluster.view([1, 3]);
    harness.cluster.run(10_000);
    const own = harness.told
      .filter(({ sink }) => sink === "ops")
      .map(({ by, alert }) => `${by}: ${formatAlert(alert)}`);
    return { lines: harness.cluster.lines, where: harness.cluster.where("web"), own };
  };
  const quiet = run(OPS, false);
  const stuck = run(`<alert id="stuck" path="systole:stuck">${ALL}</alert>${OPS}`, true);
  assert.deepEqual(stuck.where, quiet.where);
  assert.deepEqual(stuck.own, quiet.own);
  assert.deepEqual(stuck.lines, quiet.lines, "every step of the cluster at the same millisecond");
});

test("a leaving node first reports what it has stopped, but does not wait forever", () => {
  for (const hangs of [false, true]) {
    const harness = new Harness();
    const { onAlertCall } = harness.cluster;
    harness.cluster.onAlertCall = (node, call) => (hangs && node === "n2" ? "hang" : onAlertCall?.(node, call));
    harness.settle();
    harness.words();
    const sinceMs = harness.cluster.nowMs;
    harness.cluster.input(2, { type: "shutdown" });
    harness.cluster.run(10_000);
    const leftMs =
      (harness.cluster.whenDone({ action: "leave", node: "n2" }, sinceMs) ?? Number.NaN) -
      sinceMs -
      STOPPED_TOGETHER_MS;
    assert.equal(harness.cluster.node(2).exit?.code, 0);
    const stopped = harness.words().filter((line) => line === "n2: stop web on n2 0/0 done");
    assert.equal(stopped.length, hangs ? 0 : 1);
    assert.ok(hangs ? leftMs >= LAST_ALERTS_MS && leftMs < LAST_ALERTS_MS + 1_000 : leftMs < 500, `${leftMs} ms`);
  }
});

function reconfigure(harness: Harness, alerts: string): void {
  const element = parseXml(`<alerts>${alerts}</alerts>`);
  const edits = [{ edit: "put" as const, parent: [{ name: "configuration" }], element }];
  harness.cluster.input(1, { type: "change", request: { id: `r${harness.cluster.nowMs}`, who: "t", why: "t", edits } });
  harness.cluster.run(500);
}

test("recipients are added and removed with the configuration, and a removal drops their queue", () => {
  const harness = new Harness();
  harness.cluster.onAlertCall = (_node, call) => (call.alert === undefined ? undefined : "hang");
  harness.settle();
  reconfigure(harness, `<alert id="other" path="systole:other">${ALL}</alert>`);
  const received: string[] = [];
  harness.cluster.onAlertCall = (_node, { sink, alert }) => {
    received.push(`${sink.id}${alert === undefined ? " check" : ""}`);
    return undefined;
  };
  harness.cluster.input(1, { type: "attribute", name: "x", value: "1" });
  harness.cluster.run(500);
  assert.deepEqual(new Set(received), new Set(["other"]));
  for (const { machine } of harness.cluster.nodes)
    assert.deepEqual([machine.alertProblems, machine.failingSinks], [[], []]);
});

test("more recipients than the limit are reported as a problem", () => {
  const many = Array.from({ length: MAX_RECIPIENTS + 1 }, (_, at) => `<alert id="a${at}" path="systole:x"/>`).join("");
  const harness = new Harness(many, 1);
  harness.settle();
  assert.equal(harness.checked.length, MAX_RECIPIENTS);
  assert.ok(harness.cluster.events.some(({ code }) => code === "alert-recipients"));
});

test("a recipient that cannot work on this node is reported as soon as it is configured", () => {
  const harness = new Harness();
  harness.cluster.onAlertCall = () => ({
    outcome: "refused",
    reason: "There is no alert systole:webhook on this node.",
  });
  harness.settle();
  const failed = harness.cluster.events.filter(({ code }) => code === "alert-failed");
  assert.equal(failed.length, 3, "by each node, for each may have to tell");
  assert.match(
    failed[0]?.text ?? "",
    /^Alerts to ops \(systole:webhook\) cannot be delivered from n1: There is no alert/,
  );
  assert.equal(harness.cluster.node(1).machine.alertProblems.length, 1);
  assert.deepEqual(harness.cluster.node(1).machine.failingSinks, ["systole:webhook"]);
});

test("a cluster without alerts makes no call", () => {
  const harness = new Harness("");
  harness.settle();
  assert.deepEqual([harness.told, harness.checked], [[], []]);
});
