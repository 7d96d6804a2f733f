// Monitors the demo cluster through the control sockets of all nodes, and reconnects to a node that restarts.

import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, connectApi } from "../../client/connection.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { ClusterEvent } from "../../services/messages.ts";
import type { DemoNode } from "./cluster.ts";
import { onTimeout, type WaitTimeout } from "./idle-timeout.ts";

const CONNECT_INTERVAL_MS = 80;
/** A frozen node stays silent until it is killed, and one on a busy machine is slow. */
const CONNECT_TIMEOUT_MS = 30_000;
/** Longer than for a command: all nodes of the demonstration share one machine. */
const STATUS_TIMEOUT_MS = 30_000;
/**
 * Some changes of the status are not pushed. Most of them follow a push, so the poll backs off while the node is quiet.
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
  readonly #listeners = new Set<() => void>();
  readonly events: ClusterEvent[] = [];
  readonly #onEvent: (event: ClusterEvent, node: DemoNode) => void;

  constructor(nodes: readonly DemoNode[], onEvent: (event: ClusterEvent, node: DemoNode) => void = () => {}) {
    this.#onEvent = onEvent;
    this.#nodes = nodes.map(
      (node) =>
        new NodeWatch(
          node,
          () => this.#notify(),
          (event) => this.#event(event, node),
        ),
    );
  }

  /** The latest status of each reachable node. */
  reports(): NodeReport[] {
    return this.#nodes.flatMap(({ node, report }) => (report === undefined ? [] : [{ node, report }]));
  }

  /** Undefined while the node is unreachable. */
  client(name: string): Connection | undefined {
    return this.#nodes.find(({ node }) => node.name === name)?.client;
  }

  /** Calls `listener` after every change. Returns a function that unsubscribes. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves with the first defined result of `wanted`, or with undefined on timeout. */
  waitFor<T>(wanted: (reports: readonly NodeReport[]) => T | undefined, timeout: WaitTimeout): Promise<T | undefined> {
    return new Promise((resolve) => {
      const finish = (value: T | undefined): void => {
        cancel();
        stop();
        resolve(value);
      };
      const check = (): void => {
        const value = wanted(this.reports());
        if (value !== undefined) finish(value);
      };
      const cancel = onTimeout(timeout, () => finish(undefined));
      const stop = this.listen(check);
      check();
    });
  }

  /** Resolves with the first past or future event that `wanted` accepts. */
  async waitForEvent(
    wanted: (event: ClusterEvent) => boolean,
    timeout: WaitTimeout,
  ): Promise<ClusterEvent | undefined> {
    return this.waitFor(() => this.events.find(wanted), timeout);
  }

  close(): void {
    for (const node of this.#nodes) node.close();
  }

  #event(event: ClusterEvent, node: DemoNode): void {
    this.events.push(event);
    this.#onEvent(event, node);
    this.#notify();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}
