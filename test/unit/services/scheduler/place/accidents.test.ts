// Tests the accidents of Pacemaker: constraints and settings that have no effect there, or only a partial one. A
// harmless accident that has placed a service is kept, with a warning. The others are corrected.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts, with ";" between lines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { schedulerProblems } from "../../../../../runtime/advice/checks/configuration/scheduler-problems.ts";
import { simulate } from "../../../../../runtime/formats/simulate/report.ts";
import type { Element } from "../../../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const NOW = 2_000_000;

/** `lines` are separated by semicolons. */
function cibOf(lines: string): Element {
  return cibFromLines(`property stonith-enabled=false; ${lines}`.replaceAll(";", "\n"));
}

/** Brings the cluster of `lines` to rest, and then adds the lines `added` to its configuration. */
function settled(lines: string, added: string): Element {
  let cib = cibOf(lines);
  for (let round = 0; round < 3; round += 1) {
    cib = simulate(cib, { clockEpochSeconds: NOW, md5Hex, plan: true, run: true }).after ?? assert.fail();
  }
  const configuration = cibOf(`${lines}; ${added}`).children.filter(({ name }) => name === "configuration");
  return { ...cib, children: [...configuration, ...cib.children.filter(({ name }) => name === "status")] };
}

/** The next plan's changes of role, as "OPERATION NODE", and the codes of its problems. */
function outcome(cib: Element): { changes: string[]; codes: string[] } {
  const { graph, problems } = schedule(cib, { nowEpochSeconds: NOW, md5Hex });
  const changes = graph.synapses
    .map(({ action }) => action)
    .filter(({ kind, operation }) => kind !== "pseudo" && /^(start|stop|promote|demote|migrate_to)$/.test(operation))
    .map(({ operation, node }) => `${operation} ${node}`);
  return { changes, codes: problems.map(({ code }) => code) };
}

const BUNDLE = "primitive db; bundle b of db image=i replicas=1 network control-port=3121";
const PROMOTED_BUNDLE =
  "primitive db; bundle b of db image=i replicas=1 promoted-max=1 meta promotable=true network control-port=3121; score master-db b-0 5";
const CLONES = "primitive lvm; clone lvms of lvm; primitive fs; clone fss of fs interleave=true";
const PROMOTABLE =
  "primitive lvm; clone lvms of lvm; location lvms on n1 -INFINITY; primitive db; clone dbs of db promotable=true; score master-db n1 10; score master-db n2 5";
const WITH_ANY_COPY = "colocate dbs with lvms INFINITY rsc-role=Promoted";
const MISPAIRED = `nodes n1 n2; ${CLONES}; primitive ip; location ip on n1 10; colocate fss with lvms INFINITY; colocate fss with ip INFINITY`;
const PEERLESS = `nodes n1 n2; ${PROMOTABLE.replace("promotable=true", "promotable=true interleave=true")}; order lvms then dbs`;
const GROUP = "primitive ip; primitive web; group g of ip web";

/** For each warning's code, a cluster that has the accident. */
const ACCIDENTS: Record<string, () => Element> = {
  "bundle-ignores-dependent": () =>
    settled(
      `nodes n1 n2; ${BUNDLE}; primitive ip; primitive web; colocate ip with b INFINITY; colocate web with b INFINITY`,
      "location web on n2 50",
    ),
  "bundle-primitive-named": () => settled(`nodes n1 n2; ${BUNDLE}`, "location db on n1 -INFINITY"),
  "colocation-within-group": () =>
    cibOf(`nodes n1 n2; ${GROUP}; colocate ip with web -100; ran ip start n2 0; ran web start n1 0`),
  "constraint-ignored": () =>
    cibOf("nodes n1; primitive db target-role=Stopped; clone dbs of db globally-unique=true; location db on n1 5"),
  "exclusive-discovery-ignored": () =>
    settled(`nodes n1 n2; ${GROUP}`, "location web on n2 0 resource-discovery=exclusive"),
  "stickiness-negative": () => cibOf("nodes n1 n2; primitive db resource-stickiness=-10; ran db start n1 0"),
};

for (const [code, cibFor] of Object.entries(ACCIDENTS)) {
  test(`${code} is reported, and nothing changes`, () => {
    assert.deepEqual(outcome(cibFor()), { changes: [], codes: [code] });
  });
}

/** A running cluster, a constraint that is added to it, and the changes that enforce the constraint. */
const ENFORCED: Record<string, [running: string, constraint: string, changes: string[]]> = {
  "a ticket for the promoted role of a bundle": [
    `nodes n1; ${PROMOTED_BUNDLE}`,
    "needs b ticket site rsc-role=Promoted loss-policy=demote",
    ["demote b-0"],
  ],
  "a ticket for the primitive in a bundle": [
    `nodes n1; ${BUNDLE}`,
    "needs db ticket site",
    ["stop b-0", "stop n1", "stop n1"],
  ],
  "a ban of the promoted role of a bundle": [
    `nodes n1; ${PROMOTED_BUNDLE}`,
    "location b on n1 -INFINITY role=Promoted",
    ["demote b-0"],
  ],
  "a colocation of the promoted role with a clone": [
    `nodes n1 n2; ${PROMOTABLE}`,
    WITH_ANY_COPY,
    ["demote n1", "promote n2"],
  ],
  "a ban of a group with an unmanaged member": [
    "nodes n1; primitive ip is-managed=false; primitive web; group g of ip web; ran ip start n1 0",
    "location g on n1 -INFINITY",
    ["stop n1"],
  ],
  "an anti-colocation of interleaved clones": [
    `nodes n1 n2; ${CLONES} clone-max=1; location fss on n2 100; ran fs start n1 0; resource-default resource-stickiness=1000`,
    "colocate fss with lvms -INFINITY",
    ["stop n1"],
  ],
};

