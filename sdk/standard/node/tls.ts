// `node:tls`, as a client. The host performs the handshake and verifies the server.

import { X509Certificate } from "node:crypto";
import type { TlsSession } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { systemError, unavailable, unsupported } from "../errors.ts";
import { isIP } from "../net/addresses.ts";
import { type Channel, connectArguments, Socket, type SocketOptions } from "../net/socket.ts";
import { hostTlsOptions, type NodeTlsOptions } from "../net/tls-options.ts";

interface ConnectOptions extends SocketOptions, NodeTlsOptions {
  readonly socket?: unknown;
  /** Runs in addition to the host's check of the name. */
  readonly checkServerIdentity?: (name: string, certificate: object) => Error | undefined;
}

export class TLSSocket extends Socket {
  readonly encrypted = true;
  authorized = false;
  authorizationError: string | null = null;
  alpnProtocol: string | false = false;
  readonly servername: string | undefined;
  readonly #options: ConnectOptions;
  #session: TlsSession | undefined;

  constructor(plain?: unknown, options: ConnectOptions = {}) {
    super(options);
    this.#options = options;
    this.servername = options.servername ?? undefined;
    if (!(plain instanceof Socket)) {
      // http2-wrapper, which got imports, reads this of a socket that it never uses.
      if (plain) Object.assign(this, { _handle: { _parentWrap: {} } });
      return;
    }
    const call = currentCall("tls.connect");
    this.once("close", () => plain.destroy());
    plain.once("close", () => this.destroy());
    // The error reaches this socket, too, and libraries move their listeners here.
    plain.on("error", (error) => this.destroy(error));
    const { host, servername } = options;
    const tls = hostTlsOptions({ ...options, servername: servername || (host ?? null) });
    const upgrade = async (): Promise<Channel> => {
      const channel = await plain.handOver();
      // A read that is waiting may bring the first decrypted bytes before the handshake is reported.
      channel.reader = this;
      this.#session = await channel.connection.startTls(tls);
      return channel;
    };
    this.open(call, upgrade());
  }

  /** Connects with TLS from the first byte. */
  dial(call: Call): this {
    const { host, port, path } = this.#options;
    const tls = hostTlsOptions(this.#options);
    const { tcp, unix } = call.context;
    if (!path) return this.open(call, tcp.connect({ host: host || "localhost", port: Number(port), tls }), { port });
    const upgrade = async () => {
      const connection = await unix.connect(path);
      this.#session = await connection.startTls(tls);
      return connection;
    };
    return this.open(call, upgrade(), { address: path });
  }

  override verify({ connection }: Channel): void {
    this.#session ??= connection.tls;
    this.authorized = this.#session?.authorized ?? false;
    this.alpnProtocol = this.#session?.alpn ?? false;
    const { checkServerIdentity: check, servername, host, rejectUnauthorized } = this.#options;
    const problem = this.authorized ? check?.(servername || host || "localhost", this.getPeerCertificate()) : undefined;
    if (problem) this.authorized = false;
    if (!this.authorized) this.authorizationError = problem?.message ?? "The certificate was not verified.";
    if (problem && rejectUnauthorized !== false) this.destroy(problem);
  }

  override announce(): void {
    super.announce();
    this.emit("secure");
    this.emit("secureConnect");
  }

  getPeerX509Certificate(): X509Certificate | undefined {
    const pem = this.#session?.certificate;
    return pem === undefined ? undefined : new X509Certificate(pem);
  }

  getPeerCertificate(): object {
    return this.getPeerX509Certificate()?.toLegacyObject() ?? {};
  }

  getProtocol(): string | null {
    return this.#session?.protocol ?? null;
  }

  isSessionReused(): boolean {
    return false;
  }
}

export function connect(...args: unknown[]): TLSSocket {
  const { options, listener }: { options: ConnectOptions; listener?: () => void } = connectArguments(args);
  if (options.socket && !(options.socket instanceof Socket))
    throw unsupported("TLS over a custom stream", "Upgrade a socket of node:net.");
  const socket = new TLSSocket(options.socket, options);
  if (listener !== undefined) socket.once("secureConnect", listener);
  if (options.timeout !== undefined) socket.setTimeout(options.timeout);
  return options.socket ? socket : socket.dial(currentCall("tls.connect"));
}

export function createSecureContext(options: NodeTlsOptions = {}): { readonly context: NodeTlsOptions } {
  return { context: options };
}

export function checkServerIdentity(name: string, { raw }: { readonly raw: Uint8Array }): Error | undefined {
  const certificate = new X509Certificate(raw);
  const matches = isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name);
  if (matches !== undefined) return undefined;
  return systemError("ERR_TLS_CERT_ALTNAME_INVALID", `The certificate is not valid for ${name}.`);
}

export const createServer = unavailable("tls.createServer", "A plugin is a TLS client only.");
export const rootCertificates: readonly string[] = [];

export { createServer as Server };
export default {
  connect,
  createSecureContext,
  checkServerIdentity,
  TLSSocket,
  rootCertificates,
  createServer,
  Server: createServer,
};
