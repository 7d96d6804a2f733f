// Carries messages between a node and a helper process. Each is its length, followed by V8's serialisation.
// The IPC channel of `node:child_process` does the same, but only for a process that was forked.

import type { Socket } from "node:net";
import { deserialize, serialize } from "node:v8";

/** The channel's descriptor in the helper. */
export const CHANNEL_DESCRIPTOR = 3;
const LENGTH_BYTES = 4;

/** Returns the function that sends. Errors are ignored, because the socket's `close` follows them. */
export function openChannel<Incoming, Outgoing>(
  socket: Socket,
  receive: (message: Incoming) => void,
): (message: Outgoing) => void {
  let length: number | undefined;
  const read = (count: number): Buffer | undefined => {
    const bytes: Buffer | null = socket.read(count);
    return bytes?.length === count ? bytes : undefined;
  };

  socket.on("error", () => undefined);
  socket.on("readable", () => {
    for (;;) {
      length ??= read(LENGTH_BYTES)?.readUInt32BE();
      const body = length === undefined ? undefined : read(length);
      if (body === undefined) return;
      length = undefined;
      receive(deserialize(body));
    }
  });

  return (message) => {
    const body = serialize(message);
    const head = Buffer.alloc(LENGTH_BYTES);
    head.writeUInt32BE(body.length);
    if (socket.writable) socket.write(Buffer.concat([head, body]));
  };
}
