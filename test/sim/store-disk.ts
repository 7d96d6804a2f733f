// A disk with the product's real store on simulated files: frames, checksums, rotation and recovery are those of
// production. The store awaits promises. Virtual time stops until they settle (see EventQueue.yield), which keeps runs
// deterministic.

import type { Element } from "../../runtime/kernel/cib/element.ts";
import type { KernelInitial } from "../../runtime/kernel/kernel.ts";
import type { StoreRecord } from "../../runtime/kernel/messages.ts";
import { openStore, type Store } from "../../runtime/node/store/store.ts";
import { SystoleError } from "../../runtime/os/errors.ts";
import { type Disk, DiskFaults, type PersistResult } from "../../runtime/sim/disk.ts";
import type { DiskOptions } from "../../runtime/sim/options.ts";
import type { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";
import { SimulatedFiles } from "./files.ts";

const DIRECTORY = "/state/cib";
/** Small, so that the next generation of files begins often. */
const ROTATE_BYTES = 30_000;

export class StoreDisk implements Disk {
  readonly faults: DiskFaults;
  readonly #queue: EventQueue;
  readonly #files: SimulatedFiles;
  #store: Store | undefined;
  #generation = 0;
  #openings = 0;

  constructor(queue: EventQueue, random: Random, dials: DiskOptions) {
    this.#queue = queue;
    this.faults = new DiskFaults(queue, random, dials);
    this.#files = new SimulatedFiles(random, {
      nowMs: () => queue.nowMs,
      failure: () => this.faults.failure,
      sync: (done) =>
        this.faults.sync(() => {
          done();
          queue.yield();
        }),
    });
  }

  open(founding: Element, done: (initial: KernelInitial) => void): void {
    const generation = this.#generation;
    // Two starts may overlap. As with the lock of a real state directory, only one of them gets the store.
    this.#openings += 1;
    const opening = this.#openings;
    const isCurrent = () => generation === this.#generation && opening === this.#openings;
    const again = () => {
      if (isCurrent()) this.open(founding, done);
    };
    const timers = { after: (delayMs: number, call: () => void) => this.#after(delayMs, call) };
    openStore(DIRECTORY, {
      files: this.#files,
      rotateBytes: ROTATE_BYTES,
      timers,
    }).then(
      (store) => {
        if (!isCurrent()) return;
        this.#store = store;
        done({ ...store.initial, cib: store.initial.cib ?? founding });
      },
      (error: unknown) => {
        if (!(error instanceof SystoleError)) throw error;
        // As in production: the process exits with the error, and its supervisor restarts it.
        this.#queue.after(RESTART_MS, again);
      },
    );
    this.#queue.yield();
  }

  #after(delayMs: number, call: () => void): () => void {
    const generation = this.#generation;
    let isCancelled = false;
    this.#queue.after(delayMs, () => {
      if (isCancelled || generation !== this.#generation) return;
      call();
      this.#queue.yield();
    });
    return () => {
      isCancelled = true;
    };
  }

  persist(records: readonly StoreRecord[], done: (result: PersistResult) => void): void {
    const generation = this.#generation;
    this.#store?.persist(records).then(
      () => {
        if (generation === this.#generation) done({ ok: true });
      },
      (error: unknown) => {
        if (!(error instanceof SystoleError)) throw error;
        if (generation === this.#generation) done({ ok: false, code: error.code, text: error.message });
      },
    );
    this.#queue.yield();
  }

  interrupt(powerLost: boolean): void {
    this.#generation += 1;
    this.#store = undefined;
    if (powerLost) this.#files.powerLost();
    else this.#files.processEnded();
  }

  lose(): void {
    this.#files.lose();
  }

  corrupt(): string | undefined {
    return this.#files.rot();
  }
}

const RESTART_MS = 2_000;
