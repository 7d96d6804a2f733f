// Minimal Redis client (RESP 2).

import {
  AgentError,
  type BaseContext,
  backoff,
  isAgentError,
  type Connection as Socket,
  type TcpClient,
  type TcpPeer,
} from "systole/sdk";

export type Command = readonly string[];

/** `text`: the elements of an array are joined by line breaks. */
export interface Reply {
  readonly isError: boolean;
  readonly text: string;
}

/**
 * Why the server does not serve the agent. `login`: it rejects the login or its permissions. `refused`: any other
 * refusal. `script`: a script is running. `slow`: it has answered, but not everything in time. `silent`: it has not
 * answered at all.
 */
export type Unavailability = "login" | "refused" | "script" | "slow" | "silent";

/** The server listens, but does not serve this connection. */
export class Unavailable extends AgentError {
  readonly kind: Unavailability;

  constructor(kind: Unavailability, reason: string) {
    super("generic", reason);
    this.kind = kind;
  }
}

/** By error code. A server that is out of connections sends the general code ERR. */
const REFUSALS = new Map<string, Unavailability>([
  ["NOAUTH", "login"],
  ["WRONGPASS", "login"],
  ["NOPERM", "login"],
  ["BUSY", "script"],
]);

export interface Session {
  readonly peer: TcpPeer;
  readonly aclUser: string | undefined;
  readonly password: string | undefined;
  /** The time that is left for all commands together. Undefined: until the call's deadline. */
  readonly timeLeftMs: (() => number) | undefined;
}

export interface Connection {
  /** Rejects with Unavailable if Redis refuses the command. */
  call(...command: Command): Promise<string>;
  /** For a command that may be renamed, or unknown to this version. */
  attempt(...command: Command): Promise<Reply>;
  /** Sends the commands in one packet, so that Redis serves no other client between them. */
  pipeline(...commands: readonly Command[]): Promise<readonly Reply[]>;
}

function encode(command: Command): string {
  const args = command.map((word) => `$${new TextEncoder().encode(word).length}\r\n${word}\r\n`);
  return `*${command.length}\r\n${args.join("")}`;
}

/** Decodes `count` replies from `start`; undefined while they are incomplete. Each character of `input` is one byte. */
function decode(input: string, start: number, count: number): { replies: Reply[]; end: number } | undefined {
  const replies: Reply[] = [];
  let end = start;
  while (replies.length < count) {
    const lineEnd = input.indexOf("\r\n", end);
    if (lineEnd < 0) return undefined;
    const type = input[end];
    let text = input.slice(end + 1, lineEnd);
    end = lineEnd + 2;
    if (type === "*") {
      const elements = decode(input, end, Number(text));
      if (elements === undefined) return undefined;
      text = elements.replies.map((element) => element.text).join("\n");
      end = elements.end;
    } else if (type === "$") {
      const length = Number(text);
      text = length < 0 ? "" : input.slice(end, end + length);
      end += length < 0 ? 0 : length + 2;
      if (end > input.length) return undefined;
    }
    replies.push({ isError: type === "-", text });
  }
  return { replies, end };
}

async function exchange(socket: Socket, commands: readonly Command[]): Promise<readonly Reply[]> {
  await socket.write(new TextEncoder().encode(commands.map(encode).join("")));
  for (let input = ""; ; ) {
    const bytes = await socket.read();
    if (bytes === undefined)
      throw new Unavailable("refused", `Redis closed the connection instead of answering ${commands[0]?.[0]}.`);
    for (const byte of bytes) input += String.fromCharCode(byte);
    const decoded = decode(input, 0, commands.length);
    if (decoded !== undefined) return decoded.replies;
  }
}

/** The first word of an error reply, such as NOAUTH. */
export function errorCode({ isError, text }: Reply): string {
  return isError ? (text.split(" ")[0] ?? "") : "";
}

/** Throws the first error among the replies. */
export function expectSuccess(name: string, replies: readonly Reply[]): void {
  const error = replies.find(({ isError }) => isError);
  if (error === undefined) return;
  const kind = REFUSALS.get(errorCode(error)) ?? "refused";
  throw new Unavailable(kind, `Redis refuses ${name}: ${error.text.replace(/\.?\s*$/, ".")}`);
}

export function isNotListening(error: unknown): boolean {
  return isAgentError(error) && error.systemCode === "ECONNREFUSED";
}

/** A server that is out of connections may reset a new one before its error is read, and with TLS it sends none. */
function rethrowAsUnavailable(error: unknown): never {
  if (!isAgentError(error) || error.systemCode === undefined || isNotListening(error)) throw error;
  throw new Unavailable("refused", `Redis does not accept the agent's connection: ${error.message}`);
}

function connectionOver(pipeline: Connection["pipeline"]): Connection {
  const attempt: Connection["attempt"] = async (...command) =>
    (await pipeline(command))[0] ?? { isError: true, text: "" };
  return {
    pipeline,
    attempt,
    async call(...command) {
      const reply = await attempt(...command);
      expectSuccess(command[0] ?? "", [reply]);
      return reply.text;
    },
  };
}

type Deps = Pick<BaseContext<unknown>, "sleep"> & { readonly tcp: TcpClient };

/** A sleep cannot be cancelled, so the first ones are short. */
const WAIT_BACKOFF = backoff(20);

/** Resolves with undefined if the time is up first. */
async function within<Value>(
  { sleep }: Deps,
  timeLeftMs: () => number,
  step: Promise<Value>,
): Promise<Value | undefined> {
  for (let waitedMs = 0; ; waitedMs += WAIT_BACKOFF(waitedMs)) {
    const delayMs = Math.max(1, Math.ceil(Math.min(WAIT_BACKOFF(waitedMs), timeLeftMs())));
    const value = await Promise.race([step, sleep(delayMs).then(() => undefined)]);
    if (value !== undefined || timeLeftMs() <= 0) return value;
  }
}

export async function withConnection<Result>(
  deps: Deps,
  { peer, aclUser, password, timeLeftMs }: Session,
  work: (redis: Connection) => Promise<Result>,
): Promise<Result> {
  let hasAnswered = false;
  const inTime = async <Value>(step: Promise<Value>): Promise<Value> => {
    const checked = step.catch(rethrowAsUnavailable);
    const value = await (timeLeftMs === undefined ? checked : within(deps, timeLeftMs, checked));
    if (value !== undefined) return value;
    if (hasAnswered) throw new Unavailable("slow", "Redis answers too slowly to be checked within the timeout.");
    throw new Unavailable("silent", "Redis did not answer within the timeout.");
  };

  let socket: Socket | undefined;
  try {
    const opened = await inTime(deps.tcp.connect(peer));
    socket = opened;
    const redis = connectionOver(async (...commands) => {
      const replies = await inTime(exchange(opened, commands));
      hasAnswered = true;
      return replies;
    });

    if (aclUser !== undefined) await redis.call("AUTH", aclUser, password ?? "");
    else if (password !== undefined) await redis.call("AUTH", password);
    return await work(redis);
  } finally {
    await socket?.close();
  }
}
