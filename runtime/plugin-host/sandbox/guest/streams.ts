// The files, programs, sockets and HTTP of a guest's `ctx`. The guest chooses the number of each handle, so it can write before the host has answered.

import type { HeaderPairs, HttpRequestOptions } from "../../../../sdk/mod.ts";
import { isRecord } from "../../../kernel/objects.ts";
import { PIECE_BYTES } from "../wire.ts";
import { type Ask, fromBase64, numberIn, toBase64 } from "./answers.ts";
import { checkBytes, RemoteReader, RemoteWriter } from "./remote-stream.ts";

/** Fits one message in base64. */
const UPLOAD_PIECE_BYTES = 512 * 1024;

let lastHandle = 0;

function newHandle(): number {
  lastHandle += 1;
  return lastHandle;
}

function members(answer: unknown): Readonly<Record<string, unknown>> {
  return isRecord(answer) ? answer : {};
}

/** Closes a handle once. It never rejects: at the end of its call the host has closed it anyway. */
function closer(ask: Ask, id: number): () => Promise<void> {
  const ignore = (): void => undefined;
  let closed: Promise<void> | undefined;
  return () => {
    closed ??= ask("stream.close")(id).then(ignore, ignore);
    return closed;
  };
}

export function filesOf(ask: Ask) {
  return {
    readText: ask("fs.readText"),
    async readBytes(path: unknown) {
      const bytes = await ask("fs.readBytes")(path);
      return bytes === undefined ? undefined : fromBase64(bytes);
    },
    list: ask("fs.list"),
    stat: ask("fs.stat"),
    writeText: ask("fs.writeText"),
    async writeBytes(path: unknown, bytes: unknown, options?: unknown) {
      checkBytes(bytes);
      const upload = bytes.length > UPLOAD_PIECE_BYTES ? newHandle() : undefined;
      let at = 0;
      for (; bytes.length - at > UPLOAD_PIECE_BYTES; at += UPLOAD_PIECE_BYTES)
        await ask("fs.upload")(upload, path, toBase64(bytes.subarray(at, at + UPLOAD_PIECE_BYTES)), at === 0);
      await ask("fs.writeBytes")(path, toBase64(bytes.subarray(at)), options, upload);
    },
    remove: ask("fs.remove"),
    makeDirectory: ask("fs.makeDirectory"),
    removeDirectory: ask("fs.removeDirectory"),
    rename: ask("fs.rename"),
    chmod: ask("fs.chmod"),
  };
}

export function programOf(ask: Ask, method: "spawn" | "shell") {
  return async (...args: unknown[]) => {
    const id = newHandle();
    const pid = numberIn(await ask(method)(id, ...args), "pid");
    const stdin = new RemoteWriter(ask, id);
    const [stdout, stderr] = [new RemoteReader(ask, id, "output"), new RemoteReader(ask, id, "errors")];
    let hasExited = false;
    const exited = ask("subprocess.wait")(id, pid);
    const release = async (): Promise<void> => {
      hasExited = true;
      // The host bounds what is left of an ended program's output.
      await Promise.all([stdout, stderr].map((reader) => reader.readAhead(Number.POSITIVE_INFINITY)));
      await closer(ask, id)();
    };
    exited.then(release, () => undefined);
    return {
      pid,
      stdin: {
        write: stdin.write,
        end: () => stdin.end().catch((error: unknown) => (hasExited ? undefined : Promise.reject(error))),
      },
      stdout: { read: stdout.read },
      stderr: { read: stderr.read },
      wait: () => exited,
      kill: async (signal?: unknown) => (hasExited ? undefined : await ask("subprocess.kill")(id, pid, signal)),
    };
  };
}

