// Heartbeat member state machines on one simulated network, in virtual time. Each message is encoded and delivered to
// all others, or lost.

import { textOf } from "../../../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import type { Keys } from "../../../../plugins/comms/heartbeat/digests.ts";
import { Members, type MembersEffect, type MembersOptions } from "../../../../plugins/comms/heartbeat/members.ts";
import type { Message } from "../../../../plugins/comms/heartbeat/message.ts";
import { Random } from "../../../../runtime/sim/random.ts";

export const KEYS: Keys = { sending: 1, byNumber: new Map([[1, { method: "sha1", secret: "labkey" }]]) };

const STEP_MS = 10;

/** The default options of a member. */
export function optionsOf(name: string, nodes: readonly string[], generation = 100): MembersOptions {
  const origin = { name, generation, uuid: new Uint8Array(16).fill(name.charCodeAt(1)), epochMs: 1_700_000_000_000 };
  const timing = { keepaliveMs: 200, deadtimeMs: 2_000, initdeadMs: 4_000 };
  return { origin, nodes: nodes.filter((node) => node !== name), mayJoin: false, ...timing };
}

export class Lan {
  nowMs = 0;
  /** The probability of loss, from 0 to 1. */
  loss = 0;
  readonly #random = new Random("lan");
  readonly #members = new Map<string, Members>();
  /** The log of each node, as `LEVEL text`. */
  readonly logs = new Map<string, string[]>();
  /** Every message that was sent, and by whom. */
  readonly sent: Message[] = [];

  /** Starts or restarts a node. */
  start(options: MembersOptions): void {
    const { name } = options.origin;
    this.#members.set(name, new Members(options));
    if (!this.logs.has(name)) this.logs.set(name, []);
  }

  /** Stops a node without notice. */
  stop(name: string): void {
    this.#members.delete(name);
  }

  run(durationMs: number): void {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs; this.nowMs += STEP_MS) {
      for (const [name, members] of this.#members)
        if (members.deadlineMs() <= this.nowMs) this.#perform(name, members.step({ type: "tick" }, this.nowMs));
    }
  }

  /** Delivers a message from any sender to a node. */
  give(to: string, message: Message): readonly MembersEffect[] {
    const effects = this.#members.get(to)?.step({ type: "message", message }, this.nowMs) ?? [];
    this.#perform(to, effects);
    return effects;
  }

  /** The last status that a node has sent. */
  said(name: string): string | undefined {
    const last = this.sent.findLast(({ type, from }) => type === "status" && from === name);
    return last && textOf(last.fields, "st");
  }

  #perform(name: string, effects: readonly MembersEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "log") {
        this.logs.get(name)?.push(`${effect.level} ${effect.text}`);
        continue;
      }
      const message = readDatagram(writeDatagram(effect.fields, KEYS), KEYS);
      if (typeof message === "string") throw new Error(`${name} has sent what nobody can read: ${message}`);
      this.sent.push(message);
      for (const other of this.#members.keys())
        if (other === name || this.#random.fraction() >= this.loss) this.give(other, message);
    }
  }
}
