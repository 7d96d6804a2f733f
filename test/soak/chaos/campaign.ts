// The chaos campaign, inside its capsule. Runs rounds of faults, after each of which the cluster must recover by itself. Stops at the first violation.

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import type { NodeReport } from "../../../runtime/cli/demo/watch.ts";
import { EXIT } from "../../../runtime/os/errors.ts";
import { makeNetworks } from "../../lab/network.ts";
import { initCapsule } from "./capsule.ts";
import { Ledger, Writer } from "./changes.ts";
import { type CampaignOptions, TIMELINE_FILE } from "./chaos.ts";
import { configure, prepareNodes, waitWhile, whyNotTogether } from "./cluster.ts";
import { busyLoops, Faults } from "./faults.ts";
import { Machine } from "./machine.ts";
import { describeFault, planRound } from "./plan.ts";
import { PowerSwitch } from "./power-switch.ts";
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
  readonly #machines: readonly Machine[];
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

  constructor(options: CampaignOptions) {
    this.#options = options;
    const { folder: directory, program, nodes } = options;
    const networks = makeNetworks(nodes);
    const watch = { ended: (machine: Machine, code: number) => this.#nodeEnded(machine, code) };
    const ids = Array.from({ length: nodes }, (_, at) => at + 1);
    this.#machines = ids.map((id) => new Machine({ id, folder: directory, enter: networks.enter(id), program, watch }));
    this.#services = new Services(join(directory, "services"), this.#machines);
    const switchFolder = join(directory, "power");
    const timeline = this.#timeline;
    const machines = this.#machines;
    this.#power = new PowerSwitch({ folder: switchFolder, machines, story: timeline, lies: options.lyingFence });
    this.#faults = new Faults({ machines, networks, power: this.#power, services: this.#services, story: timeline });
    const onLoss = (text: string): void => this.found(text);
    this.#writers = machines.map((_, at) => {
      return new Writer({ machines: [...machines.slice(at), ...machines.slice(0, at)], ledger: this.#ledger, onLoss });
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
    const logs = this.#machines.map(({ name, logPath: path }) => ({ name, path }));
    const last = this.#found === undefined ? [] : this.#timeline.last(TIMELINE_MS, logs);
    await this.#power.close();
    if (this.#found !== undefined || keep) {
      for (const { disk, folder: own } of this.#machines) cpSync(disk, join(own, "store"), { recursive: true });
      writeFileSync(
        join(directory, TIMELINE_FILE),
        `${this.#timeline.last(Number.POSITIVE_INFINITY, logs).join("\n")}\n`,
      );
    }
    if (last.length > 0) process.stdout.write(`\n${last.join("\n")}\n\n`);
    const early = this.#interrupted ? " (interrupted)" : "";
    const about = `${minutes} minutes${early}, ${nodes} nodes, seed ${seed}, ${loops} busy loops`;
    const seen = `${this.#ledger.count} acknowledged changes, ${this.#power.wishes.length} fences`;
    const figures = `${this.#made} faults, ${seen}, whole after ${this.#slowestSeconds.toFixed(1)} s at most`;
    process.stdout.write(`${about}: ${figures}; ${this.#found ?? "nothing found"}\n`);
    if (this.#found !== undefined) return FOUND_CODE;
    return this.#interrupted ? INTERRUPTED_CODE : 0;
  }

  async #begin(): Promise<void> {
    const { folder: directory, program, nodes } = this.#options;
    prepareNodes(directory, program, this.#machines);
    await Promise.all(this.#machines.map((machine) => this.#power.boot(machine)));
    await this.#until("the cluster has formed", (reports) => whyNotTogether(reports, nodes));
    if (this.#found !== undefined) return;
    await configure(this.#machines, configuration(this.#machines, this.#services, join(directory, "power")));
  }

  #nodeEnded(machine: Machine, code: number): void {
    this.#timeline.note("soak", `the node on ${machine.name} has ended with ${code}`);
    const logTail = readFileSync(machine.logPath, "utf8").slice(-LOG_TAIL_LENGTH);
    if (BUGS.has(code) || (code === 1 && UNCAUGHT.test(logTail)))
      this.found(`the node on ${machine.name} has ended with ${code}, which is a bug: see its log`);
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
        whyNotTogether(reports, this.#machines.length) ??
        this.#services.wrong() ??
        (silent === undefined ? undefined : `no new change of the client ${silent.name} is done`)
      );
    });
    const seconds = (epochMs() - beganMs) / 1_000;
    if (whole) this.#timeline.tell(`whole after ${seconds.toFixed(1)} s`);
    this.#slowestSeconds = Math.max(this.#slowestSeconds, seconds);
  }

  async #until(what: string, why: (reports: readonly NodeReport[]) => string | undefined): Promise<boolean> {
    const last = await waitWhile(this.#machines, why, RECOVERY_MS, () => this.#found !== undefined);
    if (last !== undefined) this.found(`not within ${RECOVERY_MS / 1000} s: ${what}; ${last}`);
    return last === undefined;
  }
}

initCapsule(() => campaign.interrupt());
const campaign = new Campaign(JSON.parse(process.argv[2] ?? "{}"));
await Promise.race([campaign.run(), campaign.over]);
process.exit(await campaign.close());
