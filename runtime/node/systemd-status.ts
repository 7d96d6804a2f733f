// Notifies systemd of the node's readiness, status, reloads and shutdown, and feeds its watchdog.

import type { QuorumState } from "../kernel/messages.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import type { ServiceManager } from "../os/sd-notify.ts";
import type { EventLog } from "./events/event-log.ts";

/** A failed notification is retried at this interval. */
const RETRY_INTERVAL_MS = 5_000;

/** Keepalives for each watchdog period. */
const KEEPALIVES_PER_PERIOD = 4;

export interface ReportedNode {
  readonly standing: QuorumState | undefined;
  readonly stopping: boolean;
  readonly events: Pick<EventLog, "listen">;
}

export interface SystemdStatusOptions {
  readonly manager: ServiceManager;
  readonly host: ReportedNode;
  /**
   * The status line; undefined while its observer is disabled. The other notifications must go on, or systemd would
   * kill the node.
   */
  readonly statusText: () => string | undefined;
  /** Whether the network thread responds. */
  readonly isNetworkResponsive: () => Promise<boolean>;
  /** The peers have replaced a node that hangs for this long. */
  readonly givenUpMs: number;
}

/** Reports from construction until `close`. */
export class SystemdStatus {
  readonly #options: SystemdStatusOptions;
  readonly #timer: NodeJS.Timeout;
  readonly #stopListening: () => void;
  readonly #watchdogMs: number | undefined;
  /** The last state that systemd has received. */
  #sent = "";
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: SystemdStatusOptions) {
    this.#options = options;
    const { manager, host, givenUpMs } = options;
    // Extend systemd's watchdog period if it is short. A kill before the peers have replaced this node would only get
    // its earlier incarnation fenced.
    this.#watchdogMs = manager.watchdogMs && Math.max(manager.watchdogMs, 2 * givenUpMs);
    const tickMs = Math.min(RETRY_INTERVAL_MS, (this.#watchdogMs ?? Number.POSITIVE_INFINITY) / KEEPALIVES_PER_PERIOD);
    this.#timer = setInterval(() => void this.#tick(), tickMs);
    this.#stopListening = host.events.listen({ changed: () => this.#enqueue(() => this.#notifyState()) });
    this.#enqueue(() => this.#begin());
  }

  /** Call after `systemctl reload`. */
  reloaded(): void {
    const monotonicMicroseconds = process.hrtime.bigint() / 1000n;
    this.#enqueue(async () => {
      await this.#options.manager.notify(["RELOADING=1", `MONOTONIC_USEC=${monotonicMicroseconds}`]);
      // READY=1 completes the reload.
      this.#sent = "";
      await this.#notifyState();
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
      await manager.notify([`WATCHDOG_USEC=${Math.round(limit * 1000)}`]);
    await this.#notifyState();
  }

  async #tick(): Promise<void> {
    this.#enqueue(() => this.#notifyState());
    const { manager, isNetworkResponsive } = this.#options;
    if (this.#watchdogMs !== undefined && (await isNetworkResponsive()))
      this.#enqueue(() => manager.notify(["WATCHDOG=1"]));
  }

  /** Serialized, so that the newest state arrives last. */
  #enqueue(work: () => Promise<unknown>): void {
    this.#queue = this.#queue.then(work);
  }

  async #notifyState(): Promise<void> {
    const lines = this.#state();
    const text = lines.join("\n");
    if (text !== this.#sent && (await this.#options.manager.notify(lines))) this.#sent = text;
  }

  #state(): readonly string[] {
    const { host, statusText } = this.#options;
    const status = `STATUS=${statusText() ?? "unknown"}`;
    return [host.stopping ? "STOPPING=1" : "READY=1", status];
  }
}

/** The status line of `systemctl status`. */
export function statusLine({ standing, stopping }: Omit<ReportedNode, "events">, configuredNodes: number): string {
  if (stopping) return "stopping: services move to other nodes, then this node leaves the cluster";
  if (standing?.established !== true) return "joining the cluster";
  const quorum = standing.unfenced ? "unfenced" : standing.quorate ? "quorum" : "no quorum";
  const waits = standing.quorate && !runsServices(standing) ? ", joining" : "";
  return `member, ${standing.view.members.length} of ${configuredNodes} nodes, ${quorum}${waits}`;
}
