// The node's side of the functions of `ctx` for files and streams, which a plugin's process (the guest) requests. `id`
// is the guest's number for a stream (handles.ts). Bytes travel in Base64, and the trace that plugin authors see shows
// only their count.

import * as Type from "typebox";
import { AgentError } from "../../../sdk/errors.ts";
import { RECORD_TYPES } from "../../../sdk/grants/names.ts";
import type { Connection, Listener, Subprocess } from "../../../sdk/mod.ts";
import { isRecord } from "../../kernel/objects.ts";
import { closed } from "../../model/values/schema.ts";
import { FILE_LIMIT_BYTES, tooLarge } from "../capabilities/files/files.ts";
import { type Handle, Handles } from "./handles.ts";
import { env, fromBase64, type HostMethod, method, type Trace, tlsOptions, toBase64 } from "./host-method.ts";
import { RequestBody } from "./request-body.ts";

const { Array: List, Boolean: Flag, Integer, Object: Form, Optional, String: Text } = Type;
const id = Integer({ minimum: 1 });
const path = Text();
const tls = Optional(tlsOptions);
const programOptions = {
  env,
  inheritEnv: Optional(Flag()),
  directory: Optional(Text()),
  user: Optional(Text()),
  awaitedOutput: Optional(List(Type.Enum(["stdout", "stderr"]), { maxItems: 2 })),
};
const shellOptions = closed({ ...programOptions, posix: Optional(Flag()) });
const spawnOptions = closed({ ...programOptions, pipeline: Optional(List(List(Text()), { maxItems: 64 })) });
const timeoutMs = Optional(Integer({ minimum: 1, maximum: 2_147_483_647 }));
const route = { localAddress: Optional(Text({ maxLength: 255 })), family: Optional(Type.Enum([4, 6])) };
const peer = closed({
  host: Text({ maxLength: 255 }),
  port: Integer({ minimum: 1, maximum: 65_535 }),
  tls,
  timeoutMs,
  ...route,
});
const local = closed({ address: Text({ maxLength: 255 }), port: Integer({ minimum: 0, maximum: 65_535 }) });
const writeOptions = Optional(
  closed({
    mode: Optional(Integer()),
    append: Optional(Flag()),
    exclusive: Optional(Flag()),
    preserve: Optional(Flag()),
    flush: Optional(Flag()),
    series: Optional(Text({ maxLength: 64 })),
  }),
);
const headers = Optional(List(Type.Tuple([Text(), Text()])));
const httpOptions = closed({ method: Optional(Text()), headers, tls, socketPath: Optional(Text()), ...route });
/** A user or group: a name, or an id other than 2^32 - 1, which chown(2) takes as "no change". */
const account = Optional(Type.Union([Text({ maxLength: 255 }), Integer({ minimum: 0, maximum: 2 ** 32 - 2 })]));

function size(base64: unknown): string | undefined {
  return typeof base64 === "string" ? `${Buffer.byteLength(base64, "base64")} bytes` : undefined;
}

/** Omits a result's `details` from the trace, to keep its lines short. */
const WITHOUT_DETAILS: Trace = {
  result(result) {
    if (!isRecord(result)) return result;
    const { details: _, ...rest } = result;
    return rest;
  },
};

/** Omits the first argument from the trace. It is a handle, which the plugin's author did not write. */
const OPENS: Trace = { args: (args) => args.slice(1) };

function subprocessHandle(subprocess: Subprocess): Handle {
  return { subprocess, input: subprocess.stdin, output: subprocess.stdout, errors: subprocess.stderr };
}

async function openConnection(
  handles: Handles,
  at: number,
  open: () => Promise<Connection | undefined>,
): Promise<unknown> {
  const opened = await handles.open(at, open, (connection) => ({
    connection,
    input: connection,
    output: connection,
    close: connection.close,
  }));
  return opened && { local: opened.local, remote: opened.remote, tls: opened.tls };
}

