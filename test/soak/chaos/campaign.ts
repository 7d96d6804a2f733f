// The chaos campaign, inside private namespaces. Runs rounds of faults, after each of which the cluster must recover by
// itself. Stops at the first violation.

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { ClusterWatch, type NodeReport } from "../../../runtime/cli/demo/watch.ts";
import { statusOfReport } from "../../../runtime/client/status-of-report.ts";
import { EXIT } from "../../../runtime/os/errors.ts";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import type { Container } from "../../lab/machines/container.ts";
import { onStopRequest } from "../../lab/namespaces.ts";
import { PowerSwitch } from "../../lab/power.ts";
import type { RemoteNodes } from "../../lab/remote-nodes.ts";
import { Ledger, Writer } from "./changes.ts";
import { type CampaignOptions, TIMELINE_FILE } from "./chaos.ts";
import { busyLoops, Faults } from "./faults.ts";
import { JournalClient } from "./journal.ts";
import { describeFault, planRound } from "./plan.ts";
import { addRemoteNodes, createRig, diskOf } from "./rig.ts";
import { configuration, Services } from "./services.ts";
import { epochMs, Timeline } from "./story.ts";

const ROUND_MS = 60_000;
/** The cluster must have recovered this long after the last fault. */
const RECOVERY_MS = 60_000;
/** The monitor of a connection, as `systole remote add` creates it. */
const CONNECTION = { interval: "10s", timeout: "5s" };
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
  readonly #remotes: RemoteNodes<Container>;
  /** Members and remote nodes. */
  readonly #nodes: readonly ClusterNode[];
  readonly #journal: JournalClient;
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

  constructor(options: CampaignOptions, cluster: Cluster<Container>, remotes: RemoteNodes<Container>) {
    this.#options = options;
    this.#cluster = cluster;
    this.#remotes = remotes;
    this.#nodes = [...cluster.nodes, ...remotes.nodes];
    const { directory, networks, nodes } = cluster;
    const machines = [...cluster.machines, ...remotes.machines];
    assert.ok(networks);
    for (const machine of machines) machine.onDaemonExit = (code) => this.#nodeEnded(machine, code);

    this.#services = new Services(join(directory, "services"), machines);
    this.#journal = new JournalClient(this.#services.folder, namesOf(this.#nodes));
    this.#power = new PowerSwitch({
      directory: join(directory, "power"),
      machines,
      start: ({ node }) =>
        nodes.includes(node) ? cluster.start(node, {}, options.program) : remotes.powerOn(node, {}, options.program),
      note: (text) => this.#timeline.note("power", text),
      lies: options.lyingFence,
    });
    this.#faults = new Faults({
      machines,
      members: nodes,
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
    const { minutes, loops, firstRound, seed, kinds } = this.#options;
    const machines = { members: namesOf(this.#cluster.nodes), remotes: namesOf(this.#remotes.nodes) };
    busyLoops(loops);
    await this.#begin();
    for (const writer of this.#writers) void writer.run().catch((error) => this.found(`the client failed: ${error}`));
    void this.#watchServices();
    await this.#waitForRecovery();
    const endMs = performance.now() + minutes * 60_000;
    for (let round = firstRound; performance.now() < endMs && this.#found === undefined; round += 1) {
      const lengthMs = Math.min(ROUND_MS, endMs - performance.now());
      this.#timeline.tell(`round ${round}`);
      const faults = planRound({ seed, round, ...machines, lengthMs, kinds });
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
    const { folder: directory, minutes, nodes, remotes, seed, loops, keep } = this.#options;
    const logs = this.#nodes.map(({ name, logPath: path }) => ({ name, path }));
    const last = this.#found === undefined ? [] : this.#timeline.last(TIMELINE_MS, logs);
    await this.#power.close();
    if (this.#found !== undefined || keep) {
      for (const node of this.#nodes) cpSync(diskOf(node), join(node.directory, "store"), { recursive: true });
      writeFileSync(
        join(directory, TIMELINE_FILE),
        `${this.#timeline.last(Number.POSITIVE_INFINITY, logs).join("\n")}\n`,
      );
    }
    if (last.length > 0) process.stdout.write(`\n${last.join("\n")}\n\n`);
    const early = this.#interrupted ? " (interrupted)" : "";
    const about = `${minutes} minutes${early}, ${nodes} nodes, ${remotes} remote nodes, seed ${seed}, ${loops} busy loops`;
    const writes = this.#journal.acknowledged;
    const remoteWrites = writes.filter(({ answer }) => namesOf(this.#remotes.nodes).includes(answer));
    const seen = `${this.#ledger.count} acknowledged changes, ${writes.length} acknowledged writes (${remoteWrites.length} on remote nodes), ${this.#power.fenced.length} fences`;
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
    const remotes = this.#remotes;
    const first = cluster.node("n1");
    const contents = { journalOn: remotes.nodes, connections: remotes.connections(CONNECTION) };
    await cluster.give(first, configuration(nodes, this.#services, join(directory, "power"), contents));
    for (const machine of remotes.machines) {
      await this.#power.boot(machine);
      await eventually(() => machine.log().includes('"code":"started"'), `${machine.node.name} listens`);
      await remotes.join(machine.node, first);
    }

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

  /** Waits until all nodes are online, every service runs exactly once, and each client is served again. Then checks the journal. */
  async #waitForRecovery(): Promise<void> {
    const beganMs = epochMs();
    const before = this.#writers.map((writer) => writer.done);
    const { sent } = this.#journal;
    const whole = await this.#until("the cluster is whole", (reports) => {
      const silent = this.#writers.find((writer, at) => writer.done <= (before[at] ?? 0) + 1);
      return (
        whyNotTogether(reports, this.#cluster.nodes.length) ??
        whyNotConnected(reports, this.#remotes.nodes) ??
        this.#services.wrong() ??
        (this.#journal.acknowledged.some(({ number }) => number > sent) ? undefined : "the journal does not answer") ??
        (silent === undefined ? undefined : `no new change of the client ${silent.name} is done`)
      );
    });
    const seconds = (epochMs() - beganMs) / 1_000;
    if (whole) this.#timeline.tell(`whole after ${seconds.toFixed(1)} s`);
    this.#slowestSeconds = Math.max(this.#slowestSeconds, seconds);

    const lost = this.#journal.lost();
    if (lost !== undefined) this.found(lost);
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

function whyNotConnected(reports: readonly NodeReport[], remotes: readonly ClusterNode[]): string | undefined {
  for (const { node, report } of reports) {
    for (const { name } of remotes) {
      const state = statusOfReport(report).nodes.find((one) => one.name === name)?.state;
      if (state !== "online") return `${name} is ${state ?? "unknown"}, says ${node.name}`;
    }
  }
  return undefined;
}

function namesOf(nodes: readonly ClusterNode[]): string[] {
  return nodes.map(({ name }) => name);
}

const options: CampaignOptions = JSON.parse(process.argv[2] ?? "{}");
const cluster = await createRig(options.folder, options.program, options.nodes);
const campaign = new Campaign(options, cluster, await addRemoteNodes(cluster, options.remotes));
onStopRequest(() => campaign.interrupt());
await Promise.race([campaign.run().catch((error) => campaign.found(`the campaign failed: ${error}`)), campaign.over]);
process.exit(await campaign.close());
