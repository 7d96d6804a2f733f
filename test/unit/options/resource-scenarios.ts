// What each option of resources and of operations does on a running cluster.

import { CONSTRAINTS } from "../../../runtime/model/cib/sections.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { carrierAttribute } from "../../../runtime/model/records/carrier.ts";
import { definitionOn } from "../../../runtime/model/records/preflight.ts";
import { unfencedEdits } from "../../../runtime/model/unfenced.ts";
import { planSurvey } from "../../../runtime/node/survey-plans.ts";
import { configured, LOCAL, MOMENT, riskOf, severityOfEdit } from "../advice/standbys/fixtures.ts";
import { clone, pairs, prefers, service, type Values } from "./configuration.ts";
import { GUEST_SCENARIOS } from "./guest-scenarios.ts";
import { Machines } from "./machines.ts";
import { Running } from "./running.ts";
import { calls, hosts, list, nodesWith, ON_N1, onN1, SCORED, type Scenarios, standby } from "./scenario.ts";

const SLOW_MS = 15_000;

const withMeta = (meta: Values, count = 2) => onN1({ resources: service("web", meta) }, count);
const withMonitor = (monitor: Values) => onN1({ resources: service("web", {}, monitor) }, 2);
const order = (first: string, then: string) => `<rsc_order id="order" first="${first}" then="${then}"/>`;

function promotable(meta: Values, count = 3): Running {
  return Running.settled({ nodes: SCORED, resources: clone("web", { promotable: "true", ...meta }) }, count);
}

/** web is promoted on n1 and unpromoted on n2, with one monitor. */
function promotableWith(monitor: Values): Running {
  const meta = pairs("meta_attributes", "promotion", { promotable: "true" });
  const resources = `<clone id="web-clone">${meta}${service("web", {}, monitor)}</clone>`;
  const nodes = nodesWith("instance_attributes", { "master-web": "20" }, { "master-web": "10" });
  return Running.settled({ nodes, resources }, 2);
}

function roles(cluster: Running): string {
  return cluster.nodes.map(({ services }) => services.get("web") ?? "stopped").join(" ");
}

/** The nodes on which the monitor of web runs within this time. */
function monitored(cluster: Running, ms: number): string {
  const nodes = new Set<string>();
  cluster.onAgentCall = (node, { verb }) => void (verb === "monitor" && nodes.add(node));
  cluster.pass(ms);
  return list([...nodes].sort());
}

const CLONES: Scenarios = {
  "clone-max": {
    run: (meta) => `${Running.settled({ resources: clone("web", meta) }, 2).where("web").length} instances`,
    unset: "2 instances",
    values: { 1: "1 instances" },
  },
  "clone-min": {
    run: (meta) => {
      const constraints = order("web-clone", "db") + prefers("db", "n1");
      return hosts(Running.settled({ resources: clone("web", meta) + service("db"), constraints }, 2), "db");
    },
    unset: "n1",
    values: { 3: "none" },
  },
  "clone-node-max": {
    run: (meta) =>
      list(
        Running.settled(
          { resources: clone("web", { "globally-unique": "true", "clone-max": "2", ...meta }) },
          1,
        ).nodesOf("start"),
      ),
    unset: "n1",
    values: { 2: "n1 n1" },
  },
  "globally-unique": {
    run: (meta) =>
      list([
        ...Running.settled({ resources: clone("web", meta) }, 1)
          .node(1)
          .services.keys(),
      ]),
    unset: "web",
    values: { true: "web:0" },
  },
  interleave: {
    run: (meta) => {
      const constraints = order("web-clone", "db-clone") + prefers("web-clone", "n2", "-INFINITY");
      return hosts(Running.settled({ resources: clone("web") + clone("db", meta), constraints }, 2), "db");
    },
    unset: "n1 n2",
    values: { true: "n1" },
  },
  notify: {
    run: (meta) => list(Running.settled({ resources: clone("web", meta) }, 1).nodesOf("notify")),
    unset: "none",
    values: { true: "n1" },
  },
  ordered: {
    run: (meta) => {
      const cluster = new Running({ resources: clone("web", meta) }, 2);
      cluster.agentMs.set("start web", SLOW_MS);
      return `${cluster.form().nodesOf("start").length} starts`;
    },
    unset: "2 starts",
    values: { true: "1 starts" },
  },
  promotable: {
    run: (meta) => list(Running.settled({ nodes: SCORED, resources: clone("web", meta) }).nodesOf("promote")),
    unset: "none",
    values: { true: "n1" },
  },
  "promoted-max": {
    run: (meta) => list(promotable(meta).nodesOf("promote").sort()),
    unset: "n1",
    values: { 2: "n1 n2" },
  },
  "promoted-node-max": {
    run: (meta) => {
      const many = {
        promotable: "true",
        "globally-unique": "true",
        "clone-max": "2",
        "clone-node-max": "2",
        "promoted-max": "2",
      };
      const nodes = nodesWith("instance_attributes", { "master-web:0": "10", "master-web:1": "10" });
      return list(Running.settled({ nodes, resources: clone("web", { ...many, ...meta }) }, 1).nodesOf("promote"));
    },
    unset: "n1",
    values: { 2: "n1 n1" },
  },
  "target-role": {
    run: (meta) => roles(promotable(meta)),
    unset: "promoted running running",
    values: {
      Started: "promoted running running",
      Promoted: "promoted running running",
      Master: "promoted running running",
      Unpromoted: "running running running",
      Slave: "running running running",
      Stopped: "stopped stopped stopped",
    },
    implied: ["Promoted", "Master"],
  },
};

