// Carries datagrams between all addresses of this node and of its peers. A node can have several sets of addresses, as
// during a change of address, but a transport knows only one address for each node and link. So each further set of a
// peer is given to the transport as an extra peer, and each further set of this node gets a transport of its own.

import type { TransportPeer, TransportProvides } from "../../../sdk/mod.ts";
import { assert } from "../../kernel/assert.ts";
import { backoff } from "../../kernel/backoff.ts";
import { errorText } from "../../os/errors.ts";
import type { OpenedTransport } from "../../plugin-host/contracts.ts";
import type { Route } from "../../services/roster/contract.ts";
import { bindCode } from "./transport-failure.ts";
import type { NetworkNode } from "./worker-protocol.ts";

/**
 * The first delay before an address is tried again. It is far below the detection time, because the node may have no
 * other address meanwhile.
 */
const FIRST_REOPEN_MS = 2;
const MAX_REOPEN_MS = 2_000;
/** The retry at which a failure is logged: after about half a second. */
const WARNING_RETRY = 8;
/**
 * The errors that may pass, for an address that the node has just closed. A child process that is being started holds a
 * copy of each socket until it executes its program, and an interface may be down.
 */
const TRANSIENT: ReadonlySet<string> = new Set(["EADDRINUSE", "EADDRNOTAVAIL"]);

export interface RoutesDeps {
  readonly open: (
    self: TransportPeer,
    peers: readonly TransportPeer[],
    receive: (from: string, link: number, bytes: Uint8Array) => void,
    signal: AbortSignal,
  ) => Promise<OpenedTransport>;
  readonly receive: (route: Route, link: number, bytes: Uint8Array) => void;
  readonly warn: (text: string) => void;
}

/** One set of a peer's addresses. */
interface Remote extends TransportPeer {
  readonly node: number;
  /** The addresses of a machine that was replaced. It is sent only the notice of its removal. */
  readonly isRetired: boolean;
}

/** One set of this node's addresses. */
interface Local {
  readonly addresses: readonly string[];
  /** The links that its transport serves; undefined: all. */
  readonly links: readonly number[] | undefined;
  transport?: OpenedTransport;
  /**
   * Ends the transport. Each attempt to open it has a new controller, so that an ended transport leaves no listener
   * behind.
   */
  ending?: AbortController;
}

interface Failure {
  readonly local: Local;
  readonly error: unknown;
}

function remotesOf({ number: node, id, addresses, others = [], retired }: NetworkNode): Remote[] {
  // The ids of the extra peers contain a space, so they cannot collide with a node's name.
  return [
    { node, id, addresses, isRetired: false },
    ...others.map((set, index) => ({ node, id: `${id} (address ${index + 2})`, addresses: set, isRetired: false })),
    ...(retired ? [{ node, id: `${id} (old machine)`, addresses: retired, isRetired: true }] : []),
  ];
}

/** This node's sets of addresses. A further set serves only the links whose address no earlier set has bound. */
function localsOf({ addresses, others = [] }: NetworkNode): Local[] {
  const further = others.map((set, index) => {
    const bound = [addresses, ...others.slice(0, index)].flat();
    return { addresses: set, links: set.flatMap((address, link) => (bound.includes(address) ? [] : [link])) };
  });
  return [{ addresses, links: undefined }, ...further.filter(({ links }) => links.length > 0)];
}

function isSameFamily(one = "", other = ""): boolean {
  return one.startsWith("[") === other.startsWith("[");
}

/** Who is connected, and over what. */
interface Table {
  readonly self: NetworkNode;
  readonly peers: readonly NetworkNode[];
  readonly locals: readonly Local[];
  readonly remotes: ReadonlyMap<number, readonly Remote[]>;
}

function tableOf(self: NetworkNode, peers: readonly NetworkNode[]): Table {
  return { self, peers, locals: localsOf(self), remotes: new Map(peers.map((peer) => [peer.number, remotesOf(peer)])) };
}

export class Routes {
  readonly #deps: RoutesDeps;
  #table: Table;
  #timer: NodeJS.Timeout | undefined;
  #opening: Promise<unknown> | undefined;
  #isClosed = false;

  constructor(deps: RoutesDeps, self: NetworkNode, peers: readonly NetworkNode[]) {
    this.#deps = deps;
    this.#table = tableOf(self, peers);
  }

