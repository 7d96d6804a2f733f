// The conformance kit's record of one capability call (such as `ctx.run` or `ctx.fetch`) and its reply, in a form that
// is independent of the capability. The scenarios call such a record a request.

/** `run` and `spawn` are both commands; `fetch` and `http.request` are both HTTP. */
export type Channel = "command" | "http" | "file" | "connection";

export interface Reply {
  /** The exit code or the HTTP status; 0 for a file and a connection. */
  readonly code: number;
  /** Standard output, body or content. */
  readonly text: string;
  readonly stderr?: string;
}

export interface CapabilityCall {
  /** Such as `run` or `fs.writeText`. */
  readonly name: string;
  readonly args: readonly unknown[];
  /** Stack trace of the call site. */
  readonly trace: Error;
  /** Data that the plugin has streamed so far: standard input, a body, writes to a connection. */
  sent?: string;
  /** The part of the reply that the plugin has read. */
  reply?: Reply;
  result?: unknown;
  error?: unknown;
  /** An injected fault has changed what the plugin got. */
  isFaulted?: true;
}

/** What the plugin has asked for. */
export type Request = Pick<CapabilityCall, "name" | "args">;

const CHANNELS: Readonly<Record<string, Channel>> = {
  run: "command",
  spawn: "command",
  shell: "command",
  fetch: "http",
  "http.request": "http",
  "fs.readText": "file",
  "fs.readBytes": "file",
  "tcp.connect": "connection",
  "unix.connect": "connection",
};

export function channelOf({ name }: Request): Channel | undefined {
  return CHANNELS[name];
}

/** Commands and HTTP requests have exactly one reply, with a code. */
export function hasReplyCode(request: CapabilityCall): boolean {
  return channelOf(request) === "command" || channelOf(request) === "http";
}

/** Reads a member of the options, which are the last argument of every capability. */
export function optionOf({ args }: Request, name: string): unknown {
  const options = args.findLast((arg) => typeof arg === "object" && arg !== null && !Array.isArray(arg));
  return Reflect.get(Object(options), name);
}

/** The program and its arguments; a shell script is split at whitespace. Empty if the call starts no program. */
export function argvOf(request: CapabilityCall): string[] {
  const [first, second] = request.args;
  if (request.name === "shell") return String(first).trim().split(/\s+/);
  if (channelOf(request) !== "command" && request.name !== "daemon.start") return [];
  return [String(first), ...(Array.isArray(second) ? second.map(String) : [])];
}

export function programOf(request: CapabilityCall): string {
  return argvOf(request)[0]?.split("/").at(-1) ?? "";
}

export function methodOf(request: CapabilityCall): string {
  return String(optionOf(request, "method") ?? "GET").toUpperCase();
}

/** `HOST:PORT`, or the path of a Unix socket. Undefined if the call opens no connection. */
export function serverOf(request: Request): string | undefined {
  const first = String(request.args[0]);
  if (request.name === "unix.connect") return first;
  if (request.name === "tcp.connect") return `${optionOf(request, "host")}:${optionOf(request, "port")}`;
  if (channelOf(request) !== "http" || !URL.canParse(first)) return undefined;
  const { hostname, port, protocol } = new URL(first);
  return String(optionOf(request, "socketPath") ?? `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`);
}

/** Loopback and Unix sockets. */
export function isLoopback(server: string): boolean {
  return /^(localhost:|127\.|\[?::1\]?:|\/)/.test(server);
}

/** Serializes the request, for comparison. */
export function serializeRequest(request: CapabilityCall): string {
  const given = optionOf(request, "body") ?? optionOf(request, "input");
  const body = given instanceof Uint8Array ? new TextDecoder().decode(given) : typeof given === "string" ? given : "";
  const payload = `${body}${request.sent ?? ""}`;
  const words = argvOf(request);
  if (words.length > 0) return [...words, JSON.stringify(optionOf(request, "env")) ?? "", payload].join(" ").trim();
  if (channelOf(request) === "http") return `${methodOf(request)} ${request.args[0]} ${payload}`.trim();
  return `${request.name} ${JSON.stringify(request.args)} ${payload}`.trim();
}

/** Serializes what these calls got, for comparison. */
export function serializeReplies(requests: readonly CapabilityCall[]): string {
  return JSON.stringify(requests.map(({ reply, error }) => [reply, String(error)]));
}

export function formatCall(request: CapabilityCall): string {
  const words = argvOf(request);
  const subject =
    words.length > 0 ? words.join(" ") : request.name === "tcp.connect" ? serverOf(request) : request.args[0];
  return typeof subject === "string" ? `${request.name}("${subject}")` : `${request.name}()`;
}
