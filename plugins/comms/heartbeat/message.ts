// Header fields of Heartbeat messages: type, sender, recipient, generation and sequence number. Numbers are text, in
// base 10 or 16.
//
// On the wire, the type is `t`, the generation `hg`, and the time `ts`.

import { BINARY, type Field, type Fields, text, textOf } from "./codec.ts";

/** This node as a sender. */
export interface Origin {
  /** In lower case. */
  readonly name: string;
  readonly uuid: Uint8Array;
  /** Increases with each start of the node. */
  readonly generation: number;
  /** Wall-clock time at time 0 of the state machine. */
  readonly epochMs: number;
}

/** An authenticated message. */
export interface Message {
  readonly type: string;
  readonly from: string;
  /** Undefined for all nodes. */
  readonly to: string | undefined;
  readonly generation: number | undefined;
  /** Messages with a type `NS_…` have none. */
  readonly seq: number | undefined;
  readonly fields: Fields;
}

export function isName(word: string): boolean {
  return /^[\w.-]{1,64}$/.test(word);
}

/** Undefined if the field is missing, malformed or implausibly large. */
function numberIn(fields: Fields, name: string, base: 10 | 16): number | undefined {
  const written = textOf(fields, name);
  const digits = base === 10 ? /^\d{1,12}$/ : /^[0-9a-f]{1,12}$/i;
  return written !== undefined && digits.test(written) ? Number.parseInt(written, base) : undefined;
}

export function hexIn(fields: Fields, name: string): number | undefined {
  return numberIn(fields, name, 16);
}

/** Only the range in `NS_rexmit` is decimal. */
export function decimalIn(fields: Fields, name: string): number | undefined {
  return numberIn(fields, name, 10);
}

/** Undefined if a required header field is missing. */
export function readMessage(fields: Fields): Message | undefined {
  const type = textOf(fields, "t");
  const from = textOf(fields, "src");
  if (!type || !from || !isName(from) || !hexIn(fields, "ts")) return undefined;
  const generation = hexIn(fields, "hg");
  const seq = hexIn(fields, "seq");
  if (!type.startsWith("NS_") && (generation === undefined || !seq)) return undefined;
  return { type, from: from.toLowerCase(), to: textOf(fields, "dest")?.toLowerCase(), generation, seq, fields };
}

/** Adds the header fields. */
export function complete(origin: Origin, fields: readonly Field[], nowMs: number, seq?: number): readonly Field[] {
  return [
    ...fields,
    text("src", origin.name),
    { name: "srcuuid", type: BINARY, value: origin.uuid },
    ...(seq === undefined ? [] : [text("seq", seq.toString(16))]),
    text("hg", origin.generation.toString(16)),
    text("ts", Math.floor((origin.epochMs + nowMs) / 1_000).toString(16)),
    // Only serial rings decrement it.
    text("ttl", "3"),
  ];
}
