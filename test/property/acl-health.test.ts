// Tests the status that access control shows to Ann, a limited user, in random states and with random roles. Her
// resources must have the same health as in the unfiltered status, and nothing hidden may appear. Every name and value
// that she may not read contains "private".

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { resourceProblems } from "../../runtime/advice/checks/resources.ts";
import { problemsOf } from "../../runtime/advice/checks/status.ts";
import { NOT_ASSESSED } from "../../runtime/advice/forecast/readiness.ts";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { AclGate, type Identity } from "../../runtime/api/acl/gate.ts";
import type { ApiHandlers } from "../../runtime/api/server.ts";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import type { Element } from "../../runtime/kernel/cib/element.ts";
import { type Report, reportAttribute, reportText } from "../../runtime/model/records/resource-report.ts";
import { LOOP_ATTRIBUTE } from "../../runtime/model/records/transition-loop.ts";
import { withMembers } from "../../runtime/model/status/kinds.ts";
import type { Problem } from "../../runtime/model/status/problem-schema.ts";
import type { ClusterStatus } from "../../runtime/model/status/schema.ts";
import { statesOf } from "../../runtime/model/status/states.ts";
import { snapshotOf } from "../../runtime/web/snapshot.ts";
import { runs } from "../runs.ts";
import { FakeNode } from "../unit/cli/fake-node.ts";
import { role } from "../unit/model/acl/sample.ts";
import { BUNDLE, member, pairs, R1, remote, remoteCib, resource } from "../unit/model/status/remote-cibs.ts";

const ANN: Identity = { caller: { role: "change", uid: 54_001, user: "ann@n1" }, groupIds: [], actsAs: undefined };

const VISIBLE = ["web", "kv", "till", "inner"];
const SERVICES = [...VISIBLE, "private-db", "private-member"];
/** The resources that provide remote, guest and bundle nodes. */
const HOSTS = ["r1", "private-vm", "g1", "box-podman-0", "box-0"];

const DENIALS = ['read xpath="/cib"', `deny xpath="//acls|//*[contains(@id,'private') or contains(@value,'private')]"`];
const ROLES = {
  tag: '<acl_role id="r"><acl_permission id="systole-view-shop" kind="read" xpath="/cib"/></acl_role>',
  denials: role("r", DENIALS),
  "no attributes": role("r", [...DENIALS, 'deny xpath="//transient_attributes|//meta_attributes|//crm_config"']),
};

const REPORTS: readonly Report[] = [
  {},
  { degraded: "it lags" },
  { degraded: "it is full", unavailable: "it is full" },
  { degraded: "private-db is slow", unavailable: "private text" },
  { degraded: "private-guest is away" },
  { detail: "private detail", figures: { privateBytes: 1 } },
];

const rarely = fc.constantFrom(false, false, false, false, true);

function instances(ids: readonly string[], nodes: readonly string[]) {
  const node = fc.constantFrom(...nodes, "none");
  const report = fc.constantFrom(...REPORTS);
  return fc.tuple(
    ...ids.map((id) => fc.record({ id: fc.constant(id), node, report, isFailed: rarely, hasFailCount: rarely })),
  );
}

