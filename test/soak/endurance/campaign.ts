// The endurance campaign, inside private namespaces. Repeats all activities until the time is up, samples the nodes
// that never fail, and judges the samples.

import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { errorText } from "../../../runtime/os/errors.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import { runSync, WAIT_MS } from "../../lab/command.ts";
import type { Container } from "../../lab/machines/container.ts";
import { onStopRequest } from "../../lab/namespaces.ts";
import { addRemoteNodes, createRig } from "../chaos/rig.ts";
import { Site } from "../chaos/site.ts";
import { Activities, type Activity, installOcfAgent, VICTIM } from "./activities.ts";
import type { EnduranceOptions } from "./endurance.ts";
import { Heaps } from "./heaps.ts";
import { fillRecords, writePast } from "./old-age.ts";
import { cibUsage, diskUsage, processUsage, RUN_DIRECTORY } from "./usage.ts";
import { formatTable, judge, passes, type Sample } from "./verdict.ts";

const SAMPLE_MS = 10_000;
/** The heaps are measured in one of so many samples, since each time takes a full garbage collection. */
const SAMPLES_PER_HEAP = 6;
/** A request may fail while a node does. An activity that fails more often has not tested what it should. */
const MAX_FAILED_SHARE = 0.5;
const SITE = { program: PROGRAM, recoveryMs: WAIT_MS, connection: { interval: "10s" }, clientPauseMs: 500 };

interface Tally {
  readonly name: string;
  done: number;
  failed: number;
}

class Campaign {
  readonly #options: EnduranceOptions;
  readonly #site: Site;
  readonly #heaps: Heaps;
  readonly #random: Random;
  readonly #activities: Activities;
  readonly #tallies: Tally[] = [];
  readonly #samples: Sample[] = [];
  #isOver = false;

  constructor(options: EnduranceOptions, site: Site, heaps: Heaps) {
    this.#options = options;
    this.#site = site;
    this.#heaps = heaps;
    this.#random = new Random(`endurance/${options.seed}`);
    this.#activities = new Activities(site, this.#random);
  }

  async run(): Promise<void> {
    const site = this.#site;
    await site.begin();
    await site.waitForRecovery();
    await this.#activities.prepare();
    await fillRecords(this.#activities.tenants);
    await this.#activities.askEverything();
    site.timeline.tell(`the records are full, and the samples go to ${this.#samplesPath}`);

    for (const activity of this.#activities.all()) void this.#repeat(activity);
    const survivors = [...site.cluster.machines, ...site.remotes.machines].filter(({ node }) => node.name !== VICTIM);
    const pids = new Map(survivors.map((machine) => [machine, machine.daemonPid]));
    await this.#sample(pids, this.#options.warmUpMinutes, []);

    await this.#writeSnapshots(survivors, "before");
    site.timeline.tell("the warm-up is over");
    await this.#sample(pids, this.#options.minutes, this.#samples);
    await this.#writeSnapshots(survivors, "after");
  }

  /** Judges what has been sampled, also after an interruption. */
  async close(): Promise<void> {
    const site = this.#site;
    const series = judge(this.#samples);
    this.#isOver = true;

    const lost = site.journal.lost();
    if (lost !== undefined) site.found(lost);
    for (const { name, done, failed } of this.#tallies)
      if (failed > MAX_FAILED_SHARE * (done + failed)) site.found(`${failed} of ${done + failed} ${name} have failed`);
    for (const { node, measure, verdict } of series.filter((entry) => !passes(entry)))
      site.found(`${node} ${measure}: ${verdict}`);
    await site.close(this.#options.keep);

    const { minutes, seed, slowdown } = this.#options;
    const about = `${minutes} minutes${site.interrupted ? " (interrupted)" : ""}, seed ${seed}, slowdown ${slowdown}`;
    const counts = this.#tallies.map(
      ({ name, done, failed }) => `${done} ${name}${failed > 0 ? ` (${failed} failed)` : ""}`,
    );
    const writes = `${site.journal.acknowledged.length} acknowledged writes`;
    const figures = [...counts, writes].join(", ");
    process.stdout.write(`${formatTable(series)}\n${about}: ${figures}; ${site.finding ?? "nothing found"}\n`);
  }

  get #samplesPath(): string {
    return join(this.#options.folder, "samples.jsonl");
  }

  async #repeat({ name, pauseMs, run }: Activity): Promise<void> {
    const random = this.#random.fork(name);
    const tally = { name, done: 0, failed: 0 };
    this.#tallies.push(tally);

    for (;;) {
      await wait(this.#options.slowdown * random.between(pauseMs / 2, (3 * pauseMs) / 2));
      if (this.#isOver) return;
      try {
        await run();
        tally.done += 1;
      } catch (error) {
        tally.failed += 1;
        if (!this.#isOver) this.#site.timeline.tell(`${name}: ${errorText(error)}`);
      }
    }
  }

  async #writeSnapshots(machines: readonly Container[], label: string): Promise<void> {
    if (!this.#options.snapshots) return;
    for (const { node } of machines) await this.#heaps.measure(node.name, label);
  }

  async #sample(pids: ReadonlyMap<Container, number | undefined>, minutes: number, samples: Sample[]): Promise<void> {
    const endMs = performance.now() + minutes * 60_000;

    for (let round = 0; performance.now() < endMs; round += 1) {
      for (const [{ node, daemonPid }, firstPid] of pids) {
        if (daemonPid === undefined || daemonPid !== firstPid) throw new Error(`${node.name} has not survived`);

        const cib = this.#site.cluster.nodes.includes(node) ? await cibUsage(node) : {};
        const usage = { ...processUsage(daemonPid), ...diskUsage(node), ...cib };
        const heaps = round % SAMPLES_PER_HEAP === 0 ? { heaps: await this.#heaps.measure(node.name) } : {};
        const progress = { minute: performance.now() / 60_000, resources: this.#activities.tenants.created };

        const sample = { node: node.name, ...progress, usage, ...heaps };
        samples.push(sample);
        appendFileSync(this.#samplesPath, `${JSON.stringify(sample)}\n`);
      }
      await wait(SAMPLE_MS);
    }
  }
}

const options: EnduranceOptions = JSON.parse(process.argv[2] ?? "{}");
mkdirSync(RUN_DIRECTORY, { recursive: true });
runSync(["mount", "-t", "tmpfs", "-o", "mode=755", "run", RUN_DIRECTORY]);

const config = { agentFolders: [installOcfAgent(options.folder)] };
const cluster = await createRig(options.folder, PROGRAM, 3, {
  ...config,
  detectionTimeoutMs: options.detectionTimeoutMs,
  persistTimeoutMs: options.detectionTimeoutMs,
});
writePast(cluster.nodes);

const heaps = new Heaps(options.folder);
const site = new Site({ ...SITE, environment: heaps.environment }, cluster, await addRemoteNodes(cluster, 1, config));
const campaign = new Campaign(options, site, heaps);

onStopRequest(() => site.interrupt());
await Promise.race([campaign.run().catch((error) => site.found(`the campaign failed: ${error}`)), site.over]);
await campaign.close();
process.exit(site.exitCode);
