// The chaos campaign, inside private namespaces. Runs rounds of faults, after each of which the cluster must recover by
// itself. Stops at the first violation.

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { ClusterWatch, type NodeReport } from "../../../runtime/cli/demo/watch.ts";
import { EXIT } from "../../../runtime/os/errors.ts";
import type { Cluster } from "../../lab/cluster.ts";
import type { Container } from "../../lab/machines/container.ts";
import { onStopRequest } from "../../lab/namespaces.ts";
import { PowerSwitch } from "../../lab/power.ts";
import { Ledger, Writer } from "./changes.ts";
import { type CampaignOptions, TIMELINE_FILE } from "./chaos.ts";
import { busyLoops, Faults } from "./faults.ts";
import { describeFault, planRound } from "./plan.ts";
import { createRig, diskOf } from "./rig.ts";
import { configuration, Services } from "./services.ts";
import { epochMs, Timeline } from "./story.ts";

const ROUND_MS = 60_000;
/** The cluster must have recovered this long after the last fault. */
const RECOVERY_MS = 60_000;
const POLL_MS = 100;
/** Span of the timeline that is printed after a violation. */
const TIMELINE_MS = 150_000;
const FOUND_CODE = 1;
/** Shell convention for a process terminated by SIGINT. */
const INTERRUPTED_CODE = 130;
/** Length of the log tail that is inspected after a node exits. */
const LOG_TAIL_LENGTH = 2_000;

/** Exit codes that only a bug explains: an assertion, or a runtime crash (128 plus the signal). */
const BUGS: ReadonlySet<number> = new Set([EXIT.bug, 132, 133, 134, 135, 136, 139]);
/** Matches the stack trace of an uncaught error. */
const UNCAUGHT = /^ {4}at .+:\d+:\d+\)?$/m;

class Campaign {
  readonly #options: CampaignOptions;
  readonly #timeline = new Timeline((text) => process.stdout.write(`${text}\n`));
  readonly #cluster: Cluster<Container>;
  readonly #services: Services;
  readonly #power: PowerSwitch;
  readonly #faults: Faults;
  readonly #writers: readonly Writer[];
  readonly #ledger = new Ledger();
  #made = 0;
  #slowestSeconds = 0;
  #interrupted = false;
  #found: string | undefined;
  #onFound: () => void = () => {};
  /** Resolves on a violation, or when the campaign is to stop. */
  readonly over = new Promise<void>((resolve) => {
    this.#onFound = resolve;
  });

