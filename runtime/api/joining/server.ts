// The TCP port on which invited machines call. It is open only while an invitation is valid, and all invitations share
// it, so that one firewall rule is enough. A connection is bound to the invitation whose secret it has proved, and
// reaches no other.

import { once } from "node:events";
import type { Server, TLSSocket } from "node:tls";
import type { ConfiguredNode } from "../../node/config/config.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import type { Log } from "../../os/log.ts";
import { formatToken, JOIN_TLS, MAX_JOIN_CHARACTERS, type Token } from "../../protocol/joining.ts";

/** A joining machine sends its request at once. */
const REQUEST_TIMEOUT_MS = 30_000;
/** Remote nodes join in parallel. */
const MAX_CONNECTIONS = 64;

/** An open invitation, as the server sees it. */
export interface Offer {
  /** The PSK identity. */
  readonly identity: string;
  readonly secret: Uint8Array;
  /** Gets the parsed request, which is not validated yet. An error becomes the response `refused`. */
  respond(request: unknown, from: string): Promise<object>;
}

export interface JoinServerDeps {
  readonly config: { readonly self: Pick<ConfiguredNode, "links"> };
  readonly log: Pick<Log, "write">;
}

type Place = Omit<Token, "secret">;

export class JoinServer {
  readonly #deps: JoinServerDeps;
  /** By identity. */
  readonly #offers = new Map<string, Offer>();
  /** The offer whose identity each connection has named. The TLS handshake then proves its secret. */
  readonly #claimed = new WeakMap<TLSSocket, Offer>();
  #server: Server | undefined;
  #listener: Promise<Place> | undefined;

  constructor(deps: JoinServerDeps) {
    this.#deps = deps;
  }

  /** Resolves with the token. @throws SystoleError `members-refused` */
  async open(offer: Offer): Promise<string> {
    this.#offers.set(offer.identity, offer);
    this.#listener ??= this.#listen();
    try {
      return formatToken({ ...(await this.#listener), secret: offer.secret });
    } catch (error) {
      this.withdraw(offer);
      throw error;
    }
  }

  withdraw(offer: Offer): void {
    if (this.#offers.get(offer.identity) === offer) this.#offers.delete(offer.identity);
    if (this.#offers.size > 0) return;

    this.#server?.close();
    this.#server = undefined;
    this.#listener = undefined;
  }

  async #listen(): Promise<Place> {
    const { config, log } = this.#deps;
    const { createServer } = await import("node:tls");
    const pskCallback = (socket: TLSSocket, identity: string) => {
      const offer = this.#offers.get(identity);
      if (offer !== undefined) this.#claimed.set(socket, offer);
      return offer?.secret ?? null;
    };
    const server = createServer({ ...JOIN_TLS, pskCallback, handshakeTimeout: REQUEST_TIMEOUT_MS }, (socket) => {
      // A resumed TLS session has skipped `pskCallback`, so it has proved no secret.
      const offer = this.#claimed.get(socket);
      if (offer === undefined) socket.destroy();
      else serve(socket, offer);
    });
    server.maxConnections = MAX_CONNECTIONS;
    // A client without the secret. It reports the failure itself.
    server.on("tlsClientError", () => undefined);

    const place = await listenOnFirst(server, config.self.links);
    server.on("error", (error) =>
      log.write("warn", `A new machine could not connect: ${errorText(error)}`, { code: "invited" }),
    );
    this.#server = server;
    return place;
  }
}

function serve(socket: TLSSocket, offer: Offer): void {
  const from = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
  let text = "";
  const receive = (part: string): void => {
    text += part;
    if (text.length > MAX_JOIN_CHARACTERS) socket.destroy();
    if (!text.endsWith("\n")) return;

    socket.off("data", receive).setTimeout(0);
    void respond(offer, text, from).then((response) =>
      socket.setTimeout(REQUEST_TIMEOUT_MS).end(`${JSON.stringify(response)}\n`),
    );
  };

  socket.setEncoding("utf8").setTimeout(REQUEST_TIMEOUT_MS);
  socket.on("timeout", () => socket.destroy()).on("error", () => socket.destroy());
  socket.on("data", receive);
}

async function respond(offer: Offer, line: string, from: string): Promise<object> {
  try {
    return await offer.respond(JSON.parse(line), from);
  } catch (error) {
    return { refused: errorText(error) };
  }
}

/**
 * Listens on the first link whose address this machine has. Prefers the link's own port number, which a firewall is
 * likely to allow.
 */
async function listenOnFirst(server: Server, links: ConfiguredNode["links"]): Promise<Place> {
  let failure: unknown;
  for (const { address, port } of links.flatMap((link) => [link, { ...link, port: 0 }])) {
    try {
      await once(server.listen({ host: address, port }), "listening");
      const at = server.address();
      return { address, port: typeof at === "object" && at !== null ? at.port : port };
    } catch (error) {
      failure = error;
    }
  }
  const text = `This node cannot listen for joining machines on any of its addresses (${errorText(failure)}). Run the command on another node.`;
  throw new SystoleError("members-refused", text);
}
