// The opening handshake of a WebSocket client (RFC 6455, section 4.1).

import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import type { Connection } from "../../mod.ts";
import { parseResponseHead, type UpgradeResponse } from "../http/upgrade.ts";
import { acceptValue, MessageReader } from "./frames.ts";

const KEY_BYTES = 16;
const SWITCHING_PROTOCOLS = 101;
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

export interface Opening {
  readonly url: URL;
  readonly protocols: readonly string[];
  readonly headers: Headers;
}

export function webSocketUrl(written: string): URL {
  const url = URL.canParse(written) ? new URL(written) : undefined;
  if (url === undefined || !/^(ws|http)s?:$/.test(url.protocol) || url.href.includes("#"))
    throw new DOMException("A WebSocket needs a ws: or wss: URL without a fragment.", "SyntaxError");
  return new URL(url.href.replace(/^http/, "ws"));
}

export function checkProtocols(protocols: readonly string[]): void {
  const distinct = new Set(protocols.map((name) => name.toLowerCase()));
  if (distinct.size < protocols.length || !protocols.every((name) => TOKEN.test(name)))
    throw new DOMException("The protocols of a WebSocket must be distinct tokens.", "SyntaxError");
}

function requestHead({ url, protocols, headers: given }: Opening, key: string): Buffer {
  const headers = new Headers(given);
  const login = decodeURIComponent(`${url.username}:${url.password}`);
  if (login !== ":" && !headers.has("authorization"))
    headers.set("authorization", `Basic ${Buffer.from(login).toString("base64")}`);
  if (!headers.has("host")) headers.set("host", url.host);
  if (protocols.length > 0) headers.set("sec-websocket-protocol", protocols.join(", "));
  headers.set("connection", "Upgrade");
  headers.set("upgrade", "websocket");
  headers.set("sec-websocket-key", key);
  headers.set("sec-websocket-version", "13");

  const fields = [...headers].map(([name, value]) => `${name}: ${value}\r\n`);
  return Buffer.from(`GET ${url.pathname}${url.search} HTTP/1.1\r\n${fields.join("")}\r\n`, "latin1");
}

async function responseHead(connection: Connection): Promise<UpgradeResponse | undefined> {
  let received = Buffer.alloc(0);
  for (let piece = await connection.read(); piece !== undefined; piece = await connection.read()) {
    received = Buffer.concat([received, piece]);
    const response = parseResponseHead(received);
    if (response !== undefined) return response;
  }
  return undefined;
}

/** Rejects unless the server accepts. `protocol` is empty if none was asked for. */
export async function shakeHands(
  connection: Connection,
  opening: Opening,
): Promise<{ readonly reader: MessageReader; readonly protocol: string }> {
  const refusal = (why: string): Error => new Error(`${opening.url.host} did not open a WebSocket: ${why}.`);
  const key = randomBytes(KEY_BYTES).toString("base64");
  await connection.write(requestHead(opening, key));

  const response = await responseHead(connection);
  if (response === undefined) throw refusal("it closed the connection");
  if (response.status !== SWITCHING_PROTOCOLS) throw refusal(`it answered with the status ${response.status}`);

  const field = (wanted: string): string =>
    response.headers.flatMap(([name, value]) => (name === wanted ? [value] : [])).join(", ");
  const isUpgrade = /^websocket$/i.test(field("upgrade")) && /\bupgrade\b/i.test(field("connection"));
  if (!isUpgrade || field("sec-websocket-accept") !== acceptValue(key)) throw refusal("its handshake is invalid");
  if (field("sec-websocket-extensions") !== "") throw refusal("it chose an extension that was not offered");
  const protocol = field("sec-websocket-protocol");
  if (opening.protocols.length === 0 ? protocol !== "" : !opening.protocols.includes(protocol))
    throw refusal("it chose none of the offered protocols");

  return { reader: new MessageReader(connection, "server", response.rest), protocol };
}