  constructor(options: CampaignOptions, cluster: Cluster<Container>) {
    this.#options = options;
    this.#cluster = cluster;
    const { directory, machines, networks, nodes } = cluster;
    assert.ok(networks);
    for (const machine of machines) machine.onDaemonExit = (code) => this.#nodeEnded(machine, code);

    this.#services = new Services(join(directory, "services"), machines);
    this.#power = new PowerSwitch({
      directory: join(directory, "power"),
      machines,
      start: ({ node }) => cluster.start(node, {}, options.program),
      note: (text) => this.#timeline.note("power", text),
      lies: options.lyingFence,
    });
    this.#faults = new Faults({
      machines,
      networks,
      power: this.#power,
      services: this.#services,
      story: this.#timeline,
    });

    const onLoss = (text: string): void => this.found(text);
    this.#writers = nodes.map((_, at) => {
      return new Writer({ machines: [...nodes.slice(at), ...nodes.slice(0, at)], ledger: this.#ledger, onLoss });
    });
  }

  /** Records a violation. The first one ends the campaign; later ones are its consequences. */
  found(text: string): void {
    if (this.#found !== undefined) return;
    this.#found = text;
    this.#timeline.tell(`FOUND: ${text}`);
    this.#onFound();
  }

  /** Stops the campaign early, on the user's request. */
  interrupt(): void {
    this.#interrupted = true;
    this.#onFound();
  }

  /** Starts the cluster, and runs rounds until the time is up. */
  async run(): Promise<void> {
    const { minutes, loops, firstRound, nodes, seed, kinds } = this.#options;
    busyLoops(loops);
    await this.#begin();
    for (const writer of this.#writers) void writer.run().catch((error) => this.found(`the client failed: ${error}`));
    void this.#watchServices();
    await this.#waitForRecovery();
    const endMs = performance.now() + minutes * 60_000;
    for (let round = firstRound; performance.now() < endMs && this.#found === undefined; round += 1) {
      const lengthMs = Math.min(ROUND_MS, endMs - performance.now());
      this.#timeline.tell(`round ${round}`);
      const faults = planRound({ seed, round, machines: nodes, lengthMs, kinds });
      await Promise.all(
        faults.map(async (fault) => {
          await wait(fault.atMs);
          if (this.#found !== undefined) return;
          this.#made += 1;
          this.#timeline.tell(describeFault(fault));
          await this.#faults.make(fault);
        }),
      );
      await this.#faults.heal();
      await this.#waitForRecovery();
    }
  }

  /** Shuts everything down. After a violation, keeps the evidence and prints the last minutes. Returns the exit code. */
  async close(): Promise<number> {
    for (const writer of this.#writers) writer.stop();
    const { folder: directory, minutes, nodes, seed, loops, keep } = this.#options;
    const logs = this.#cluster.nodes.map(({ name, logPath: path }) => ({ name, path }));
    const last = this.#found === undefined ? [] : this.#timeline.last(TIMELINE_MS, logs);
    await this.#power.close();
    if (this.#found !== undefined || keep) {
      for (const node of this.#cluster.nodes) cpSync(diskOf(node), join(node.directory, "store"), { recursive: true });
      writeFileSync(
        join(directory, TIMELINE_FILE),
        `${this.#timeline.last(Number.POSITIVE_INFINITY, logs).join("\n")}\n`,
      );
    }
    if (last.length > 0) process.stdout.write(`\n${last.join("\n")}\n\n`);
    const early = this.#interrupted ? " (interrupted)" : "";
    const about = `${minutes} minutes${early}, ${nodes} nodes, seed ${seed}, ${loops} busy loops`;
    const seen = `${this.#ledger.count} acknowledged changes, ${this.#power.fenced.length} fences`;
    const figures = `${this.#made} faults, ${seen}, whole after ${this.#slowestSeconds.toFixed(1)} s at most`;
    process.stdout.write(`${about}: ${figures}; ${this.#found ?? "nothing found"}\n`);
    if (this.#found !== undefined) return FOUND_CODE;
    return this.#interrupted ? INTERRUPTED_CODE : 0;
  }

  async #begin(): Promise<void> {
    const cluster = this.#cluster;
    const { directory, machines, nodes } = cluster;
    await Promise.all(machines.map((machine) => this.#power.boot(machine)));
    await this.#until("the cluster has formed", (reports) => whyNotTogether(reports, nodes.length));
    if (this.#found !== undefined) return;

    await cluster.together(...nodes);
    await cluster.give(cluster.node("n1"), configuration(nodes, this.#services, join(directory, "power")));
    // It would request the full state of each node after every change.
    cluster.watch.close();
  }

  #nodeEnded(machine: Container, code: number): void {
    this.#timeline.note("soak", `the node on ${machine.node.name} has ended with ${code}`);
    const logTail = readFileSync(machine.node.logPath, "utf8").slice(-LOG_TAIL_LENGTH);
    if (BUGS.has(code) || (code === 1 && UNCAUGHT.test(logTail)))
      this.found(`the node on ${machine.node.name} has ended with ${code}, which is a bug: see its log`);
    this.#faults.nodeEnded(machine);
  }

  async #watchServices(): Promise<void> {
    while (this.#found === undefined) {
      for (const { epochMs: atMs, twice, text } of this.#services.news()) {
        this.#timeline.note("soak", text, atMs);
        if (twice) this.found(text);
      }
      await wait(POLL_MS);
    }
  }

  /** Waits until all nodes are members, every service runs exactly once, and each client has completed a new change. */
  async #waitForRecovery(): Promise<void> {
    const beganMs = epochMs();
    const before = this.#writers.map((writer) => writer.done);
    const whole = await this.#until("the cluster is whole", (reports) => {
      const silent = this.#writers.find((writer, at) => writer.done <= (before[at] ?? 0) + 1);
      return (
        whyNotTogether(reports, this.#cluster.nodes.length) ??
        this.#services.wrong() ??
        (silent === undefined ? undefined : `no new change of the client ${silent.name} is done`)
      );
    });
    const seconds = (epochMs() - beganMs) / 1_000;
    if (whole) this.#timeline.tell(`whole after ${seconds.toFixed(1)} s`);
    this.#slowestSeconds = Math.max(this.#slowestSeconds, seconds);
  }

  async #until(what: string, why: (reports: readonly NodeReport[]) => string | undefined): Promise<boolean> {
    // A new watch has no report from before the faults.
    const watch = new ClusterWatch(this.#cluster.nodes);
    const endMs = performance.now() + RECOVERY_MS;
    let last = why(watch.reports());
    while (last !== undefined && this.#found === undefined && performance.now() < endMs) {
      await wait(POLL_MS);
      last = why(watch.reports());
    }
    watch.close();

    if (last !== undefined) this.found(`not within ${RECOVERY_MS / 1000} s: ${what}; ${last}`);
    return last === undefined;
  }
}

/** Why the nodes are not all in one established primary view; undefined if they are. */
function whyNotTogether(reports: readonly NodeReport[], count: number): string | undefined {
  if (reports.length < count) return `only ${reports.map(({ node }) => node.name).join(", ") || "no node"} answers`;
  for (const { node, report } of reports) {
    const { standing } = report;
    const members = standing?.view.members.length ?? 0;
    if (members < count) return `${node.name} is in a view of ${members}`;
    if (standing?.established !== true || !standing.primary) return `${node.name} says: ${standing?.reason}`;
  }
  return undefined;
}

const options: CampaignOptions = JSON.parse(process.argv[2] ?? "{}");
const campaign = new Campaign(options, await createRig(options.folder, options.program, options.nodes));
onStopRequest(() => campaign.interrupt());
await Promise.race([campaign.run(), campaign.over]);
process.exit(await campaign.close());
