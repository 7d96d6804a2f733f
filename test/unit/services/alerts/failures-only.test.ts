// The filter `failures-only`, in whole clusters under virtual time.
//
// An alert about a resource is summarized as "operation resource exit-code". An outage is sent as a monitor with the
// code 7 (not running), a degradation with 190, and the end of either with 0.

import assert from "node:assert/strict";
import { test } from "node:test";
import { idOf } from "../../../../runtime/model/cib/elements.ts";
import { nodeState } from "../../../../runtime/model/cib/status-section.ts";
import { holdEdits } from "../../../../runtime/model/edits/cluster-stop.ts";
import { historiesOf } from "../../../../runtime/model/history/entries.ts";
import { settledIn } from "../../../../runtime/model/records/preflight/strays.ts";
import { PREFLIGHT_ATTRIBUTE, preflightText } from "../../../../runtime/model/records/preflight.ts";
import { reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { HOLD_MS } from "../../../../runtime/services/alerts/problems/pages.ts";
import type { Alert } from "../../../../sdk/mod.ts";
import { quotedOutput } from "../../../../sdk/quoted-output.ts";
import { Cluster, EPOCH_MS } from "../cluster.ts";

const LONG_MS = HOLD_MS + 10_000;
const meta = (id: string, name: string, value: string): string =>
  `<meta_attributes id="${id}-m"><nvpair id="${id}-m-1" name="${name}" value="${value}"/></meta_attributes>`;
const service = (id: string, inner = ""): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${inner}</primitive>`;
const ban = (id: string, node: string): string =>
  `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="-INFINITY"/>`;
const nowhere = (id: string): string => ["n1", "n2", "n3"].map((node) => ban(id, node)).join("");

function summary(alert: Alert): string {
  if (alert.kind === "resource") return `${alert.operation} ${alert.resource} ${alert.rc}`;
  if (alert.kind === "node") return `${alert.node} ${alert.state}${alert.primary ? "" : " without quorum"}`;
  return alert.kind;
}

/**
 * Three nodes with the recipients `pager`, which has the filter and the further `settings`, and `all`. Returns the
 * summaries that each has received.
 */
function started(resources: string, constraints = "", prepare: (cluster: Cluster) => void = () => {}, settings = "") {
  const alerts = `<alert id="pager" path="systole:webhook">${meta("pager", "failures-only", "true")}${settings}</alert><alert id="all" path="systole:webhook"/>`;
  const power = '<primitive id="power" class="stonith" type="systole:dummy"/>';
  const cluster = new Cluster(
    3,
    `<crm_config/><nodes/><resources>${power}${resources}</resources><constraints>${constraints}</constraints><alerts>${alerts}</alerts>`,
  );
  const [pager, all]: [string[], string[]] = [[], []];
  cluster.onAlertCall = (_, { sink, alert }) =>
    void (alert && (sink.id === "pager" ? pager : all).push(summary(alert)));
  prepare(cluster);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(LONG_MS);
  return { cluster, pager, all };
}

function assess(cluster: Cluster, codes: string[], isPlanned = false): void {
  const faults = codes.map((code) => ({ code, text: "", command: "" }));
  cluster.input(1, { type: "assessed", faults, expected: isPlanned ? codes : [], isConclusive: true, text: "" });
}

test("a start sends nothing, and a failover the lost node and its fence", () => {
  const group = `<group id="shop">${["ip", "fs", "db", "app"].map((id) => service(id)).join("")}</group>`;
  const { cluster, pager, all } = started(group, '<rsc_location id="l" rsc="shop" node="n2" score="50"/>');
  assert.deepEqual(pager, []);
  all.length = 0;
  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(LONG_MS);
  assert.deepEqual(pager, ["n2 lost", "fencing"]);
  assert.ok(all.length >= 6, all.join());
});

test("a slow start is no outage, a failed one is a failure", () => {
  const { pager } = started(
    `<group id="shop">${service("db", `<operations><op id="s" name="start" interval="0" timeout="10m"/></operations>`)}${service("app")}</group>`,
    "",
    (cluster) => cluster.agentMs.set("start db", 2 * LONG_MS),
  );
  assert.deepEqual(pager, []);
  const failing = started(service("db"), ban("db", "n2") + ban("db", "n3"), (cluster) => {
    cluster.onAgentCall = (_, { verb }) =>
      verb === "start" ? { outcome: "error", code: "generic", reason: "no" } : undefined;
  });
  assert.deepEqual(failing.pager, ["start db 1", "monitor db 7"]);
});

test("a service that cannot run is reported once, and one that is stopped on purpose never", () => {
  const resources = [
    `<group id="shop">${service("db")}${service("app")}</group>`,
    `<clone id="replicas">${meta("replicas", "promotable", "true")}${service("replica")}</clone>`,
    `<group id="old">${service("first", meta("first", "target-role", "Stopped"))}${service("second")}</group>`,
    service("by-hand", meta("by-hand", "is-managed", "false")),
  ];
  const { cluster, pager, all } = started(resources.join(""), nowhere("shop"));
  cluster.run(3 * LONG_MS);
  assert.deepEqual(pager, ["monitor shop 7", "monitor replicas 7"]);
  assert.deepEqual(
    all.filter((one) => one.endsWith(" 7")),
    [],
    "recipients without the filter get what they always got",
  );
});

test("many outages at once are a handful of alerts", () => {
  const ids = Array.from({ length: 12 }, (_, at) => `s${at}`);
  assert.equal(started(ids.map((id) => service(id)).join(""), ids.map(nowhere).join("")).pager.length, 5);
});

test("an outage that was only counted gets its alert when a named one ends", () => {
  const ids = Array.from({ length: 6 }, (_, at) => `s${at}`);
  const ends = meta("ends", "outage-ends", "true");
  const { cluster, pager } = started(ids.map((id) => service(id)).join(""), ids.map(nowhere).join(""), undefined, ends);
  pager.length = 0;

  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "s0-n1" }];
  cluster.input(1, { type: "change", request: { id: "1", edits: [{ edit: "delete", path }], who: "root", why: "" } });
  cluster.run(LONG_MS);
  assert.deepEqual(pager, ["monitor s0 0", "monitor s5 7"]);
});

test("a stop of the cluster neither begins an outage nor ends one", () => {
  const ends = meta("ends", "outage-ends", "true");
  const { cluster, pager } = started(service("db") + service("web"), nowhere("db"), undefined, ends);
  const { edits } = orThrow(holdEdits(cluster.node(1).machine.cib, false));
  cluster.input(1, { type: "change", request: { id: "1", edits, who: "root", why: "" } });
  cluster.run(2 * LONG_MS);
  assert.deepEqual([pager, cluster.where("web")], [["monitor db 7"], []]);
});

test("nodes that leave cleanly are no failure, but the loss of quorum is", () => {
  const { cluster, pager } = started("");
  cluster.kill(3);
  cluster.view([1, 2], "left");
  cluster.run(LONG_MS);
  assert.deepEqual(pager, []);
  cluster.kill(2);
  cluster.view([1], "left");
  cluster.run(LONG_MS);
  assert.deepEqual(pager, ["n1 member without quorum"]);
});

test("a failover at risk is a failure, and the end of the risk is none", () => {
  const { cluster, pager, all } = started("");
  all.length = 0;
  for (const codes of [["a"], []]) assess(cluster, codes);
  cluster.run(LONG_MS);
  assert.deepEqual([pager, all], [["n1 member"], ["n1 member", "n1 member"]]);
});

test("outage-ends sends the end of a risk and of a degradation, unless they were only planned", () => {
  const settings = meta("ends", "outage-ends", "true");
  const { cluster, pager } = started(service("db"), ban("db", "n2") + ban("db", "n3"), undefined, settings);
  // Announces a risk once for each argument (true: as planned), and then its end. Returns the number of pages.
  const pagesOfRisk = (...plans: boolean[]): number => {
    for (const [at, isPlanned] of plans.entries()) assess(cluster, [`${at}`], isPlanned);
    assess(cluster, []);
    cluster.run(LONG_MS);
    return pager.splice(0).length;
  };
  assert.deepEqual([pagesOfRisk(false), pagesOfRisk(true), pagesOfRisk(false, true)], [2, 0, 2]);

  const pagesOfDegradation = (): string[] => {
    for (const value of [reportText({ degraded: "behind" }), null]) {
      cluster.input(1, { type: "attribute", name: reportAttribute("db"), value });
      cluster.run(3_000);
    }
    return pager.splice(0);
  };
  assert.deepEqual(pagesOfDegradation(), ["monitor db 190", "monitor db 0"]);
  cluster.input(3, { type: "attribute", name: "standby", value: "on" });
  cluster.run(2_000);
  assert.deepEqual(pagesOfDegradation(), []);
});

test("the end of a stray copy is sent only with outage-ends", () => {
  const pages = ["true", "false"].map((value) => {
    const { cluster, pager } = started(service("db"), ban("db", "n1"), undefined, meta("ends", "outage-ends", value));
    const history = historiesOf(nodeState(cluster.node(1).machine.cib, "1")).find((one) => idOf(one) === "db");
    const { callId } = settledIn(history ?? assert.fail()) ?? assert.fail();

    for (const strays of [[{ instance: "db", callId }], []]) {
      cluster.input(1, { type: "attribute", name: PREFLIGHT_ATTRIBUTE, value: preflightText([], new Set(), strays) });
      cluster.run(2_000);
    }
    return pager;
  });
  assert.deepEqual(pages, [["monitor db 0", "monitor db 7"], ["monitor db 0"]]);
});

test("an unseen loss is sent by one node, and ends the planned work of the start on all", () => {
  for (const node of ["n2", "remote"]) {
    const { cluster, pager, all } = started(service("db"));
    const planned = () =>
      cluster.nodes.map(({ machine }) => machine.plannedWork(EPOCH_MS + cluster.nowMs) !== undefined);
    assert.deepEqual(planned(), [true, true, true]);

    all.length = 0;
    for (const id of [1, 2, 3]) cluster.input(id, { type: "unseen-loss", node, backEpochMs: EPOCH_MS });
    cluster.run(1_000);
    assert.deepEqual([pager, all], [[`${node} lost`], [`${node} lost`, `${node} member`]]);
    assert.deepEqual(planned(), [false, false, false]);
  }
});

test("an alert names the exit code of a service, but not its output", () => {
  const reason = `db (pid 7) ended with exit code 3${quotedOutput("record of Ann")}`;
  const sent: Alert[] = [];
  started(service("db"), "", (cluster) => {
    cluster.onAgentCall = (_, { verb }) =>
      verb === "start" ? { outcome: "error", code: "generic", reason } : undefined;
    cluster.onAlertCall = (_, { alert }) => void (alert && sent.push(alert));
  });

  assert.match(JSON.stringify(sent), /exit code 3/);
  assert.doesNotMatch(JSON.stringify(sent), /Ann/);
});

test("the end of a reported outage is sent once, and only on request", () => {
  for (const value of ["true", "false"]) {
    const { cluster, pager, all } = started(service("db"), nowhere("db"));
    const root = { name: "configuration" };
    const settings = [
      root,
      { name: "alerts" },
      { name: "alert", id: "pager" },
      { name: "meta_attributes", id: "pager-m" },
    ];
    const edits = [
      { edit: "set", path: [...settings, { name: "nvpair", id: "ends" }], attributes: { name: "outage-ends", value } },
      { edit: "delete", path: [root, { name: "constraints" }, { name: "rsc_location", id: "db-n1" }] },
    ] as const;

    all.length = 0;
    cluster.input(1, { type: "change", request: { id: "c", edits, who: "root", why: "" } });
    cluster.run(2 * LONG_MS);
    assert.deepEqual(pager, value === "true" ? ["monitor db 7", "monitor db 0"] : ["monitor db 7"]);
    assert.deepEqual(all, ["start db 0"]);
  }
});

test("the next coordinator sends the end of an outage", () => {
  const { cluster, pager } = started(service("db"), nowhere("db"), undefined, meta("ends", "outage-ends", "true"));
  cluster.kill(1);
  cluster.view([2, 3]);
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "db-n2" }];
  cluster.input(2, { type: "change", request: { id: "c", edits: [{ edit: "delete", path }], who: "root", why: "" } });
  cluster.run(2 * LONG_MS);
  assert.deepEqual(pager, ["monitor db 7", "n1 lost", "fencing", "monitor db 0"]);
});

test("maintenance neither ends an outage nor repeats it", () => {
  const { cluster, pager } = started(service("db"), nowhere("db"), undefined, meta("ends", "outage-ends", "true"));
  const properties = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "p" }];
  const path = [...properties, { name: "nvpair", id: "p-maintenance" }];

  for (const value of ["true", "false"]) {
    const edits = [{ edit: "set", path, attributes: { name: "maintenance-mode", value } }] as const;
    cluster.input(1, { type: "change", request: { id: value, edits, who: "root", why: "" } });
    cluster.run(2 * LONG_MS);
    assert.equal(cluster.answers.get(value)?.outcome, "done");
  }
  assert.deepEqual(pager, ["monitor db 7"]);
});
