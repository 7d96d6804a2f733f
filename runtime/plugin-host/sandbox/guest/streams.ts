// The files, programs, sockets and HTTP of `ctx` inside a plugin's process (the guest). The node (the host) holds each
// stream under a handle. The guest chooses the number of that handle, so it can write before the host has answered.

import type { HeaderPairs, HttpRequestOptions } from "../../../../sdk/mod.ts";
import { isRecord } from "../../../kernel/objects.ts";
import { PIECE_BYTES } from "../wire.ts";
import { checkBytes, RemoteReader, RemoteWriter } from "./remote-stream.ts";
import { type BindMethod, fromBase64, numberIn, toBase64 } from "./requests.ts";

/** The most bytes of a file that are sent at once. In Base64, they still fit into one message. */
const UPLOAD_PIECE_BYTES = 512 * 1024;

let lastHandle = 0;

function newHandle(): number {
  lastHandle += 1;
  return lastHandle;
}

function members(response: unknown): Readonly<Record<string, unknown>> {
  return isRecord(response) ? response : {};
}

/** Closes a handle once. It never rejects: at the end of its call the host has closed it anyway. */
function closer(callHost: BindMethod, id: number): () => Promise<void> {
  const ignore = (): void => undefined;
  let closed: Promise<void> | undefined;
  return () => {
    closed ??= callHost("stream.close")(id).then(ignore, ignore);
    return closed;
  };
}

export function filesOf(callHost: BindMethod) {
  return {
    readText: callHost("fs.readText"),
    async readBytes(...args: unknown[]) {
      const bytes = await callHost("fs.readBytes")(...args);
      return bytes === undefined ? undefined : fromBase64(bytes);
    },
    list: callHost("fs.list"),
    stat: callHost("fs.stat"),
    writeText: callHost("fs.writeText"),
    async writeBytes(path: unknown, bytes: unknown, options?: unknown) {
      checkBytes(bytes);
      const upload = bytes.length > UPLOAD_PIECE_BYTES ? newHandle() : undefined;
      let at = 0;
      for (; bytes.length - at > UPLOAD_PIECE_BYTES; at += UPLOAD_PIECE_BYTES)
        await callHost("fs.upload")(upload, path, toBase64(bytes.subarray(at, at + UPLOAD_PIECE_BYTES)), at === 0);
      await callHost("fs.writeBytes")(path, toBase64(bytes.subarray(at)), options, upload);
    },
    remove: callHost("fs.remove"),
    makeDirectory: callHost("fs.makeDirectory"),
    removeDirectory: callHost("fs.removeDirectory"),
    rename: callHost("fs.rename"),
    chmod: callHost("fs.chmod"),
    chown: callHost("fs.chown"),
    removeExisting: callHost("fs.removeExisting"),
    status: callHost("fs.status"),
    freeBytes: callHost("fs.freeBytes"),
    canAccess: callHost("fs.canAccess"),
    realPath: callHost("fs.realPath"),
    listNames: callHost("fs.listNames"),
    treeSize: callHost("fs.treeSize"),
    async readRange(...args: unknown[]) {
      const bytes = await callHost("fs.readRange")(...args);
      return bytes === undefined ? undefined : fromBase64(bytes);
    },
    flush: callHost("fs.flush"),
    probeWrites: callHost("fs.probeWrites"),
    createFile: callHost("fs.createFile"),
    overwrite: callHost("fs.overwrite"),
    createDirectory: callHost("fs.createDirectory"),
    changeMode: callHost("fs.changeMode"),
    unlink: callHost("fs.unlink"),
    removeEmptyDirectory: callHost("fs.removeEmptyDirectory"),
    removeTree: callHost("fs.removeTree"),
    move: callHost("fs.move"),
    hardLink: callHost("fs.hardLink"),
    symbolicLink: callHost("fs.symbolicLink"),
    copyFile: callHost("fs.copyFile"),
    copyTree: callHost("fs.copyTree"),
  };
}

export function programOf(callHost: BindMethod, method: "spawn" | "shell") {
  return async (...args: unknown[]) => {
    const id = newHandle();
    const pid = numberIn(await callHost(method)(id, ...args), "pid");
    const stdin = new RemoteWriter(callHost, id);
    const stdout = new RemoteReader(callHost, id, "output");
    const stderr = new RemoteReader(callHost, id, "errors");

    let hasExited = false;
    const exited = callHost("subprocess.wait")(id, pid);
    const release = async (): Promise<void> => {
      hasExited = true;
      // Fetches the remaining output, so that the host can free the handle. The host limits how much that can be.
      await Promise.all([stdout, stderr].map((reader) => reader.readAhead(Number.POSITIVE_INFINITY)));
      await closer(callHost, id)();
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
      kill: async (signal?: unknown) => (hasExited ? undefined : await callHost("subprocess.kill")(id, pid, signal)),
    };
  };
}

function connectionOf(callHost: BindMethod, id: number, response: unknown) {
  const release = closer(callHost, id);
  const open = new Set(["input", "output"]);
  const onEnd = (direction: string): void => {
    if (open.delete(direction) && open.size === 0) void release();
  };
  const reader = new RemoteReader(callHost, id, "output", () => onEnd("output"));
  const writer = new RemoteWriter(callHost, id);
  return {
    ...members(response),
    read: reader.read,
    write: writer.write,
    async end() {
      if (open.has("input")) await writer.end();
      onEnd("input");
    },
    startTls: (options?: unknown) => writer.inOrder(() => callHost("connection.startTls")(id, options)),
    close() {
      open.clear();
      reader.close();
      return release();
    },
  };
}

export function socketsOf(callHost: BindMethod) {
  const connect = (method: string) => async (target: unknown) => {
    const id = newHandle();
    const response = await callHost(method)(id, target);
    return response === undefined ? undefined : connectionOf(callHost, id, response);
  };
  const listen = async (local: unknown) => {
    const id = newHandle();
    const bound = members(await callHost("tcp.listen")(id, local));
    const release = closer(callHost, id);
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

export function httpOf(callHost: BindMethod) {
  return {
    async request(url: unknown, { body, signal, headers = [], ...options }: HttpRequestOptions = {}) {
      signal?.throwIfAborted();
      if (typeof body === "string") checkBytes(body);

      const id = newHandle();
      const closeHandle = closer(callHost, id);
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
      const response = callHost("http.request")(
        id,
        url,
        { ...options, headers: withLength(headers, body) },
        isStreamed || inline,
      );
      if (isStreamed) sendBody(new RemoteWriter(callHost, id), body).catch(abort);

      const head = members(await response.catch(fail));
      if (failure !== undefined) throw failure.reason;

      const reader = new RemoteReader(callHost, id, "output", () => void release());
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