const FAILURES: Scenarios = {
  critical: {
    run: (meta) => {
      const resources = `<group id="both">${service("db")}${service("web", { "migration-threshold": "1", ...meta })}</group>`;
      return hosts(Running.settled({ resources, constraints: prefers("both", "n1") }, 2).crash(), "db");
    },
    unset: "n2",
    values: { false: "n1" },
  },
  "failure-timeout": {
    run: (meta) =>
      hosts(
        withMeta({ "migration-threshold": "1", ...meta })
          .crash()
          .pass(30_000),
      ),
    unset: "n2",
    values: { "20s": "n1" },
  },
  "unknown-timeout": {
    run: (meta) => {
      const cluster = withMeta(meta);
      const outcome = { outcome: "unknown", reason: "The API is down.", isAnswer: true } as const;
      cluster.onAgentCall = (_node, { intervalMs }) => (intervalMs > 0 ? outcome : undefined);
      return cluster.pass(45_000).nodesOf("stop", "web").length > 0 ? "recovered" : "left alone";
    },
    unset: "left alone",
    values: { "20s": "recovered" },
  },
  "migration-threshold": { run: (meta) => hosts(withMeta(meta).crash()), unset: "n1", values: { 1: "n2" } },
  "multiple-active": {
    run: (meta) => {
      const cluster = new Running({ resources: service("web", meta), constraints: ON_N1 }, 2);
      for (const { services } of cluster.nodes) services.set("web", "running");
      return calls(cluster, () => cluster.form());
    },
    unset: "stop n1, stop n2, start n1",
    values: {
      stop_start: "stop n1, stop n2, start n1",
      stop_only: "stop n1, stop n2, start n1",
      stop_unexpected: "stop n2",
      block: "none",
    },
  },
  requires: {
    run: (meta) => {
      const cluster = withMeta(meta, 3);
      const isUnfenced = cluster.nodesOf("power-on").length > 0;
      cluster.devices.set("power", "hangs");
      const withoutFence = cluster.lose(1).where("web").includes("n2");
      const withoutQuorum = cluster.lose(3).where("web").includes("n2");
      const facts = { isUnfenced, withoutFence, withoutQuorum };
      return list(Object.entries(facts).flatMap(([name, holds]) => (holds ? name : [])));
    },
    unset: "none",
    values: { fencing: "none", quorum: "withoutFence", nothing: "withoutFence withoutQuorum", unfencing: "isUnfenced" },
    implied: ["fencing"],
  },
  provides: {
    run: (meta) => {
      const devices = `<primitive id="power" class="stonith" type="fence_scsi">${pairs("meta_attributes", "cuts", meta)}</primitive>`;
      const cluster = new Running({ devices });
      cluster.devices.set("power", "cuts");
      return list(cluster.form().nodesOf("let-in").sort());
    },
    unset: "none",
    values: { unfencing: "n1 n2 n3" },
  },
};

