// Remote and guest nodes in a configuration file, and in the edits that take a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { diffElements } from "../../../../runtime/kernel/cib/diff.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import { configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";
import { fileText } from "../../../../runtime/model/as-code/text.ts";
import {
  maintenanceEdits,
  nodeAttributeEdits,
  onlineEdits,
  standbyEdits,
} from "../../../../runtime/model/edits/cluster.ts";
import { exitNodesEdits, holdEdits } from "../../../../runtime/model/edits/cluster-stop.ts";
import { type EditResult, plan } from "../../../../runtime/model/edits/plan.ts";
import { nodesBefore } from "../../../../runtime/model/records/cluster-stop.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import { member, remoteCib } from "../status/remote-cibs.ts";
import { evaluate } from "./evaluate.ts";

const agents = () => ({ timeouts: {} });

function edited(cib: Element, result: EditResult): Element {
  assert.ok("edits" in result, JSON.stringify(result));
  const next = applyEdits(cib, result.edits);
  assert.ok(next.ok);
  assert.deepEqual(
    validateCib(next.cib).filter(({ severity }) => severity === "error"),
    [],
  );
  return next.cib;
}

function applied(cib: Element, text: string): Element {
  const { configuration: element } = configurationOf(evaluate(text), cib, agents);
  return edited(cib, plan([{ edit: "replace-configuration", element }], ""));
}

const FILE = `import { cluster, resource } from "systole/config";
export default cluster({
  resources: [
    resource("r1", "ocf:pacemaker:remote", { server: "192.0.2.1" }),
    resource("vm", "ocf:heartbeat:VirtualDomain", {}, { meta: { "remote-node": "g1" } }),
    resource("web", "ocf:heartbeat:Dummy"),
  ],
  constraints: ["web prefers r1", "web avoids g1"],
  nodes: { r1: { attributes: { rack: "left" } }, g1: { attributes: { rack: "right" } } },
});`;

test("a file declares remote and guest nodes with their attributes at once, and its export changes nothing", () => {
  const cib = applied(remoteCib({ resources: [], constraints: "", states: [1, 2, 3].map((id) => member(id)) }), FILE);
  const { nodes, quorum } = clusterStatus(cib);
  assert.deepEqual(
    nodes.slice(3).map(({ name, kind, attributes }) => [name, kind, attributes["rack"]]),
    [
      ["r1", "remote", "left"],
      ["g1", "guest", "right"],
    ],
  );
  assert.equal(quorum.expectedVotes, 3);

  const again = applied(cib, fileText(describeConfiguration(cib, agents), []));
  const configuration = (one: Element) => childNamed(one, "configuration") ?? assert.fail();
  assert.deepEqual(diffElements(configuration(cib), configuration(again)), []);
});

test("standby, maintenance and attributes work on a remote node that has no entry yet", () => {
  const r1 = (cib: Element) => clusterStatus(cib).nodes.find(({ name }) => name === "r1") ?? assert.fail();
  const cib = remoteCib();
  const standby = edited(cib, standbyEdits(cib, "R1"));

  assert.deepEqual([r1(standby).kind, r1(standby).standby], ["remote", true]);
  assert.equal(r1(edited(standby, onlineEdits(standby, "r1"))).standby, false);
  assert.equal(r1(edited(cib, maintenanceEdits(cib, true, "r1"))).maintenance, true);
  assert.equal(r1(edited(cib, nodeAttributeEdits(cib, "r1", "rack", "left"))).attributes["rack"], "left");
});

test("a cluster stop waits only for members to exit and to return", () => {
  const held = edited(remoteCib(), holdEdits(remoteCib(), true));
  assert.deepEqual(nodesBefore(edited(held, exitNodesEdits(held))), ["1", "2", "3"]);
});
