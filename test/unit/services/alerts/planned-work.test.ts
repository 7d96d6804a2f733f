// What planned work excuses and for how long: in the alerts, the status and the availability record of a whole cluster.
//
// Planned work is what an operator does on purpose, such as a standby. It excuses a degraded service for CATCH_UP_MS,
// and a service that does not serve for INTERRUPTION_MS. SLOW_MS limits the excuse for a slow operation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../../../runtime/advice/checks/status.ts";
import { MarkSet } from "../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../runtime/advice/history/availability/replayer.ts";
import { watchSlowOperations } from "../../../../runtime/advice/history/recorder/slow-operations.ts";
import { Witness } from "../../../../runtime/advice/history/witness/witness.ts";
import { PATCH_PROPERTY, type PatchTurn } from "../../../../runtime/model/records/patch-turn.ts";
import { PLANNED_PREFIX, SLOW_OPERATIONS } from "../../../../runtime/model/records/planned-work.ts";
import {
  type Report,
  reportAttribute,
  reportText,
  withStatedCause,
} from "../../../../runtime/model/records/resource-report.ts";
import { clusterRecordEdit } from "../../../../runtime/model/records/safety-state.ts";
import { CATCH_UP_MS, INTERRUPTION_MS, SLOW_MS } from "../../../../runtime/services/alerts/planned-work.ts";
import type { Alert } from "../../../../sdk/mod.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import { Cluster, EPOCH_MS } from "../cluster.ts";

const service = (id: string): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-m" name="monitor" interval="5s"/><op id="${id}-s" name="stop" interval="0" timeout="1h"/></operations></primitive>`;
const CONFIGURATION = `<crm_config/><nodes/>
<resources><primitive id="power" class="stonith" type="systole:dummy"/><clone id="db-clone">${service("db")}</clone>${service("web")}</resources>
<constraints><rsc_location id="l" rsc="web" node="n1" score="500"/>
<rsc_location id="r" rsc="web"><rule id="r-1" score="-INFINITY" boolean-op="or">
<expression id="r-2" attribute="master-db" operation="defined"/><expression id="r-3" attribute="pingd" operation="eq" value="0"/>
</rule></rsc_location></constraints>
<alerts><alert id="all" path="systole:webhook"/><alert id="pager" path="systole:webhook">
<meta_attributes id="m"><nvpair id="m-1" name="failures-only" value="true"/></meta_attributes></alert></alerts>`;
const WEB_AFTER_DB = '<rsc_order id="o" first="db-clone" then="web"/>';
/** The same with a single db, which prefers n1. */
const ONE_DB = CONFIGURATION.replace(/<(.?)clone/g, "<$1group").replace(
  "</constraints>",
  '<rsc_location id="d" rsc="db" node="n1" score="500"/></constraints>',
);
const BEHIND = { degraded: "behind" };
const BLOCKED = { degraded: "commits wait", unavailable: "commits wait" };

