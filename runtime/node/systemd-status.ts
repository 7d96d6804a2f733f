// Notifies systemd of the node's readiness, status, reloads and shutdown, and feeds its watchdog.

import type { Standing } from "../kernel/messages.ts";
import type { ServiceManager } from "../os/sd-notify.ts";
import type { EventLog } from "./events/event-log.ts";

/** A failed notification is retried at this interval. */
const TURN_MS = 5_000;

/** Keepalives for each watchdog period. */
const SIGNS_IN_LIMIT = 4;

export interface ReportedNode {
  readonly standing: Standing | undefined;
  readonly stopping: boolean;
  readonly events: Pick<EventLog, "listen">;
}

export interface ServiceReportOptions {
  readonly manager: ServiceManager;
  readonly host: ReportedNode;
  readonly configuredNodes: readonly unknown[];
  /** Whether the network thread responds. */
  readonly pulseAnswers: () => Promise<boolean>;
  /** The peers have replaced a node that hangs for this long. */
  readonly givenUpMs: number;
}

/** Reports from construction until `close`. */
export class ServiceReport {
  readonly #options: ServiceReportOptions;
  readonly #timer: NodeJS.Timeout;
  readonly #stopListening: () => void;
  readonly #watchdogMs: number | undefined;
  /** The last state that systemd has received. */
  #arrived = "";
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ServiceReportOptions) {
    this.#options = options;
    const { manager, host, givenUpMs } = options;
    // A kill before the peers have replaced this node would only get its earlier incarnation fenced.
    this.#watchdogMs = manager.watchdogMs && Math.max(manager.watchdogMs, 2 * givenUpMs);
    const turnMs = Math.min(TURN_MS, (this.#watchdogMs ?? Number.POSITIVE_INFINITY) / SIGNS_IN_LIMIT);
    this.#timer = setInterval(() => void this.#turn(), turnMs);
    this.#stopListening = host.events.listen({ event: () => {}, changed: () => this.#enqueue(() => this.#look()) });
    this.#enqueue(() => this.#begin());
  }

  /** Call after `systemctl reload`. */
  reloaded(): void {
    const monotonicMicroseconds = process.hrtime.bigint() / 1000n;
    this.#enqueue(async () => {
      await this.#options.manager.tell(["RELOADING=1", `MONOTONIC_USEC=${monotonicMicroseconds}`]);
      // READY=1 completes the reload.
      this.#arrived = "";
      await this.#look();
    });
  }

  close(): void {
    clearInterval(this.#timer);
    this.#stopListening();
  }

  async #begin(): Promise<void> {
    const { manager } = this.#options;
    const limit = this.#watchdogMs;
    if (limit !== undefined && limit !== manager.watchdogMs)
      await manager.tell([`WATCHDOG_USEC=${Math.round(limit * 1000)}`]);
    await this.#look();
  }

  async #turn(): Promise<void> {
    this.#enqueue(() => this.#look());
    const { manager, pulseAnswers } = this.#options;
    if (this.#watchdogMs !== undefined && (await pulseAnswers())) this.#enqueue(() => manager.tell(["WATCHDOG=1"]));
  }

  /** Serialized, so that the newest state arrives last. */
  #enqueue(work: () => Promise<unknown>): void {
    this.#last = this.#last.then(work);
  }

  async #look(): Promise<void> {
    const lines = this.#state();
    const text = lines.join("\n");
    if (text !== this.#arrived && (await this.#options.manager.tell(lines))) this.#arrived = text;
  }

  #state(): readonly string[] {
    const { host, configuredNodes } = this.#options;
    const status = `STATUS=${statusLine(host, configuredNodes.length)}`;
    return [host.stopping ? "STOPPING=1" : "READY=1", status];
  }
}

/** The status line of `systemctl status`. */
export function statusLine({ standing, stopping }: Omit<ReportedNode, "events">, configuredNodes: number): string {
  if (stopping) return "stopping: services move to other nodes, then this node leaves the cluster";
  if (standing === undefined) return "joining the cluster";
  const quorum = standing.quorate ? "quorum" : "no quorum";
  const waits = standing.quorate && !(standing.primary && standing.established) ? ", joining" : "";
  return `member, ${standing.view.members.length} of ${configuredNodes} nodes, ${quorum}${waits}`;
}
