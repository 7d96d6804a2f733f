// An HTTP request that switches protocols, as WebSocket clients send it. It needs a raw connection, and so a grant for
// TCP.

import { Buffer } from "node:buffer";
import type { HeaderPairs, HttpResponse } from "../../mod.ts";
import { systemError } from "../errors.ts";
import type { Socket } from "../net/socket.ts";

const MAX_HEAD_BYTES = 64 * 1024;

export interface UpgradeResponse extends HttpResponse {
  /** Bytes received after the head. */
  readonly rest: Buffer;
}

/** Undefined while the head is incomplete. Throws for an invalid one. The body is not read. */
export function parseResponseHead(received: Buffer): UpgradeResponse | undefined {
  const end = received.indexOf("\r\n\r\n");
  if (end < 0 && received.length <= MAX_HEAD_BYTES) return undefined;
  const [first = "", ...lines] = received.toString("latin1", 0, Math.max(0, end)).split("\r\n");
  const [, status, statusText = ""] = /^HTTP\/1\.[01] (\d{3})(?: (.*))?$/.exec(first) ?? [];
  if (status === undefined || lines.some((line) => line.indexOf(":") < 1))
    throw systemError("HPE_INVALID_CONSTANT", "Parse Error: the answer is not an HTTP response");
  const headers = lines.map((line) => {
    const colon = line.indexOf(":");
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()] as const;
  });
  const noBody = async (): Promise<undefined> => undefined;
  return { status: Number(status), statusText, headers, rest: received.subarray(end + 4), read: noBody, close: noBody };
}

/** Sends the request, and resolves with the head of the response. The socket is paused after it. */
export function requestUpgrade(socket: Socket, requestLine: string, headers: HeaderPairs): Promise<UpgradeResponse> {
  return new Promise((resolve, reject) => {
    let received = Buffer.alloc(0);
    const onClose = (): void => reject(systemError("ECONNRESET", "socket hang up"));
    const onReadable = (): void => {
      received = Buffer.concat([received, socket.read() ?? Buffer.alloc(0)]);
      try {
        const response = parseResponseHead(received);
        if (response === undefined) return;
        socket.off("readable", onReadable).off("error", reject).off("close", onClose);
        resolve(response);
      } catch (error) {
        reject(error);
      }
    };
    socket.on("readable", onReadable).on("error", reject).on("close", onClose);
    socket.write([requestLine, ...headers.map(([name, value]) => `${name}: ${value}`), "\r\n"].join("\r\n"), "latin1");
  });
}
