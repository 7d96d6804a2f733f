// A third-party plugin gets the effect of each trait that it declares, and its traits follow its entry in the lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { reviewLines } from "../../../../runtime/cli/commands/plugin/format-review.ts";
import { proposeGrants } from "../../../../runtime/client/plugins/proposal.ts";
import { sortPrimitives } from "../../../../runtime/client/resources/log-sources.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { bindingOf, sharedAddresses, virtualIpsOf } from "../../../../runtime/model/cib/virtual-ips.ts";
import {
  approvePluginEdits,
  findLocked,
  removePluginEdits,
  rollbackPluginEdits,
  updatePluginEdits,
} from "../../../../runtime/model/edits/plugin.ts";
import { undoEdits } from "../../../../runtime/model/edits/undo.ts";
import { traitsOf } from "../../../../runtime/model/plugins/traits.ts";
import { qualified } from "../../../../runtime/model/records/preflight/suppliers.ts";
import { definitionOn, primitivesById } from "../../../../runtime/model/records/preflight.ts";
import { keepSafetyState, safetyRecords } from "../../../../runtime/model/records/safety-state.ts";
import { statefulResources, unfencedEdits, unfencedObstacle } from "../../../../runtime/model/unfenced.ts";
import { managedObjects } from "../../../../runtime/node/diagnostics/managed-objects.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { readTraits } from "../../../../sdk/agent-traits.ts";
import type { ResourceTraits } from "../../../../sdk/mod.ts";
import { checkDefinition } from "../../../../sdk/testing/conformance/definition.ts";
import { agentWith, described, deviceWith, edited, installed, versionOf } from "./third-party.ts";

const MOMENT = { nowEpochSeconds: 0, zoneMinutes: 0 };
const RENDER = { width: 120, colour: false, unicode: false };
const STATELESS = agentWith({ stateless: true });

function cibOf(parameters: Record<string, string> = {}, ids = ["app"]): Element {
  const resources = ids.map((id) => {
    const pairs = Object.entries(parameters).map(
      ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
    );
    return `<primitive id="${id}" class="ocf" provider="systole" type="acme"><instance_attributes id="${id}-i">${pairs.join("")}</instance_attributes></primitive>`;
  });
  return parseXml(
    `<cib><configuration><crm_config/><nodes/><resources>${resources.join("")}</resources><constraints/></configuration><status/></cib>`,
  );
}

const clusterWith = (traits: ResourceTraits, target: string) => installed(cibOf({ target }), agentWith(traits));
const appOf = (cib: Element) => primitivesById(configurationAt(cib, MOMENT)).get("app") ?? assert.fail();
const isStateless = (cib: Element) => statefulResources(cib).length === 0;

test("stateless counts only after an approval, whose review shows it", () => {
  const { grants: _grants, ...unapproved } = versionOf("A");
  const pending = installed(cibOf(), STATELESS, unapproved);
  assert.ok(!isStateless(pending));

  const { review } = proposeGrants(pending, orThrow(findLocked(pending, "acme")), {});
  assert.match(reviewLines(review, { canaryMs: 0 }, RENDER).join("\n"), /stateless +true/);
  assert.ok(isStateless(edited(pending, approvePluginEdits(pending, "acme", {}))));
});

test("traits follow an update, a rollback, a removal and its undo", () => {
  const updated = installed(installed(cibOf(), STATELESS), agentWith({}), versionOf("B"));
  const before = edited(updated, rollbackPluginEdits(updated, "acme"));
  const after = edited(before, removePluginEdits(before, "acme", []));
  const undone = edited(after, undoEdits(1, { before, after, now: after }));

  assert.deepEqual([updated, before, after, undone].map(isStateless), [false, true, false, true]);
  assert.deepEqual(safetyRecords(after), []);
  assert.ok(isStateless(keepSafetyState(cibOf(), before).cib), "a file without the record keeps it");
});

test("a version that an older release installs inherits no traits, and gets its own when it is added again", () => {
  const first = installed(cibOf(), STATELESS);
  const second = edited(first, updatePluginEdits(first, "resource-agent", "acme", versionOf("B")));
  assert.deepEqual([second, installed(second, STATELESS, versionOf("B"))].map(isStateless), [false, true]);
});

