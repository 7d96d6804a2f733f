// A running cluster with its services, their client, its power switch and the means to inject faults. It reports the
// first violation: a service that runs twice, a lost record, a node that ends with a bug, or a recovery that is late.

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as wait } from "node:timers/promises";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { ClusterWatch, type NodeReport } from "../../../runtime/cli/demo/watch.ts";
import { EXIT } from "../../../runtime/os/errors.ts";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../../lab/cluster.ts";
import type { Environment } from "../../lab/machine.ts";
import type { Container } from "../../lab/machines/container.ts";
import { PowerSwitch } from "../../lab/power.ts";
import type { ConnectionOptions, RemoteNodes } from "../../lab/remote-nodes.ts";
import { TIMELINE_FILE } from "./chaos.ts";
import { Faults } from "./faults.ts";
import { JournalClient } from "./journal.ts";
import { diskOf } from "./rig.ts";
import { configuration, Services } from "./services.ts";
import { epochMs, Timeline } from "./story.ts";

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

export interface SiteOptions {
  readonly program: string;
  /** The cluster must have recovered this long after the last fault. */
  readonly recoveryMs: number;
  /** The monitor of each remote node's connection. */
  readonly connection: ConnectionOptions;
  /** The pause between two writes to the journal. */
  readonly clientPauseMs: number;
  /** Of the daemons. */
  readonly environment?: Environment;
  readonly lyingFence?: boolean;
}

export class Site {
  readonly timeline = new Timeline((text) => process.stdout.write(`${text}\n`));
  readonly cluster: Cluster<Container>;
  readonly remotes: RemoteNodes<Container>;
  readonly journal: JournalClient;
  readonly power: PowerSwitch;
  readonly faults: Faults;
  /** The first violation. */
  finding: string | undefined;
  interrupted = false;
  /** The longest recovery. */
  slowestSeconds = 0;
  readonly #options: SiteOptions;
  /** Members and remote nodes. */
  readonly #nodes: readonly ClusterNode[];
  readonly #services: Services;
  #onFound: () => void = () => {};
  /** Resolves on a violation, or when the campaign is to stop. */
  readonly over = new Promise<void>((resolve) => {
    this.#onFound = resolve;
  });

