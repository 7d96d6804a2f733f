// The remote end of a connection through ssh: copies the control API between two streams and the node's socket. The
// node identifies this process, so the rights of the remote user apply.

import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";
import { SystoleError } from "../../os/errors.ts";
import { writeLine } from "../../protocol/control/lines.ts";
import { openSocket, withExitReason } from "../connection.ts";
import { REFUSAL_ID } from "../responses/compiled.ts";

/** Precedes the API's stream. What comes before it is output of the login shell. Later releases must keep it. */
export const RELAY_MARK = "systole-relay-1\n";

/** Resolves when the socket has closed. A socket that cannot be opened is reported as a node refuses a connection. */
export async function relay(path: string, input: Readable, output: Writable): Promise<void> {
  output.write(RELAY_MARK);
  let socket: Socket;
  try {
    socket = await openSocket(path);
  } catch (cause) {
    const error = withExitReason(path, cause);
    if (!(error instanceof SystoleError)) throw error;
    return writeLine(output, { id: REFUSAL_ID, error: { code: error.code, message: error.message } }, false);
  }

  input.pipe(socket).pipe(output, { end: false });
  // Any socket error means that the node is gone.
  await new Promise((resolve) => socket.on("error", () => {}).once("close", resolve));
  input.destroy();
}
