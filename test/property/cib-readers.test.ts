// Checks that every consumer of the CIB agrees with the scheduler, on documents with scores, rules, id-ref, templates
// and defaults.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Element, element } from "../../runtime/kernel/cib/element.ts";
import type { Moment } from "../../runtime/model/cib/moment.ts";
import { propertiesOf } from "../../runtime/model/cib/properties.ts";
import { nodeAttribute } from "../../runtime/model/status/instances.ts";
import type { ResourceStatus } from "../../runtime/model/status/schema.ts";
import { clusterStatus } from "../../runtime/model/status.ts";
import { isTrue } from "../../runtime/model/values/text.ts";
import { watchdogUse } from "../../runtime/model/watchdog.ts";
import { md5Hex } from "../../runtime/os/md5.ts";
import { deviceOn, readDevices, readLevels } from "../../runtime/services/fencer/devices.ts";
import type { Definition } from "../../runtime/services/scheduler/define/definitions.ts";
import { parametersOf } from "../../runtime/services/scheduler/define/parameters.ts";
import { readCluster } from "../../runtime/services/scheduler/read.ts";
import { quorumUnder } from "../../runtime/services/validation.ts";
import { runs } from "../runs.ts";

const MIDNIGHT = Date.UTC(2030, 0, 1) / 1000;
const VOTES = { nodes: [], mode: "majority" as const, acceptLoss: false };
const FLAG = ["true", "false", "#default"];

type Choices = Readonly<Record<string, readonly string[]>>;
const PROPERTIES: Choices = {
  "stonith-enabled": FLAG,
  "fencing-enabled": FLAG,
  "maintenance-mode": FLAG,
  "cluster-name": ["north", "south"],
  "stonith-watchdog-timeout": ["0", "10s"],
  "fencing-watchdog-timeout": ["0", "20s"],
};
const PARAMETERS: Choices = { ip: ["192.0.2.1", "192.0.2.2", "192.0.2.3", "#default"], priority: ["1", "2"] };
const META: Choices = { "target-role": ["Stopped", "Started", "#default"], maintenance: FLAG };
const NODE: Choices = { standby: FLAG, rack: ["a", "b"] };

const condition = fc.constantFrom<(id: string) => Element>(
  (id) => element("date_expression", { id, operation: "lt", end: "2030-01-01T00:00:00Z" }),
  (id) => element("date_expression", { id, operation: "gt", start: "2030-01-01 00:00:00" }),
  (id) =>
    element("date_expression", { id, operation: "date_spec" }, [element("date_spec", { id: `${id}s`, hours: "0-1" })]),
  (id) => element("expression", { id, attribute: "#uname", operation: "eq", value: "n1" }),
  (id) => element("expression", { id, attribute: "rack", operation: "ne", value: "a" }),
  (id) => element("expression", { id, attribute: "#site-name", operation: "eq", value: "north" }),
  (id) => element("expression", { id, attribute: "#is_dc", operation: "eq", value: "true" }),
  (id) => element("rsc_expression", { id, class: "stonith" }),
);

/**
 * Draws up to three attribute sets, with the ids OWNER-0 and so on. An id-ref points into the first set of one of the
 * `lenders`, and dangles if that set was not drawn.
 */
function sets(
  kind: string,
  owner: string,
  choices: Choices,
  lenders: readonly string[] = [owner],
): fc.Arbitrary<Element[]> {
  const pairs = Object.entries(choices).flatMap(([name, values]) => values.map((value) => ({ name, value })));
  const set = fc.record({
    form: fc.constantFrom("plain", "plain", "plain", "rule", "rule", "set-ref", "rule-ref", "pair-ref"),
    lender: fc.constantFrom(...lenders),
    score: fc.constantFrom(undefined, undefined, "1", "10", "-1", "INFINITY"),
    condition,
    pairs: fc.array(fc.constantFrom(...pairs), { minLength: 1, maxLength: 3 }),
    isBootstrap: fc.boolean(),
  });
  return fc.array(set, { maxLength: 3 }).map((drawn) =>
    drawn.map(({ form, lender, score, condition, pairs, isBootstrap }, at) => {
      const own = `${owner}-${at}`;
      if (form === "set-ref") return element(kind, { "id-ref": `${lender}-0` });
      const id = kind === "cluster_property_set" && at === 1 && isBootstrap ? "cib-bootstrap-options" : own;
      return element(kind, { id, score }, [
        ...(form === "rule" ? [element("rule", { id: `${own}-rule` }, [condition(`${own}-if`)])] : []),
        ...(form === "rule-ref" ? [element("rule", { "id-ref": `${lender}-0-rule` })] : []),
        ...(form === "pair-ref" ? [element("nvpair", { "id-ref": `${lender}-0-0` })] : []),
        ...pairs.map((pair, index) => element("nvpair", { id: `${own}-${index}`, ...pair })),
      ]);
    }),
  );
}

function optionsOf(owner: string): fc.Arbitrary<Element[]> {
  const lenders = (kind: string) => [`${owner}-${kind}`, `base-${kind}`, `pdu-${kind}`];
  return fc
    .tuple(
      sets("instance_attributes", `${owner}-i`, PARAMETERS, lenders("i")),
      sets("meta_attributes", `${owner}-m`, META, lenders("m")),
    )
    .map((both) => both.flat());
}

