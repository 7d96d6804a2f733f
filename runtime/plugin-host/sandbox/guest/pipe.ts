// The end of the pipe to the node (the host) inside a plugin's process, in Deno and Node.js. It takes over standard
// input and output, so that nothing else writes to the host. The host does not rely on that.

import { hostStreams } from "./full-trust.ts";

export interface Pipe {
  /** "deno 2.9.6" or "node 20.20.0". */
  readonly runtime: string;
  /** Flushes batched lines and this one. Blocks while the host does not read. */
  write(line: string): void;
  /** Batches the line with others of this turn, so that the host wakes once. */
  writeSoon(line: string): void;
  /** Resolves at the end of the input. */
  read(onLine: (line: string) => void): Promise<void>;
  exit(): never;
}

interface DenoNamespace {
  readonly version: { readonly deno: string };
  readonly stdin: { read(buffer: Uint8Array): Promise<number | null> };
  readonly stdout: { writeSync(bytes: Uint8Array): number };
  exit(code: number): never;
}

declare const Deno: DenoNamespace | undefined;

const CHUNK_BYTES = 64 * 1024;

/** Microtask turns for which a line waits, so that calls that arrived together are answered together. */
const TURNS_TO_WAIT = 6;
/** A batch of this size is flushed at once. */
const COLLECTED_CHARACTERS = 64 * 1024;

function batchWriter(write: (text: string) => void): Pick<Pipe, "write" | "writeSoon"> {
  let collected = "";
  const flush = (): void => {
    const text = collected;
    collected = "";
    if (text !== "") write(text);
  };
  const after = async (): Promise<void> => {
    for (let turn = 0; turn < TURNS_TO_WAIT; turn += 1) await undefined;
    flush();
  };
  return {
    write(line) {
      collected += `${line}\n`;
      flush();
    },
    writeSoon(line) {
      if (collected === "") void after();
      collected += `${line}\n`;
      if (collected.length > COLLECTED_CHARACTERS) flush();
    },
  };
}

function lineSplitter(onLine: (line: string) => void): (bytes: Uint8Array) => void {
  const decoder = new TextDecoder();
  let pieces: string[] = [];
  return (bytes) => {
    const lines = decoder.decode(bytes, { stream: true }).split("\n");
    const last = lines.pop() ?? "";
    for (const line of lines) {
      const whole = pieces.length === 0 ? line : pieces.join("") + line;
      pieces = [];
      onLine(whole);
    }
    if (last !== "") pieces.push(last);
  };
}

function denoPipe(deno: DenoNamespace): Pipe {
  const { stdin, stdout } = deno;
  const read = stdin.read.bind(stdin);
  const write = stdout.writeSync.bind(stdout);
  const exit = deno.exit.bind(deno);
  const encoder = new TextEncoder();
  return {
    runtime: `deno ${deno.version.deno}`,
    ...batchWriter((text) => {
      let bytes = encoder.encode(text);
      while (bytes.length > 0) bytes = bytes.subarray(write(bytes));
    }),
    async read(onLine) {
      const cut = lineSplitter(onLine);
      const buffer = new Uint8Array(CHUNK_BYTES);
      for (;;) {
        const size = await read(buffer);
        if (size === null) return;
        cut(buffer.subarray(0, size));
      }
    },
    exit: () => exit(0),
  };
}

function nodePipe(): Pipe {
  const { stdin, stdout } = hostStreams();
  const { versions } = process;
  const write = stdout.write.bind(stdout);
  const exit = process.exit.bind(process);
  return {
    runtime: `node ${versions.node}`,
    ...batchWriter((text) => void write(text)),
    async read(onLine) {
      const cut = lineSplitter(onLine);
      for await (const chunk of stdin) if (chunk instanceof Uint8Array) cut(chunk);
    },
    exit: () => exit(0),
  };
}

/** Opens the pipe to the host. Call it once, before any plugin code runs. */
export function openPipe(): Pipe {
  return typeof Deno === "undefined" ? nodePipe() : denoPipe(Deno);
}
