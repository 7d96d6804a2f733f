// Requests one answer from a service in its own protocol, without credentials. The kernel also accepts connections for
// a server that hangs, so a connection alone shows little.

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls, TLSSocket } from "node:tls";
import { resultWithin } from "../../os/deadline.ts";
import { systemCode } from "../../os/errors.ts";
import { type Answer, CHECK_TIMEOUT_MS, type ServiceCheck } from "../../protocol/peer/service-check.ts";

/** The user name or user agent of a check. It appears in the service's log. */
const CLIENT = "systole-drill";

const READY: Answer = { state: "serving", text: "ready for clients" };
const TIMEOUT: Answer = { state: "silent", text: "timeout" };
const NO_ANSWER: Answer = { state: "silent", text: "no answer in this protocol" };

const failing = (code: string | number): Answer => ({ state: "failing", text: `error ${code}` });

const DIALOGUES: Record<ServiceCheck["protocol"], (socket: Socket, check: ServiceCheck) => Promise<Answer>> = {
  http: askHttp,
  https: askHttp,
  postgresql: askPostgresql,
  redis: askRedis,
  mysql: askMysql,
  tcp: (socket) => once(socket, "connect").then(() => ({ state: "serving", text: "connection accepted" })),
};

/** Never rejects. */
export async function requestAnswer(check: ServiceCheck): Promise<Answer> {
  const { protocol, address, port, host } = check;
  const name = host.replace(/^\[|\]?(:\d+)?$/g, "");
  const socket =
    protocol === "https"
      ? connectTls({ host: address, port, rejectUnauthorized: false, ...(isIP(name) === 0 && { servername: name }) })
      : connect({ host: address, port });
  // An error after the answer must not end the node.
  socket.on("error", () => {});

  try {
    return (await resultWithin(CHECK_TIMEOUT_MS, DIALOGUES[protocol](socket, check))) ?? TIMEOUT;
  } catch (error) {
    return { state: "silent", text: systemCode(error) || NO_ANSWER.text };
  } finally {
    socket.destroy();
  }
}

/** An untrusted certificate does not fail the check, but the answer says why it is not trusted. */
async function askHttp(socket: Socket, { host, path }: ServiceCheck): Promise<Answer> {
  const options = { createConnection: () => socket, path, headers: { host, "user-agent": CLIENT } };
  const { statusCode = 0, headers } = await new Promise<IncomingMessage>((resolve, reject) => {
    request(options, resolve).on("error", reject).end();
  });

  const empty = headers["content-length"] === "0" ? ", empty" : "";
  const distrust = socket instanceof TLSSocket && !socket.authorized ? `, ${socket.authorizationError}` : "";
  return { state: statusCode < 500 ? "serving" : "failing", text: `HTTP ${statusCode}${empty}${distrust}` };
}

/**
 * Sends a message, and resolves with the first chunk of the reply: servers write these short replies in one piece. The
 * result is empty if the connection was closed.
 */
function exchange(socket: Socket, message: Buffer | string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    socket.once("data", resolve).once("error", reject);
    socket.once("close", () => resolve(Buffer.alloc(0)));
    socket.write(message);
  });
}

/** Sends a StartupMessage of protocol 3.0. A refused login (SQLSTATE class 28) comes from a working server too. */
async function askPostgresql(socket: Socket): Promise<Answer> {
  const startup = Buffer.from(`\0\0\0\0\0\x03\0\0user\0${CLIENT}\0database\0postgres\0\0`);
  startup.writeUInt32BE(startup.length);

  const reply = (await exchange(socket, startup)).toString("latin1");
  if (reply.startsWith("R\0")) return READY;

  const code = reply.split("\0").find((field) => /^C[0-9A-Z]{5}$/.test(field));
  if (code === undefined) return NO_ANSWER;
  return code.startsWith("C28") ? READY : failing(code.slice(1));
}

async function askRedis(socket: Socket): Promise<Answer> {
  const [, word] = /^[+-]([A-Z]{1,16})/.exec((await exchange(socket, "PING\r\n")).toString("latin1")) ?? [];
  if (word === undefined) return NO_ANSWER;
  return ["PONG", "NOAUTH", "NOPERM"].includes(word) ? READY : failing(word);
}

const MYSQL = { greeting: 10, authSwitch: 0xfe, error: 0xff, hostNotAllowed: 1130 };
/** LONG_PASSWORD, PROTOCOL_41, SECURE_CONNECTION and PLUGIN_AUTH. */
const MYSQL_CAPABILITIES = 0x8_8201;

/**
 * Completes a login, although it will be refused: the server blocks a host after `max_connect_errors` aborted
 * handshakes.
 */
async function askMysql(socket: Socket): Promise<Answer> {
  const greeting = await exchange(socket, "");
  if (greeting[4] === MYSQL.error) {
    const code = greeting.readUInt16LE(5);
    return code === MYSQL.hostNotAllowed ? READY : failing(code);
  }
  if (greeting[4] !== MYSQL.greeting) return NO_ANSWER;

  // A packet begins with its length in three bytes, and its sequence number.
  const login = Buffer.concat([Buffer.alloc(36), Buffer.from(`${CLIENT}\0\0mysql_native_password\0`)]);
  login.set([login.length - 4, 0, 0, 1]);
  login.writeUInt32LE(MYSQL_CAPABILITIES, 4);

  const reply = await exchange(socket, login);
  if (reply[4] === MYSQL.authSwitch) await exchange(socket, Buffer.from([0, 0, 0, 3]));
  return READY;
}
