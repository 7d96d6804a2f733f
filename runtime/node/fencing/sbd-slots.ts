// Writes and checks the slots of other nodes on an SBD shared disk (sbd-disk.ts). A visit opens the disk, uses one slot
// and closes the disk. Each disk has one visit at a time, so a disk that hangs blocks only one thread of a helper
// process, however often a fence is tried.

import { EventEmitter, once } from "node:events";
import type { SbdSlotOrder } from "../../kernel/watchdog/types.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import type { Call } from "../../os/files/calls.ts";
import { SBD_MESSAGE, SbdDisk } from "./sbd-disk.ts";

interface Visit {
  readonly disk: string;
  readonly node: string;
  readonly timeoutMs: number;
}

/** Resolves with the reason for a failure. */
type SlotUse = (disk: SbdDisk, slot: number) => Promise<string | undefined>;

export class SbdSlots {
  readonly #call: Call;
  /** The disks with a visit that has not ended, even if nobody waits for it. */
  readonly #busy = new Set<string>();
  /** Emits `free` when a visit ends. */
  readonly #events = new EventEmitter().setMaxListeners(0);
  /** Aborts each pending reset, by call id. */
  readonly #resets = new Map<number, AbortController>();

  constructor(call: Call) {
    this.#call = call;
  }

  /** Writes a reset request into a node's slot. Resolves with the reason if that failed. */
  async sendReset(order: Omit<SbdSlotOrder, "type">, from: string): Promise<string | undefined> {
    const { callId, node, incarnation } = order;
    const write: SlotUse = async (disk, slot) => {
      await disk.send(slot, SBD_MESSAGE.reset, incarnation === undefined ? from : `${from} life ${incarnation}`);
      const isKept = (await disk.resetRequest(slot)) !== undefined;
      return isKept ? undefined : `The shared disk ${order.disk} did not store the reset request for ${node}.`;
    };

    const controller = new AbortController();
    this.#resets.set(callId, controller);
    return await this.#visit(order, write, controller.signal).finally(() => this.#resets.delete(callId));
  }

  /** Gives up a reset. Unless its write has begun, the disk never gets it: the node may be back by then. */
  abort(callId: number): void {
    this.#resets.get(callId)?.abort();
  }

  /** Does all that `sendReset` does, except to write. Resolves with the reason if that failed. */
  check(visit: Visit): Promise<string | undefined> {
    return this.#visit(visit, (disk, slot) => disk.resetRequest(slot).then(() => undefined));
  }

  async #visit(visit: Visit, use: SlotUse, outer?: AbortSignal): Promise<string | undefined> {
    const { disk, timeoutMs } = visit;
    const inTurn = async (signal: AbortSignal) => {
      while (this.#busy.has(disk)) await once(this.#events, "free", { signal });
      this.#busy.add(disk);

      const work = this.#withSlot(visit, use, signal).finally(() => {
        this.#busy.delete(disk);
        this.#events.emit("free");
      });
      return await unlessAborted(work, signal);
    };
    return await withDeadline(timeoutMs, inTurn, outer).catch(() => `The shared disk ${disk} does not respond.`);
  }

  async #withSlot({ disk: path, node }: Visit, use: SlotUse, signal: AbortSignal): Promise<string | undefined> {
    let disk: SbdDisk | undefined;
    try {
      disk = await SbdDisk.open(path, this.#call, signal);
      const slot = await disk.find(node);
      return slot === undefined ? `${node} has no slot on the shared disk ${path}.` : await use(disk, slot);
    } catch (error) {
      return errorText(error);
    } finally {
      await disk?.close();
    }
  }
}
