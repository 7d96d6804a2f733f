// Promise-based writes to a Node stream.

import type { Writable } from "node:stream";
import { AgentError } from "../../../sdk/errors.ts";

/** Beyond this backlog, writes fail. Only a plugin that does not await them gets there. */
const BACKLOG_LIMIT_BYTES = 16 * 1024 * 1024;

/**
 * Resolves when the system has taken the bytes. Rejects with the system's error, or with an AgentError about `name`.
 */
export function writeTo(stream: Writable, bytes: Uint8Array, name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const closed = (): unknown =>
      stream.errored ?? new AgentError("generic", `${name} is closed (EPIPE).`, { systemCode: "EPIPE" });
    if (!stream.writable) throw closed();
    if (stream.writableLength > BACKLOG_LIMIT_BYTES)
      throw new AgentError("generic", `${name} has more than ${BACKLOG_LIMIT_BYTES} bytes waiting. Await each write.`, {
        systemCode: "ENOBUFS",
      });
    stream.write(bytes, (error) => {
      // A socket that is destroyed under a pending write reports no error for it.
      if (error || stream.destroyed) reject(stream.destroyed ? closed() : error);
      else resolve();
    });
  });
}

/** Resolves when the end is sent, or when the stream is closed anyway. */
export function endStream(stream: Writable): Promise<void> {
  return new Promise((resolve) => {
    if (stream.writable) stream.end(() => resolve());
    else resolve();
  });
}