/** A cluster in which `db` runs everywhere and `web` on n1. n1 has a witness, which writes the availability record. */
function settled(constraint = "", configuration = CONFIGURATION) {
  const cluster = new Cluster(3, configuration.replace("<constraints>", `<constraints>${constraint}`));
  const now = () => Math.round(EPOCH_MS + cluster.nowMs);
  cluster.start(1, 2, 3);

  const { machine } = cluster.node(1);
  const marks = new MarkSet();
  const record = new Replayer(marks);
  const times = { detectionTimeoutMs: 1_000, startedEpochMs: now(), lastRunEpochMs: now() };
  const witness = new Witness({ self: 1, name: "n1", nameOf: (id) => `n${id}`, ...times, record }, machine.cib);
  const slowWrites: (string | null)[] = [];
  const watchOperations = watchSlowOperations(
    {
      after(delayMs, call) {
        cluster.after(delayMs, call);
        return () => {};
      },
    },
    () => witness.work.plannedAmong(machine.pendingResources, now()),
    (value) => {
      slowWrites.push(value);
      cluster.input(1, { type: "attribute", name: SLOW_OPERATIONS, value });
    },
  );
  cluster.beforeEffect = (id, effect) => {
    if (id === 1 && effect.type === "cib") watchOperations();
    const { cib, standing, fencingHistory } = machine;
    if (id === 1 && effect.type === "cib") marks.add(witness.changed({ cib, standing, fencingHistory }, now()));
    if (id === 1 && effect.type === "operation-result") marks.add(witness.result(effect.result));
    return false;
  };

  const degradations: Record<string, Alert[]> = { all: [], pager: [] };
  cluster.onAlertCall = (_, { sink, alert }) =>
    void (alert?.kind === "resource" && alert.degraded && degradations[sink.id]?.push(alert));
  cluster.view([1, 2, 3]);
  cluster.run(2 * CATCH_UP_MS);

  const set = (node: number, name: string, value: string | null): void => {
    cluster.input(node, { type: "attribute", name, value });
    if (node === 1) marks.add(witness.attribute(name, value, now()));
    cluster.run(2_000);
  };
  return {
    cluster,
    now,
    set,
    /** The values that n1 has written to its attribute of slow operations. */
    slowWrites,
    record: () => record.record,
    /** Lets the next monitor of each of these resources fail on n1. */
    failOnce(...ids: string[]): void {
      const failing = new Set(ids);
      cluster.onAgentCall = (node, { verb, resource }) =>
        node === "n1" && verb === "monitor" && failing.delete(resource.id)
          ? { outcome: "error", code: "generic", reason: "" }
          : undefined;
      cluster.run(6_000);
    },
    report: (report: Report, id = "db", node = 1) => set(node, reportAttribute(id), reportText(report)),
    setProperty(name: string, value: string, who = "root@n1"): void {
      const edits = [clusterRecordEdit(machine.cib, name, value)];
      cluster.input(1, { type: "change", request: { id: `${now()}`, edits, who, why: "" } });
      cluster.run(2_000);
    },
    /** The senders of the degradation alerts that the recipient with `failures-only` has got. */
    pages: () => degradations["pager"]?.map(({ sender }) => sender),
    /** The `planned` flag of each degradation alert that the unfiltered recipient has got. */
    flags: () => degradations["all"]?.map(({ planned }) => planned),
    /** Records a successful monitor of this resource, and returns the kinds of the faults of all incidents. */
    incidents(id = "db"): string[] {
      marks.add(witness.monitored(id, "promoted", now(), now()));
      return record.record.incidents.flatMap(({ faults }) => faults.map(({ kind }) => kind));
    },
    /** The codes of the critical problems in the status. */
    critical(): string[] {
      const plannedWork = machine.plannedWork(now());
      const status = { ...statusWithProblems(machine.cib, machine.standing), ...(plannedWork && { plannedWork }) };
      return problemsOf(status).flatMap(({ level, code }) => (level === 2 ? code : []));
    },
  };
}

test("a degradation after a standby is sent as planned, and pages only if it lasts", () => {
  const { cluster, set, report, pages, flags } = settled();
  set(3, "standby", "on");
  report(BEHIND);
  cluster.run(CATCH_UP_MS / 2);
  assert.deepEqual([flags(), pages()], [[true], []]);

  cluster.run(3 * CATCH_UP_MS);
  assert.deepEqual([flags(), pages()], [[true, undefined], ["n1"]]);
});

test("planned work never excuses the failed job of a timer", () => {
  const { set, report, pages, flags } = settled();
  set(3, "standby", "on");
  report(withStatedCause({ degraded: "report.service has not succeeded since its run of Monday failed (exit-code)." }));
  assert.deepEqual([flags(), pages()], [[undefined], ["n1"]]);
});

test("a failure or a lost node ends the excuse at once", () => {
  for (const fault of ["monitor", "node"]) {
    const { cluster, set, report, pages } = settled();
    set(3, "standby", "on");
    report(BEHIND);

    if (fault === "node") {
      cluster.kill(2);
      cluster.view([1, 3]);
    } else {
      cluster.onAgentCall = (node, { verb }) =>
        node === "n2" && verb === "monitor" ? { outcome: "error", code: "generic", reason: "" } : undefined;
    }
    cluster.run(8_000);
    assert.deepEqual(pages(), ["n1"], fault);
  }
});

test("work excuses no resource that it leaves alone, nor does a stream of changes or an agent's change", () => {
  const untouched = settled();
  untouched.set(3, "standby", "on");
  untouched.cluster.run(12_000);
  untouched.report(BEHIND, "web");

  const busy = settled();
  for (let change = 0; change < 35; change += 1) busy.setProperty("note", `${change}`);
  busy.report(BEHIND);

  const pagesAfterChangeBy = (who: string) => {
    const { setProperty, report, pages } = settled();
    setProperty("note", "1", who);
    report(BEHIND);
    return pages();
  };
  assert.deepEqual([untouched.pages(), busy.pages()], [["n1"], ["n1"]]);
  assert.deepEqual(["agent on n1", "root@n1"].map(pagesAfterChangeBy), [["n1"], []]);
});

test("a lease extends the excuse until it expires, but not for a service that does not serve", () => {
  const { cluster, now, set, report, pages } = settled();
  set(2, `${PLANNED_PREFIX}db-clone`, `${now() + 3 * CATCH_UP_MS}`);
  set(3, "standby", "on");
  report(BEHIND);
  report(BLOCKED, "db", 2);
  cluster.run(2 * CATCH_UP_MS);
  assert.deepEqual(pages(), ["n2"]);

  cluster.run(CATCH_UP_MS);
  assert.deepEqual(pages(), ["n2", "n1"]);
});

