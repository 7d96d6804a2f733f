// The node's HTTP client, for `ctx.fetch`, `ctx.http` and proxies: one request on a connection that the caller
// opens.
//
// It is node:http. undici would not do for `ctx.http`: it hides the HTTP version of a response, fails at an unrequested
// "100 Continue", and holds back the head of a request until its body begins.

import type { ClientRequest, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { HeaderPairs } from "../../../../sdk/mod.ts";

const MAXIMUM_HEADER_BYTES = 64 * 1024;

export interface RequestHead {
  readonly method: string;
  readonly path: string;
  /** Names and values in turn. They are sent as they are written. */
  readonly fields: readonly string[];
}

export function portOf({ port, protocol }: URL): number {
  return port === "" ? (protocol === "https:" ? 443 : 80) : Number(port);
}

/** Connects only after node:http is loaded, so that the request cannot miss the end of the socket. */
export async function startRequest(
  connect: () => Promise<Socket>,
  { method, path, fields }: RequestHead,
): Promise<ClientRequest> {
  // Loaded lazily, to keep it out of memory where no plugin uses it.
  const { request } = await import("node:http");
  const socket = await connect();
  const options = { method, path, headers: [...fields], maxHeaderSize: MAXIMUM_HEADER_BYTES };
  return request({ ...options, createConnection: () => socket });
}

/** With the names in lower case. */
export function headerPairs({ rawHeaders }: IncomingMessage): HeaderPairs {
  return rawHeaders.flatMap((name, at) =>
    at % 2 === 0 ? [[name.toLowerCase(), rawHeaders[at + 1] ?? ""] as const] : [],
  );
}
