// Random faults on simulated clusters. At every moment, an incident is "recovered" only if its services have served
// since, and an outage belongs to the incident of the fault that caused it.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { TestCluster } from "systole/testing";
import dummy from "../../../../../plugins/agents/dummy.ts";
import database from "../../../../../plugins/agents/stateful.ts";
import type { AffectedResource, Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import { Random } from "../../../../../runtime/sim/random.ts";
import { runs } from "../../../../runs.ts";
import { type WitnessedCluster, witnessedCluster } from "../availability/witnessed-cluster.ts";

const RESOURCES = {
  web: { agent: dummy, prefers: "n2" },
  ip: { agent: dummy, with: "web" },
  db: { agent: database, promotable: true, prefers: "n3" },
};
const SERVICES = Object.keys(RESOURCES);
/** The resources whose failure can take each service down. */
const SOURCES: Readonly<Record<string, readonly string[]>> = { web: ["web"], ip: ["ip", "web"], db: ["db"] };
const FAULTS_PER_RUN = 7;
const STEP_MS = 100;
/** From the middle of a recovery to well after it. */
const PAUSES_MS = [200, 1_500, 4_000, 12_000];

/** Knows what really happened, and compares the incidents with it. */
class Judge {
  readonly #witnessed: WitnessedCluster;
  /** When a client last reached each service. */
  readonly #servedEpochMs = new Map<string, number>();
  outagesSeen = 0;

  constructor(witnessed: WitnessedCluster) {
    this.#witnessed = witnessed;
  }

  check(): void {
    const { cluster, incidents, now } = this.#witnessed;
    for (const id of SERVICES)
      if (cluster.isOn(cluster.where(id) ?? "n1") && this.#serves(id)) this.#servedEpochMs.set(id, now());

    for (const node of cluster.nodes.filter((name) => cluster.isOn(name)).slice(0, 1)) {
      const list = incidents(node);
      for (const incident of list) this.#checkRecovered(incident);
      for (const id of SERVICES) this.#checkOngoing(id, list);
    }
  }

  #serves(id: string): boolean {
    return Object.values(this.#witnessed.cluster.roles(id)).includes(id === "db" ? "promoted" : "running");
  }

  #checkRecovered(incident: Incident): void {
    if (incident.outcome !== "recovered") return;
    for (const resource of incident.resources) {
      // The status may show a start one step after the record has it.
      const isFresh = this.#witnessed.now() - endOf(resource) <= 2 * STEP_MS;
      const hasServed = (this.#servedEpochMs.get(resource.id) ?? 0) >= (resource.periods.at(-1)?.startEpochMs ?? 0);
      assert.ok(isFresh || hasServed, this.#story(`${resource.id} has been down since ${incident.id}`, [incident]));
    }
  }

  #checkOngoing(id: string, incidents: readonly Incident[]): void {
    const affecting = incidents.filter(({ resources }) => resources.some((resource) => resource.id === id));
    const owner = affecting.find(({ resources }) => resources.some((one) => one.id === id && one.outcome === "down"));
    const { periods = [], outages, fromNode } = owner?.resources.find((resource) => resource.id === id) ?? {};
    if (owner === undefined) return;
    this.outagesSeen += 1;

    const newer = affecting.slice(affecting.indexOf(owner) + 1);
    assert.deepEqual(newer, [], this.#story(`the outage of ${id} is booked on an earlier incident`, incidents));

    const node = outages?.at(-1)?.fromNode ?? fromNode;
    const isCause = owner.faults.some(({ kind, resource = "" }) =>
      kind === "operation-failed" ? SOURCES[id]?.includes(resource) : kind !== "rule",
    );
    assert.ok(isCause && periods.length > 0, this.#story(`${owner.id} did not take ${id} down on ${node}`, incidents));
  }

  #story(problem: string, incidents: readonly Incident[]): string {
    const lines = incidents.map(
      ({ id, title, outcome, resources }) =>
        `${id}: ${title} (${outcome}) ${resources.map((one) => `${one.id} ${one.outcome}`)}`,
    );
    return [problem, ...lines, ...this.#witnessed.cluster.log.slice(-45)].join("\n");
  }
}

function endOf({ periods }: AffectedResource): number {
  const { startEpochMs = 0, durationMs = 0 } = periods.at(-1) ?? {};
  return startEpochMs + durationMs;
}

/** Injects a random fault. Returns the service that is to crash after each of its next starts, if any. */
function inject(cluster: TestCluster, random: Random): string | undefined {
  const id = random.pick(SERVICES);
  const host = cluster.where(id);
  const [off] = cluster.nodes.filter((node) => !cluster.isOn(node));
  const fault = random.weighted({ crash: 3, loop: 2, node: 3, activation: 1 });

  if (fault === "activation") cluster.fail(id, id === "db" ? "promote" : "start");
  if (fault === "node" || (fault === "loop" && off === undefined)) {
    if (off !== undefined) cluster.boot(off);
    else cluster.kill(host ?? random.pick(cluster.nodes));
  } else if (host !== undefined && cluster.world(id, host).daemon()) cluster.crash(id, host);
  return fault === "loop" ? id : undefined;
}

async function run(t: TestContext, seed: number): Promise<number> {
  const witnessed = await witnessedCluster(t, { seed, resources: RESOURCES });
  const { cluster, watch } = witnessed;
  const random = new Random(`incidents ${seed}`);
  const judge = new Judge(witnessed);

  for (let faults = 0; faults < FAULTS_PER_RUN; faults += 1) {
    const looping = inject(cluster, random);
    const pauseMs = looping === undefined ? random.pick(PAUSES_MS) : 15_000;

    for (let passedMs = 0; passedMs < pauseMs; passedMs += STEP_MS) {
      await watch(STEP_MS);
      judge.check();
      const host = looping && cluster.where(looping);
      if (looping && host && cluster.world(looping, host).daemon() && passedMs % 1_000 === 0)
        cluster.crash(looping, host);
    }
  }
  return judge.outagesSeen;
}

for (let seed = 1; seed <= runs(12); seed += 1) {
  test(`seed ${seed}: each outage has its incident, and none recovers before its services`, {
    timeout: 300_000,
  }, async (t) => {
    assert.ok((await run(t, seed)) > 0, "no outage was seen");
  });
}