const PLACEMENT: Scenarios = {
  "allow-migrate": {
    run: (meta) => calls(withMeta(meta), standby),
    unset: "stop n1, start n2",
    values: { true: "migrateTo n1, migrateFrom n2, stop n1" },
  },
  "allow-unhealthy-nodes": {
    run: (meta) => {
      const nodes = nodesWith("instance_attributes", { "#health-disk": "red" }, {});
      return hosts(
        onN1({ properties: { "node-health-strategy": "migrate-on-red" }, nodes, resources: service("web", meta) }, 2),
      );
    },
    unset: "n2",
    values: { true: "n1" },
  },
  "follow-carrier": {
    run: (meta) => {
      // The attribute comes from node/carriers.ts, which needs a real link.
      const cluster = onN1({ resources: service("web", meta).replace('type="dummy"', 'type="ip-address"') }, 2);
      cluster.input(1, { type: "attribute", name: carrierAttribute("web"), value: "down" });
      return hosts(cluster.pass());
    },
    unset: "n1",
    values: { true: "n2" },
  },
  "is-managed": { run: (meta) => hosts(withMeta(meta)), unset: "n1", values: { false: "none" } },
  maintenance: { run: (meta) => hosts(withMeta(meta)), unset: "n1", values: { true: "none" } },
  priority: {
    run: (meta) => {
      const needs = (id: string) => pairs("utilization", `${id}-needs`, { cpu: "1" });
      const resources = service("db", {}, {}, needs("db")) + service("web", meta, {}, needs("web"));
      const nodes = nodesWith("utilization", { cpu: "1" });
      return hosts(Running.settled({ properties: { "placement-strategy": "utilization" }, nodes, resources }, 1));
    },
    unset: "none",
    values: { 10: "n1" },
  },
  "resource-stickiness": {
    run: (meta) => {
      const path = [...CONSTRAINTS, { name: "rsc_location", id: "web-n1-100" }];
      return hosts(withMeta(meta).change(() => plan([{ edit: "delete", path }], "")));
    },
    unset: "n2",
    values: { 100: "n1" },
  },
  "compare-accept": {
    run: (meta) => severityOfEdit(service("db", meta)),
    unset: "difference",
    values: { "/opt, /etc/db": "accepted" },
  },
  "compare-ignore": {
    run: (meta) => severityOfEdit(service("db", meta)),
    unset: "difference",
    values: { "/etc/": "none" },
  },
  "compare-paths": {
    run: (meta) => {
      const { cib, primitives } = configured(service("db", meta));
      const definitions = [...primitives.values()].map((resource) => definitionOn(cib, resource, "n1", MOMENT));
      return definitions.flatMap((definition) => planSurvey(definition, cib)?.files.added ?? []).join(" ") || "none";
    },
    unset: "none",
    values: { "/etc/db/, /opt/db": "/etc/db /opt/db" },
  },
  "local-paths": {
    run: (meta) => riskOf(service("db", { ...meta, stateless: "false" }), "", [LOCAL], [LOCAL])?.code ?? "none",
    unset: "local-data",
    values: { "/opt, /srv/db/": "none" },
  },
  stateless: {
    run: async (meta) => {
      const cluster = await Machines.start({
        properties: { "stonith-enabled": "false" },
        resources: service("web", meta),
      });
      return `${(await cluster.change(unfencedEdits(cluster.cib, true)))?.outcome}`;
    },
    unset: "done",
    values: { false: "refused" },
  },
};

export const RESOURCE_SCENARIOS: Scenarios = { ...CLONES, ...FAILURES, ...PLACEMENT, ...GUEST_SCENARIOS };

export const OPERATION_SCENARIOS: Scenarios = {
  enabled: { run: (monitor) => hosts(withMonitor(monitor).crash()), unset: "n1", values: { false: "none" } },
  interval: {
    run: (monitor) => hosts(withMonitor({ interval: "0", ...monitor }).crash()),
    unset: "none",
    values: { "5s": "n1" },
  },
  "on-fail": {
    run: (monitor) => {
      const cluster = promotableWith({ role: "Promoted", ...monitor });
      // Only its monitor of the promoted role fails.
      return calls(cluster.fail("monitor"), () => cluster.pass(11_000));
    },
    unset: "demote n1, stop n1, start n1, promote n1",
    values: {
      restart: "demote n1, stop n1, start n1, promote n1",
      "restart-container": "demote n1, stop n1, start n1, promote n1",
      ignore: "none",
      block: "none",
      demote: "demote n1, promote n1",
      stop: "demote n1, stop n1, stop n2",
      standby: "demote n1, stop n1, promote n2",
      fence: "power-off n1",
    },
    // Outside a container. test/unit/services/remote/remote-nodes.test.ts has its effect on a guest.
    implied: ["restart", "restart-container"],
  },
  role: {
    run: (monitor) =>
      `clone ${monitored(promotableWith(monitor), 11_000)}, single ${monitored(withMonitor(monitor), 11_000)}`,
    unset: "clone n2, single n1",
    values: {
      Started: "clone none, single n1",
      Stopped: "clone none, single n2",
      Promoted: "clone n1, single none",
      Master: "clone n1, single none",
      Unpromoted: "clone n2, single none",
      Slave: "clone n2, single none",
    },
  },
  "start-delay": { run: (monitor) => monitored(withMonitor(monitor), 11_000), unset: "n1", values: { "60s": "none" } },
  timeout: {
    run: (monitor) => {
      const cluster = withMonitor(monitor);
      cluster.onAgentCall = (_, { verb, timeoutMs }) =>
        verb === "monitor" && timeoutMs < 3_000 ? { outcome: "timeout", reason: "It needs 3 s." } : undefined;
      return list(cluster.pass(8_000).nodesOf("stop").slice(0, 1));
    },
    unset: "none",
    values: { "2s": "n1" },
  },
};
