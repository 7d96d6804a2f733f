// Minimal servers for the agents of agents.ts. Each confirms one kind of request, and records the last word in it.

import { generateKeyPairSync } from "node:crypto";
import type { EventEmitter } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createRequire } from "node:module";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { listen } from "../../process/standard/sandboxed.ts";
import { INSTALLED } from "./agents.ts";

/** The service that an agent controls, observed without the agent. */
export interface Service {
  readonly parameters: readonly string[];
  isOn(): boolean;
}

type Recorder = (request: unknown) => void;

const load = createRequire(join(INSTALLED, "package.json"));

/** A server whose requests carry the word as plain text. */
function plain(serve: (socket: Socket) => void): (record: Recorder) => Server {
  return (record) =>
    createServer((socket) => {
      let received = "";
      socket.on("data", (bytes) => {
        received += bytes;
        record(received);
      });
      serve(socket);
    });
}

function onLine(socket: Socket, listener: (line: string) => void): void {
  createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY })
    .on("line", listener)
    .on("error", () => undefined);
}

function smtp(socket: Socket): void {
  let isInMessage = false;
  socket.write("220 ready\r\n");
  onLine(socket, (line) => {
    if (isInMessage && line !== ".") return;
    isInMessage = line === "DATA";
    socket.write(isInMessage ? "354 continue\r\n" : "250 ok\r\n");
  });
}

function nats(socket: Socket): void {
  socket.write('INFO {"version":"2.10.0","proto":1,"max_payload":1024}\r\n');
  onLine(socket, (line) => line === "PING" && socket.write("PONG\r\n"));
}

function mqtt(socket: Socket): void {
  const { parser, generate } = load("mqtt-packet");
  const packets = parser().on("packet", ({ cmd, messageId }: { cmd: string; messageId: number }) => {
    if (cmd === "connect") socket.write(generate({ cmd: "connack", returnCode: 0 }));
    if (cmd === "publish") socket.write(generate({ cmd: "puback", messageId }));
  });
  socket.on("data", (bytes) => packets.parse(bytes));
}

/** Accepts a short BindRequest, whose message ID is its fifth byte. */
function ldap(socket: Socket): void {
  socket.once("data", (bind) => socket.write(`300c0201${bind.toString("hex", 4, 5)}61070a010004000400`, "hex"));
}

function amqp(socket: Socket): void {
  const methods = load("./node_modules/amqplib/lib/defs.js");
  const send = (name: string, channel: number, fields = {}) =>
    socket.write(methods.encodeMethod(methods[name], channel, fields));
  const offer = { serverProperties: {}, mechanisms: Buffer.from("PLAIN"), locales: Buffer.from("en_US") };

  // A frame has a type, a channel, a length, the method with its fields, and an end mark.
  const answer = (frames: Buffer): void => {
    for (let at = 0; at < frames.length; at += frames.readUInt32BE(at + 3) + 8) {
      const [channel, method] = [frames.readUInt16BE(at + 1), frames.readUInt32BE(at + 7)];
      const { name } = methods.info(method);
      if (name === "ConnectionStartOk") send("ConnectionTune", 0);
      else if (`${name}Ok` in methods)
        send(`${name}Ok`, channel, { channelId: Buffer.alloc(0), queue: "lab", messageCount: 0, consumerCount: 0 });
    }
  };
  socket.once("data", () => {
    send("ConnectionStart", 0, offer);
    socket.on("data", answer);
  });
}

function websocket(record: Recorder): Server {
  const server = createHttpServer();
  const sockets: EventEmitter = new (load("ws").WebSocketServer)({ server });
  sockets.on("connection", (client) => client.on("message", record).on("message", () => client.send("ok")));
  return server;
}

function ssh(record: Recorder): Server {
  const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format: "pem" });
  const serve = (session: EventEmitter) =>
    session.on("exec", (accept, _reject, { command }) => {
      record(command);
      const stream = accept();
      stream.exit(0);
      stream.end();
    });

  const server = new (load("ssh2").Server)({ hostKeys: [key] }, (client: EventEmitter) => {
    client.on("error", () => undefined);
    client.on("authentication", (attempt) => attempt.accept());
    client.on("session", (accept) => serve(accept()));
  });
  return createServer((socket) => server.injectSocket(socket));
}

const SERVERS = {
  smtp: plain(smtp),
  nats: plain(nats),
  mqtt: plain(mqtt),
  ldap: plain(ldap),
  amqp: plain(amqp),
  websocket,
  ssh,
};

export async function mockServices(): Promise<Record<string, Service>> {
  const services: Record<string, Service> = {};
  for (const [name, create] of Object.entries(SERVERS)) {
    let state: string | undefined;
    const server = create((request) => {
      state = /switch-(on|off)/.exec(String(request))?.[1] ?? state;
    });
    services[name] = { parameters: [`target=${await listen(server)}`], isOn: () => state === "on" };
  }
  return services;
}
