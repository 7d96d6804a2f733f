// The chaos campaign, inside private namespaces. Runs rounds of faults, after each of which the cluster must recover by
// itself. Stops at the first violation.

import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { onStopRequest } from "../../lab/namespaces.ts";
import { Ledger, Writer } from "./changes.ts";
import type { CampaignOptions } from "./chaos.ts";
import { busyLoops } from "./faults.ts";
import { describeFault, planRound } from "./plan.ts";
import { addRemoteNodes, createRig } from "./rig.ts";
import { namesOf, Site } from "./site.ts";

const ROUND_MS = 60_000;
const SITE = {
  recoveryMs: 60_000,
  // As `systole remote add` creates it.
  connection: { interval: "10s", timeout: "5s" },
  clientPauseMs: 50,
};

class Campaign {
  readonly #options: CampaignOptions;
  readonly #site: Site;
  readonly #writers: readonly Writer[];
  readonly #ledger = new Ledger();
  #made = 0;

  constructor(options: CampaignOptions, site: Site) {
    this.#options = options;
    this.#site = site;

    const { nodes } = site.cluster;
    const onLoss = (text: string): void => site.found(text);
    this.#writers = nodes.map((_, at) => {
      return new Writer({ machines: [...nodes.slice(at), ...nodes.slice(0, at)], ledger: this.#ledger, onLoss });
    });
  }

  /** Starts the cluster, and runs rounds until the time is up. */
  async run(): Promise<void> {
    const site = this.#site;
    const { minutes, loops, firstRound, seed, kinds } = this.#options;
    const machines = { members: namesOf(site.cluster.nodes), remotes: namesOf(site.remotes.nodes) };
    busyLoops(loops);
    await site.begin();
    for (const writer of this.#writers) void writer.run().catch((error) => site.found(`the client failed: ${error}`));
    await this.#waitForRecovery();

    const endMs = performance.now() + minutes * 60_000;
    for (let round = firstRound; performance.now() < endMs && site.finding === undefined; round += 1) {
      const lengthMs = Math.min(ROUND_MS, endMs - performance.now());
      site.timeline.tell(`round ${round}`);
      const faults = planRound({ seed, round, ...machines, lengthMs, kinds });
      await Promise.all(
        faults.map(async (fault) => {
          await wait(fault.atMs);
          if (site.finding !== undefined) return;
          this.#made += 1;
          site.timeline.tell(describeFault(fault));
          await site.faults.make(fault);
        }),
      );
      await site.faults.heal();
      await this.#waitForRecovery();
    }
  }

  /** Shuts everything down. After a violation, keeps the evidence and prints the last minutes. */
  async close(): Promise<void> {
    const site = this.#site;
    const { minutes, nodes, remotes, seed, loops, keep } = this.#options;
    for (const writer of this.#writers) writer.stop();
    const last = await site.close(keep);
    if (site.finding !== undefined) process.stdout.write(`\n${last.join("\n")}\n\n`);

    const early = site.interrupted ? " (interrupted)" : "";
    const about = `${minutes} minutes${early}, ${nodes} nodes, ${remotes} remote nodes, seed ${seed}, ${loops} busy loops`;
    const writes = site.journal.acknowledged;
    const remoteWrites = writes.filter(({ answer }) => namesOf(site.remotes.nodes).includes(answer));
    const seen = `${this.#ledger.count} acknowledged changes, ${writes.length} acknowledged writes (${remoteWrites.length} on remote nodes), ${site.power.fenced.length} fences`;
    const figures = `${this.#made} faults, ${seen}, whole after ${site.slowestSeconds.toFixed(1)} s at most`;
    process.stdout.write(`${about}: ${figures}; ${site.finding ?? "nothing found"}\n`);
  }

  /** Each writer must also have a new change acknowledged. */
  #waitForRecovery(): Promise<void> {
    const before = this.#writers.map((writer) => writer.done);
    return this.#site.waitForRecovery(() => {
      const silent = this.#writers.find((writer, at) => writer.done <= (before[at] ?? 0) + 1);
      return silent && `no new change of the client ${silent.name} is done`;
    });
  }
}

const options: CampaignOptions = JSON.parse(process.argv[2] ?? "{}");
const { folder, program, nodes, remotes, lyingFence } = options;
const cluster = await createRig(folder, program, nodes);
const site = new Site({ ...SITE, program, lyingFence }, cluster, await addRemoteNodes(cluster, remotes));
const campaign = new Campaign(options, site);
onStopRequest(() => site.interrupt());
await Promise.race([campaign.run().catch((error) => site.found(`the campaign failed: ${error}`)), site.over]);
await campaign.close();
process.exit(site.exitCode);
