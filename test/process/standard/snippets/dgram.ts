// Snippets for node:dgram.

import dgram, { type Socket } from "node:dgram";
import { once } from "node:events";
import { failureOf, type Snippets, unsupported } from "./snippet.ts";

async function withSocket(work: (socket: Socket) => unknown): Promise<unknown> {
  const socket = dgram.createSocket({ type: "udp4" });
  try {
    return await work(socket);
  } finally {
    await once(socket.close(), "close");
  }
}

type Sent = (error: Error | null, bytes: number) => void;

/** What the callback of `send` got, and the echo. */
function echo(send: (socket: Socket, done: Sent) => unknown): Promise<unknown> {
  return withSocket(async (socket) => {
    const [sent, received] = await Promise.all([
      new Promise((resolve) => send(socket, (...results) => resolve(results))),
      once(socket, "message"),
    ]);
    return [sent, received];
  });
}

const sendFailure = (socket: Socket, message: Buffer, port: number, address: string) =>
  failureOf(() => new Promise((_, reject) => socket.send(message, port, address, reject)), "syscall");
const refusal = (options: object) => unsupported(() => dgram.createSocket({ type: "udp4", ...options }));

export const DGRAM: Snippets = {
  "RemoteInfo: address family port size": ({ udpPort }) => echo((socket, done) => socket.send("é", udpPort, done)),
  "the forms of send": ({ udpPort }) =>
    Promise.all([
      echo((socket, done) => socket.send(Buffer.from("abcdef"), 1, 3, udpPort, "127.0.0.1", done)),
      echo((socket, done) => socket.send(["a", Uint8Array.of(98)], udpPort, "localhost", done)),
      echo((socket, done) => socket.send(Buffer.alloc(0), udpPort, undefined, done)),
      echo((socket, done) => socket.connect(udpPort, "127.0.0.1", () => socket.send("connected", done))),
      echo((socket, done) => socket.connect(udpPort, () => socket.send(Buffer.from("abc"), 1, 1, done))),
    ]),
  "datagrams keep their order": ({ udpPort }) =>
    withSocket(async (socket) => {
      const received: string[] = [];
      const all = new Promise((resolve) =>
        socket.on("message", (bytes) => received.push(`${bytes}`) === 20 && resolve(0)),
      );
      for (let index = 0; index < 20; index += 1) socket.send(`${index}`, udpPort, "127.0.0.1");
      await all;
      return received;
    }),
  "Socket.bind: address port exclusive": () =>
    withSocket(async (first) => {
      await once(first.bind({ address: "127.0.0.1", port: 0, exclusive: true }), "listening");
      const { port, ...local } = first.address();
      const taken = await withSocket((second) =>
        failureOf(() => once(second.bind(port, "127.0.0.1"), "listening"), "syscall"),
      );
      return [local, port > 0, taken, await failureOf(() => first.bind())];
    }),
  "a connected socket hears only its peer": ({ udpPort }) =>
    withSocket(async (socket) => {
      await once(socket.bind(0, "127.0.0.1"), "listening");
      await new Promise<void>((resolve) => socket.connect(udpPort, "127.0.0.1", resolve));
      const heard = once(socket, "message");
      await withSocket((other) => new Promise((resolve) => other.send("stranger", socket.address().port, resolve)));
      socket.send("peer");
      const results = [`${(await heard)[0]}`, socket.remoteAddress(), await failureOf(() => socket.connect(udpPort))];
      socket.disconnect();
      return [results, await failureOf(() => socket.remoteAddress())];
    }),
  failures: ({ udpPort }) =>
    withSocket(async (socket) => [
      await failureOf(() => socket.address()),
      await failureOf(() => socket.send("a", 0)),
      await failureOf(() => socket.send(Buffer.of(1), 0, 2, udpPort)),
      await sendFailure(socket, Buffer.alloc(65_508), udpPort, "127.0.0.1"),
      await failureOf(() => dgram.createSocket("udp4").close().close()),
      await failureOf(() => dgram.createSocket(Object({ type: "tcp" }))),
    ]),
  "createSocket: type signal": async () => {
    const controller = new AbortController();
    const socket = dgram.createSocket({ type: "udp4", signal: controller.signal });
    await once(socket.bind(0, "127.0.0.1"), "listening");
    controller.abort();
    return await once(socket, "close");
  },
  "createSocket: ipv6Only": refusal({ ipv6Only: true }),
  "createSocket: lookup": refusal({ lookup: () => undefined }),
  "createSocket: recvBufferSize": refusal({ recvBufferSize: 1 }),
  "createSocket: reuseAddr": refusal({ reuseAddr: true }),
  "createSocket: sendBufferSize": refusal({ sendBufferSize: 1 }),
  "Socket.bind: fd": unsupported(() => dgram.createSocket("udp4").bind({ fd: 3 })),
  setBroadcast: unsupported(() => dgram.createSocket("udp4").setBroadcast(true)),
};
