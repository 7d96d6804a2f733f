// A DNS server on loopback (RFC 1035) with the same few records for every name. It records what it is asked.

import { createSocket } from "node:dgram";
import { once } from "node:events";

const HEADER_BYTES = 12;
const TTL_SECONDS = 300;
const [ANSWERED, NAME_ERROR] = [0x8180, 0x8183];
/** A compression pointer to the name of the question. */
const SAME_NAME = 0xc000 + HEADER_BYTES;

const short = (...values: number[]): Buffer => Buffer.from(values.flatMap((value) => [value >> 8, value & 255]));
const long = (...values: number[]): Buffer => short(...values.flatMap((value) => [value >>> 16, value & 0xffff]));
const texts = (...parts: string[]): Buffer =>
  Buffer.concat(parts.flatMap((part) => [Buffer.of(part.length), Buffer.from(part)]));
const domain = (name: string): Buffer => texts(...name.split("."), "");

/** The data of the records, by the number of their type. */
function recordsWith(address: string): Readonly<Record<number, readonly Buffer[]>> {
  return {
    1: [Buffer.from(address.split(".").map(Number))],
    2: [domain("ns.localhost")],
    5: [domain("other.localhost")],
    6: [domain("ns.localhost"), domain("admin.localhost"), long(7, 3_600, 600, 86_400, 60)],
    12: [domain("back.localhost")],
    15: [short(10), domain("mail.localhost")],
    16: [texts("one", "two")],
    28: [short(0, 0, 0, 0, 0, 0, 0, 1)],
    33: [short(1, 2, 5_432), domain("db.localhost")],
    35: [short(3, 4), texts("s", "SIP+D2U", ""), domain("sip.localhost")],
    257: [Buffer.of(0), texts("issue"), Buffer.from("ca.localhost")],
  };
}

function parseQuestion(query: Buffer): { readonly name: string; readonly type: number; readonly end: number } {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
    at += 1 + length;
  }
  return { name: labels.join(".").toLowerCase(), type: query.readUInt16BE(at + 1), end: at + 5 };
}

export interface DnsServer {
  readonly port: number;
  /** The names of all queries. */
  readonly asked: readonly string[];
}

/**
 * A name that begins with `missing` does not exist, one with `empty` has no records, and one with `silent` gets no
 * answer.
 */
export async function startDnsServer(address: string, port = 0): Promise<DnsServer> {
  const asked: string[] = [];
  const socket = createSocket("udp4", (query, from) => {
    const { name, type, end } = parseQuestion(query);
    asked.push(name);
    if (name.startsWith("silent")) return;

    const data = /^(missing|empty)/.test(name) ? undefined : recordsWith(address)[type];
    const content = Buffer.concat(data ?? []);
    const answer =
      data === undefined ? [] : [short(SAME_NAME, type, 1), long(TTL_SECONDS), short(content.length), content];
    const head = short(query.readUInt16BE(), name.startsWith("missing") ? NAME_ERROR : ANSWERED, 1, data ? 1 : 0, 0, 0);
    socket.send([head, query.subarray(HEADER_BYTES, end), ...answer], from.port, from.address);
  });
  await once(socket.bind(port, "127.0.0.1").unref(), "listening");
  return { port: socket.address().port, asked };
}