const cibs = fc
  .record({
    schema: fc.constantFrom("pacemaker-1.2", "pacemaker-3.9", "pacemaker-4.0"),
    properties: sets("cluster_property_set", "options", PROPERTIES),
    defaults: sets("meta_attributes", "defaults", META),
    n1: sets("instance_attributes", "n1", NODE),
    n2: sets("instance_attributes", "n2", NODE, ["n1", "n2"]),
    base: optionsOf("base"),
    bmc: optionsOf("bmc"),
    pdu: optionsOf("pdu"),
    rack: optionsOf("rack"),
    web: optionsOf("web"),
  })
  .map((drawn) => {
    const level = { id: "l", index: "1", devices: "pdu", "target-attribute": "rack", "target-value": "a" };
    const configuration = element("configuration", {}, [
      element("crm_config", {}, drawn.properties),
      element("nodes", {}, [
        element("node", { id: "1", uname: "n1" }, drawn.n1),
        element("node", { id: "2", uname: "n2" }, drawn.n2),
      ]),
      element("resources", {}, [
        element("template", { id: "base", class: "stonith", type: "fence_ipmilan" }, drawn.base),
        element("primitive", { id: "bmc", template: "base" }, drawn.bmc),
        element("group", { id: "rack" }, [
          ...drawn.rack,
          element("primitive", { id: "pdu", class: "stonith", type: "fence_apc" }, drawn.pdu),
        ]),
        element("primitive", { id: "web", class: "ocf", provider: "systole", type: "dummy" }, drawn.web),
      ]),
      element("constraints"),
      element("rsc_defaults", {}, drawn.defaults),
      element("fencing-topology", {}, [element("fencing-level", level)]),
    ]);
    const states = ["1", "2"].map((id) =>
      element("node_state", { id, uname: `n${id}`, in_ccm: "true", crmd: "online", join: "member" }),
    );
    return element("cib", { "validate-with": drawn.schema, "dc-uuid": "2" }, [
      configuration,
      element("status", {}, states),
    ]);
  });

const moments = fc.record({
  nowEpochSeconds: fc.constantFrom(...[-7_200, -1, 0, 1, 9_000].map((seconds) => MIDNIGHT + seconds)),
  zoneMinutes: fc.constantFrom(0, 60),
});

const flat = (resources: readonly ResourceStatus[]): ResourceStatus[] =>
  resources.flatMap((status) => [status, ...flat(status.members)]);

function withParts(resource: Definition): Definition[] {
  if (resource.kind === "group") return [resource, ...resource.members];
  return resource.kind === "clone" ? [resource, ...withParts(resource.content)] : [resource];
}

function assertAgreement(cib: Element, moment: Moment): void {
  const { nowEpochSeconds, zoneMinutes } = moment;
  const scheduler = readCluster(cib, { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes, md5Hex });
  const { fencingEnabled, maintenance, clusterName, watchdogTimeoutMs } = scheduler.definitions.properties;
  const status = clusterStatus(cib, undefined, { epochMs: nowEpochSeconds * 1000, zoneMinutes });
  assert.deepEqual(
    propertiesOf(cib, moment),
    scheduler.definitions.properties,
    "the properties of the controller and the services",
  );
  assert.deepEqual(
    [status.fencing.enabled, status.maintenance, status.cluster],
    [fencingEnabled, maintenance, clusterName ?? ""],
  );
  assert.equal(quorumUnder(cib, VOTES, moment).fencing, fencingEnabled, "quorum");
  assert.equal(watchdogUse(cib, moment)?.totalMs ?? 0, fencingEnabled ? watchdogTimeoutMs : 0, "watchdogs");
  for (const { name, attributes } of scheduler.nodes) {
    assert.equal(status.nodes.find((node) => node.name === name)?.standby, isTrue(attributes.get("standby")), name);
    assert.equal(nodeAttribute(cib, name, "rack", moment), attributes.get("rack"), name);
    assert.equal(readLevels(cib, name, moment).length > 0, attributes.get("rack") === "a", `the levels of ${name}`);
  }
  const devices = readDevices(cib, moment);
  for (const shown of flat(status.resources)) {
    const resource = scheduler.definitions.resources.flatMap(withParts).find(({ id }) => id === shown.id);
    assert.ok(resource, shown.id);
    const isDisabled = resource.meta.get("target-role") === "Stopped";
    assert.deepEqual(
      [shown.disabled, shown.maintenance],
      [isDisabled, isTrue(resource.meta.get("maintenance"))],
      shown.id,
    );
    const device = devices.find(({ id }) => id === shown.id);
    assert.equal(
      device !== undefined,
      resource.kind === "primitive" && resource.isFenceDevice && !isDisabled,
      `whether ${shown.id} is used`,
    );
    if (resource.kind !== "primitive") continue;
    for (const node of scheduler.nodes) {
      const monitored: Record<string, string> = Object.fromEntries(parametersOf(scheduler.definitions, resource, node));
      if (device !== undefined)
        assert.deepEqual(deviceOn(device, node.name).parameters, monitored, `${shown.id} on ${node.name}`);
    }
  }
}

test("all consumers agree with the scheduler as time passes for an unchanged document", () => {
  const property = fc.property(cibs, fc.array(moments, { minLength: 3, maxLength: 3 }), (cib, times) => {
    for (const moment of times) assertAgreement(cib, moment);
  });
  fc.assert(property, { seed: 20_300_101, numRuns: runs(600) });
});
