// The server's view of the cluster: broadcasts a node's state to every open page, and answers their queries.
// The node is read once for each holder of a token, however many pages there are, and not at all while there is none.

import { type Cluster, connect } from "../client/mod.ts";
import { given } from "../kernel/objects.ts";
import { SystoleError } from "../os/errors.ts";
import type { FeedMessage } from "./contract.ts";
import type { DemoControls } from "./demo-controls.ts";
import { Broadcast } from "./feed/broadcast.ts";
import { Follower, type FollowerSink } from "./feed/follower.ts";
import { type Audience, connectAs } from "./feed/node-connection.ts";
import { QueryPool } from "./query-threads/pool.ts";

/** The page's watchdog (runtime/console/data/watchdog.ts) expects a ping at this interval. */
const PING_INTERVAL_MS = 1_000;

interface FeedOptions extends Audience {
  readonly demo?: DemoControls | undefined;
  readonly queries?: QueryPool;
}

/**
 * One feed for each audience (ACL user and role), because each may see a different part of the cluster. The feeds share
 * the query threads.
 */
export class Feeds {
  readonly #sockets: readonly string[];
  readonly #demo: DemoControls | undefined;
  readonly #queries = new QueryPool();
  readonly #all = new Map<string, Feed>();
  #isClosed = false;

  constructor(sockets: readonly string[], demo: DemoControls | undefined) {
    this.#sockets = sockets;
    this.#demo = demo;
  }

  /** @throws SystoleError `stopping` */
  of(audience: Audience): Feed {
    if (this.#isClosed) throw new SystoleError("stopping", "The console's server is stopping.");
    const key = JSON.stringify([audience.aclUser, audience.keepOutput]);
    const feed =
      this.#all.get(key) ?? new Feed(this.#sockets, { ...audience, demo: this.#demo, queries: this.#queries });
    this.#all.set(key, feed);
    return feed;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#all.values(), this.#queries].map((part) => part.close()));
  }
}

export class Feed {
  readonly #sockets: readonly string[];
  readonly #demo: DemoControls | undefined;
  readonly #listeners = new Set<(json: string) => void>();
  readonly #audience: Audience;
  readonly #queries: QueryPool;
  #socket: string;
  /** Counts the changes that the node has announced. */
  #revision = 0;
  /** Present while a page is open. */
  #active: { readonly broadcast: Broadcast; stop(): void } | undefined;
  #isClosed = false;

  /** Follows one of the control sockets; of several, it prefers the coordinator's, then one with quorum. */
  constructor(sockets: readonly string[], { demo, queries = new QueryPool(), ...audience }: FeedOptions = {}) {
    this.#audience = audience;
    this.#queries = queries;
    this.#sockets = sockets;
    this.#demo = demo;
    this.#socket = sockets[0] ?? "";
  }

  /** Calls `listener` with the current state, then with each message, as JSON. Returns the function that ends it. */
  subscribe(listener: (json: string) => void): () => void {
    if (this.#isClosed) return () => {};
    this.#active ??= this.#activate();
    const { broadcast } = this.#active;
    const demo: FeedMessage[] = this.#demo === undefined ? [] : [{ type: "demo", nodes: this.#demo.nodes() }];
    for (const message of [...demo, ...broadcast.current()]) listener(JSON.stringify(message));
    this.#listeners.add(listener);
    return () => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#deactivate();
    };
  }

  /** The control socket of the followed node. @throws SystoleError `not-running` */
  socket(): string {
    if (this.#active?.broadcast.link?.state !== "lost") return this.#socket;
    throw new SystoleError("not-running", "The console has no connection to a node.");
  }

  /** Connects to the followed node, with the ACLs of this feed's user. The caller closes it. */
  async connect(who?: string): Promise<Cluster> {
    return await connect({ connection: await connectAs(this.socket(), this.#audience.aclUser), ...given({ who }) });
  }

  /** Runs the query in another thread. */
  async query(name: string, input: unknown): Promise<unknown> {
    // Without a subscription, the cluster may have changed at any time.
    if (this.#active?.broadcast.link === undefined) this.#revision += 1;
    const request = { socket: this.socket(), name, input, ...this.#audience };
    return await this.#queries.answer(request, this.#revision);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#listeners.clear();
    this.#deactivate();
    await this.#queries.close();
  }

  #activate() {
    const broadcast = new Broadcast((message) => this.#send(message));
    const sink: FollowerSink = {
      changed: (event) => {
        this.#revision += 1;
        broadcast.changed(event);
      },
      read: ({ socket, node }, snapshot) => {
        if (broadcast.link?.state !== "connected") this.#revision += 1;
        this.#socket = socket;
        broadcast.read(node, snapshot);
      },
      lost: (reason) => broadcast.lost(reason),
    };
    const follower = new Follower(this.#sockets, this.#socket, sink, this.#audience);
    const timer = setInterval(() => broadcast.ping(), PING_INTERVAL_MS);
    const stopListening = this.#demo?.listen((nodes) => this.#send({ type: "demo", nodes }));
    const stop = (): void => {
      follower.stop();
      clearInterval(timer);
      stopListening?.();
    };
    return { broadcast, stop };
  }

  #deactivate(): void {
    this.#active?.stop();
    this.#active = undefined;
  }

  #send(message: FeedMessage): void {
    const json = JSON.stringify(message);
    for (const listener of this.#listeners) listener(json);
  }
}