for (const [name, [running, constraint, changes]] of Object.entries(ENFORCED)) {
  test(`${name} is enforced, and cib verify says so`, () => {
    const cib = settled(running, constraint);

    assert.deepEqual(outcome(cib).changes, changes);
    assert.deepEqual([...new Set(schedulerProblems(cib, [], 0).map(({ code }) => code))], ["constraint-enforced"]);
  });
}

test("a range that is too short for a bundle's replicas is reported", () => {
  const cib = cibOf("nodes n1; bundle b image=i replicas=3 network ip-range-start=255.255.255.254");
  assert.ok(outcome(cib).codes.includes("bundle-range-short"));
});

test("a colocation with any copy of a clone decides a new promotion", () => {
  const { changes } = outcome(cibOf(`nodes n1 n2; ${PROMOTABLE}; ${WITH_ANY_COPY}`));
  assert.deepEqual(
    changes.filter((change) => change.startsWith("promote")),
    ["promote n2"],
  );
});

test("a group whose members are colocated with each other is never split by a plan", () => {
  const { changes } = outcome(cibOf(`nodes n1 n2; ${GROUP}; colocate ip with web -100`));
  assert.deepEqual(changes, ["start n1", "start n1"]);
});

test("a primary does not leave its node for a repelled group that has no other", () => {
  const running = "ran db start n2 0; ran ip start n2 0; ran web start n2 0";
  const constraints = "location g on n1 -100; colocate g with db -100";
  const cib = cibOf(
    `nodes n1 n2; resource-default resource-stickiness=1; primitive db; ${GROUP}; ${constraints}; ${running}`,
  );
  assert.deepEqual(outcome(cib).changes, []);
});

test("a dependent's preference does not start a cloned group whose scores are all negative", () => {
  const constraints = "location gs on n1 -100; location db on n1 1000; colocate db with gs INFINITY";
  assert.deepEqual(outcome(cibOf(`nodes n1; ${GROUP}; clone gs of g; primitive db; ${constraints}`)).changes, []);
});

test("a replica's content that runs again after a failure that excludes its node is not stopped", () => {
  const withFailure = (element: Element): Element => {
    const children = element.children.map(withFailure);
    const start = children.find(({ attributes }) => attributes.operation_key === "db_start_0");
    if (start === undefined) return { ...element, children };

    const key = "1:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    const attributes = {
      ...start.attributes,
      id: "db_last_failure_0",
      operation: "monitor",
      operation_key: "db_monitor_10000",
      interval: "10000",
      "call-id": "1",
      "rc-code": "5",
      "transition-key": key,
      "transition-magic": `0:5;${key}`,
    };
    const restart = { ...start, attributes: { ...start.attributes, "call-id": "2" } };
    return { ...element, children: [restart, { ...start, attributes }] };
  };
  assert.deepEqual(outcome(withFailure(settled(`nodes n1; ${BUNDLE}`, ""))).changes, []);
});

test("a clone without its ticket still gives its dependent precedence", () => {
  const clone =
    "primitive db; clone dbs of db promotable=true; location dbs on n2 200; needs dbs ticket site loss-policy=stop";
  const reader = "primitive web; colocate web with dbs 2000 with-rsc-role=Unpromoted; ran web start n1 0";
  const cib = cibOf(
    `nodes n1 n2; property placement-strategy=balanced; primitive ip; ran ip start n1 0; ${clone}; ${reader}`,
  );
  const { graph } = schedule(cib, { nowEpochSeconds: NOW, md5Hex });
  const stops = graph.synapses.filter(({ action }) => action.kind !== "pseudo" && action.operation === "stop");
  assert.deepEqual(
    stops.map(({ action }) => action.operationKey),
    ["ip_stop_0"],
  );
});

test("an interleaved clone is paired where all its colocations hold", () => {
  const cib = settled(`${MISPAIRED}; ran fs monitor n1 7; ran fs monitor n2 7`, "");
  const { placements } = schedule(cib, { nowEpochSeconds: NOW, md5Hex });

  assert.deepEqual(placements.find(({ resource }) => resource === "fs:0")?.activeOn, ["n1"]);
});

test("if the best candidate lacks its interleaved peer, the next is promoted", () => {
  assert.ok(outcome(cibOf(PEERLESS)).changes.includes("promote n2"));
});

test("a ticket that names the primitive of a clone holds before the first probe", () => {
  assert.deepEqual(outcome(cibOf("nodes n1; primitive db; clone dbs of db; needs db ticket site")).changes, []);
});

test("a resource makes way for a rival group with one node left, whatever bundles there are", () => {
  const lines = `nodes n1 n2; primitive app; ${GROUP}; ${BUNDLE}; location g on n2 -INFINITY; colocate g with app -100; location app on n1 10`;
  const { placements } = schedule(cibOf(lines), { nowEpochSeconds: NOW, md5Hex });

  assert.equal(placements.find(({ resource }) => resource === "app")?.node, "n2");
});
