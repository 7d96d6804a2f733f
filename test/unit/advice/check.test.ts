// Tests the findings of `status --check`. Each is written as its level and its text: 1 is a warning, and 2 is critical.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { ClusterStatus } from "../../../runtime/model/status/schema.ts";
import { statusWithProblems } from "./examined.ts";

/** The status of a node, with the histories in `resources`. */
const state = (id: number, online: boolean, resources = ""): string =>
  `<node_state id="${id}" uname="n${id}" in_ccm="${online}" crmd="${online ? "online" : "offline"}" join="${online ? "member" : "down"}" expected="${online ? "member" : "down"}"><lrm id="${id}"><lrm_resources>${resources}</lrm_resources></lrm></node_state>`;
/** The history of a resource whose last operation is a start with this exit code. */
const ran = (id: string, rc = "0"): string =>
  `<lrm_resource id="${id}" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="${id}_last_0" operation="start" interval="0" call-id="2" rc-code="${rc}" op-status="0"/></lrm_resource>`;

/**
 * The status of two nodes with quorum, in which web should be running. `meta` goes into web, and `wrap` goes around it.
 */
function status(states: string, meta = "", wrap = (primitive: string) => primitive): ClusterStatus {
  const web = wrap(`<primitive id="web" class="ocf" provider="systole" type="dummy">${meta}</primitive>`);
  const power =
    '<primitive id="power" class="stonith" type="systole:dummy"><meta_attributes id="p"><nvpair id="p-r" name="target-role" value="Stopped"/></meta_attributes></primitive>';
  const cib = parseXml(
    `<cib epoch="3" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1"><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>${web}${power}</resources><constraints/></configuration><status>${states}</status></cib>`,
  );
  const found = statusWithProblems(cib);
  return { ...found, quorum: { ...found.quorum, quorate: true, primary: true, established: true } };
}

const texts = (of: ClusterStatus): string[] => checkOf(of).findings.map(({ level, text }) => `${level} ${text}`);

describe("the overall state", () => {
  const stopped = '<meta_attributes id="m"><nvpair id="m-r" name="target-role" value="Stopped"/></meta_attributes>';

  test("is healthy while everything runs or was stopped on purpose", () => {
    assert.deepEqual(texts(status(state(1, true, ran("web")) + state(2, true))), []);
    assert.deepEqual(texts(status(state(1, true) + state(2, true), stopped)), []);
  });

  test("a service that is down ranks before a node that is offline", () => {
    // A probe has found web stopped (exit code 7).
    const probed = state(1, true, ran("web", "7").replace('"start"', '"monitor"'));
    assert.deepEqual(texts(status(probed + state(2, false))), ["2 web does not run", "1 n2 is offline"]);
    assert.match(texts(status(state(1, true) + state(2, false)))[0] ?? "", /^2 web is not probed on n1 yet/);
  });

  test("without quorum, the reason comes first, and once", () => {
    const good = status(state(1, true, ran("web")) + state(2, true));
    const lost = { ...good, quorum: { ...good.quorum, quorate: false, reason: "No quorum." } };
    assert.deepEqual(texts(lost), ["2 No quorum."]);
  });
});

describe("a promotable clone", () => {
  const unpromoted = ran("web");
  const promoted = unpromoted.replace('"start"', '"promote"');
  // web is unpromoted on n2, and has the history `first` on n1.
  const clone = (first: string, options: Record<string, string> = {}): ClusterStatus => {
    const pairs = Object.entries({ promotable: "true", ...options }).map(
      ([name, value]) => `<nvpair id="c-${name}" name="${name}" value="${value}"/>`,
    );
    const meta = `<meta_attributes id="c-m">${pairs.join("")}</meta_attributes>`;
    return status(
      state(1, true, first) + state(2, true, unpromoted),
      "",
      (web) => `<clone id="c">${meta}${web}</clone>`,
    );
  };

  test("is critical while it runs without a promoted instance", () => {
    assert.match(texts(clone(unpromoted)).join("\n"), /^2 c has no primary.*$/);
    assert.deepEqual(texts(clone(promoted)), []);
  });

  test("causes only a warning during a promotion", () => {
    const promoting = promoted.replace(/call-id.*op-status="0"/, 'call-id="-1" rc-code="193" op-status="-1"');
    assert.deepEqual(texts(clone(promoting)), ["1 web is promoting on n1"]);
  });

  test("is not critical if the cluster must not promote it", () => {
    const reasons = [
      ["target-role", "Unpromoted"],
      ["target-role", "Stopped"],
      ["promoted-max", "0"],
      ["is-managed", "false"],
      ["maintenance", "true"],
    ] as const;
    const critical = (of: ClusterStatus) => checkOf(of).findings.filter(({ level }) => level === 2);
    for (const [name, value] of reasons) assert.deepEqual(critical(clone(unpromoted, { [name]: value })), [], name);
    assert.deepEqual(critical({ ...clone(unpromoted), maintenance: true }), []);
  });
});
