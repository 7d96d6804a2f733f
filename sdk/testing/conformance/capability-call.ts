// A recorded capability call and its reply, in a form that is independent of the capability.

/** `run` and `spawn` are both commands; `fetch` and `http.request` are both HTTP. */
export type Channel = "command" | "http" | "file" | "connection";

export interface Reply {
  /** The exit code or the HTTP status; 0 for a file and a connection. */
  readonly code: number;
  /** Standard output, body or content. */
  readonly text: string;
  readonly stderr?: string;
}

export interface Deed {
  /** Such as `run` or `fs.writeText`. */
  readonly name: string;
  readonly args: readonly unknown[];
  /** Stack trace of the call site. */
  readonly trace: Error;
  /** What the plugin has streamed so far: standard input, a body, writes to a connection. */
  sent?: string;
  /** The part that the plugin has read. */
  reply?: Reply;
  error?: unknown;
}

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

export function channelOf({ name }: Deed): Channel | undefined {
  return CHANNELS[name];
}

/** Commands and HTTP requests have exactly one reply, with a code. */
export function isQuestion(deed: Deed): boolean {
  return channelOf(deed) === "command" || channelOf(deed) === "http";
}

/** Reads a member of the options, which are the last argument of every capability. */
export function optionOf({ args }: Deed, name: string): unknown {
  const options = args.findLast((arg) => typeof arg === "object" && arg !== null && !Array.isArray(arg));
  return Reflect.get(Object(options), name);
}

/** The program and its arguments; a shell script is split at whitespace. Empty if the call starts no program. */
export function wordsOf(deed: Deed): string[] {
  const [first, second] = deed.args;
  if (deed.name === "shell") return String(first).trim().split(/\s+/);
  if (channelOf(deed) !== "command" && deed.name !== "daemon.start") return [];
  return [String(first), ...(Array.isArray(second) ? second.map(String) : [])];
}

export function programOf(deed: Deed): string {
  return wordsOf(deed)[0]?.split("/").at(-1) ?? "";
}

export function methodOf(deed: Deed): string {
  return String(optionOf(deed, "method") ?? "GET").toUpperCase();
}

/** `HOST:PORT`, or the path of a Unix socket. Undefined if the call opens no connection. */
export function serverOf(deed: Deed): string | undefined {
  const first = String(deed.args[0]);
  if (deed.name === "unix.connect") return first;
  if (deed.name === "tcp.connect") return `${optionOf(deed, "host")}:${optionOf(deed, "port")}`;
  if (channelOf(deed) !== "http" || !URL.canParse(first)) return undefined;
  const { hostname, port, protocol } = new URL(first);
  return String(optionOf(deed, "socketPath") ?? `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`);
}

/** Serializes the request, for comparison. */
export function requestOf(deed: Deed): string {
  const given = optionOf(deed, "body") ?? optionOf(deed, "input");
  const body = given instanceof Uint8Array ? new TextDecoder().decode(given) : typeof given === "string" ? given : "";
  const payload = `${body}${deed.sent ?? ""}`;
  const words = wordsOf(deed);
  if (words.length > 0) return [...words, JSON.stringify(optionOf(deed, "env")) ?? "", payload].join(" ").trim();
  if (channelOf(deed) === "http") return `${methodOf(deed)} ${deed.args[0]} ${payload}`.trim();
  return `${deed.name} ${JSON.stringify(deed.args)} ${payload}`.trim();
}

export function spellDeed(deed: Deed): string {
  const words = wordsOf(deed);
  const subject = words.length > 0 ? words.join(" ") : deed.name === "tcp.connect" ? serverOf(deed) : deed.args[0];
  return typeof subject === "string" ? `${deed.name}("${subject}")` : `${deed.name}()`;
}
