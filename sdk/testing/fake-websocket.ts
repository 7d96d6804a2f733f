// A WebSocket server of the fake world, so that a test scripts messages instead of frames.

import { acceptValue, decodeText, encodeFrame, MessageReader, OPCODES } from "../standard/websocket/frames.ts";
import type { Connection } from "../streams.ts";

/**
 * Returns any number of responses to a message. It gets undefined when the socket opens. Throw to break the connection.
 */
export type ScriptedWebSocket = (message: string | Uint8Array | undefined) => readonly (string | Uint8Array)[];

/** Answers the opening handshake, with the first protocol that the client offers. */
async function accept(connection: Connection): Promise<void> {
  let head = "";
  while (!head.includes("\r\n\r\n")) {
    const piece = await connection.read();
    if (piece === undefined) throw new Error("The client has closed the connection.");
    head += Buffer.from(piece).toString("latin1");
  }

  const field = (name: string) => new RegExp(`^sec-websocket-${name}: *([^,\\s]+)`, "im").exec(head)?.[1];
  const protocol = field("protocol");
  const lines = [
    ...["HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade"],
    `Sec-WebSocket-Accept: ${acceptValue(field("key") ?? "")}`,
    ...(protocol === undefined ? [] : [`Sec-WebSocket-Protocol: ${protocol}`]),
  ];
  await connection.write(Buffer.from(`${lines.join("\r\n")}\r\n\r\n`));
}

export async function serveWebSocket(connection: Connection, respond: ScriptedWebSocket): Promise<void> {
  const send = (opcode: number, payload: Uint8Array) => connection.write(encodeFrame("server", opcode, payload));
  const answer = async (message?: string | Uint8Array): Promise<void> => {
    for (const response of respond(message))
      await (typeof response === "string" ? send(OPCODES.text, Buffer.from(response)) : send(OPCODES.binary, response));
  };
  await accept(connection);
  await answer();

  const reader = new MessageReader(connection, "client");
  for (;;) {
    const { opcode, payload } = await reader.next();
    if (opcode === OPCODES.close) return await send(opcode, payload);
    if (opcode === OPCODES.ping) await send(OPCODES.pong, payload);
    else if (opcode !== OPCODES.pong) await answer(opcode === OPCODES.text ? decodeText(payload) : payload);
  }
}
