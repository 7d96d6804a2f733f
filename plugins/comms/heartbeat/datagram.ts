// Encodes and decodes authenticated Heartbeat datagrams.

import type { Budget } from "./budget.ts";
import { type Field, readFields, unwrap, wrap, writeMessage } from "./codec.ts";
import { type Keys, refusalOf, sign } from "./digests.ts";
import type { Drop } from "./drops.ts";
import { type Message, readMessage } from "./message.ts";

/** Returns the message, or the reason for dropping it. The digest is verified before any field is parsed. */
export function readDatagram(bytes: Uint8Array, keys: Keys, unpacking?: Budget): Message | Drop {
  const wrapped = unwrap(bytes);
  if (wrapped === undefined) return "foreign";
  const refusal = refusalOf(keys, wrapped.auth, wrapped.covered);
  if (refusal !== undefined) return refusal;
  const fields = readFields(wrapped, unpacking);
  return typeof fields === "string" ? fields : (readMessage(fields) ?? "incomplete");
}

export function writeDatagram(fields: readonly Field[], keys: Keys): Uint8Array {
  const message = writeMessage(fields);
  return wrap(message, sign(keys, message));
}