  /** Rejects unless one set of addresses can be used. The others are used as soon as they can. */
  async open(): Promise<this> {
    const failures = await this.#keepOpening();
    if (failures.length < this.#table.locals.length) return this;

    await this.close();
    throw failures[0]?.error;
  }

  /**
   * Reopens the transports. Datagrams sent meanwhile are lost, which the protocol tolerates at any time. If the new
   * addresses are unusable, it returns to the former ones, and rejects.
   */
  async change(self: NetworkNode, peers: readonly NetworkNode[]): Promise<void> {
    const former = this.#table;
    const held = former.locals.flatMap(({ addresses }) => addresses);
    const isTransient = ({ local, error }: Failure): boolean =>
      TRANSIENT.has(bindCode(error)) && local.addresses.every((address) => held.includes(address));

    const failures = await this.#replace(tableOf(self, peers));
    if (failures.length < this.#table.locals.length || failures.some(isTransient)) return;

    await this.#replace(tableOf(former.self, former.peers));
    throw failures[0]?.error;
  }

  get provides(): TransportProvides {
    const provides = this.#table.locals.find(({ transport }) => transport)?.transport?.provides;
    assert(provides !== undefined, "the routes are open");
    return provides;
  }

  get links(): number {
    return this.#table.locals[0]?.transport?.connection.links ?? this.#table.self.addresses.length;
  }

  downLinks(): number[] {
    const isUp = (link: number, { links, transport }: Local) => {
      const index = links?.indexOf(link) ?? link;
      return index >= 0 && transport !== undefined && transport.connection.downLinks?.().includes(index) !== true;
    };
    const all = Array.from({ length: this.links }, (_, link) => link);
    return all.filter((link) => !this.#table.locals.some((local) => isUp(link, local)));
  }

  /** Sends one copy on each route. Each is encrypted again, or the receiver would take it for a replay. */
  send(node: number, link: number, encrypt: () => Uint8Array, includesRetired: boolean): void {
    const remotes = this.#table.remotes.get(node) ?? [];
    const isPlain = remotes.length === 1 && this.#table.locals.length === 1;
    for (const { addresses, links, transport } of this.#table.locals) {
      const index = links?.indexOf(link) ?? link;
      if (index < 0 || transport === undefined) continue;

      for (const remote of remotes) {
        const to = remote.addresses[link];
        // Two sets may have the same address on this link. Only the first gets a copy.
        const isRepeated = remotes.find((other) => other.addresses[link] === to) !== remote;
        if (isRepeated || (remote.isRetired && !includesRetired)) continue;
        if (isPlain || isSameFamily(addresses[link], to)) transport.connection.send(remote.id, index, encrypt());
      }
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#closeTransports();
  }

  /** Tells the transports that the node stops. */
  abort(): void {
    for (const { ending } of this.#table.locals) ending?.abort();
  }

  async #closeTransports(): Promise<void> {
    await this.#opening;
    clearTimeout(this.#timer);
    for (const { transport } of this.#table.locals) await transport?.connection.close();
    this.abort();
  }

  async #replace(table: Table): Promise<Failure[]> {
    await this.#closeTransports();
    this.#table = table;
    return this.#isClosed ? [] : await this.#keepOpening();
  }

  /** Resolves with the failures of this attempt. */
  #keepOpening(retry = 0): Promise<Failure[]> {
    const attempt = this.#openMissing().then((failures) => {
      for (const { error } of retry === WARNING_RETRY ? failures : [])
        this.#deps.warn(`One of this node's addresses is not in use. ${errorText(error)}`);

      const delayMs = backoff(retry, FIRST_REOPEN_MS, MAX_REOPEN_MS);
      if (failures.length > 0) this.#timer = setTimeout(() => void this.#keepOpening(retry + 1), delayMs);
      return failures;
    });
    this.#opening = attempt;
    return attempt;
  }

  async #openMissing(): Promise<Failure[]> {
    const failures: Failure[] = [];
    for (const local of this.#table.locals) {
      if (local.transport !== undefined) continue;
      local.ending = new AbortController();
      try {
        local.transport = await this.#openLocal(local, local.ending.signal);
      } catch (error) {
        local.ending.abort();
        failures.push({ local, error });
      }
    }
    return failures;
  }

  #openLocal({ addresses, links }: Local, signal: AbortSignal): Promise<OpenedTransport> {
    const remotes = new Map([...this.#table.remotes.values()].flat().map((remote) => [remote.id, remote]));
    const served = ({ id, addresses: all }: TransportPeer) => ({
      id,
      addresses: all.filter((_, link) => links?.includes(link) ?? true),
    });
    const receive = (from: string, index: number, bytes: Uint8Array) => {
      const remote = remotes.get(from);
      const link = links?.[index] ?? index;
      if (remote === undefined) return;
      const route = { node: remote.node, from: remote.addresses[link] ?? "", at: addresses[link] ?? "" };
      this.#deps.receive(route, link, bytes);
    };
    return this.#deps.open(
      served({ id: this.#table.self.id, addresses }),
      [...remotes.values()].map(served),
      receive,
      signal,
    );
  }
}

/** The routes on which authentic datagrams have arrived lately. */
export class HeardRoutes {
  readonly #withinMs: number;
  readonly #report: (routes: Route[]) => void;
  readonly #heard = new Map<string, { readonly route: Route; readonly atMs: number }>();

  /** `report` is called on each change. */
  constructor(withinMs: number, report: (routes: Route[]) => void) {
    this.#withinMs = withinMs;
    this.#report = report;
  }

  add(route: Route, nowMs: number): void {
    const key = `${route.from} ${route.at}`;
    const isNew = !this.#heard.has(key);
    this.#heard.set(key, { route, atMs: nowMs });

    const expired = [...this.#heard].filter(([, { atMs }]) => nowMs - atMs > this.#withinMs);
    for (const [old] of expired) this.#heard.delete(old);
    if (isNew || expired.length > 0) this.#report([...this.#heard.values()].map((heard) => heard.route));
  }

  clear(): void {
    if (this.#heard.size > 0) this.#report([]);
    this.#heard.clear();
  }
}
