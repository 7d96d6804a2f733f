// The capabilities of `ctx` that stream bytes: programs, connections and HTTP. Whatever a call opens is closed when it
// ends.

/** A source of bytes with backpressure: while it is not read, its sender is blocked. */
export interface ByteReader {
  /** Resolves with the next available bytes, or undefined at the end of the stream. */
  read(): Promise<Uint8Array | undefined>;
}

/** A sink of bytes. */
export interface ByteWriter {
  /** Takes any length. Resolves when the system has accepted the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends the stream after the pending writes. */
  end(): Promise<void>;
}

/** Options for starting a program. */
export interface ProgramOptions {
  /** Additional environment variables. Pass passwords here, never as arguments. */
  readonly env?: Readonly<Record<string, string>>;
  /** Working directory: a parameter's value, or a directory in `permissions.read`. Default `/`. */
  readonly directory?: string;
  /**
   * The user to run as, with that user's groups, HOME, USER and LOGNAME. Needs `permissions.user` and a node that runs
   * as root; otherwise it rejects with AgentError `privileges`. Default: the node's user.
   */
  readonly user?: string;
}

/** Options for starting a program with streams. */
export interface SubprocessOptions extends ProgramOptions {
  /**
   * With false, the program gets `env` instead of the node's environment. In another `directory` than `/`, it still
   * gets `PATH`.
   */
  readonly inheritEnv?: boolean;
  /**
   * The output streams to read until every process has closed them, including those that the program leaves running.
   * Other streams end soon after the program's exit.
   */
  readonly awaitedOutput?: readonly ("stdout" | "stderr")[];
}

/** Options of `ctx.spawn`. */
export interface SpawnOptions extends SubprocessOptions {
  /**
   * The other commands of a pipeline, each as program and arguments. Nothing is started unless all of them are granted.
   */
  readonly pipeline?: readonly (readonly string[])[];
}

/** The exit status of a program. */
export interface ExitStatus {
  /** -1 if a signal terminated it. */
  readonly code: number;
  /** Such as `SIGTERM`. */
  readonly signal?: string;
}

/** A running program, in a process group of its own. If it still runs when the call ends, the group is killed. */
export interface Subprocess {
  readonly pid: number;
  readonly stdin: ByteWriter;
  readonly stdout: ByteReader;
  readonly stderr: ByteReader;
  /** Resolves when the program has exited. Its output can still be read afterwards. */
  wait(): Promise<ExitStatus>;
  /** Signals its process group (default SIGTERM). A program that has exited is no error. */
  kill(signal?: string): Promise<void>;
}

/**
 * `ctx.spawn`, for a program whose output is binary. Otherwise use `ctx.$`.
 *
 * Starts a program without a shell, under `permissions.run`. Rejects like `run` when it cannot be started.
 */
export type Spawn = (program: string, args?: readonly string[], options?: SpawnOptions) => Promise<Subprocess>;

/** A version of TLS. Those before 1.2 need `permissions.legacyTls`. */
export type TlsVersion = "TLSv1" | "TLSv1.1" | "TLSv1.2" | "TLSv1.3";

/** TLS options. By default the server needs a certificate that this machine trusts. */
export interface TlsOptions {
  /** CA certificates in PEM that replace the system's. */
  readonly ca?: string;
  /**
   * Pins the server's certificate, whoever signed it: its SHA-256 in hexadecimal, as
   * `openssl x509 -fingerprint -sha256` prints it.
   */
  readonly pinSha256?: string;
  /** False accepts any certificate: the connection is encrypted, but the server is not authenticated. */
  readonly verify?: boolean;
  /** The name for SNI and certificate verification. Default: the host of the connection. */
  readonly serverName?: string;
  /** A client certificate with its chain, and its private key, in PEM. */
  readonly cert?: string;
  readonly key?: string;
  /** Passphrase of an encrypted `key`. */
  readonly passphrase?: string;
  /** Protocols to offer by ALPN, on a TCP connection. */
  readonly alpn?: readonly string[];
  /** False accepts a trusted certificate for any name. */
  readonly verifyName?: boolean;
  /** Default TLSv1.2. */
  readonly minVersion?: TlsVersion;
  readonly maxVersion?: TlsVersion;
  /**
   * Lists in OpenSSL's syntax, as for `node:tls`. A weak cipher or a lower `@SECLEVEL` needs `permissions.legacyTls`.
   */
  readonly ciphers?: string;
  readonly ecdhCurve?: string;
  readonly sigalgs?: string;
  /** In bits. Less than the default of 1,024 needs `permissions.legacyTls`. */
  readonly minDHSize?: number;
  /** Accepts a server without secure renegotiation (RFC 5746). Needs `permissions.legacyTls`. */
  readonly unsafeRenegotiation?: boolean;
  /**
   * For old devices: also accepts TLS 1.0 and 1.1, old signatures, small keys and unsafe renegotiation. Needs
   * `permissions.legacyTls`.
   */
  readonly legacy?: boolean;
}

