// Distortions: changes to the replies that an agent gets from programs and connections, such as an added warning or a
// refused connection. They are made between the plugin host and the sandbox; the programs and the service are real.

import { setTimeout as sleep } from "node:timers/promises";
import { AgentError, type ByteReader, type Subprocess } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import type { HostContext } from "../../plugin-host/sandboxing.ts";
import type { Interposer } from "./hosted-agent.ts";

const WARNING = "WARNING: this option is deprecated and will be removed in a future release\n";
const SERVER_ERROR = { status: 500, statusText: "Internal Server Error" };
/** The pause between two pieces of a reply. It keeps a buffer in the sandbox from joining them again. */
const PIECE_PAUSE_MS = 3;

/** `onChange` is called for each reply that is changed. */
export type Distortion = (onChange: () => void) => Interposer;

type Io = ReturnType<HostContext["io"]>;
type Capability<Args extends unknown[], Result> = (...args: Args) => Promise<Result>;

function changing<Args extends unknown[], Result>(
  capability: Capability<Args, Result>,
  change: (result: Result) => Result,
): Capability<Args, Result> {
  return async (...args) => change(await capability(...args));
}

function withIo(context: HostContext, change: (io: Io) => Partial<Io>): HostContext {
  return { ...context, io: () => ({ ...context.io(), ...change(context.io()) }) };
}

/** Delivers each chunk as its first byte, two halves, and its last byte. */
function inPieces(reader: ByteReader, onChange: () => void): ByteReader {
  const queue: Uint8Array[] = [];
  return {
    async read() {
      if (queue.length > 0) return await sleep(PIECE_PAUSE_MS, queue.shift());
      const chunk = await reader.read();
      if (chunk === undefined || chunk.length < 2) return chunk;

      onChange();
      const cuts = [...new Set([0, 1, chunk.length >> 1, chunk.length - 1])];
      queue.push(...cuts.map((start, at) => chunk.subarray(start, cuts[at + 1])));
      return queue.shift();
    },
  };
}

export const pieces: Distortion = (onChange) => (context) => {
  const split = <Stream extends ByteReader>(stream: Stream): Stream => ({ ...stream, ...inPieces(stream, onChange) });
  const splitOutput = (child: Subprocess) => ({ ...child, stdout: split(child.stdout) });

  return withIo(context, ({ spawn, shell, http, tcp, unix }) => ({
    spawn: changing(spawn, splitOutput),
    shell: changing(shell, splitOutput),
    http: { ...http, request: changing(http.request, split) },
    tcp: { ...tcp, connect: changing(tcp.connect, split) },
    unix: { ...unix, connect: changing(unix.connect, split) },
  }));
};

export const warnings: Distortion = (onChange) => (context) => {
  const warn = (child: Subprocess): Subprocess => {
    onChange();
    const first = [Buffer.from(WARNING)];
    return { ...child, stderr: { read: async () => first.shift() ?? (await child.stderr.read()) } };
  };
  const run =
    context.run &&
    changing(context.run, (result) => {
      onChange();
      return { ...result, stderr: WARNING + result.stderr };
    });

  return withIo({ ...context, ...given({ run }) }, ({ spawn, shell }) => ({
    spawn: changing(spawn, warn),
    shell: changing(shell, warn),
  }));
};

export const httpErrors: Distortion = (onChange) => (context) => {
  const fail = <Response extends { readonly status: number }>(response: Response): Response => {
    onChange();
    return { ...response, ...SERVER_ERROR };
  };
  const fetch = context.fetch && changing(context.fetch, fail);

  return withIo({ ...context, ...given({ fetch }) }, ({ http }) => ({
    http: { ...http, request: changing(http.request, fail) },
  }));
};

function rejecting(onChange: () => void, message: string, systemCode: string): () => Promise<never> {
  return async () => {
    onChange();
    throw new AgentError("generic", message, { systemCode });
  };
}

export const failingPrograms: Distortion = (onChange) => (context) => {
  const fail = rejecting(onChange, "The program could not be started: out of memory.", "ENOMEM");
  return withIo({ ...context, ...given({ run: context.run && fail }) }, () => ({ spawn: fail, shell: fail }));
};

export const refusedConnections: Distortion = (onChange) => (context) => {
  const refuse = rejecting(onChange, "The connection was refused (ECONNREFUSED).", "ECONNREFUSED");
  return withIo({ ...context, ...given({ fetch: context.fetch && refuse }) }, ({ http, tcp, unix }) => ({
    http: { ...http, request: refuse },
    tcp: { ...tcp, connect: refuse },
    unix: { ...unix, connect: refuse },
  }));
};