  constructor(options: SiteOptions, cluster: Cluster<Container>, remotes: RemoteNodes<Container>) {
    this.#options = options;
    this.cluster = cluster;
    this.remotes = remotes;
    this.#nodes = [...cluster.nodes, ...remotes.nodes];
    const { directory, networks, nodes } = cluster;
    const machines = [...cluster.machines, ...remotes.machines];
    assert.ok(networks);
    for (const machine of machines) machine.onDaemonExit = (code) => this.#nodeEnded(machine, code);

    this.#services = new Services(join(directory, "services"), machines);
    this.journal = new JournalClient(this.#services.folder, namesOf(this.#nodes), options.clientPauseMs);
    this.power = new PowerSwitch({
      directory: join(directory, "power"),
      machines,
      start: ({ node }) =>
        nodes.includes(node)
          ? cluster.start(node, options.environment, options.program)
          : remotes.powerOn(node, options.environment, options.program),
      note: (text) => this.timeline.note("power", text),
      lies: options.lyingFence ?? false,
    });
    this.faults = new Faults({
      machines,
      members: nodes,
      networks,
      power: this.power,
      services: this.#services,
      story: this.timeline,
    });
  }

  /** Records a violation. The first one ends the campaign; later ones are its consequences. */
  found(text: string): void {
    if (this.finding !== undefined) return;
    this.finding = text;
    this.timeline.tell(`FOUND: ${text}`);
    this.#onFound();
  }

  /** Stops the campaign early, on the user's request. */
  interrupt(): void {
    this.interrupted = true;
    this.#onFound();
  }

  get exitCode(): number {
    if (this.finding !== undefined) return FOUND_CODE;
    return this.interrupted ? INTERRUPTED_CODE : 0;
  }

  /** Cuts all power. After a violation or with `keep`, saves the stores and the timeline. Returns its last minutes. */
  async close(keep: boolean): Promise<string[]> {
    const logs = this.#nodes.map(({ name, logPath: path }) => ({ name, path }));
    const last = this.timeline.last(TIMELINE_MS, logs);
    await this.power.close();

    if (this.finding !== undefined || keep) {
      for (const node of this.#nodes) cpSync(diskOf(node), join(node.directory, "store"), { recursive: true });
      const lines = this.timeline.last(Number.POSITIVE_INFINITY, logs);
      writeFileSync(join(this.cluster.directory, TIMELINE_FILE), `${lines.join("\n")}\n`);
    }
    return last;
  }

  /** Boots all machines, and configures the services. */
  async begin(): Promise<void> {
    const cluster = this.cluster;
    const { directory, machines, nodes } = cluster;
    await Promise.all(machines.map((machine) => this.power.boot(machine)));
    await this.#until("the cluster has formed", (reports) => whyNotTogether(reports, nodes.length));
    if (this.finding !== undefined) return;

    await cluster.together(...nodes);
    const remotes = this.remotes;
    const first = cluster.node("n1");
    const contents = { journalOn: remotes.nodes, connections: remotes.connections(this.#options.connection) };
    await cluster.give(first, configuration(nodes, this.#services, join(directory, "power"), contents));
    for (const machine of remotes.machines) {
      await this.power.boot(machine);
      await eventually(() => machine.log().includes('"code":"started"'), `${machine.node.name} listens`);
      await remotes.join(machine.node, first);
    }

    // It would request the full state of each node after every change.
    cluster.watch.close();
    void this.#watchServices();
  }

  #nodeEnded(machine: Container, code: number): void {
    this.timeline.note("soak", `the node on ${machine.node.name} has ended with ${code}`);
    const logTail = readFileSync(machine.node.logPath, "utf8").slice(-LOG_TAIL_LENGTH);
    if (BUGS.has(code) || (code === 1 && UNCAUGHT.test(logTail)))
      this.found(`the node on ${machine.node.name} has ended with ${code}, which is a bug: see its log`);
    this.faults.nodeEnded(machine);
  }

  async #watchServices(): Promise<void> {
    while (this.finding === undefined) {
      for (const { epochMs: atMs, twice, text } of this.#services.news()) {
        this.timeline.note("soak", text, atMs);
        if (twice) this.found(text);
      }
      await wait(POLL_MS);
    }
  }

  /**
   * Waits until all nodes are online, every service runs exactly once, the journal answers again, and `whyNot` has no
   * objection. Then checks the journal.
   */
  async waitForRecovery(whyNot: () => string | undefined = () => undefined): Promise<void> {
    const beganMs = epochMs();
    const { sent } = this.journal;
    const whole = await this.#until("the cluster is whole", (reports) => {
      return (
        whyNotTogether(reports, this.cluster.nodes.length) ??
        whyNotConnected(reports, this.remotes.nodes) ??
        this.#services.wrong() ??
        (this.journal.acknowledged.some(({ number }) => number > sent) ? undefined : "the journal does not answer") ??
        whyNot()
      );
    });
    const seconds = (epochMs() - beganMs) / 1_000;
    if (whole) this.timeline.tell(`whole after ${seconds.toFixed(1)} s`);
    this.slowestSeconds = Math.max(this.slowestSeconds, seconds);

    const lost = this.journal.lost();
    if (lost !== undefined) this.found(lost);
  }

  async #until(what: string, why: (reports: readonly NodeReport[]) => string | undefined): Promise<boolean> {
    // A new watch has no report from before the faults.
    const watch = new ClusterWatch(this.cluster.nodes);
    const endMs = performance.now() + this.#options.recoveryMs;
    let last = why(watch.reports());
    while (last !== undefined && this.finding === undefined && performance.now() < endMs) {
      await wait(POLL_MS);
      last = why(watch.reports());
    }
    watch.close();

    if (last !== undefined) this.found(`not within ${this.#options.recoveryMs / 1000} s: ${what}; ${last}`);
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

export function namesOf(nodes: readonly ClusterNode[]): string[] {
  return nodes.map(({ name }) => name);
}
