// Payload format of the store's frames: JSON, validated on reading.
//
// A generation is a snapshot and the log that follows it: `snapshot-7`, `log-7`. The first frame of each file names the
// format. A log without a snapshot belongs to a store that is new or has lost its content.

import * as Type from "typebox";
import { Compile } from "typebox/schema";
import type { LogSnapshot, StoreRecord } from "../../kernel/messages.ts";
import { closed } from "../../model/values/schema.ts";
import { logEntrySchema, logSnapshotSchema } from "../../protocol/peer/kernel.ts";

/** A store of version 1 has the same format. A store of a later version is left untouched. */
export const STORE_VERSION = 2;
const FORMAT = "systole-cib-store";

const whole = Type.Integer({ minimum: 0 });
const nodeIncarnation = closed({ id: whole, incarnation: whole });
const recordsSchema = Type.Array(
  Type.Union([
    closed({ record: Type.Literal("entry"), entry: logEntrySchema }),
    closed({ record: Type.Literal("promise"), primaryNumber: whole, members: Type.Array(nodeIncarnation) }),
    closed({ record: Type.Literal("adopt"), primaryNumber: whole }),
    closed({ record: Type.Literal("whole"), snapshot: logSnapshotSchema }),
  ]),
);
const headerSchema = Type.Object({
  format: Type.Literal(FORMAT),
  version: Type.Integer({ minimum: 1 }),
  generation: whole,
  base: Type.Union([Type.Literal("snapshot"), Type.Literal("empty"), Type.Literal("damaged")]),
});

export type FileHeader = Type.Static<typeof headerSchema>;
/** The base of a log: a snapshot, an empty store, or a damaged one. */
export type LogBase = FileHeader["base"];

/** Caches a value until the garbage collector takes it. The large validators are needed only while a store is read. */
function weaklyKept<Value extends object>(make: () => Value): () => Value {
  let kept: WeakRef<Value> | undefined;
  return () => {
    const value = kept?.deref() ?? make();
    kept = new WeakRef(value);
    return value;
  };
}

const snapshotCheck = weaklyKept(() => Compile(logSnapshotSchema));
const recordsCheck = weaklyKept(() => Compile(recordsSchema));
const headerCheck = Compile(headerSchema);

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true });

export function encode(value: FileHeader | LogSnapshot | readonly StoreRecord[]): Uint8Array {
  return encoder.encode(JSON.stringify(value));
}

export function makeHeader(generation: number, base: LogBase): Uint8Array {
  return encode({ format: FORMAT, version: STORE_VERSION, generation, base });
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch {
    return undefined;
  }
}

/** This and the next two functions return undefined for invalid bytes. */
export function decodeHeader(bytes: Uint8Array): FileHeader | undefined {
  const value = parse(bytes);
  return headerCheck.Check(value) ? value : undefined;
}

export function decodeSnapshot(bytes: Uint8Array): LogSnapshot | undefined {
  const value = parse(bytes);
  return snapshotCheck().Check(value) ? value : undefined;
}

export function decodeRecords(bytes: Uint8Array): readonly StoreRecord[] | undefined {
  const value = parse(bytes);
  return recordsCheck().Check(value) ? value : undefined;
}
