// Encodes SNMP requests and decodes responses, without their message envelope.
// Source: RFC 3416, 3 (PDUs); RFC 1157, 4.1 for version 1, which says "noSuchName" where later versions say which value
// is missing.

import { randomBytes } from "node:crypto";
import { type Item, item, numberItem, oidItem, readItems, readNumber, readOid, Tag } from "./ber.ts";

export const Kind = { Get: 0xa0, Next: 0xa1, Answer: 0xa2, Set: 0xa3, Report: 0xa8 } as const;

export interface Variable {
  readonly oid: string;
  readonly item: Item;
}

export interface SnmpRequest {
  readonly kind: typeof Kind.Get | typeof Kind.Next | typeof Kind.Set;
  readonly oid: string;
  readonly value?: number;
}

export interface SnmpResponse {
  readonly kind: number;
  /** The request id. */
  readonly number: number;
  /** 0 for success. */
  readonly error: number;
  readonly variable: Variable | undefined;
}

/** A random request id, so that stale or guessed responses do not match. */
export function newRequestId(): number {
  return randomBytes(4).readInt32BE() & 0x7fff_ffff;
}

export function requestBytes({ kind, oid, value }: SnmpRequest, number: number): Uint8Array {
  const content = value === undefined ? item(Tag.Null) : numberItem(value);
  const variables = item(Tag.Sequence, item(Tag.Sequence, oidItem(oid), content));
  // The two zeros are the error status and the error index.
  return item(kind, numberItem(number), numberItem(0), numberItem(0), variables);
}

/** For engine discovery. */
export function emptyRequest(number: number): Uint8Array {
  return item(Kind.Get, numberItem(number), numberItem(0), numberItem(0), item(Tag.Sequence));
}

export function readResponse({ tag, content }: Item): SnmpResponse | undefined {
  const [first, second, , list] = readItems(content) ?? [];
  const number = readNumber(first);
  const error = readNumber(second);
  if (number === undefined || error === undefined || list?.tag !== Tag.Sequence) return undefined;
  const [pair] = readItems(list.content) ?? [];
  return { kind: tag, number, error, variable: pair && readVariable(pair) };
}

/** Also undefined if the device reports that the variable does not exist. */
function readVariable({ tag, content }: Item): Variable | undefined {
  const [name, value] = readItems(content) ?? [];
  const oid = name && readOid(name);
  const isMissing = value === undefined || value.tag === Tag.Null || NO_VALUE.has(value.tag);
  return tag !== Tag.Sequence || oid === undefined || isMissing ? undefined : { oid, item: value };
}

/** noSuchObject, noSuchInstance, endOfMibView. */
const NO_VALUE: ReadonlySet<number> = new Set([0x80, 0x81, 0x82]);
