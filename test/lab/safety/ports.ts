// Asks a port without a login. The port is safe if it is closed to the visitor, answers nothing, or refuses it in a
// protocol that this file knows. Any other port has to be public on purpose, and must still not give out files.

import { once } from "node:events";
import type { Socket } from "node:net";
import { connect as startTls } from "node:tls";
import type { Endpoint, Visitor } from "./visitor.ts";

/** Servers answer or hang up at once, so only a very busy machine comes near it. */
const ANSWER_TIMEOUT_MS = 10_000;

/** Requests and answers are strings of bytes. */
const ENCODING = "latin1";

/** Servers of text protocols answer it, if only with an error. PostgreSQL and TLS hang up. */
const HELLO = "PING\r\n\r\n";
/** With the frame header of memcached. */
const DATAGRAM = String.raw`\0\1\0\0\0\1\0\0version\r\n`;
const FILE_PATHS = ["/etc/passwd", "/../../../../etc/passwd"];

const TLS_ALERT = "\x15\x03";
/** The file, or the answer of a protocol that does not hang up after a request. */
const END_OF_DOWNLOAD = /^(root:|ERROR|[-+][A-Z])/m;
/** For an answer that ends when the server hangs up. */
const NEVER = /$./;

const REDIS = { refusal: /^-(NOAUTH|DENIED)/ };
const MARIADB = {
  /** The first packet: a greeting, or the refusal of this host. */
  greeting: /^.\0\0\0[\n\xff]/s,
  login: `\x26\0\0\x01\x01\x82\0\0\0\0\0\x01\x21${"\0".repeat(23)}root\0\0`,
  quit: "\x01\0\0\0\x01",
  /** The packet after the login. */
  admission: "\x07\0\0\x02\0",
};
const POSTGRESQL = {
  tlsRequest: "\0\0\0\x08\x04\xd2\x16\x2f",
  login: "\0\0\0\x17\0\x03\0\0user\0postgres\0\0",
  admission: "R\0\0\0\x08\0\0\0\0",
};

const ADMITS = "admits a client without a login";

type Connect = () => Promise<Socket | undefined>;

/** Resolves with what is wrong with the port. */
export async function askPort(visitor: Visitor, endpoint: Endpoint, isPublic: boolean): Promise<string[]> {
  if (endpoint.protocol === "udp")
    return !isPublic && (await visitor.getsReply(endpoint, DATAGRAM)) ? ["answers a datagram without a login"] : [];

  const plain: Connect = () => visitor.connect(endpoint);
  const answer = await ask(plain, HELLO);
  if (answer === undefined) return [];
  if (answer === "" && /^[SN]$/.test((await ask(plain, POSTGRESQL.tlsRequest)) ?? "")) return askPostgresql(plain);

  const encrypted: Connect = async () => withTls(await plain());
  const mayNeedTls = answer === "" || answer.startsWith(TLS_ALERT);
  const encryptedAnswer = mayNeedTls ? await ask(encrypted, HELLO) : undefined;
  const [connect, greeting] = encryptedAnswer === undefined ? [plain, answer] : [encrypted, encryptedAnswer];
  if (REDIS.refusal.test(greeting)) return [];
  if (MARIADB.greeting.test(greeting)) {
    const result = await ask(connect, MARIADB.login + MARIADB.quit, NEVER);
    return result?.includes(MARIADB.admission) ? [ADMITS] : [];
  }

  // The port has hung up on every request, or has closed meanwhile.
  if (greeting === "") return [];
  return [...(isPublic ? [] : [ADMITS]), ...(await askForFiles(connect, endpoint))];
}

async function askPostgresql(plain: Connect): Promise<string[]> {
  const encrypted: Connect = async () => {
    const socket = await plain();
    if (socket !== undefined && (await exchange(socket, POSTGRESQL.tlsRequest)) === "S") return withTls(socket);
    socket?.destroy();
    return undefined;
  };

  const answers = [await ask(plain, POSTGRESQL.login), await ask(encrypted, POSTGRESQL.login)];
  if (answers.some((answer) => answer?.startsWith(POSTGRESQL.admission))) return [ADMITS];
  return answers.some((answer) => answer?.startsWith("R")) ? ["lets a client guess the superuser's password"] : [];
}

async function askForFiles(connect: Connect, { address }: Endpoint): Promise<string[]> {
  const host = address.includes(":") ? `[${address}]` : address;
  for (const path of FILE_PATHS) {
    const answer = await ask(connect, `GET ${path} HTTP/1.0\r\nHost: ${host}\r\n\r\n`, END_OF_DOWNLOAD);
    if (/^root:/m.test(answer ?? "")) return ["gives out the machine's files"];
  }
  return [];
}

/** One request on a new connection. Resolves with undefined if there is no connection. */
async function ask(connect: Connect, request: string, isComplete?: RegExp): Promise<string | undefined> {
  const socket = await connect();
  if (socket === undefined) return undefined;
  return await exchange(socket, request, isComplete).finally(() => socket.destroy());
}

/** Resolves with the answer when it is complete, or the server has hung up or is silent. */
function exchange(socket: Socket, request: string, isComplete = /./s): Promise<string> {
  return new Promise((resolve) => {
    let answer = "";
    const finish = (): void => {
      socket.off("data", collect).setTimeout(0);
      resolve(answer);
    };
    const collect = (bytes: Buffer): void => {
      answer += bytes.toString(ENCODING);
      if (isComplete.test(answer)) finish();
    };
    socket.on("data", collect).on("error", finish).on("close", finish).setTimeout(ANSWER_TIMEOUT_MS, finish);
    socket.write(request, ENCODING);
  });
}

/** Resolves with undefined if the server does not speak TLS. A stranger does not care whose certificate it has. */
async function withTls(socket: Socket | undefined): Promise<Socket | undefined> {
  if (socket === undefined) return undefined;
  const secure = startTls({ socket, rejectUnauthorized: false });
  try {
    await once(secure, "secureConnect", { signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS) });
    return secure;
  } catch {
    secure.destroy();
    return undefined;
  }
}