test("the unfenced mode refuses an update that withdraws stateless", () => {
  const fenced = installed(cibOf(), STATELESS);
  const cib = edited(fenced, unfencedEdits(fenced, true));
  assert.equal(unfencedObstacle(cib, fenced), undefined);
  assert.match(unfencedObstacle(installed(cib, agentWith({}), versionOf("B")), cib) ?? "", /^app /);
});

test("a virtual IP is read under a parameter's former name, and with defaults", () => {
  const agent = agentWith({ supplies: "address", addressParameter: "target", interfaceParameter: "link" });
  const configuration = configurationAt(installed(cibOf({ former: "192.0.2.1/24" }, ["a", "b"]), agent), MOMENT);

  const binding = { addresses: ["192.0.2.1"], device: "eth7" };
  assert.deepEqual(
    virtualIpsOf(configuration).map((resource) => bindingOf(resource, configuration)),
    [binding, binding],
  );
  assert.equal(sharedAddresses(configuration).length, 1);
});

test("an absent dependency excuses only what it supplies", () => {
  const excused = (traits: ResourceTraits) => {
    const cib = clusterWith(traits, "/srv");
    const absent = [definitionOn(cib, appOf(cib), "n1", MOMENT)];
    const result = { notReady: "missing", cause: "file" } as const;
    return ["/srv/x", "/dev/x", "/run/x"].filter(
      (path) => qualified({ result, paths: [path] }, absent).state === "unknown",
    );
  };

  assert.equal(excused({}).length, 3);
  assert.deepEqual(excused({ supplies: "mount", mountParameter: "target" }), ["/srv/x"]);
  assert.deepEqual(excused({ supplies: "device" }), ["/dev/x"]);
  assert.deepEqual(excused({ supplies: "service" }), ["/run/x"]);
  assert.deepEqual(excused({ supplies: "address" }), []);
});

test("traits name the managed objects, also of a cluster that runs the exported plugin", () => {
  for (const [traits, target, objects] of [
    [{ passive: true }, "x", []],
    [{ addressParameter: "target" }, "192.0.2.1/24", ["address 192.0.2.1"]],
    [{ diskParameter: "target" }, "/dev/sdb", ["disk /dev/sdb"]],
    [{ mountParameter: "target" }, "/srv", ["mounted at /srv"]],
    [{ unitParameter: "target" }, "mail.service", ["service mail"]],
  ] as const) {
    const local = clusterWith(traits, target);
    for (const cib of [local, cibOf({ target })])
      assert.deepEqual(managedObjects(cib, String, local).get("app"), objects);
  }
});

test("the output of a unit or a container is elsewhere", () => {
  const notice = (traits: ResourceTraits) => {
    const cib = clusterWith(traits, "shop");
    return sortPrimitives(cib, appOf(cib).config, 0).notices[0]?.text ?? "";
  };

  assert.equal(notice({}), "");
  assert.match(notice({ unitParameter: "target" }), /journalctl -u shop\.service$/);
  assert.match(notice({ containerParameter: "target" }), /podman logs shop$/);
});

test("a foreign agent is stateless only under its exact name", () => {
  const agents = ["ocf:heartbeat:IPaddr2", "systemd:nginx", "ocf:acme:IPaddr2", "systemd:nginx-cache", "constructor"];
  assert.deepEqual(
    agents.filter((agent) => traitsOf(agent, cibOf()).stateless),
    agents.slice(0, 2),
  );
});

test("invalid traits are refused", () => {
  for (const traits of [{ unitParameter: "none" }, { unitParameter: "password" }, { supplies: "mount" }] as const)
    assert.throws(() => described(agentWith(traits)), { code: "plugin-manifest" });
  for (const traits of [[], { stateless: "false" }, { supplies: "coffee" }])
    assert.throws(() => readTraits("resource-agent", traits, STATELESS.spec.parameters), /traits/);
});

test("a node ignores an unknown trait, and the kit reports it", () => {
  const traits = { passive: true, failsWith: "power" };
  assert.deepEqual(described(agentWith(traits)).traits, { passive: true });
  assert.throws(() => checkDefinition(agentWith(traits), "resource-agent", {}), /failsWith/);
});

test("a switch time must be a duration", () => {
  assert.throws(() => checkDefinition(deviceWith({ switchTime: "soon" }), "fence-device", {}), /switchTime/);
});
