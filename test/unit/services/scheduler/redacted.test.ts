// A redacted CIB gives the same plan as the full one: read-only users and the console see nothing else.
//
// Each case brings a simulated cluster to rest, and plans its CIB with and without the secrets.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { BLOT } from "../../../../runtime/model/secrets.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import {
  clone,
  location,
  pairs,
  redacted,
  type Setup,
  service,
  setAttribute,
  settledCluster,
} from "../../advice/forecast/fixtures.ts";
import { type Cluster, EPOCH_MS } from "../cluster.ts";

const failStarts = (cluster: Cluster): void => {
  cluster.onAgentCall = (_, { verb, resource }) =>
    verb === "start" && resource.id !== "power" ? { outcome: "error", code: "generic", reason: "no disk" } : undefined;
};
const monitor = (onFail: string): string =>
  `<operations><op id="web-monitor" name="monitor" interval="5s" on-fail="${onFail}"/></operations>`;
const crash = (cluster: Cluster): void => void cluster.node(1).services.delete("web");

const CASES: Readonly<Record<string, Setup>> = {
  "banned after failed starts": { resources: service("web"), before: failStarts },
  "banned, with a name like that of a secret": { resources: service("keycloak"), before: failStarts },
  "stopped after a failure": {
    resources: service("web", {}, monitor("stop")),
    constraints: location("web", "n1", 100),
    after: crash,
  },
  "moved after a failure": {
    resources: service("web", { "migration-threshold": 1 }, monitor("restart")),
    constraints: location("web", "n1", 100),
    after: crash,
  },
  "promoted, with a name like that of a secret": {
    resources: clone("keycloak", { promotable: true }),
    after: (cluster) => setAttribute(cluster, 2, "master-keycloak", "10"),
  },
  "unfenced by a device with a key": {
    resources: service("web"),
    devices: `<primitive id="scsi" class="stonith" type="fence_scsi">${pairs("instance_attributes", "scsi-is", { key: "abc123" })}${pairs("meta_attributes", "scsi-meta", { provides: "unfencing" })}</primitive>`,
    before: (cluster) => cluster.devices.set("scsi", "cuts"),
  },
};

for (const [title, setup] of Object.entries(CASES)) {
  test(`${title}: nothing is planned on the redacted CIB either`, { timeout: 120_000 }, () => {
    const cluster = settledCluster(setup);
    const plan = (cib: Element, secretsRemoved: boolean) => {
      const nowEpochSeconds = Math.floor((EPOCH_MS + cluster.nowMs) / 1_000);
      const { placements, graph } = schedule(cib, { nowEpochSeconds, md5Hex, secretsRemoved });
      return { placements, actions: graph.synapses.map(({ action }) => action.operationKey) };
    };
    const { cib } = cluster.node(1).machine;
    const full = plan(cib, false);
    assert.deepEqual(full.actions, []);
    for (const secretsRemoved of [true, false]) assert.deepEqual(plan(redacted(cib), secretsRemoved), full);
  });
}

test("an attribute that names no resource is still redacted", { timeout: 120_000 }, () => {
  const cluster = settledCluster({
    resources: service("web"),
    after: (one) => setAttribute(one, 1, "master-password", "1234"),
  });
  assert.equal(transientAttribute(redacted(cluster.node(1).machine.cib), "1", "master-password"), BLOT);
});