test("the turn to be patched excuses the replica of its holder until it is overdue, and no other replica", () => {
  const { cluster, now, set, setProperty, report, pages } = settled();
  const dueEpochMs = now() + 3 * CATCH_UP_MS;
  const turn: PatchTurn = {
    id: "1",
    node: "n3",
    phase: "returning",
    dueEpochMs,
    bootId: "",
    wasStandby: false,
    promotable: [],
  };
  setProperty(PATCH_PROPERTY, JSON.stringify({ turn, waiting: [] }));
  set(3, "standby", "on");
  set(3, "standby", null);
  for (const node of [2, 3]) report(BEHIND, "db", node);
  cluster.run(2 * CATCH_UP_MS);
  assert.deepEqual(pages(), ["n2"]);

  cluster.run(CATCH_UP_MS);
  assert.deepEqual(pages(), ["n2", "n3"]);
});

test("commits that wait for a stopped replica are an incident and critical only if that lasts", () => {
  const { cluster, set, report, incidents, critical } = settled();
  assert.deepEqual(incidents(), []);
  for (const node of [2, 3]) set(node, "standby", "on");
  report(BLOCKED);
  assert.deepEqual([incidents(), critical()], [[], []]);

  cluster.run(INTERRUPTION_MS);
  assert.deepEqual([incidents(), critical()], [["blocked"], ["resource-degraded"]]);
});

test("a rule that stops a service during planned work is an incident, unless the work has set it off", () => {
  const incidentsAfter = (...attributes: [string, string | null][]) => {
    const { set, setProperty, incidents } = settled();
    set(1, "pingd", "1");
    setProperty("note", "1");
    for (const [name, value] of attributes) set(1, name, value);
    return incidents();
  };

  assert.deepEqual(incidentsAfter(["pingd", "0"]), ["rule"]);
  assert.deepEqual(incidentsAfter(["pingd", null], ["master-db", "5"]), []);
});

test("a service that a request has stopped becomes critical if it does not come back", () => {
  const { cluster, set, critical } = settled();
  for (const node of [1, 2, 3]) set(node, "standby", "on");
  assert.deepEqual(critical(), []);

  cluster.run(INTERRUPTION_MS);
  assert.ok(critical().includes("resource-stopped"));
});

test("a slow stop pages nobody and is no incident, up to a limit", () => {
  for (const stopMs of [90_000, 2 * SLOW_MS]) {
    const { cluster, set, report, pages, incidents, critical } = settled();
    cluster.agentMs.set("stop db", stopMs);
    set(3, "standby", "on");
    for (const node of [1, 2, 3]) report(BLOCKED, "db", node);
    cluster.run(stopMs - 10_000);

    const expected = stopMs < SLOW_MS ? [[], [], []] : [["n1", "n2", "n3"], ["blocked"], ["resource-degraded"]];
    assert.deepEqual([pages()?.sort(), incidents(), [...new Set(critical())]], expected);
  }
});

test("a slow operation costs two writes and a fast one none, and the excuse ends after it", () => {
  const { cluster, set, report, pages, slowWrites } = settled();
  set(2, "standby", "on");
  cluster.run(CATCH_UP_MS);
  cluster.agentMs.set("stop db", 60_000);
  set(3, "standby", "on");
  report(BLOCKED);
  cluster.run(62_000 + INTERRUPTION_MS);
  assert.deepEqual([slowWrites, pages()], [["db", null], ["n1"]]);
});

test("the slow start and the rewind of a lost node's replica page nobody, up to a limit", () => {
  for (const rewindMs of [2 * CATCH_UP_MS, SLOW_MS]) {
    const { cluster, report, pages } = settled();
    cluster.kill(3);
    cluster.view([1, 2]);
    cluster.run(30_000);
    cluster.agentMs.set("start db", 18_000);
    cluster.start(3);
    cluster.view([1, 2, 3]);
    cluster.run(13_000);
    report(BEHIND);
    cluster.run(8_000);

    report({ ...BEHIND, detail: "rewinding" }, "db", 3);
    cluster.run(rewindMs);
    report(BEHIND, "db", 3);
    assert.equal(pages()?.length, rewindMs < SLOW_MS ? 0 : 2);
    cluster.run(CATCH_UP_MS);
    assert.equal(pages()?.length, 2);
  }
});

