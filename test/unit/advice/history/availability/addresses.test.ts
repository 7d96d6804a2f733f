// A virtual IP in front of a clone is down while the instance on its node is.
//
// A node's `Witness` turns what it observes into marks, the entries of the availability record. `Replayer` derives
// outages and incidents from the marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { Witness } from "../../../../../runtime/advice/history/witness/witness.ts";
import { parseXml } from "../../../../../runtime/formats/xml.ts";

const primitive = (id: string, type: string) => `<primitive id="${id}" class="ocf" provider="systole" type="${type}"/>`;
const colocation = (id: string, score: string) =>
  `<rsc_colocation id="${id}-web" rsc="${id}" with-rsc="web-clone" score="${score}"/>`;

const CIB = parseXml(`<cib><configuration><resources>
  <clone id="web-clone">${primitive("web", "nginx")}</clone>
  ${primitive("ip", "ip-address")}${primitive("loose-ip", "ip-address")}${primitive("job", "process")}
</resources><constraints>
  ${colocation("ip", "INFINITY")}${colocation("loose-ip", "100")}${colocation("job", "INFINITY")}
</constraints></configuration><status/></cib>`);

/** All resources run on n1, and web also on n2. Times are in seconds. */
function witnessedNode() {
  const marks = new MarkSet();
  marks.add([{ kind: "up", resource: "web", node: "n2", epochMs: 0, earliestEpochMs: 0 }]);
  const times = { detectionTimeoutMs: 1_000, startedEpochMs: 0, lastRunEpochMs: 0 };
  const replayer = new Replayer(marks);
  const witness = new Witness({ self: 1, name: "n1", nameOf: (id) => `n${id}`, ...times, record: replayer }, CIB);

  let callId = 0;
  // Records the result of an operation on n1. The exit code 7 means "not running".
  const perform = (id: string, action: string, seconds: number, rc = 0) => {
    const operation = {
      action,
      resource: { id, class: "ocf" },
      meta: {},
      intervalMs: action === "monitor" ? 10_000 : 0,
    };
    const outcome = { rc, status: "done", reason: "", startedEpochMs: seconds * 1_000, execTimeMs: 0 };
    marks.add(witness.result({ operation, callId: ++callId, ...outcome }));
  };
  for (const id of ["web", "ip", "loose-ip", "job"]) perform(id, "start", 1);

  // Records a successful monitor.
  const pass = (id: string, seconds: number) =>
    marks.add(witness.monitored(id, "started", seconds * 1_000, seconds * 1_000));
  // Each outage as [service, last seen good, seen down, end, whether it is unplanned], in milliseconds.
  const outages = () =>
    replayer.record.services.flatMap(({ id, outages }) =>
      outages.map((outage) => [
        id,
        outage.lastGoodEpochMs,
        outage.downEpochMs,
        outage.endEpochMs,
        outage.incident !== undefined,
      ]),
    );
  return { perform, pass, outages, marks };
}

test("the address is down until the instance has restarted, whatever its monitor finds", () => {
  const { perform, pass, outages } = witnessedNode();
  pass("web", 10);
  perform("web", "monitor", 20, 7);
  pass("ip", 21);
  perform("web", "stop", 22);
  perform("web", "start", 23);

  assert.deepEqual(outages(), [["ip", 10_000, 20_000, 23_000, true]]);
});

test("or until it runs on another node", () => {
  const { perform, outages, marks } = witnessedNode();
  perform("web", "monitor", 20, 7);
  perform("ip", "stop", 21);
  marks.add([{ kind: "up", resource: "ip", node: "n2", epochMs: 22_000, earliestEpochMs: 22_000 }]);
  perform("web", "start", 30);
  marks.add([
    {
      kind: "down",
      resource: "ip",
      node: "n2",
      cause: "requested",
      text: "",
      epochMs: 40_000,
      earliestEpochMs: 40_000,
    },
  ]);

  assert.deepEqual(outages(), [
    ["ip", 1_000, 20_000, 22_000, true],
    ["ip", 40_000, 40_000, undefined, false],
  ]);
});
