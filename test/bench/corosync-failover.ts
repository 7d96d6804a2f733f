// Benchmarks failover on Corosync. Systole and Pacemaker share the same daemons, each with its own Dummy, so both learn
// of the same machine failure from the same ring.

import { existsSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { CorosyncRing, machinesOf } from "../lab/testbed.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";

const STATE = { systole: "/run/bench-systole", pacemaker: "/run/bench-pacemaker" } as const;
type Manager = keyof typeof STATE;

const VICTIM = "n3";
const POLL_MS = 5;
const MOST_MS = 120_000;
const TOKEN_MS = 1_000;

function dummy(who: Manager): string {
  const state = `<instance_attributes id="app-i">${pairs("app", { state: STATE[who] })}</instance_attributes>`;
  return `<primitive id="app" class="ocf" provider="pacemaker" type="Dummy">${state}</primitive>`;
}

const PREFER = `<rsc_location id="prefer" rsc="app" node="${VICTIM}" score="50"/>`;

class Race {
  readonly #lab: CorosyncRing;

  constructor(lab: CorosyncRing) {
    this.#lab = lab;
  }

  /** Checks for the state file of that cluster's Dummy on the node. */
  #runs(who: Manager, node: string): boolean {
    const pid = this.#lab.pid(node);
    return existsSync(`/proc/${pid}/root${STATE[who]}`);
  }

  /** Time from `sinceMs` until the Dummy runs on one of these nodes. */
  async started(who: Manager, nodes: readonly string[], sinceMs: number): Promise<number> {
    while (!nodes.some((node) => this.#runs(who, node))) {
      if (performance.now() - sinceMs > MOST_MS) throw new Error(`${who} did not start the Dummy on ${nodes.join()}`);
      await wait(POLL_MS);
    }
    return performance.now() - sinceMs;
  }

  async settled(): Promise<void> {
    const both: readonly Manager[] = ["systole", "pacemaker"];
    for (const who of both) await this.started(who, [VICTIM], performance.now());
    for (const who of both) {
      while (this.#runs(who, "n1") || this.#runs(who, "n2")) await wait(POLL_MS);
    }
  }

  configurePacemaker(): void {
    const create = (scope: string, xml: string): string =>
      this.#lab.run("exec", "n1", "cibadmin", "--create", "--scope", scope, "--xml-text", xml);
    this.#lab.run("exec", "n1", "sh", "-c", "until crm_mon -1 | grep -q 'Online: . n1 n2 n3 .'; do sleep 0.2; done");
    create("resources", '<primitive id="power" class="stonith" type="fence_lab"/>');
    create(
      "constraints",
      PREFER.replace('rsc="app"', 'rsc="power"').replace("50", "-INFINITY").replace("prefer", "away"),
    );
    create("resources", dummy("pacemaker"));
    create("constraints", PREFER);
  }
}

/** Prints each run and the medians. */
export async function benchCorosyncFailover(runs: number): Promise<void> {
  // A test cluster needs a test context, which guarantees its cleanup.
  await test("failover on corosync daemons", async (t) => {
    const lab = new CorosyncRing(3, "--token", `${TOKEN_MS}`, "--token-coefficient", "0");
    const config = { transport: { name: "corosync" }, detectionTimeoutMs: TOKEN_MS };
    const cluster = await Cluster.create(t, {
      machines: machinesOf(lab),
      config,
    });
    t.after(() => lab.remove());
    const race = new Race(lab);
    const [first] = cluster.nodes;
    if (first === undefined) return;
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.together(...cluster.nodes);
    await cluster.give(first, configuration(cluster, { resources: dummy("systole"), constraints: PREFER }));
    race.configurePacemaker();
    const times: Record<Manager, number>[] = [];
    for (let run = 0; run < runs; run += 1) {
      await race.settled();
      const beganMs = performance.now();
      lab.run("kill", VICTIM);
      await cluster.powerOff(cluster.node(VICTIM));
      const [systole, pacemaker] = await Promise.all([
        race.started("systole", ["n1", "n2"], beganMs),
        race.started("pacemaker", ["n1", "n2"], beganMs),
      ]);
      process.stdout.write(`Systole ${systole.toFixed(0)} ms, Pacemaker ${pacemaker.toFixed(0)} ms\n`);
      times.push({ systole, pacemaker });
      if (times.length === runs) break;
      lab.start(VICTIM);
      cluster.start(cluster.node(VICTIM));
      await cluster.together(...cluster.nodes);
    }
    const middle = (who: Manager): number => Math.round(median(times.map((time) => time[who])));
    const name = "Failover on the same Corosync daemons";
    reportComparison({
      name,
      peer: "Pacemaker",
      ours: middle("systole"),
      theirs: middle("pacemaker"),
      unit: "ms",
      runs,
    });
    process.stdout.write(
      `medians of ${runs} runs, token ${TOKEN_MS} ms: Systole ${middle("systole")} ms, Pacemaker ${middle("pacemaker")} ms\n`,
    );
  });
}
