// Minimal Redis client (RESP 2).

import { AgentError, type Tcp, type TcpPeer, type TcpSocket } from "systole/sdk";

export type Command = readonly string[];

/** `text`: the elements of an array are joined by line breaks. */
export interface Reply {
  readonly isError: boolean;
  readonly text: string;
}

export interface Connection {
  /** Rejects with AgentError if Redis refuses the command. */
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

async function exchange(socket: TcpSocket, commands: readonly Command[]): Promise<readonly Reply[]> {
  await socket.write(new TextEncoder().encode(commands.map(encode).join("")));
  const decoder = new TextDecoder("latin1");
  for (let input = ""; ; ) {
    const bytes = await socket.read();
    if (bytes === undefined)
      throw new AgentError("generic", `Redis closed the connection instead of answering ${commands[0]?.[0]}.`);
    input += decoder.decode(bytes);
    const decoded = decode(input, 0, commands.length);
    if (decoded !== undefined) return decoded.replies;
  }
}

/** Throws the first error among the replies. */
export function expectSuccess(name: string, replies: readonly Reply[]): void {
  const error = replies.find(({ isError }) => isError);
  if (error !== undefined) throw new AgentError("generic", `Redis refuses ${name}: ${error.text}`);
}

export async function withConnection<Result>(
  tcp: Tcp,
  peer: TcpPeer,
  password: string | undefined,
  work: (redis: Connection) => Promise<Result>,
): Promise<Result> {
  const socket = await tcp.connect(peer);
  const redis: Connection = {
    pipeline: (...commands) => exchange(socket, commands),
    attempt: async (...command) => (await exchange(socket, [command]))[0] ?? { isError: true, text: "" },
    async call(...command) {
      const reply = await redis.attempt(...command);
      expectSuccess(command[0] ?? "", [reply]);
      return reply.text;
    },
  };
  try {
    if (password !== undefined) await redis.call("AUTH", password);
    return await work(redis);
  } finally {
    await socket.close();
  }
}
