// `node:tls`, as a client. The host performs the handshake and verifies the server.

import { X509Certificate } from "node:crypto";
import type { TlsOptions, TlsSession } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { systemError, unavailable, unsupported } from "../errors.ts";
import { isIP } from "../net/addresses.ts";
import { CONNECT } from "../net/options.ts";
import { type Channel, connectArguments, peerOf, Socket, type SocketOptions } from "../net/socket.ts";
import { hostTlsOptions, type NodeTlsOptions } from "../net/tls-options.ts";
import { sessionMembers } from "../net/tls-session.ts";
import { checkOptions, refused } from "../options.ts";

interface ConnectOptions extends SocketOptions, NodeTlsOptions {
  readonly socket?: unknown;
  readonly checkServerIdentity?: (name: string, certificate: object) => Error | undefined;
}

const AS_CLIENT = "A plugin is a TLS client only.";
const refuseCustomStream = unavailable("TLS over a custom stream", "Upgrade a socket of node:net.");
const SERVER_OPTIONS = { isServer: refused(AS_CLIENT, [false]), server: refused(AS_CLIENT) };

/** A TLS client socket. It also gets the members of `sessionMembers`, which describe the handshake. */
export class TLSSocket extends Socket {
  servername: string | false | null = null;
  readonly #options: ConnectOptions;
  #session: TlsSession | undefined;

  constructor(plain?: unknown, options: ConnectOptions = {}) {
    super(options);
    checkOptions("tls.TLSSocket", SERVER_OPTIONS, options);
    Object.assign(this, sessionMembers(undefined));
    this.#options = options;

    if (!(plain instanceof Socket)) {
      // A custom stream is refused only when it is used. The library `got` imports http2-wrapper, which makes such a
      // socket just to read `_handle._parentWrap`.
      if (plain) Object.assign(this, { _handle: { _parentWrap: {} } });
      if (plain) this.on("newListener", refuseCustomStream);
      return;
    }

    const call = currentCall("tls.connect");
    const tls = this.#hostOptions(options.host);
    this.once("close", () => plain.destroy());
    plain.once("close", () => this.destroy());
    // The error reaches this socket, too, and libraries move their listeners here.
    plain.on("error", (error) => this.destroy(error));

    const upgrade = async (): Promise<Channel> => {
      const channel = await plain.handOver();
      // A read that is waiting may bring the first decrypted bytes before the handshake is reported.
      channel.reader = this;
      this.#session = await channel.connection.startTls(tls);
      return channel;
    };
    this.open(call, upgrade());
  }

  /** `host`: the server's name, where the connection does not have it. */
  #hostOptions(host?: string): TlsOptions {
    const { servername, checkServerIdentity: check } = this.#options;
    const tls = hostTlsOptions({ ...this.#options, servername: servername || (host ?? null) });
    // In Node.js, a custom `checkServerIdentity` replaces the check of the name.
    return check && check !== checkServerIdentity ? { ...tls, verifyName: false } : tls;
  }

  /** The inherited method would connect without TLS. */
  override connect(): never {
    throw unsupported("connect of a TLSSocket", "Use tls.connect.");
  }

  /** Connects with TLS from the first byte. */
  dial(call: Call): this {
    const { host, port, path } = this.#options;
    checkOptions("tls.connect", CONNECT, this.#options);
    const tls = this.#hostOptions(path ? host : undefined);
    const { tcp, unix } = call.context;
    if (!path) return this.open(call, tcp.connect({ ...peerOf(this.#options), tls }), { port });
    const upgrade = async () => {
      const connection = await unix.connect(path);
      this.#session = await connection.startTls(tls);
      return connection;
    };
    return this.open(call, upgrade(), { address: path });
  }

  override verify({ connection }: Channel): void {
    const members = sessionMembers(this.#session ?? connection.tls);
    const { checkServerIdentity: check, servername, host, rejectUnauthorized } = this.#options;
    Object.assign(this, members, { servername: servername || false });
    if (!members.authorized) return;

    const problem = check?.(servername || host || "localhost", members.getPeerCertificate(true));
    if (!problem) return;
    Object.assign(this, { authorized: false, authorizationError: Reflect.get(problem, "code") || problem.message });
    if (rejectUnauthorized !== false) this.destroy(problem);
  }

  override announce(): void {
    super.announce();
    this.emit("secure");
    this.emit("secureConnect");
  }
}

export function connect(...args: unknown[]): TLSSocket {
  const { options, listener }: { options: ConnectOptions; listener?: () => void } = connectArguments(args);
  if (options.socket && !(options.socket instanceof Socket)) refuseCustomStream();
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

export const createServer = unavailable("tls.createServer", AS_CLIENT);

/**
 * Always empty. Reading it throws, because a list of CAs that is built from it would trust less
 * than its author expects.
 */
export const rootCertificates: readonly string[] = new Proxy([], {
  get(list, key) {
    if (key === "length") throw unsupported("tls.rootCertificates", "Without the option ca, the node's are trusted.");
    return Reflect.get(list, key);
  },
});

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
