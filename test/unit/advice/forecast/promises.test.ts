// On random simulated clusters, each node whose loss has the verdict `survives` really loses power: the services that
// were promised come back, and those that were called pinned do not.
//
// SYSTOLE_PROPERTY_RUNS=2000 sets the number of clusters, SYSTOLE_PROPERTY_SEED=N the first seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { predict } from "../../../../runtime/advice/forecast/predict.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import { runs } from "../../../runs.ts";
import type { Cluster } from "../../services/cluster.ts";
import {
  clone,
  device,
  location,
  lose,
  observedSnapshot,
  pairs,
  placement,
  type Setup,
  service,
  setAttribute,
  settledCluster,
} from "./fixtures.ts";

const RUNS = Number(process.env["SYSTOLE_PROPERTY_RUNS"] ?? runs(40));
const SEED = Number(process.env["SYSTOLE_PROPERTY_SEED"] ?? 1);
/** In this cluster, the second plan moves a service again, and that displaces another. */
const DISPLACING_SEED = 84;

/** A random resource as XML, with the id of its outermost element. */
function drawResource(random: Random, id: string): { readonly top: string; readonly xml: string } {
  const meta = { priority: random.pick([0, 0, 5]), "resource-stickiness": random.pick([0, 1, 200, "INFINITY"]) };
  const load = pairs("utilization", `${id}-use`, { cpu: random.integer(0, 2) });
  const size = random.chance(0.3) ? { "clone-max": random.integer(1, 2) } : {};
  const pool = { ...meta, ...size, interleave: random.chance(0.5) };

  if (id === "db") return { top: "db-clone", xml: clone(id, { ...pool, promotable: true }, load) };
  return random.pick([
    { top: id, xml: service(id, meta, load) },
    { top: id, xml: service(id, meta, load) },
    { top: `${id}-group`, xml: `<group id="${id}-group">${service(id, meta, load)}${service(`${id}2`)}</group>` },
    { top: `${id}-clone`, xml: clone(id, pool, load) },
  ]);
}

/** A resource depends only on earlier ones, so there is no cycle. */
function drawConstraints(random: Random, id: string, earlier: readonly string[], nodes: readonly string[]): string {
  const located = nodes.filter(() => random.chance(0.25));
  const constraints = located.map((node) =>
    location(id, node, random.pick([100, "INFINITY", "-INFINITY", "-INFINITY"])),
  );
  if (random.chance(0.2)) {
    const rule = `<rule id="${id}-rule" score="-INFINITY"><expression id="${id}-if" attribute="uplink" operation="eq" value="0"/></rule>`;
    constraints.push(`<rsc_location id="${id}-uplink" rsc="${id}">${rule}</rsc_location>`);
  }

  for (const other of earlier) {
    const isOfPrimary = other === "db-clone" && random.chance(0.7);
    const score = random.pick(["INFINITY", "INFINITY", "-INFINITY", 50]);
    const role = isOfPrimary ? 'with-rsc-role="Promoted"' : "";
    const actions = isOfPrimary ? 'first-action="promote" then-action="start"' : "";
    if (random.chance(0.25))
      constraints.push(
        `<rsc_colocation id="${id}-with-${other}" rsc="${id}" with-rsc="${other}" ${role} score="${score}"/>`,
      );
    if (random.chance(0.25))
      constraints.push(`<rsc_order id="${id}-after-${other}" first="${other}" then="${id}" ${actions}/>`);
  }
  return constraints.join("");
}

function drawSetup(seed: number): Setup {
  const random = new Random(`promises/${seed}`);
  const count = random.pick([2, 3, 3, 4]);
  const nodes = Array.from({ length: count }, (_, at) => `n${at + 1}`);
  const ids = random.shuffled(["db", "a", "b", "c", "d"]).slice(0, random.integer(1, 4));
  const resources = ids.map((id) => drawResource(random, id));
  const tops = resources.map(({ top }) => top);

  const attributes = nodes.flatMap((_, at) =>
    [
      ["master-db", random.pick(["5", "10", "20", "-INFINITY"]), 0.9] as const,
      ["uplink", "0", 0.2] as const,
      ["standby", "true", 0.08] as const,
      ["maintenance", "true", 0.05] as const,
    ].flatMap(([name, value, chance]) => (random.chance(chance) ? [{ node: at + 1, name, value }] : [])),
  );
  const broken = random.chance(0.2) ? `${random.pick(ids)} ${random.pick(nodes)}` : undefined;
  const isNodeLost = count > 2 && random.chance(0.1);

  return {
    count,
    resources: resources.map(({ xml }) => xml).join(""),
    constraints: tops.map((id, at) => drawConstraints(random, id, tops.slice(0, at), nodes)).join(""),
    devices: device("power", random.chance(0.1) ? { pcmk_host_list: nodes.slice(1).join(" ") } : {}),
    nodes: nodes
      .map(
        (name, at) =>
          `<node id="${at + 1}" uname="${name}">${pairs("utilization", `${name}-has`, { cpu: random.integer(2, 5) })}</node>`,
      )
      .join(""),
    properties: {
      "placement-strategy": random.pick(["default", "default", "utilization", "balanced"]),
      "no-quorum-policy": random.pick(["stop", "stop", "freeze", "demote"]),
      "stonith-enabled": random.chance(0.9),
    },
    before(cluster) {
      cluster.onAgentCall = (node, { verb, resource }) =>
        verb === "start" && `${resource.id} ${node}` === broken
          ? { outcome: "error", code: "generic", reason: "no disk" }
          : undefined;
    },
    after(cluster) {
      for (const { node, name, value } of attributes) setAttribute(cluster, node, name, value);
      if (isNodeLost) lose(cluster, count);
    },
  };
}

/** The services that run, with a star for each that also has a primary. */
function served(cluster: Cluster): string[] {
  return [...placement(cluster)].flatMap(([id, nodes]) =>
    [...nodes].some((node) => node.endsWith("*")) ? [id, `${id}*`] : [id],
  );
}

test("the services that the verdict promises come back", { timeout: 120_000 + 2_000 * RUNS }, (t) => {
  const failures: string[] = [];
  let kills = 0;
  for (const seed of [DISPLACING_SEED, ...Array.from({ length: RUNS }, (_, at) => SEED + at)]) {
    const setup = drawSetup(seed);
    const { losses } = runToCompletion(predict(observedSnapshot(settledCluster(setup))));

    for (const { node, effects } of losses.filter(({ verdict }) => verdict === "survives")) {
      const cluster = settledCluster(setup);
      const before = served(cluster);
      // The verdict assumes that a start succeeds if its preflight check passes.
      cluster.onAgentCall = undefined;
      lose(cluster, Number(node.slice(1)));
      kills += 1;

      const after = served(cluster);
      const missing = before.filter((role) => !after.includes(role));
      const excused = effects
        .filter(({ isByDesign }) => isByDesign)
        .flatMap(({ resource, kind }) => (kind === "down" ? [resource, `${resource}*`] : [`${resource}*`]));
      if (`${missing}` !== `${before.filter((role) => excused.includes(role))}`)
        failures.push(`seed ${seed}, without ${node}: [${missing}] are missing, [${excused}] were announced`);
    }
  }

  t.diagnostic(`${kills} losses in ${RUNS} clusters`);
  assert.deepEqual(failures, []);
  assert.ok(kills >= RUNS, "most clusters have a loss to try");
});
