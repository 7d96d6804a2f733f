// Machines of Heartbeat's members in one network, in virtual time: everything that one sends goes through its bytes to all others, or is lost.

import { textOf } from "../../../../plugins/comms/heartbeat/codec.ts";
import { readDatagram, writeDatagram } from "../../../../plugins/comms/heartbeat/datagram.ts";
import type { Keys } from "../../../../plugins/comms/heartbeat/digests.ts";
import { Members, type MembersEffect, type MembersOptions } from "../../../../plugins/comms/heartbeat/members.ts";
import type { Message } from "../../../../plugins/comms/heartbeat/message.ts";
import { Random } from "../../../../runtime/sim/random.ts";

export const KEYS: Keys = { sending: 1, byNumber: new Map([[1, { method: "sha1", secret: "labkey" }]]) };

const STEP_MS = 10;

/** What a member knows unless a test wants it otherwise. */
export function optionsOf(name: string, nodes: readonly string[], generation = 100): MembersOptions {
  const origin = { name, generation, uuid: new Uint8Array(16).fill(name.charCodeAt(1)), epochMs: 1_700_000_000_000 };
  const timing = { keepaliveMs: 200, deadtimeMs: 2_000, initdeadMs: 4_000 };
  return { origin, nodes: nodes.filter((node) => node !== name), mayJoin: false, ...timing };
}

/** The network. */
export class Lan {
  nowMs = 0;
  /** Of 1. */
  loss = 0;
  readonly #random = new Random("lan");
  readonly #members = new Map<string, Members>();
  /** What each has written into its log, as `LEVEL text`. */
  readonly logs = new Map<string, string[]>();
  /** Every message that was sent, and by whom. */
  readonly sent: Message[] = [];

  /** A node starts, also again. */
  start(options: MembersOptions): void {
    const { name } = options.origin;
    this.#members.set(name, new Members(options));
    if (!this.logs.has(name)) this.logs.set(name, []);
  }

  /** A node ends without a word. */
  stop(name: string): void {
    this.#members.delete(name);
  }

  run(durationMs: number): void {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs; this.nowMs += STEP_MS) {
      for (const [name, members] of this.#members)
        if (members.deadlineMs() <= this.nowMs) this.#perform(name, members.step({ type: "tick" }, this.nowMs));
    }
  }

  /** A message to a node, from whomever. */
  give(to: string, message: Message): readonly MembersEffect[] {
    const effects = this.#members.get(to)?.step({ type: "message", message }, this.nowMs) ?? [];
    this.#perform(to, effects);
    return effects;
  }

  /** The status that a node has said last. */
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
