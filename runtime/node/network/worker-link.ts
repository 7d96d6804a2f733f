// The main thread's handle to the network thread: starts the worker and exchanges messages with it.
//
// That thread is named "pulse", also in error codes.

import type { Worker } from "node:worker_threads";
import type { EventCode } from "../../kernel/event-codes.ts";
import { nowMs } from "../../os/clock.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { isErrorCode, SystoleError } from "../../os/errors.ts";
import { stackOf } from "../../os/log.ts";
import { startWorker } from "../../os/threads.ts";
import { SharedKeepalive } from "./shared-keepalive.ts";
import type { FromNetwork, NetworkSettings, NetworkStart, ToNetwork, TransportReport } from "./worker-protocol.ts";

/** A transport that has not opened by then is hung. Opening can be slow if the node lacks scheduling priority. */
const OPEN_TIMEOUT_MS = 60_000;

/** The worker has its own heap. These caps are far above its needs, and keep its young generation small. */
const WORKER_MEMORY = { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 2 };

/** After this time, a status response omits the network thread's part. */
const REPORT_TIMEOUT_MS = 1_000;
const NO_REPORT: TransportReport = { peers: [] };

/** A worker that does not close in this time is left to the exit of the process. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The notes that say why the first view is withheld. */
const NO_VIEW_YET: ReadonlySet<EventCode> = new Set(["node-too-old", "copy-suspected"]);

/** The messages that concern the node host. */
export type NetworkMessage = Exclude<FromNetwork, { type: "ready" | "failed" | "report" | "settings" | "bug" }>;

/** After `died`, the process must exit. */
export interface NetworkListener {
  message(message: NetworkMessage): void;
  died(text: string): void;
}

export interface NetworkLink {
  /** Whether the node list may change while the transport is open. */
  readonly takesPeers: boolean;
  /** Resolves when there is a first view, or a reason why there is none (older-peers.ts). */
  readonly surveyed: Promise<void>;
  /** Sets the listener, and delivers earlier messages at once. */
  listen(events: NetworkListener): void;
  /** Messages arrive in order, except for `alive`. A reply goes to the listener. */
  post(message: Exclude<ToNetwork, { type: "report" | "settings" | "close" }>): void;
  report(): Promise<TransportReport>;
  /** Resolves when the settings apply, or with the reason why the old ones remain. Calls must not overlap. */
  configure(settings: NetworkSettings): Promise<string | undefined>;
  /** Whether the thread responds. */
  isResponsive(): Promise<boolean>;
  /** Closes the sockets and stops the worker. Its later messages are ignored. */
  close(): Promise<void>;
}

/** @throws SystoleError when the transport cannot be opened (`port-used`, `other-cluster`, `address-missing`, …). */
export async function startNetworkThread(start: NetworkStart): Promise<NetworkLink> {
  const keepalive = new SharedKeepalive();
  const workerData: NetworkStart = { ...start, keepalive: keepalive.memory };
  const worker = startWorker("pulse", { workerData, resourceLimits: WORKER_MEMORY });
  const link = new Link(worker, keepalive, start.timing.mainSilenceMs);
  try {
    await link.opened();
  } catch (error) {
    await waitForExit(worker);
    throw error;
  }
  return link;
}

/** The `threadId` of a worker that has exited. */
const EXITED = -1;

/**
 * Waits a bounded time for the worker to exit by itself. `terminate` is avoided: it waits for a hung native call, and
 * aborts the process if a native library is about to call back into the worker.
 */
async function waitForExit(worker: Worker): Promise<void> {
  if (worker.threadId === EXITED) return;

  const exited = new Promise((resolve) => worker.once("exit", resolve));
  await withDeadline(CLOSE_TIMEOUT_MS, (signal) => unlessAborted(exited, signal)).catch(() => worker.unref());
}