const FILE_METHODS: readonly HostMethod[] = [
  method("fs.readText", Form({ path }), ({ io }, { path }) => io().fs.readText(path)),
  method(
    "fs.readBytes",
    Form({ path }),
    async ({ io }, { path }) => {
      const bytes = await io().fs.readBytes(path);
      return bytes && toBase64(bytes);
    },
    { result: size },
  ),
  method("fs.list", Form({ path }), ({ io }, { path }) => io().fs.list(path)),
  method(
    "fs.stat",
    Form({ path, options: Optional(closed({ followLinks: Optional(Flag()) })) }),
    ({ io }, { path, options }) => io().fs.stat(path, options),
    WITHOUT_DETAILS,
  ),
  method("fs.writeText", Form({ path, text: Text(), options: writeOptions }), ({ io }, { path, text, options }) =>
    io().fs.writeText(path, text, options),
  ),
  method(
    "fs.upload",
    Form({ id, path, bytes: Text(), isFirst: Flag() }),
    async ({ signal }, { id, path, bytes, isFirst }) => {
      const handles = Handles.of(signal);
      if (isFirst) handles.add(id, { upload: [] });
      const pieces = handles.get(id, "upload");
      const whole = Buffer.concat([...pieces.splice(0), fromBase64(bytes)]);
      if (whole.length <= FILE_LIMIT_BYTES) return void pieces.push(whole);
      await handles.close(id);
      throw tooLarge(path);
    },
    "hidden",
  ),
  method(
    "fs.writeBytes",
    Form({ path, bytes: Text(), options: writeOptions, upload: Optional(id) }),
    async ({ io, signal }, { path, bytes, options, upload }) => {
      const before = upload === undefined ? [] : Handles.of(signal).get(upload, "upload");
      try {
        await io().fs.writeBytes(path, Buffer.concat([...before, fromBase64(bytes)]), options);
      } finally {
        if (upload !== undefined) await Handles.of(signal).close(upload);
      }
    },
    { args: ([path, bytes, options, upload]) => [path, upload ? "many bytes" : size(bytes), options] },
  ),
  method("fs.remove", Form({ path }), ({ io }, { path }) => io().fs.remove(path)),
  method(
    "fs.makeDirectory",
    Form({ path, options: Optional(closed({ mode: Optional(Integer()), recursive: Optional(Flag()) })) }),
    ({ io }, { path, options }) => io().fs.makeDirectory(path, options),
  ),
  method("fs.removeDirectory", Form({ path }), ({ io }, { path }) => io().fs.removeDirectory(path)),
  method("fs.rename", Form({ from: path, to: path }), ({ io }, { from, to }) => io().fs.rename(from, to)),
  method("fs.chmod", Form({ path, mode: Integer() }), ({ io }, { path, mode }) => io().fs.chmod(path, mode)),
  method("fs.chown", Form({ path, owner: closed({ user: account, group: account }) }), ({ io }, { path, owner }) =>
    io().fs.chown(path, owner),
  ),
  method("fs.removeExisting", Form({ path, type: Type.Enum(["file", "directory"]) }), ({ io }, { path, type }) =>
    io().fs.removeExisting(path, type),
  ),
];

const caller = { user: Optional(Text({ maxLength: 255 })), timeoutMs };
const callOptions = Optional(closed(caller));

