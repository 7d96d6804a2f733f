// Opens an HTTP or HTTPS server that strangers may reach: with timeouts, a connection limit and coded errors.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { errorText, SystoleError } from "../errors.ts";
import { ConnectionLimit, type Peer } from "./connections.ts";
import { listenError } from "./listen-error.ts";

/** A client that has not sent its request by then is disconnected. */
const REQUEST_TIMEOUT_MS = 10_000;
/** How often Node checks that timeout; its default is 30 s. */
const TIMEOUT_CHECK_INTERVAL_MS = 1_000;
const MAX_CONNECTIONS = 256;

/** In PEM. */
export interface TlsIdentity {
  readonly cert: string;
  readonly key: string;
}

export interface HttpServerOptions {
  /** For messages, such as "the arbiter". */
  readonly name: string;
  readonly address: string;
  readonly port: number;
  /** If absent, the server speaks plain HTTP. */
  readonly tls?: TlsIdentity | undefined;
}

export interface HttpServer {
  /** The actual port, also if 0 was requested. */
  readonly port: number;
  /** Protects a connection from eviction by strangers. */
  markAuthenticated(peer: Peer): void;
  /** Ends open responses, too. */
  close(): Promise<void>;
}

/** @throws SystoleError `config-invalid`, `port-used`, `port-permission`, `address-missing`, `socket-failed`. */
export async function openHttpServer(options: HttpServerOptions, listener: RequestListener): Promise<HttpServer> {
  const connections = new ConnectionLimit(MAX_CONNECTIONS);
  const server = makeServer(options, listener);
  server.on("connection", (socket) => {
    const { remoteAddress, remotePort } = socket;
    const peer = { remoteAddress, remotePort };
    connections.add(peer, () => socket.destroy());
    socket.once("close", () => connections.remove(peer));
  });
  await once(server.listen(options.port, options.address), "listening").catch((error: unknown) => {
    throw listenError(error, options);
  });
  const at = server.address();
  return {
    port: typeof at === "object" && at !== null ? at.port : options.port,
    markAuthenticated: (peer) => connections.markAuthenticated(peer),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function makeServer({ name, tls }: HttpServerOptions, listener: RequestListener): Server {
  const timeouts = {
    requestTimeout: REQUEST_TIMEOUT_MS,
    headersTimeout: REQUEST_TIMEOUT_MS,
    connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
  };
  if (tls === undefined) return createServer(timeouts, listener);
  try {
    const { cert, key } = tls;
    // OpenSSL accepts a key of another algorithm than the certificate's, and then fails every handshake.
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) throw new Error("they do not match");
    return createTlsServer({ cert, key, ...timeouts, handshakeTimeout: REQUEST_TIMEOUT_MS }, listener);
  } catch (error) {
    const text = `The certificate or key is invalid, so ${name} does not start (${errorText(error)}). Give a matching pair in PEM format.`;
    throw new SystoleError("config-invalid", text);
  }
}
