// Batches the main thread's outgoing messages, and hands them to the network thread after the I/O phase of the event
// loop. All messages for one node travel together, so a burst of small ones costs one datagram and one hand-over.

import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { append } from "../../kernel/objects.ts";
import { bundle, compress, type MessageCodec, type WireMessage } from "../../protocol/codec-message.ts";
import type { NodeMachine } from "../../services/node.ts";

/** A longer message travels alone. */
const BUNDLED_BYTES = 65_536;

/** Encoding and compressing a longer message each take long enough to deserve their own turn of the event loop. */
const HUGE_BYTES = 1024 * 1024;

/** Under load, these types wait BATCH_DELAY_MS for more of their kind. Any other message flushes them at once. */
const BATCHED: ReadonlySet<string> = new Set<WireMessage["type"]>(["operation", "operation-result", "operation-noted"]);
const BATCH_DELAY_MS = 25;

export interface OutboxOptions {
  readonly codec: MessageCodec;
  /** Preserves the order of the array for each node. */
  readonly submit: (messages: readonly { readonly to: NodeId; readonly bytes: Uint8Array }[]) => void;
  readonly timers: Pick<Timers, "after" | "soon">;
  readonly machine: Pick<NodeMachine, "isCrowded">;
}

export class Outbox {
  readonly #options: OutboxOptions;
  #waiting = new Map<NodeId, Uint8Array[]>();
  /** Compression cache: long messages travel alone, and most go to all members. */
  readonly #packed = new Map<Uint8Array, Uint8Array>();
  #isDue = false;
  #hasHuge = false;
  #hasHurried = false;
  #cancelDelay: (() => void) | undefined;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  send(to: NodeId, message: WireMessage): void {
    const { timers, machine } = this.#options;
    if (BATCHED.has(message.type) && machine.isCrowded)
      this.#cancelDelay ??= timers.after(BATCH_DELAY_MS, () => this.flush());
    else if (!this.#isDue) {
      this.#isDue = true;
      timers.soon(() => this.#endTurn());
    }
    const bytes = this.#options.codec.encode(message);
    this.#hasHuge ||= bytes.length > HUGE_BYTES;
    append(this.#waiting, to, bytes);

    // A move waits for a result, so the first of a turn leaves at once. An operation does not: its agent must see the
    // change of the CIB that follows it in the same turn.
    const isUrgent = message.type === "operation-result" && !machine.isCrowded;
    if (isUrgent && !this.#hasHurried && !this.#hasHuge) {
      this.flush();
      this.#hasHurried = true;
    }
  }

  #endTurn(): void {
    this.#hasHurried = false;
    if (this.#hasHuge) this.#options.timers.soon(() => this.flush());
    else this.flush();
  }

  /** Call before anything that must follow the queued messages. */
  flush(): void {
    this.#isDue = false;
    this.#hasHuge = false;
    this.#cancelDelay?.();
    this.#cancelDelay = undefined;
    if (this.#waiting.size === 0) return;

    const waiting = this.#waiting;
    this.#waiting = new Map();
    const messages: { readonly to: NodeId; readonly bytes: Uint8Array }[] = [];
    for (const [to, parts] of waiting) {
      let together: Uint8Array[] = [];
      let length = 0;
      for (const part of parts) {
        if (together.length > 0 && length + part.length > BUNDLED_BYTES) {
          messages.push({ to, bytes: this.#wrap(together) });
          together = [];
          length = 0;
        }
        together.push(part);
        length += part.length;
      }
      messages.push({ to, bytes: this.#wrap(together) });
    }

    this.#packed.clear();
    this.#options.submit(messages);
  }

  #wrap(parts: readonly Uint8Array[]): Uint8Array {
    const bytes = bundle(parts);
    const short = this.#packed.get(bytes) ?? compress(bytes);
    this.#packed.set(bytes, short);
    return short;
  }
}