const SYSTEM_CALL_METHODS: readonly HostMethod[] = [
  method(
    "fs.status",
    Form({ path, options: Optional(closed({ ...caller, followLinks: Optional(Flag()), cached: Optional(Flag()) })) }),
    ({ io }, { path, options }) => io().fs.status(path, options),
  ),
  ...(["freeBytes", "realPath", "listNames", "treeSize", "flush"] as const).map((name) =>
    method(
      `fs.${name}`,
      Form({ path, options: callOptions }),
      async ({ io }, { path, options }) => await io().fs[name](path, options),
    ),
  ),
  method(
    "fs.canAccess",
    Form({ path, access: Type.Enum(["read", "write"]), options: callOptions }),
    ({ io }, { path, access, options }) => io().fs.canAccess(path, access, options),
  ),
  method(
    "fs.readRange",
    Form({ path, range: closed({ position: Integer(), length: Integer() }), options: callOptions }),
    async ({ io }, { path, range, options }) => {
      const bytes = await io().fs.readRange(path, range, options);
      return bytes && toBase64(bytes);
    },
    { result: size },
  ),
  method("fs.probeWrites", Form({ paths: List(path), options: callOptions }), ({ io }, { paths, options }) =>
    io().fs.probeWrites(paths, options),
  ),
  ...(["createFile", "unlink", "removeEmptyDirectory", "removeTree"] as const).map((name) =>
    method(`fs.${name}`, Form({ path, options: callOptions }), ({ io }, { path, options }) =>
      io().fs[name](path, options),
    ),
  ),
  ...(["move", "hardLink", "symbolicLink", "copyFile", "copyTree"] as const).map((name) =>
    method(`fs.${name}`, Form({ from: path, to: path, options: callOptions }), ({ io }, { from, to, options }) =>
      io().fs[name](from, to, options),
    ),
  ),
  method("fs.overwrite", Form({ path, text: Text(), options: callOptions }), ({ io }, { path, text, options }) =>
    io().fs.overwrite(path, text, options),
  ),
  method(
    "fs.createDirectory",
    Form({ path, options: Optional(closed({ ...caller, mode: Optional(Integer()), owner: caller.user })) }),
    ({ io }, { path, options }) => io().fs.createDirectory(path, options),
  ),
  method(
    "fs.changeMode",
    Form({ path, change: closed({ ...caller, add: Optional(Integer()), remove: Optional(Integer()) }) }),
    ({ io }, { path, change }) => io().fs.changeMode(path, change),
  ),
];

const PROGRAM_METHODS: readonly HostMethod[] = [
  method(
    "spawn",
    Form({ id, program: Text(), args: Optional(List(Text())), options: Optional(spawnOptions) }),
    async ({ io, signal }, { id, program, args, options }) => {
      const { pid } = await Handles.of(signal).open(id, () => io().spawn(program, args, options), subprocessHandle);
      return { pid };
    },
  ),
  method(
    "shell",
    Form({ id, script: Text(), options: Optional(shellOptions) }),
    async ({ io, signal }, { id, script, options }) => {
      const { pid } = await Handles.of(signal).open(id, () => io().shell(script, options), subprocessHandle);
      return { pid };
    },
  ),
  // The `pid` argument is only there to appear in the trace.
  method("subprocess.wait", Form({ id, pid: Integer() }), ({ signal }, { id }) =>
    Handles.of(signal).get(id, "subprocess").wait(),
  ),
  method("subprocess.kill", Form({ id, pid: Integer(), signal: Optional(Text()) }), (context, { id, signal }) =>
    Handles.of(context.signal).get(id, "subprocess").kill(signal),
  ),
];

const SOCKET_METHODS: readonly HostMethod[] = [
  method("tcp.connect", Form({ id, peer }), ({ io, signal }, { id, peer }) =>
    openConnection(Handles.of(signal), id, () => io().tcp.connect(peer)),
  ),
  method("unix.connect", Form({ id, path }), ({ io, signal }, { id, path }) =>
    openConnection(Handles.of(signal), id, () => io().unix.connect(path)),
  ),
  method("connection.startTls", Form({ id, tls }), ({ signal }, { id, tls }) =>
    Handles.of(signal).get(id, "connection").startTls(tls),
  ),
  method("tcp.listen", Form({ id, local }), async ({ io, signal }, { id, local }) => {
    const asHandle = (listener: Listener): Handle => ({ listener, close: listener.close });
    const { address, port } = await Handles.of(signal).open(id, () => io().tcp.listen(local), asHandle);
    return { address, port };
  }),
];

