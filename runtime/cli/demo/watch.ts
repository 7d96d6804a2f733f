// Monitors the demo cluster through the control sockets of all nodes, and reconnects to a node that restarts.

import { EventEmitter } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, connectApi } from "../../client/connection.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { DemoNode } from "./cluster.ts";
import { untilEvent, type WaitTimeout } from "./idle-timeout.ts";

const CONNECT_INTERVAL_MS = 80;
/** Generous, because a node on a busy machine is slow. A frozen node stays silent until it is killed. */
const CONNECT_TIMEOUT_MS = 30_000;
/** Longer than for a command: all nodes of the demonstration share one machine. */
const STATUS_TIMEOUT_MS = 30_000;
/**
 * The status is also polled, because some changes are not pushed. Most of those follow a push, so the interval grows
 * while the node is quiet.
 */
const POLL_INTERVAL_MS = { min: 250, max: 1_000 } as const;

export interface NodeReport {
  readonly node: DemoNode;
  readonly report: StatusReport;
}

/** The connection to one node, which is reopened whenever the node returns. */
class NodeWatch {
  client: Connection | undefined;
  report: StatusReport | undefined;
  readonly node: DemoNode;
  readonly #changed: () => void;
  readonly #onEvent: (event: ClusterEvent) => void;
  #closed = false;
  #reading = false;
  #again = false;
  #pollTimer: NodeJS.Timeout | undefined;
  #pollDelayMs = 0;

  constructor(node: DemoNode, changed: () => void, onEvent: (event: ClusterEvent) => void) {
    this.node = node;
    this.#changed = changed;
    this.#onEvent = onEvent;
    void this.#connect();
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#pollTimer);
    this.client?.close();
  }

  #poll(delayMs: number): void {
    clearTimeout(this.#pollTimer);
    if (this.#closed) return;

    this.#pollDelayMs = delayMs;
    this.#pollTimer = setTimeout(() => {
      void this.#refresh();
      this.#poll(Math.min(2 * delayMs, POLL_INTERVAL_MS.max));
    }, delayMs);
  }

  /** Reads the status. If a read is under way, one more read follows it. */
  async #refresh(): Promise<void> {
    this.#again = true;
    if (this.#reading) return;
    this.#reading = true;
    while (this.#again && this.client !== undefined) {
      this.#again = false;
      try {
        this.report = await this.client.call("status", {}, { timeoutMs: STATUS_TIMEOUT_MS });
      } catch {
        this.report = undefined;
      }
      this.#changed();
    }
    this.#reading = false;
  }

  async #connect(): Promise<void> {
    while (!this.#closed) {
      try {
        const client = await connectApi(this.node.socketPath, { timeoutMs: CONNECT_TIMEOUT_MS });
        this.client = client;
        await client.subscribe(0, (push) => {
          if (push.push === "event") this.#onEvent(push.event);
          else void this.#refresh();
          if (this.#pollDelayMs > POLL_INTERVAL_MS.min) this.#poll(POLL_INTERVAL_MS.min);
        });
        void this.#refresh();
        this.#poll(POLL_INTERVAL_MS.min);
        await client.closed;
      } catch (error) {
        if (!(error instanceof SystoleError)) throw error;
      }
      this.client?.close();
      this.client = undefined;
      this.report = undefined;
      this.#changed();
      await sleep(CONNECT_INTERVAL_MS);
    }
  }
}

export class ClusterWatch {
  readonly #nodes: readonly NodeWatch[];
  readonly #emitter = new EventEmitter().setMaxListeners(0);
  readonly events: ClusterEvent[] = [];

  constructor(nodes: readonly DemoNode[], onEvent?: (event: ClusterEvent) => void) {
    const changed = () => this.#emitter.emit("change");
    const record = (event: ClusterEvent): void => {
      this.events.push(event);
      onEvent?.(event);
      changed();
    };
    this.#nodes = nodes.map((node) => new NodeWatch(node, changed, record));
  }

  /** The latest status of each reachable node. */
  reports(): NodeReport[] {
    return this.#nodes.flatMap(({ node, report }) => (report === undefined ? [] : [{ node, report }]));
  }

  /** Undefined while the node is unreachable. */
  client(name: string): Connection | undefined {
    return this.#nodes.find(({ node }) => node.name === name)?.client;
  }

  /** Resolves with the first defined result of `wanted`, or with undefined on timeout. */
  waitFor<T>(wanted: (reports: readonly NodeReport[]) => T | undefined, timeout: WaitTimeout): Promise<T | undefined> {
    return untilEvent(this.#emitter, "change", () => wanted(this.reports()), timeout);
  }

  /** Resolves with the first past or future event that `wanted` accepts. */
  waitForEvent(wanted: (event: ClusterEvent) => boolean, timeout: WaitTimeout): Promise<ClusterEvent | undefined> {
    return this.waitFor(() => this.events.find(wanted), timeout);
  }

  close(): void {
    for (const node of this.#nodes) node.close();
  }
}