test("a node that boots late after a power cut is no planned work, up to a limit", () => {
  const pagesAfter = (delayMs: number) => {
    const { cluster, report, pages } = settled();
    cluster.kill(3);
    cluster.view([1, 2]);
    for (const id of [1, 2]) cluster.input(id, { type: "unseen-loss", node: "n1", backEpochMs: 0 });
    cluster.run(delayMs);
    cluster.start(3);
    cluster.view([1, 2, 3]);
    cluster.run(3_000);
    report(BEHIND);
    return pages();
  };
  assert.deepEqual([pagesAfter(30_000), pagesAfter(SLOW_MS)], [["n1"], []]);
});

test("the first primary may wait for its first replica", () => {
  const promotable = '<meta_attributes id="c"><nvpair id="c-1" name="promotable" value="true"/></meta_attributes>';
  const configuration = CONFIGURATION.replace("</clone>", `${promotable}</clone>`).replace("master-db", "unused");
  const { cluster, set, setProperty, report, pages, flags, incidents, critical } = settled("", configuration);
  setProperty("stop-all-resources", "true");
  cluster.run(2 * CATCH_UP_MS);
  setProperty("stop-all-resources", "false");
  cluster.run(15_000);
  set(1, "master-db", "10");
  report(BLOCKED);
  cluster.run(18_000);
  assert.deepEqual([flags(), incidents(), critical()], [[true], [], []]);

  cluster.run(INTERRUPTION_MS);
  assert.deepEqual([pages(), incidents()], [["n1"], ["blocked"]]);
});

test("a crash loop is one incident, and a crash after a recovery that has lasted is another", () => {
  const { cluster, failOnce, record, incidents } = settled();
  failOnce("web");
  failOnce("web");
  assert.equal(record().services.find(({ id }) => id === "web")?.outages.length, 2);
  assert.equal(incidents().length, 1);

  cluster.run(10_000);
  incidents("web");
  failOnce("web");
  assert.equal(incidents().length, 2);
});

test("a service may wait for the slow stop of its prerequisite, and the stop after a slow one is planned", () => {
  for (const slow of ["db", "web"]) {
    const { cluster, set, incidents, critical } = settled(WEB_AFTER_DB, ONE_DB);
    cluster.agentMs.set(`stop ${slow}`, 60_000);
    set(1, "standby", "on");
    cluster.run(50_000);
    assert.deepEqual(critical(), [], slow);

    cluster.run(15_000);
    assert.deepEqual(incidents(), [], slow);
  }
});

test("commits that wait briefly after an unrelated change are unplanned from their beginning", () => {
  const { cluster, setProperty, report, incidents, record } = settled();
  incidents();
  setProperty("note", "1");
  report(BLOCKED);
  report({ detail: "well" });
  cluster.run(10_000);

  assert.deepEqual(incidents(), ["blocked"]);
  assert.deepEqual(
    record().services.flatMap(({ outages }) => outages.map(({ incident }) => incident !== undefined)),
    [true],
  );
});

test("an unrelated change does not make a recovery planned", () => {
  const { cluster, now, setProperty, critical } = settled(WEB_AFTER_DB, ONE_DB);
  cluster.agentMs.set("stop web", 9_000).set("start db", 19_000);
  cluster.node(1).services.delete("db");
  cluster.run(6_000);
  setProperty("note", "1");
  cluster.run(9_000);
  assert.deepEqual(critical(), ["resource-failed", "resource-stopped"]);
  assert.equal(cluster.node(1).machine.plannedWork(now()), undefined);
});

test("resources that fail together are one incident only if one depends on the other", () => {
  const counts = [WEB_AFTER_DB.replace("/>", ' kind="Optional"/>'), ""].map((constraint) => {
    const { failOnce, record, incidents } = settled(constraint);
    failOnce("db", "web");
    // The number of faults, and the number of incidents.
    return [incidents().length, record().incidents.length];
  });
  assert.deepEqual(counts, [
    [2, 1],
    [2, 2],
  ]);
});

test("a move to a node whose connectivity has risen is no fault, unless the service's node has lost its own", () => {
  const incidentsAfter = (node: number, value: string) => {
    const rule =
      '<rule id="p-1" score-attribute="pingd"><expression id="p-2" attribute="pingd" operation="defined"/></rule>';
    const { cluster, set, incidents, record } = settled(`<rsc_location id="p" rsc="web">${rule}</rsc_location>`);
    for (const id of [1, 2]) set(id, "pingd", "2000");
    cluster.run(CATCH_UP_MS);
    set(node, "pingd", value);
    assert.equal(record().services.find(({ id }) => id === "web")?.outages.length, 1);
    return incidents();
  };
  assert.deepEqual([incidentsAfter(2, "4000"), incidentsAfter(1, "1000")], [[], ["rule"]]);
});
