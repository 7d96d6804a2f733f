// The capabilities of `ctx` that stream bytes: programs, connections and HTTP. Whatever a call opens is closed when it ends.

/** A source of bytes. Nothing is buffered without bound: an unread source holds back its sender. */
export interface ByteReader {
  /** The next bytes, as soon as there are some; undefined at the end. */
  read(): Promise<Uint8Array | undefined>;
}

/** A sink of bytes. */
export interface ByteWriter {
  /** Of any length. Resolves when the system has taken the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Sends the end of the stream, after what was written. */
  end(): Promise<void>;
}

/** How to start a program. */
export interface ProgramOptions {
  /** Variables besides those of the host, such as passwords, which never belong into arguments. */
  readonly env?: Readonly<Record<string, string>>;
  /** Working directory: the value of a parameter, or a folder that `permissions.read` has; `/` if not given. */
  readonly directory?: string;
  /**
   * The user that it runs as, with all groups of that user, and HOME, USER and LOGNAME to match. Needs `permissions.user`, and a node that
   * runs as root: otherwise it rejects with AgentError `privileges`. Without it: the node's own user.
   */
  readonly user?: string;
}

/** How to start a program whose input and output are streams. */
export interface SpawnOptions extends ProgramOptions {
  /** The other commands of a pipeline, each as program and arguments. Nothing is started unless all of them are granted. */
  readonly pipeline?: readonly (readonly string[])[];
}

/** How a program ended. */
export interface ExitStatus {
  /** -1 when it was ended by a signal. */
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
  /** Resolves when the program has ended. Its output can still be read afterwards. */
  wait(): Promise<ExitStatus>;
  /** Signals its process group; SIGTERM if not given. A program that has ended is no error. */
  kill(signal?: string): Promise<void>;
}

/** Starts a program without a shell, under `permissions.run`. Rejects like `run` when it cannot be started. */
export type Spawn = (program: string, args?: readonly string[], options?: SpawnOptions) => Promise<Subprocess>;

/** Runs a script in bash, or in sh where there is no bash. Needs `permissions.shell`, which allows anything. */
export type Shell = (script: string, options?: ProgramOptions) => Promise<Subprocess>;

/** How a server proves who it is, where that is not by a certificate that this machine trusts anyway. */
export interface TlsOptions {
  /** Certificate authorities in PEM that are trusted instead of this machine's. */
  readonly ca?: string;
  /** SHA-256 of the server's certificate in hexadecimal (as `openssl x509 -fingerprint -sha256` prints it): this one, whoever signed it. */
  readonly pinSha256?: string;
  /** False accepts any certificate: the connection is encrypted, but the server is not identified. */
  readonly verify?: boolean;
  /** The name that is sent (SNI) and that the certificate must have; the host of the connection if not given. */
  readonly serverName?: string;
  /** A client certificate with its chain, and its private key, in PEM. */
  readonly cert?: string;
  readonly key?: string;
  /** Of an encrypted `key`. */
  readonly passphrase?: string;
  /** Protocols to offer by ALPN, on a TCP connection. */
  readonly alpn?: readonly string[];
}

/** Whom to connect to. */
export interface TcpPeer {
  /** Name or address. A name leads to this machine or its link only when that address is granted as well. */
  readonly host: string;
  readonly port: number;
  /** With it (an empty object will do) the connection is TLS. */
  readonly tls?: TlsOptions;
  /** Gives up connecting after this time, with the system code `ETIMEDOUT`. Without it, the call's deadline or the system decides. */
  readonly timeoutMs?: number;
}

/** A connection. It is closed when the call ends. */
export interface TcpSocket {
  /** What has come, as soon as there is something; undefined at the end. */
  read(): Promise<Uint8Array | undefined>;
  /** Resolves when the system has taken it. */
  write(bytes: Uint8Array): Promise<void>;
  /** May be called twice. */
  close(): Promise<void>;
}

/** TCP. */
export interface Tcp {
  /** Rejects with AgentError `generic` (unreachable, wrong certificate), `denied`. */
  connect(peer: TcpPeer): Promise<TcpSocket>;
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
  /** Whether a trusted authority or the pin vouches for the server. */
  readonly authorized: boolean;
  /** The server's certificate in PEM. */
  readonly certificate?: string;
}

/** A connection over TCP or a Unix socket. */
export interface Connection extends TcpSocket, ByteReader, ByteWriter {
  /** Absent on a Unix socket. */
  readonly local?: Endpoint | undefined;
  readonly remote?: Endpoint | undefined;
  /** Present when the connection was opened with TLS. */
  readonly tls?: TlsSession | undefined;
  /** STARTTLS: continues as a TLS client. A `read` that is waiting gets the first decrypted bytes. */
  startTls(options?: TlsOptions): Promise<TlsSession>;
}

/** A listening TCP socket. */
export interface Listener extends Endpoint {
  /** The next connection; undefined after `close`. */
  accept(): Promise<Connection | undefined>;
  /** Stops listening. Accepted connections stay open. May be called twice. */
  close(): Promise<void>;
}

/** Outgoing TCP, under `permissions.net`. */
export interface TcpClient extends Tcp {
  connect(peer: TcpPeer): Promise<Connection>;
}

/** Incoming TCP, under `permissions.listen`. */
export interface TcpServer {
  /** Port 0 takes a free port. */
  listen(local: Endpoint): Promise<Listener>;
}

/** Unix stream sockets, under `permissions.unix`. */
export interface UnixClient {
  connect(path: string): Promise<Connection>;
}

/** HTTP header fields in their order; a name may repeat. */
export type HeaderPairs = readonly (readonly [name: string, value: string])[];

/** An HTTP request with a binary or streamed body. */
export interface HttpRequestOptions {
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

/** An HTTP response whose body is still to be read. Redirects are not followed, and the body is not decompressed. */
export interface HttpResponse extends ByteReader {
  readonly status: number;
  readonly statusText: string;
  /** Names in lower case. */
  readonly headers: HeaderPairs;
  /** Discards the rest of the body. May be called twice. */
  close(): Promise<void>;
}

/** HTTP with streamed bodies, under the grants of `ctx.fetch`. */
export interface Http {
  request(url: string, options?: HttpRequestOptions): Promise<HttpResponse>;
}
