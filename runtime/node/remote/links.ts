// A member's links to remote nodes: performs the node machine's link effects, and returns what happens on the links as
// its inputs.
//
// The member that holds the link of a remote node is its owner.

import type { FromDaemon, FromOwner } from "../../protocol/remote/messages.ts";
import type { LinkMethod, LinkParams, LinkResult } from "../../protocol/remote/methods.ts";
import type { LinkEffect, LinkId, LinkInput, RemoteEndpoint } from "../../services/remote/contract.ts";
import type { Entitlements } from "./entitlements.ts";
import type { KeyChange, RemoteKeys } from "./keys.ts";
import type { Link } from "./link.ts";
import type { RemoteSession, SessionDeps } from "./session.ts";

/** A connected remote node, as its preflight checks see it. */
export interface CheckedNode {
  readonly name: string;
  readonly link: Pick<Link<FromDaemon, FromOwner>, "request">;
  readonly entitlements: Pick<Entitlements, "duringTrial">;
  setAttribute(name: string, value: string | null): void;
}

export interface RemoteLinksDeps extends SessionDeps {
  readonly clusterName: string;
  readonly keys: Pick<RemoteKeys, "get" | "onChange">;
  readonly input: (input: LinkInput) => void;
  readonly onBug: (error: unknown) => void;
}

interface Connection {
  readonly node: string;
  readonly dialling: AbortController;
  link?: Link<FromDaemon, FromOwner>;
  session?: RemoteSession;
  checked?: CheckedNode;
  /** The node machine has accepted the link (`link-attached`). Until then, the daemon's requests are refused. */
  isAttached: boolean;
}

export class RemoteLinks {
  readonly #deps: RemoteLinksDeps;
  readonly #connections = new Map<LinkId, Connection>();
  readonly #stopWatching: () => void;

  constructor(deps: RemoteLinksDeps) {
    this.#deps = deps;
    this.#stopWatching = deps.keys.onChange((node, change) => this.#keyChanged(node, change));
  }

  perform(effect: LinkEffect): void {
    const connection = this.#connections.get(effect.link);
    switch (effect.type) {
      case "link-dial":
        this.#dial(effect.link, effect.endpoint).catch(this.#deps.onBug);
        break;
      case "link-attached":
        if (connection !== undefined) this.#attach(effect.link, connection);
        break;
      case "link-send":
        connection?.session?.send(effect.message);
        break;
      case "link-close":
        this.#forget(effect.link);
        break;
    }
  }

  /** Call after each change of the CIB. */
  changed(): void {
    for (const { isAttached, session } of this.#connections.values()) if (isAttached) session?.changed();
  }

  /** The nodes that this member owns. Each is the same object for as long as its link lasts. */
  get attached(): CheckedNode[] {
    return [...this.#connections.values()].flatMap(({ checked }) => checked ?? []);
  }

  /** Undefined if this member does not own the node. Rejects if the daemon fails or does not respond. */
  async request<Method extends LinkMethod>(
    node: string,
    method: Method,
    params: LinkParams<Method>,
    timeoutMs: number,
  ): Promise<LinkResult<Method> | undefined> {
    const connection = [...this.#connections.values()].findLast(
      (candidate) => candidate.isAttached && candidate.node === node,
    );
    return await connection?.link?.request(method, params, timeoutMs);
  }

  close(): void {
    this.#stopWatching();
    for (const id of this.#connections.keys()) this.#forget(id);
  }

  async #dial(id: LinkId, endpoint: RemoteEndpoint): Promise<void> {
    const { node } = endpoint;
    const { keys, clusterName: cluster, input } = this.#deps;
    const connection: Connection = { node, dialling: new AbortController(), isAttached: false };
    const { signal } = connection.dialling;
    this.#connections.set(id, connection);

    // Most clusters have no remote nodes, and need not load TLS or the protocol.
    const [key, { dial, OTHER_KEY }, { Link }, { RemoteSession }, { daemonCodec }] = await Promise.all([
      keys.get(node),
      import("./tls.ts"),
      import("./link.ts"),
      import("./session.ts"),
      import("../../protocol/remote/messages.ts"),
    ]);
    if (signal.aborted) return;
    // The last argument of `#end` says that the link fails for lack of the right key, not because of the node's health.
    if (key === undefined) return this.#end(id, "no member has the node's key", true);

    const socket = await dial(endpoint, { cluster, key }, signal);
    if (typeof socket === "string") return this.#end(id, socket, socket === OTHER_KEY);
    if (signal.aborted) return void socket.destroy();

    const session = new RemoteSession(node, this.#deps, (message) => link.send(message));
    const link: Link<FromDaemon, FromOwner> = new Link(socket, {
      codec: daemonCodec,
      handlers: () => (connection.isAttached ? session.handlers : {}),
      onMessage: (received: FromDaemon) => {
        const message = session.receive(received);
        if (message !== undefined) input({ type: "link-message", link: id, message });
      },
      onClose: (reason) => this.#end(id, reason),
    });
    connection.link = link;
    connection.session = session;
    input({ type: "link-opened", link: id });
  }

  #attach(id: LinkId, connection: Connection): void {
    const { node: name, link, session } = connection;
    const { input } = this.#deps;
    connection.isAttached = true;
    session?.changed();

    const setAttribute = (attribute: string, value: string | null): void =>
      input({ type: "link-message", link: id, message: { type: "attribute", name: attribute, value, dampeningMs: 0 } });
    if (link && session) connection.checked = { name, link, entitlements: session.entitlements, setAttribute };
  }

  /**
   * Ends the node's links when its key is replaced or revoked. The remote machine stores a new key before the cluster
   * does, so the owner can dial again at once, and no service is disturbed.
   */
  #keyChanged(node: string, change: KeyChange): void {
    if (change === "created") return;
    for (const [id, connection] of [...this.#connections])
      if (connection.node === node) this.#end(id, `the node's key was ${change}`);
  }

  #end(id: LinkId, reason: string, lacksKey = false): void {
    if (this.#forget(id)) this.#deps.input({ type: "link-closed", link: id, reason, ...(lacksKey && { lacksKey }) });
  }

  #forget(id: LinkId): boolean {
    const connection = this.#connections.get(id);
    connection?.dialling.abort();
    connection?.link?.close("this member has closed it");
    return this.#connections.delete(id);
  }
}
