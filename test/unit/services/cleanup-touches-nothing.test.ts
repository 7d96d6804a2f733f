// Tests that a cleanup of healthy resources only probes them again, whatever their constraints and whichever probe is
// slow.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { given } from "../../../runtime/kernel/objects.ts";
import { KEPT_SERVICES, nodeRecord } from "../../../runtime/model/records/node-records.ts";
import { Cluster } from "./cluster.ts";

const NODES = ["n1", "n2", "n3"];
const SLOW_PROBE_MS = 500;
const SETTLE_MS = 2000;

const pairs = (owner: string, values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => `<nvpair id="${owner}-${name}" name="${name}" value="${value}"/>`)
    .join("");
const AGENT = `class="ocf" provider="systole" type="dummy"`;
const primitive = (id: string, inner = "", agent = AGENT): string =>
  `<primitive id="${id}" ${agent}>${inner}<operations><op id="${id}-m" name="monitor" interval="60s"/></operations></primitive>`;
const clone = (id: string, inner: string, meta: Readonly<Record<string, string>>): string =>
  `<clone id="${id}"><meta_attributes id="${id}-meta">${pairs(id, meta)}</meta_attributes>${inner}</clone>`;
const order = (first: string, then: string, more = ""): string =>
  `<rsc_order id="${first}-before-${then}" first="${first}" then="${then}" ${more}/>`;
const colocation = (rsc: string, other: string, more = ""): string =>
  `<rsc_colocation id="${rsc}-with-${other}" rsc="${rsc}" with-rsc="${other}" score="INFINITY" ${more}/>`;
const prefers = (rsc: string, node: string, score: number, more = ""): string =>
  `<rsc_location id="${rsc}-on-${node}" rsc="${rsc}" node="${node}" score="${score}" ${more}/>`;
const cpu = (id: string): string => `<utilization id="${id}-u">${pairs(`${id}-u`, { cpu: "1" })}</utilization>`;

interface Stack {
  readonly resources: string;
  readonly constraints?: string;
  readonly options?: Readonly<Record<string, string>>;
  readonly nodes?: string;
  readonly tags?: string;
  /** The id of a constraint that is deleted once everything runs, so that a new start would happen elsewhere. */
  readonly drop?: string;
}

const BOTH = primitive("db") + primitive("web");
const PROMOTABLE = { promotable: "true", notify: "true" };
const ON_PRIMARY =
  colocation("web", "dbs", `with-rsc-role="Promoted"`) +
  order("dbs", "web", `first-action="promote" then-action="start"`);
const TIED = order("db", "web") + colocation("web", "db");

/** In each, `web` depends on `db`. */
const STACKS: Readonly<Record<string, Stack>> = {
  primitives: { resources: BOTH, constraints: TIED + prefers("db", "n3", 50), drop: "db-on-n3" },
  "a group": { resources: `<group id="g">${BOTH}</group>`, constraints: prefers("g", "n3", 50), drop: "g-on-n3" },
  "interleaved clones": {
    resources:
      clone("dbs", primitive("db"), { notify: "true" }) +
      clone("webs", primitive("web"), { interleave: "true", notify: "true" }),
    constraints: order("dbs", "webs") + colocation("webs", "dbs"),
  },
  "a promotable clone": {
    resources: clone("dbs", primitive("db"), PROMOTABLE) + primitive("web"),
    constraints: ON_PRIMARY,
  },
  "a promotable group": { resources: clone("dbs", `<group id="g">${BOTH}</group>`, PROMOTABLE) },
  "a tag": {
    resources: BOTH,
    tags: `<tags><tag id="stores"><obj_ref id="db"/></tag></tags>`,
    constraints: colocation("web", "stores") + prefers("db", "n3", 50),
    drop: "db-on-n3",
  },
  "a template": {
    resources: `<template id="store" ${AGENT}/>${primitive("db", "", `template="store"`)}${primitive("web")}`,
    constraints: colocation("web", "store") + prefers("db", "n3", 50),
    drop: "db-on-n3",
  },
  "the capacity of a node": {
    options: { "placement-strategy": "utilization" },
    nodes: NODES.map((name, at) => `<node id="${at + 1}" uname="${name}">${cpu(name)}</node>`).join(""),
    resources: primitive("web", cpu("web")) + primitive("db", cpu("db")),
    constraints: prefers("db", "n1", 50) + prefers("web", "n1", 20) + prefers("web", "n2", 10),
  },
  "no startup probes": {
    options: { "enable-startup-probes": "false" },
    resources: BOTH,
    constraints: TIED + prefers("db", "n3", 50),
    drop: "db-on-n3",
  },
  "no resource discovery": {
    resources: BOTH,
    constraints: TIED + prefers("db", "n3", 50, `resource-discovery="never"`),
  },
};

function started({ resources, constraints = "", options = {}, nodes = "", tags = "", drop }: Stack): Cluster {
  const cluster = new Cluster(
    NODES.length,
    `<crm_config><cluster_property_set id="options">${pairs("options", { "stonith-enabled": "false", ...options })}</cluster_property_set></crm_config>
     ${nodes === "" ? "<nodes/>" : `<nodes>${nodes}</nodes>`}<resources>${resources}</resources><constraints>${constraints}</constraints>${tags}`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  // The promotion scores end up equal. n3 gets its score first, so that the primary is not on the first node.
  for (const id of [3, 2, 1]) {
    for (const name of ["master-db", "master-web"]) cluster.input(id, { type: "attribute", name, value: "10" });
    cluster.run(SETTLE_MS);
  }
  if (drop !== undefined) {
    const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: drop }];
    cluster.input(1, { type: "change", request: { id: "c", who: "test", why: "", edits: [{ edit: "delete", path }] } });
    cluster.run(SETTLE_MS);
  }
  assert.ok(cluster.where("db").length > 0 && cluster.where("web").length > 0);
  return cluster;
}

for (const [name, stack] of Object.entries(STACKS)) {
  test(`a cleanup touches nothing: ${name}`, () => {
    const cluster = started(stack);
    let probes = 0;
    cluster.onAgentCall = (_, { verb }) => {
      if (verb === "monitor") probes += 1;
      return undefined;
    };
    // Every combination of the resource and the node to clean up (undefined means all), and the resource whose probe is
    // slow.
    const cleanups = ["db", "web", undefined].flatMap((resource) =>
      [cluster.where("db").at(-1), undefined].flatMap((node) =>
        ["db", "web"].map((slow) => ({ resource, node, slow })),
      ),
    );
    for (const { resource, node, slow } of cleanups) {
      const id = JSON.stringify({ resource, node, slow });
      cluster.actions.length = 0;
      probes = 0;
      cluster.agentMs.clear();
      cluster.agentMs.set(`monitor ${slow}`, SLOW_PROBE_MS);
      cluster.input(2, {
        type: "request",
        request: { id, request: "cleanup", who: "test", ...given({ resource, node }) },
      });
      cluster.run(SETTLE_MS);
      assert.deepEqual([cluster.answers.get(id)?.outcome, cluster.actions], ["done", []], id);
      assert.ok(probes > 0 || resource === "web", `${id}: nothing was probed`);
    }
    for (const id of ["1", "2", "3"])
      assert.equal(nodeRecord(cluster.node(1).machine.cib, id, KEPT_SERVICES), undefined);
  });
}