class Link implements NetworkLink {
  readonly #worker: Worker;
  readonly #keepalive: SharedKeepalive;
  readonly #mainSilenceMs: number;
  #events: NetworkListener | undefined;
  readonly #early: NetworkMessage[] = [];
  readonly #reports = new Map<number, (report: TransportReport) => void>();
  #nextReport = 1;
  takesPeers = false;
  #configured: ((problem: string | undefined) => void) | undefined;
  #opening: { readonly resolve: () => void; readonly reject: (error: SystoleError) => void } | undefined;
  #closed = false;
  #death: string | undefined;
  #onSurveyed = (): void => {};
  readonly surveyed = new Promise<void>((resolve) => {
    this.#onSurveyed = resolve;
  });

  constructor(worker: Worker, keepalive: SharedKeepalive, mainSilenceMs: number) {
    this.#worker = worker;
    this.#keepalive = keepalive;
    this.#mainSilenceMs = mainSilenceMs;
    worker.on("message", (message: FromNetwork) => this.#receive(message));
    worker.on("error", (error) => this.#died(stackOf(error)));
    worker.on("exit", (code) => this.#died(`The network thread exited with code ${code}.`));
  }

  opened(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        const text = `The transport did not open within ${OPEN_TIMEOUT_MS} ms, so the node does not start. See the log; a bundled transport does this only when the machine is far too busy.`;
        reject(new SystoleError("pulse-failed", text));
      }, OPEN_TIMEOUT_MS);
      this.#opening = {
        resolve: () => {
          clearTimeout(timer);
          this.#opening = undefined;
          resolve();
        },
        reject: (error) => {
          clearTimeout(timer);
          this.#opening = undefined;
          this.#closed = true;
          reject(error);
        },
      };
    });
  }

  listen(events: NetworkListener): void {
    this.#events = events;
    for (const message of this.#early.splice(0)) events.message(message);
    if (this.#death !== undefined) events.died(this.#death);
  }

  report(): Promise<TransportReport> {
    if (this.#closed) return Promise.resolve(NO_REPORT);
    const id = this.#nextReport++;
    return new Promise((resolve) => {
      const settle = (report: TransportReport): void => {
        clearTimeout(timer);
        this.#reports.delete(id);
        resolve(report);
      };
      const timer = setTimeout(() => settle(NO_REPORT), REPORT_TIMEOUT_MS);
      this.#reports.set(id, settle);
      this.post({ type: "report", id });
    });
  }

  configure(settings: NetworkSettings): Promise<string | undefined> {
    if (this.#closed) return Promise.resolve("the node is stopping");
    return new Promise((resolve) => {
      this.#configured = resolve;
      this.post({ type: "settings", settings });
    });
  }

  async isResponsive(): Promise<boolean> {
    return (await this.report()) !== NO_REPORT;
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.post({ type: "close" });
    this.#closed = true;
    for (const settle of [...this.#reports.values()]) settle(NO_REPORT);
    await waitForExit(this.#worker);
  }

  post(message: ToNetwork): void {
    // A late keepalive is also sent, because the thread may take no steps once it has given up on this one.
    if (message.type === "alive" && this.#keepalive.put(nowMs()) < this.#mainSilenceMs / 2) return;
    if (!this.#closed) this.#worker.postMessage(message);
  }

  #receive(message: FromNetwork): void {
    if (this.#closed) return;
    switch (message.type) {
      case "ready":
        this.takesPeers = message.takesPeers;
        this.#opening?.resolve();
        break;
      case "failed": {
        const code = isErrorCode(message.code) ? message.code : "pulse-failed";
        this.#opening?.reject(new SystoleError(code, message.message));
        break;
      }
      case "report":
        this.#reports.get(message.id)?.(message.report);
        break;
      case "settings":
        this.#configured?.(message.problem);
        break;
      case "bug":
        this.#died(message.text);
        break;
      default:
        if (message.type === "view" || (message.type === "note" && NO_VIEW_YET.has(message.code))) this.#onSurveyed();
        if (this.#events === undefined) this.#early.push(message);
        else this.#events.message(message);
    }
  }

  #died(text: string): void {
    if (this.#closed) return;
    if (this.#opening !== undefined) {
      this.#opening.reject(new SystoleError("pulse-failed", `The network thread did not start: ${text}`));
      return;
    }
    this.#closed = true;
    this.#death = text;
    this.#onSurveyed();
    this.#events?.died(text);
  }
}