/** How a TCP connection reaches its peer. */
export interface TcpRoute {
  /** The source address: one of this machine. Default: the choice of the system. */
  readonly localAddress?: string;
  /** Uses only the IPv4 or the IPv6 addresses of a name. */
  readonly family?: 4 | 6;
}

/** The target of a TCP connection. */
export interface TcpPeer extends TcpRoute {
  /**
   * Host name or address. A name that resolves to this machine or to a link-local address may need a grant for that
   * address too.
   */
  readonly host: string;
  readonly port: number;
  /** Enables TLS; an empty object is enough. */
  readonly tls?: TlsOptions;
  /**
   * Connect timeout, which rejects with the system code `ETIMEDOUT`. Default: the call's deadline or the system's
   * timeout.
   */
  readonly timeoutMs?: number;
}

/** One end of a TCP connection. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** The result of a TLS handshake. */
export interface TlsSession {
  /** Such as `TLSv1.3`. */
  readonly protocol: string;
  /** The protocol chosen by ALPN. */
  readonly alpn?: string;
  /** Whether a trusted CA or the pin has authenticated the server. */
  readonly authorized: boolean;
  /** The server's certificate in PEM. */
  readonly certificate?: string;
  readonly handshake: TlsHandshake;
}

/** The details of a TLS handshake, as `node:tls` reports them, with bytes in Base64. */
export interface TlsHandshake {
  readonly cipher: { readonly name: string; readonly standardName: string; readonly version: string };
  /** Why no trusted CA has authenticated the server, such as `CERT_HAS_EXPIRED`. */
  readonly authorizationError?: string;
  /** The fields of the server's certificate, and of its issuers. */
  readonly chain: readonly Readonly<Record<string, unknown>>[];
  /** Whether the chain ends with a self-signed certificate. */
  readonly isChainComplete: boolean;
  readonly ownCertificate?: Readonly<Record<string, unknown>>;
  readonly ephemeralKey?: object;
  readonly finished?: string;
  readonly peerFinished?: string;
}

/** A connection over TCP or a Unix socket. It is closed when the call ends. */
export interface Connection extends ByteReader, ByteWriter {
  /** Absent on a Unix socket. */
  readonly local?: Endpoint | undefined;
  readonly remote?: Endpoint | undefined;
  /** Present when the connection was opened with TLS. */
  readonly tls?: TlsSession | undefined;
  /** STARTTLS: continues as a TLS client. A `read` that is waiting gets the first decrypted bytes. */
  startTls(options?: TlsOptions): Promise<TlsSession>;
  /** Idempotent. */
  close(): Promise<void>;
}

/** A listening TCP socket. */
export interface Listener extends Endpoint {
  /** The next connection; undefined after `close`. */
  accept(): Promise<Connection | undefined>;
  /** Stops listening. Accepted connections stay open. Idempotent. */
  close(): Promise<void>;
}

/** Outgoing TCP, under `permissions.net`. */
export interface TcpClient {
  /** Rejects with AgentError `generic` (unreachable, wrong certificate), `denied`. */
  connect(peer: TcpPeer): Promise<Connection>;
}

/** Incoming TCP, under `permissions.listen`. */
export interface TcpServer {
  /** Port 0 picks a free port. */
  listen(local: Endpoint): Promise<Listener>;
}

/** Unix stream sockets, under `permissions.unix`. */
export interface UnixClient {
  connect(path: string): Promise<Connection>;
}

/** HTTP header fields in their order; a name may repeat. */
export type HeaderPairs = readonly (readonly [name: string, value: string])[];

/** An HTTP request with a binary or streamed body. */
export interface HttpRequestOptions extends TcpRoute {
  /** Default GET. */
  readonly method?: string;
  readonly headers?: HeaderPairs;
  readonly body?: Uint8Array | AsyncIterable<Uint8Array>;
  readonly tls?: TlsOptions;
  /** Sends the request over this Unix socket. It needs `permissions.unix` then, instead of `permissions.net`. */
  readonly socketPath?: string;
  /** Aborts the request, and the reading of its response. */
  readonly signal?: AbortSignal;
}

/** How an HTTP response arrived. */
export interface HttpDetails {
  /** Such as `1.1`. */
  readonly version: string;
  /** The names of `headers`, as the server wrote them. */
  readonly headerNames: readonly string[];
  /** Absent on a Unix socket. */
  readonly local?: Endpoint | undefined;
  readonly remote?: Endpoint | undefined;
  /** Present for HTTPS. */
  readonly tls?: TlsSession | undefined;
}

/** An HTTP response whose body is still to be read. Redirects are not followed, and the body is not decompressed. */
export interface HttpResponse extends ByteReader {
  readonly status: number;
  readonly statusText: string;
  /** Names in lower case. */
  readonly headers: HeaderPairs;
  /** Always present on a node; optional in fakes. */
  readonly details?: HttpDetails;
  /** Discards the rest of the body. Idempotent. */
  close(): Promise<void>;
}

/** `ctx.http`, for HTTP over a Unix socket, with streamed bodies. Otherwise use the global `fetch`. */
export interface Http {
  request(url: string, options?: HttpRequestOptions): Promise<HttpResponse>;
}