const scenarios = fc.record({
  role: fc.constantFrom("tag", "denials", "no attributes"),
  services: instances(SERVICES, ["n1", "n1", "n2", "n2", "n3", "r1", "g1", "box-0"]),
  hosts: instances(HOSTS, ["n1", "n1", "n2", "n2", "n3"]),
  fenceable: fc.constantFrom("n1 n2 n3 r1", "n1 private-host"),
  groupMeta: fc.constantFrom<Record<string, string>>({}, {}, { "target-role": "Stopped" }, { "is-managed": "false" }),
  loop: fc.constantFrom("", "", "private-db", "private-db, web"),
  rollout: fc.constantFrom("", "box", "private-db"),
  unready: fc.constantFrom("private-db", "private-db", "private-db, web"),
  isFencing: fc.boolean(),
  isInMaintenance: rarely,
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer Value> ? Value : never;

function nodeState(name: string, { services, hosts, loop, rollout }: Scenario): string {
  const local = [...services, ...hosts].filter(({ node }) => node === name);
  const attributes: Record<string, string> = { "private-attribute": "1", ...(loop && { [LOOP_ATTRIBUTE]: loop }) };
  if (rollout) attributes[`systole-rollout-halted-${rollout}`] = `The rollout of ${rollout} has halted.`;
  for (const { id, report, hasFailCount } of local) {
    attributes[reportAttribute(id)] = (reportText(report) ?? "").replaceAll('"', "&quot;");
    if (hasFailCount) attributes[`fail-count-${id}#monitor_30000`] = "1";
  }

  // In the notation of remote-cibs.ts, "!" marks a failed resource.
  const running = local.map(({ id, isFailed }) => (isFailed ? `${id}!` : id));
  const state = name.startsWith("n") ? member(Number(name[1]), running) : remote(name, running);
  const set = pairs("instance_attributes", `status-${name}`, attributes);
  return state.replace("<lrm>", `<transient_attributes id="${name}">${set}</transient_attributes>$&`);
}

function cibOf(scenario: Scenario): Element {
  const meta = (id: string, values: Record<string, string>) => pairs("meta_attributes", `${id}-m`, values);
  const cib = remoteCib({
    properties: {
      "enable-acl": "true",
      "stonith-enabled": `${scenario.isFencing}`,
      "maintenance-mode": `${scenario.isInMaintenance}`,
    },
    resources: [
      resource("power", pairs("instance_attributes", "private-p", { pcmk_host_list: scenario.fenceable })),
      R1,
      BUNDLE,
      resource("web"),
      `<clone id="kvs">${meta("kvs", { promotable: "true" })}${resource("kv")}</clone>`,
      `<group id="site">${meta("site", scenario.groupMeta)}${resource("till")}${resource("private-member")}</group>`,
      resource("private-vm", meta("private-vm", { "remote-node": "g1", "remote-addr": "private.example" })),
      resource("private-db", meta("private-db", { "remote-node": "private-guest" })),
    ],
    states: ["n1", "n2", "n3", "r1", "g1", "box-0"].map((name) => nodeState(name, scenario)),
  });

  const tags = `<tags><tag id="shop">${["web", "kv", "till", "box"].map((id) => `<obj_ref id="${id}"/>`).join("")}</tag></tags>`;
  const acls = `<acls>${ROLES[scenario.role]}<acl_target id="ann"><role id="r"/></acl_target></acls>`;
  return parseXml(formatXml(cib).replace("</configuration>", `${tags}${acls}$&`));
}

/** The problems of one resource. Those of nodes and other resources are left out, because they would mask them. */
function problemsWithin(status: ClusterStatus, id: string): Problem[] {
  const resources = status.resources.flatMap(withMembers).filter((found) => found.id === id);
  const ids = resources.flatMap(withMembers).map((found) => found.id);
  const failures = status.failures.filter((failure) => ids.includes(failure.resource));
  const reported = problemsOf(status).filter(
    ({ code, message = "" }) =>
      ["details-hidden", "transition-loop", "rollout-halted", "preflight"].includes(code) &&
      ids.some((part) => message.includes(part)),
  );
  return [...resourceProblems({ ...status, resources, failures }), ...reported];
}

function healthOf(status: ClusterStatus, scenario: Scenario) {
  const states = statesOf(status);
  // The tag has only one member of the group.
  const readable = ["web", "box", ...(scenario.role === "tag" ? ["kv", "till"] : ["kvs", "site"])];
  const nodes = status.nodes.filter(({ name }) => !name.includes("private"));
  return {
    states: VISIBLE.map((id) => [id, states.resources[id], states.instances[id]]),
    levels: readable.map((id) => [id, Math.max(0, ...problemsWithin(status, id).map(({ level }) => level))]),
    nodes: nodes.map(({ name, state, unfenceable }) => [name, state, unfenceable !== undefined]),
    isHalted:
      scenario.role === "tag" &&
      problemsOf(status).some(({ code, resource }) => code === "rollout-halted" && resource === "box"),
    lacksPrimary: problemsOf(status).some(({ code }) => code === "no-primary"),
  };
}

test("a limited user sees the true health of her resources, and nothing hidden", async (t) => {
  const node = new FakeNode();
  t.after(() => node.stop());
  const handlers: ApiHandlers = node.handlers();

  const property = fc.asyncProperty(scenarios, async (scenario) => {
    const faults = [{ code: "preflight", text: `${scenario.unready} would fail: private path`, command: "private" }];
    node.editStatus = (report) => ({ ...report, readiness: { ...NOT_ASSESSED, text: "private", faults } });
    node.cib = cibOf(scenario);

    const whole = statusOfReport(await handlers.status({}, ANN.caller));
    const report = await new AclGate(node).call(ANN, "status", {}, (method, params) =>
      handlers[method](params, ANN.caller),
    );
    const shown = statusOfReport(report);

    assert.deepEqual(healthOf(shown, scenario), healthOf(whole, scenario));
    assert.equal(JSON.stringify([report, snapshotOf(shown)]).match(/.{0,80}private.{0,80}/)?.[0], undefined);
  });
  await fc.assert(property, { seed: 1, numRuns: runs(200), endOnFailure: true });
});
