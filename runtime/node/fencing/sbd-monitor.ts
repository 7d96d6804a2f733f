// Polls this node's slot on the SBD shared disk (sbd-disk.ts) for a reset request, every second while the watchdog is
// armed.

import { setTimeout as sleep } from "node:timers/promises";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { SbdSlotReading } from "../../kernel/watchdog/types.ts";
import { nowMs } from "../../os/clock.ts";
import { errorText } from "../../os/errors.ts";
import type { Call } from "../../os/files/calls.ts";
import { SBD_MESSAGE, SbdDisk } from "./sbd-disk.ts";

const POLL_INTERVAL_MS = 1_000;

export interface SbdMonitorOptions {
  readonly path: string;
  readonly node: string;
  readonly incarnation: Incarnation;
  /** The watchdog has stayed armed since an earlier incarnation, so no request in the slot has been carried out. */
  readonly isInherited?: boolean | undefined;
  /** Makes the calls on the disk. */
  readonly call: Call;
  readonly intervalMs?: number;
  readonly onReading: (reading: SbdSlotReading) => void;
  /** The disk has become unreadable, or readable again. */
  readonly onProblem: (text: string) => void;
}

export class SbdMonitor {
  readonly path: string;
  readonly #options: SbdMonitorOptions;
  readonly #running = new AbortController();
  #hasRead = false;
  #problem = "";

  constructor(options: SbdMonitorOptions) {
    this.path = options.path;
    this.#options = options;
    void this.#run();
  }

  stop(): void {
    this.#running.abort();
  }

  get #stopped(): boolean {
    return this.#running.signal.aborted;
  }

  /**
   * After any error the disk is opened and the slot looked up again: the device may have been replaced, or its slots
   * allocated differently.
   */
  async #run(): Promise<void> {
    while (!this.#stopped) {
      let disk: SbdDisk | undefined;
      try {
        disk = await SbdDisk.open(this.path, this.#options.call, this.#running.signal);
        await this.#watch(disk, await disk.allocate(this.#options.node));
      } catch (error) {
        this.#report(errorText(error));
        await this.#pause();
      } finally {
        await disk?.close();
      }
    }
  }

  async #watch(disk: SbdDisk, slot: number): Promise<void> {
    const { node, incarnation, isInherited, onReading } = this.#options;
    if (!this.#hasRead && !isInherited) {
      // Before the first reading, clear a request that targets another incarnation. Any other number counts as earlier:
      // it may be higher if the clock is not set yet. After the first reading, the peers rely on this node to obey
      // every message.
      const message = await disk.resetRequest(slot);
      if (message !== undefined && message.incarnation !== incarnation) await disk.send(slot, SBD_MESSAGE.clear, node);
    }
    while (!this.#stopped) {
      const beganMs = nowMs();
      const isResetRequested = (await disk.resetRequest(slot)) !== undefined;
      if (!(await disk.isSlotOf(node, slot)))
        throw new Error(`${node} has lost its slot on the shared disk ${this.path}.`);
      this.#hasRead = true;
      if (!this.#stopped) onReading({ beganMs, isResetRequested });
      this.#report("");
      await this.#pause();
    }
  }

  #pause(): Promise<void> {
    return sleep(this.#options.intervalMs ?? POLL_INTERVAL_MS);
  }

  #report(problem: string): void {
    if (problem === this.#problem || this.#stopped) return;
    this.#problem = problem;
    const recovered = "The shared disk for fencing can be read again.";
    this.#options.onProblem(
      problem === ""
        ? recovered
        : `${problem} Until it can be read, only the other nodes keep this one from being reset.`,
    );
  }
}
