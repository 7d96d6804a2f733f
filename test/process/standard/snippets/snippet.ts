// The form of the snippets that parity.test.ts runs in Node.js and in the sandbox. This directory is copied into a
// plugin, so it imports nothing outside.

/** The servers of ../network-servers.ts, on 127.0.0.1. */
export interface NetworkWorld {
  /** HTTPS, which describes each session in JSON. `ca` has signed its certificate. */
  readonly tlsPort: number;
  /** The same without TLS 1.3. */
  readonly tls12Port: number;
  readonly ca: string;
  /** The passphrase of `encryptedKey` is `open`. */
  readonly client: { readonly cert: string; readonly key: string; readonly encryptedKey: string };
  /** Echoes. */
  readonly udpPort: number;
  readonly dnsPort: number;
}

/** What a snippet may use. The servers are those of ../snippet-servers.ts, on 127.0.0.1. */
export interface World extends NetworkWorld {
  /** Empty, and the same path in both runs. */
  readonly directory: string;
  /** Describes each request in JSON. Some paths do something else. */
  readonly httpPort: number;
  readonly httpSocketPath: string;
  /** Sends the address and port of its client in a line, and then echoes. */
  readonly tcpPort: number;
  /** The same on a Unix socket, with an empty line. */
  readonly socketPath: string;
  readonly closedPort: number;
}

export interface Snippet {
  /** Its result is compared as JSON. It must not throw in Node.js: see `failureOf`. */
  (world: World): unknown;
  readonly isUnsupported?: true;
  readonly needsRoot?: true;
}

/**
 * The snippets of a module. A title such as `spawn execFile: cwd env` says which options of which functions it covers,
 * and `Stats: dev ino` which fields of a result. A remark may follow in parentheses. Any other title covers nothing.
 */
export type Snippets = Readonly<Record<string, Snippet>>;

/** A snippet for which a strict plugin must get the error `unimplemented`. It is not run in Node.js. */
export function unsupported(snippet: (world: World) => unknown): Snippet {
  return Object.assign(snippet, { isUnsupported: true as const });
}

export function asRoot(snippet: (world: World) => unknown): Snippet {
  return Object.assign(snippet, { needsRoot: true as const });
}

export function pick(value: unknown, ...names: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(names.map((name) => [name, Reflect.get(Object(value), name)]));
}

/** Node.js 24 gives some results members that are undefined. In the sandbox they are absent, which reads the same. */
export function withoutUndefined(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

/** The `code` and the named members of what `work` throws. */
export async function failureOf(work: () => unknown, ...names: readonly string[]): Promise<unknown> {
  try {
    await work();
    return "no failure";
  } catch (error) {
    return pick(error, "code", ...names);
  }
}

/** JSON that tells `undefined`, bigints and bytes from what they would become. */
export function serialize(result: unknown): string {
  return JSON.stringify(result, (_name, value: unknown) => {
    if (value === undefined) return "(undefined)";
    if (typeof value === "bigint") return `${value}n`;
    return value instanceof Uint8Array ? { bytes: [...value] } : value;
  });
}