const NETWORK_METHODS: readonly HostMethod[] = [
  method(
    "listener.accept",
    Form({ id, listener: id }),
    ({ signal }, { id, listener }) =>
      openConnection(Handles.of(signal), id, Handles.of(signal).get(listener, "listener").accept),
    { args: () => [] },
  ),
  // A short body comes with the request. For a long or streamed body, `body` is `true`, and the guest writes the bytes
  // to the handle while the request is under way.
  method(
    "http.request",
    Form({ id, url: Text(), options: httpOptions, body: Optional(Type.Union([Text(), Type.Literal(true)])) }),
    async ({ io, signal }, { id, url, options, body }) => {
      const handles = Handles.of(signal);
      const input = new RequestBody();
      const closing = new AbortController();
      const close = async (): Promise<void> => {
        closing.abort(new AgentError("generic", "The request was closed.", { systemCode: "ECANCELED" }));
        input.close();
      };
      const handle: Handle = body === true ? { input, close } : { close };
      handles.add(id, handle);
      try {
        const content = body === undefined ? {} : { body: body === true ? input : fromBase64(body) };
        const response = await io().http.request(url, { ...options, ...content, signal: closing.signal });
        handle.output = response;
        const { status, statusText, headers, details } = response;
        return { status, statusText, headers, details };
      } catch (error) {
        await handles.close(id);
        throw error;
      }
    },
    {
      ...WITHOUT_DETAILS,
      args: ([, url, options, body]) => [url, options, body === true ? "a streamed body" : size(body)],
    },
  ),
];

const name = Text({ maxLength: 255 });
const lookupOptions = closed({ family: Type.Enum([0, 4, 6]), hints: Integer({ minimum: 0, maximum: 255 }) });
const server = closed({ address: name, port: Integer({ minimum: 1, maximum: 65_535 }) });
const queryOptions = closed({
  servers: Optional(List(server, { maxItems: 16 })),
  timeoutMs,
  tries: Optional(Integer({ minimum: 1, maximum: 16 })),
});

const DNS_METHODS: readonly HostMethod[] = [
  method("dns.lookup", Form({ name, options: lookupOptions }), ({ io }, { name, options }) =>
    io().dns.lookup(name, options),
  ),
  method(
    "dns.resolve",
    Form({ name, type: Type.Enum(RECORD_TYPES), options: queryOptions }),
    ({ io }, { name, type, options }) => io().dns.resolve(name, type, options),
  ),
];

const STREAM_METHODS: readonly HostMethod[] = [
  method("stream.read", Form({ id, part: Type.Enum(["output", "errors"]) }), async ({ signal }, { id, part }) => {
    const bytes = await Handles.of(signal).get(id, part).read();
    return bytes && toBase64(bytes);
  }),
  method("stream.write", Form({ id, bytes: Text() }), ({ signal }, { id, bytes }) =>
    Handles.of(signal).get(id, "input").write(fromBase64(bytes)),
  ),
  method("stream.end", Form({ id }), ({ signal }, { id }) => Handles.of(signal).get(id, "input").end()),
  method("stream.close", Form({ id }), ({ signal }, { id }) => Handles.of(signal).close(id)),
];

/**
 * The methods that only wait for a stream. They are not counted as pending requests: they cost the host nothing, and
 * may complete only after a later request has been read.
 */
export const WAITING_METHODS: ReadonlySet<string> = new Set(["stream.read", "subprocess.wait", "listener.accept"]);

export const IO_METHODS: readonly HostMethod[] = [
  ...FILE_METHODS,
  ...SYSTEM_CALL_METHODS,
  ...[...PROGRAM_METHODS, ...SOCKET_METHODS].map((entry) => ({ ...entry, trace: OPENS })),
  ...NETWORK_METHODS,
  ...DNS_METHODS,
  ...STREAM_METHODS.map((entry) => ({ ...entry, trace: "hidden" as const })),
];
