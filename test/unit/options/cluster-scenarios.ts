// What each cluster property does on a running cluster.

import { AclGate } from "../../../runtime/api/acl/gate.ts";
import { CONSTRAINTS, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { clone, pairs, prefers, service, type Values } from "./configuration.ts";
import { cibOf, Machines } from "./machines.ts";
import { Running } from "./running.ts";
import { calls, hosts, list, nodesWith, ON_N1, onN1, SCORED, type Scenarios, standby } from "./scenario.ts";

const WEB = [...RESOURCES, { name: "primitive", id: "web" }];
const SLOW_MS = 15_000;

const started = (properties: Values) => hosts(onN1({ properties }));

/** n3 runs something, and has not been seen since the cluster started. */
function fencedAtStart(properties: Values, afterMs: number): string {
  const cluster = new Running({ properties });
  cluster.node(3).services.set("other", "running");
  return list(cluster.form([1, 2]).pass(afterMs).nodesOf("power-off"));
}

/** The nodes are red, yellow and green. */
function healthy(properties: Values): string {
  const colors = ["red", "yellow", "green"].map((color) => ({ "#health-disk": color }));
  const nodes = nodesWith("instance_attributes", ...colors);
  return hosts(Running.settled({ properties, nodes, resources: clone("web") }));
}

const progressive = (properties: Values) => healthy({ "node-health-strategy": "progressive", ...properties });

const PLACEMENT: Scenarios = {
  "cluster-name": {
    run: (properties) => {
      const rule = `<rule id="r" score="200"><expression id="e" attribute="#cluster-name" operation="eq" value="east"/></rule>`;
      const constraints = `<rsc_location id="l" rsc="web">${rule}</rsc_location>`;
      return hosts(Running.settled({ properties: { "symmetric-cluster": "false", ...properties }, constraints }, 1));
    },
    unset: "none",
    values: { east: "n1" },
  },
  // test/process/acls.test.ts shows it on a real control socket.
  "enable-acl": {
    run: (properties) => {
      const caller = { role: "change", uid: 54_001, user: "ann@n1" } as const;
      const gate = new AclGate({ cib: cibOf({ properties }) });
      return gate.appliesTo({ caller, groupIds: [], actsAs: undefined }) ? "limited" : "free";
    },
    unset: "free",
    values: { true: "limited" },
  },
  "maintenance-mode": { run: started, unset: "n1", values: { true: "none" } },
  "node-health-base": { run: progressive, unset: "n2 n3", values: { "-INFINITY": "none" } },
  "node-health-green": { run: progressive, unset: "n2 n3", values: { "-INFINITY": "n2" } },
  "node-health-red": { run: progressive, unset: "n2 n3", values: { 0: "n1 n2 n3" } },
  "node-health-yellow": { run: progressive, unset: "n2 n3", values: { "-INFINITY": "n3" } },
  "node-health-strategy": {
    run: (properties) => healthy({ "node-health-green": "-INFINITY", ...properties }),
    unset: "n1 n2 n3",
    values: { none: "n1 n2 n3", "migrate-on-red": "n2 n3", "only-green": "n3", progressive: "n2", custom: "n2" },
  },
  "placement-strategy": {
    run: (properties) => {
      const ids = ["a", "b", "c"];
      const resources = ids
        .map((id) => service(id, {}, {}, pairs("utilization", `${id}-needs`, { cpu: "1" })))
        .join("");
      const nodes = nodesWith("utilization", { cpu: "0" }, { cpu: "3" }, { cpu: "9" });
      const cluster = Running.settled({ properties, nodes, resources });
      return list(ids.flatMap((id) => cluster.where(id)).sort());
    },
    unset: "n1 n2 n3",
    values: { default: "n1 n2 n3", utilization: "n2 n2 n3", minimal: "n2 n2 n2", balanced: "n3 n3 n3" },
  },
  "stop-all-resources": { run: started, unset: "n1", values: { true: "none" } },
  "symmetric-cluster": {
    run: (properties) => hosts(Running.settled({ properties }, 1)),
    unset: "n1",
    values: { false: "none" },
  },
};

const OPERATIONS: Scenarios = {
  "batch-limit": {
    run: (properties) => {
      const cluster = new Running({ properties, resources: service("a") + service("b") }, 2);
      for (const id of ["a", "b"]) cluster.agentMs.set(`start ${id}`, SLOW_MS);
      return `${cluster.form().nodesOf("start").length} starts`;
    },
    unset: "2 starts",
    values: { 1: "1 starts" },
  },
  "cancel-removed-actions": {
    run: (properties) => {
      const cluster = onN1({ properties }, 2);
      return hosts(
        cluster.change(() => plan([{ edit: "delete", path: [...WEB, { name: "operations" }] }], "")).crash(),
      );
    },
    unset: "none",
    values: { false: "n1" },
  },
  "cluster-delay": {
    run: (properties) => {
      const cluster = new Running({ properties, constraints: prefers("web", "n2") }, 2);
      // n2 never reports the start.
      cluster.beforeEffect = (id, effect) =>
        id === 2 &&
        effect.type === "send" &&
        "result" in effect.message &&
        effect.message.result.operation.action === "start" &&
        effect.message.result.operation.resource.id === "web";
      return list(cluster.form().pass(30_000).nodesOf("start", "web"));
    },
    unset: "n2",
    values: { "1s": "n2 n1" },
  },
  "cluster-recheck-interval": {
    run: (properties) => {
      const cluster = onN1({ properties }, 2);
      const before = cluster.synchronousPlans;
      return `${cluster.pass(30_000).synchronousPlans - before} plans`;
    },
    unset: "0 plans",
    values: { "10s": "3 plans" },
  },
  "enable-startup-probes": {
    run: (properties) => {
      const cluster = new Running({ properties, constraints: ON_N1 }, 2);
      cluster.node(2).services.set("web", "running");
      return hosts(cluster.form());
    },
    unset: "n1",
    values: { false: "n1 n2" },
  },
  "migration-limit": {
    run: (properties) => {
      const ids = ["a", "b"];
      const resources = ids.map((id) => service(id, { "allow-migrate": "true" })).join("");
      const cluster = Running.settled(
        { properties, resources, constraints: ids.map((id) => prefers(id, "n1")).join("") },
        2,
      );
      for (const id of ids) cluster.agentMs.set(`migrateTo ${id}`, SLOW_MS);
      return list(standby(cluster).nodesOf("migrateTo"));
    },
    unset: "n1 n1",
    values: { 1: "n1" },
  },
  "shutdown-escalation": {
    run: (properties) => {
      const cluster = onN1({ properties }, 2);
      cluster.agentMs.set("stop web", SLOW_MS);
      cluster.input(1, { type: "shutdown" });
      return `exit ${cluster.pass(2 * SLOW_MS).node(1).exit?.code}`;
    },
    unset: "exit 0",
    values: { "5s": "exit 1" },
  },
  "shutdown-lock": {
    run: (properties) => hosts(onN1({ properties }, 2).stop(1)),
    unset: "n2",
    values: { true: "none" },
  },
  "shutdown-lock-limit": {
    run: (properties) =>
      hosts(
        onN1({ properties: { "shutdown-lock": "true", ...properties } }, 2)
          .stop(1)
          .pass(10_000),
      ),
    unset: "none",
    values: { "5s": "n2" },
  },
  "start-failure-is-fatal": {
    run: (properties) => hosts(new Running({ properties, constraints: ON_N1 }, 2).fail("start").form()),
    unset: "n2",
    values: { false: "n1" },
  },
  "stop-removed-resources": {
    run: (properties) => {
      const location = [...CONSTRAINTS, { name: "rsc_location", id: "web-n1-100" }];
      const edits = [location, WEB].map((path) => ({ edit: "delete", path }) as const);
      return hosts(onN1({ properties, constraints: prefers("web", "n1") }, 2).change(() => plan(edits, "")));
    },
    unset: "none",
    values: { false: "n1" },
  },
};

const FENCING: Scenarios = {
  "concurrent-fencing": {
    run: (properties) => {
      const cluster = Running.settled({ properties, resources: clone("web") }, 5).lose(4, 5);
      const times = new Set(["n4", "n5"].map((node) => cluster.whenDone({ action: "power-off", node })));
      return times.size === 1 ? "at once" : "in turn";
    },
    unset: "at once",
    values: { false: "in turn" },
  },
  "dc-deadtime": { run: (properties) => fencedAtStart(properties, 5_000), unset: "none", values: { "2s": "n3" } },
  "fence-reaction": {
    run: (properties) => {
      const cluster = onN1({ properties: { "stonith-action": "off", ...properties } });
      let reaction = "stops";
      cluster.beforeEffect = (_, effect) => {
        if (effect.type === "panic") reaction = "reboots";
        return false;
      };
      cluster.devices.set("power", "reads off");
      cluster.lose(2).wake(2);
      cluster.view([1, 2, 3]);
      cluster.pass();
      return `${reaction}, exit ${cluster.node(2).exit?.code}`;
    },
    unset: "stops, exit 78",
    values: { stop: "stops, exit 78", panic: "reboots, exit 78" },
  },
  "no-quorum-policy": {
    run: (properties) => {
      const cluster = Running.settled({ properties, nodes: SCORED, resources: clone("web", { promotable: "true" }) });
      return calls(cluster, () => cluster.lose(2, 3));
    },
    unset: "demote n1, stop n1",
    values: {
      stop: "demote n1, stop n1",
      freeze: "none",
      demote: "demote n1",
      ignore: "power-off n2, power-off n3",
      suicide: "demote n1, stop n1",
      fence: "demote n1, stop n1",
    },
  },
  "priority-fencing-delay": {
    run: (properties) => {
      const resources = service("web", { priority: "1" });
      return list(
        Running.settled({ properties, resources, constraints: prefers("web", "n2") }, 2)
          .lose(2)
          .pass(10_000)
          .nodesOf("power-off"),
      );
    },
    unset: "n2",
    values: { "30s": "none" },
  },
  "startup-fencing": { run: (properties) => fencedAtStart(properties, 30_000), unset: "n3", values: { false: "none" } },
  "stonith-action": {
    run: (properties) => list(onN1({ properties }).lose(1).nodesOf("power-on").slice(0, 1)),
    unset: "n1",
    values: { reboot: "n1", off: "none", poweroff: "none" },
  },
  "stonith-enabled": {
    run: (properties) => list(onN1({ properties }).lose(1).nodesOf("power-off")),
    unset: "n1",
    values: { false: "none" },
  },
  "stonith-timeout": {
    run: (properties) => {
      const cluster = onN1({ properties });
      cluster.devices.set("power", "hangs");
      return cluster.lose(1).pass(15_000).whenEvent({ kind: "fence", severity: "error" }) === undefined
        ? "waits"
        : "fails";
    },
    unset: "waits",
    values: { "5s": "fails" },
  },
  "stonith-watchdog-timeout": {
    run: (properties) => hosts(onN1({ properties, devices: "" })),
    unset: "none",
    values: { "20s": "n1" },
  },
  "systole-unfenced": {
    run: async (properties) => {
      const cluster = await Machines.start({ properties: { "stonith-enabled": "false", ...properties }, devices: "" });
      for (const id of [1, 2]) cluster.node(id).switchPower("off", "by the test");
      await cluster.pass(5_000);
      return list(cluster.hosts);
    },
    unset: "none",
    values: { true: "n3" },
  },
};

export const CLUSTER_SCENARIOS: Scenarios = { ...PLACEMENT, ...OPERATIONS, ...FENCING };