function connectionOf(ask: Ask, id: number, answer: unknown) {
  const release = closer(ask, id);
  const open = new Set(["input", "output"]);
  const onEnd = (direction: string): void => {
    if (open.delete(direction) && open.size === 0) void release();
  };
  const reader = new RemoteReader(ask, id, "output", () => onEnd("output"));
  const writer = new RemoteWriter(ask, id);
  return {
    ...members(answer),
    read: reader.read,
    write: writer.write,
    async end() {
      if (open.has("input")) await writer.end();
      onEnd("input");
    },
    startTls: (options?: unknown) => writer.inOrder(() => ask("connection.startTls")(id, options)),
    close() {
      open.clear();
      reader.close();
      return release();
    },
  };
}

export function socketsOf(ask: Ask) {
  const connect = (method: string) => async (target: unknown) => {
    const id = newHandle();
    const answer = await ask(method)(id, target);
    return answer === undefined ? undefined : connectionOf(ask, id, answer);
  };
  const listen = async (local: unknown) => {
    const id = newHandle();
    const bound = members(await ask("tcp.listen")(id, local));
    const release = closer(ask, id);
    let isClosed = false;
    return {
      ...bound,
      accept: async () => (isClosed ? undefined : await connect("listener.accept")(id)),
      close() {
        isClosed = true;
        return release();
      },
    };
  };
  return { tcp: { connect: connect("tcp.connect"), listen }, unix: { connect: connect("unix.connect") } };
}

/** Rejects only with an error of the body itself. If the host stops accepting it, the response reports why. */
async function sendBody(writer: RemoteWriter, body: NonNullable<HttpRequestOptions["body"]>): Promise<void> {
  const succeeds = (work: Promise<void>): Promise<boolean> =>
    work.then(
      () => true,
      () => false,
    );
  for await (const chunk of body instanceof Uint8Array ? [body] : body) {
    checkBytes(chunk);
    if (!(await succeeds(writer.write(chunk)))) return;
  }
  await succeeds(writer.end());
}

/** A large byte array is streamed to the host, but still gets a Content-Length. */
function withLength(headers: HeaderPairs, body: HttpRequestOptions["body"]): HeaderPairs {
  if (!(body instanceof Uint8Array) || body.length <= PIECE_BYTES) return headers;
  const isDeclared = headers.some(([name]) => name.toLowerCase() === "content-length");
  return isDeclared ? headers : [...headers, ["Content-Length", `${body.length}`]];
}

export function httpOf(ask: Ask) {
  return {
    async request(url: unknown, { body, signal, headers = [], ...options }: HttpRequestOptions = {}) {
      signal?.throwIfAborted();
      if (typeof body === "string") checkBytes(body);
      const id = newHandle();
      const closeHandle = closer(ask, id);
      /** A local abort reason takes priority over the host's resulting error. */
      let failure: { readonly reason: unknown } | undefined;
      const release = (): Promise<void> => {
        signal?.removeEventListener("abort", onAbort);
        return closeHandle();
      };
      const abort = (reason: unknown): void => {
        failure ??= { reason };
        void release();
      };
      const onAbort = (): void => abort(signal?.reason);
      const fail = (error: unknown): never => {
        void release();
        throw failure === undefined ? error : failure.reason;
      };
      signal?.addEventListener("abort", onAbort);
      const inline = body instanceof Uint8Array && body.length <= PIECE_BYTES ? toBase64(body) : undefined;
      const isStreamed = body !== undefined && inline === undefined;
      const answer = ask("http.request")(
        id,
        url,
        { ...options, headers: withLength(headers, body) },
        isStreamed || inline,
      );
      if (isStreamed) sendBody(new RemoteWriter(ask, id), body).catch(abort);
      const head = members(await answer.catch(fail));
      if (failure !== undefined) throw failure.reason;
      const reader = new RemoteReader(ask, id, "output", () => void release());
      void reader.readAhead(PIECE_BYTES);
      let isClosed = false;
      return {
        ...head,
        async read() {
          signal?.throwIfAborted();
          return await reader.read().catch((error: unknown) => (isClosed ? undefined : fail(error)));
        },
        close() {
          isClosed = true;
          reader.close();
          return release();
        },
      };
    },
  };
}
