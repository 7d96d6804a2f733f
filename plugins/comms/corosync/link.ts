// Connection to the corosync process group: reports views and messages, and rejoins after a restart of the daemon.

import {
  AgentError,
  type CorosyncEvent,
  type CorosyncGroup,
  type CorosyncProcess,
  type TransportConnection,
  type TransportContext,
  type TransportViewSink,
} from "systole/sdk";
import { packMessage, unpackMessage } from "./message.ts";
import { idsOf } from "./names.ts";
import { Ring } from "./ring.ts";

const RETRY_MS = 500;

type Deps = TransportContext<{ readonly group: string }, { readonly corosync: true }>;

export class Link implements TransportConnection {
  readonly links = 1;
  readonly #sink: TransportViewSink;
  readonly #ctx: Deps;
  /** The `nodeid` of each configured node that is in corosync.conf. */
  #ids: ReadonlyMap<string, number> = new Map();
  #ring: Ring;
  /** Undefined while there is no daemon. */
  #group: CorosyncGroup | undefined;
  #open = true;
  #losses = 0;
  readonly #counts = new Map<string, number>();

  constructor(sink: TransportViewSink, ctx: Deps) {
    this.#sink = sink;
    this.#ctx = ctx;
    this.#ring = new Ring(ctx.self.id);
  }

  /** Rejects with AgentError. */
  async join(): Promise<void> {
    const { corosync, params, self } = this.#ctx;
    await this.#readNodes();
    const ring = new Ring(self.id);
    this.#ring = ring;

    const group = await corosync.join(`systole/${params.group}`, (event) => this.#onEvent(event, ring));
    const id = this.#ids.get(self.id);
    if (!this.#open || group.self.node !== id) await group.close();
    if (group.self.node !== id) {
      const text = `The corosync daemon of this machine is node ${group.self.node}, but ${self.id} is node ${id} in corosync.conf. Correct "node" in the configuration of Systole, or corosync.conf.`;
      throw new AgentError("not-configured", text);
    }
    this.#group = group;
  }

  async #readNodes(): Promise<void> {
    const { corosync, peers, self, log } = this.#ctx;
    const nodes = await corosync.nodes();
    this.#ids = idsOf([self, ...peers], nodes);
    const missing = [self, ...peers].filter(({ id }) => !this.#ids.has(id)).map(({ id }) => id);
    if (missing.length === 0) return;
    const text = `corosync.conf has no node with the name or an address of ${missing.join(", ")}. It has ${nodes.map(({ id, name }) => name ?? `node ${id}`).join(", ")}. Use the same names in both configurations.`;
    if (missing.includes(self.id)) throw new AgentError("not-configured", text);
    log.warn(text);
  }

  #onEvent(event: CorosyncEvent, ring: Ring): void {
    // Each join has a `Ring` of its own (ring.ts), so this ignores the events of an earlier connection.
    if (!this.#open || ring !== this.#ring) return;
    if (event.type === "message") {
      this.#deliver(event.from, event.bytes);
      return;
    }
    if (event.type === "lost") {
      this.#onDaemonLost(event.reason);
      return;
    }

    ring.apply(event);
    const known = new Set(this.#ids.values());
    // Nodes may have been added to corosync.conf since it was read.
    if (event.type === "members" && [...ring.nodes].some((node) => !known.has(node)))
      void this.#readNodes().then(() => this.#reportView(ring), this.#logError);
    else this.#reportView(ring);
  }

  #reportView(ring: Ring): void {
    const view = ring === this.#ring && this.#open ? ring.view(this.#ids) : undefined;
    if (view !== undefined) this.#sink.view(view);
  }

  #deliver(from: CorosyncProcess, message: Uint8Array): void {
    const own = this.#ids.get(this.#ctx.self.id);
    const unpacked = unpackMessage(message);
    const sender = [...this.#ids].find(([, id]) => id === from.node)?.[0];
    if (sender === undefined) this.#drop("unknown node", `node ${from.node} is not in Systole's configuration`, from);
    else if (unpacked === undefined)
      this.#drop(sender, `node ${sender} sends messages that are not from Systole`, from);
    else if (unpacked.to === own && from.node !== own) this.#sink.datagram(sender, 0, unpacked.bytes);
  }

  /** Logs the 1st, 10th, 100th, ... drop of a kind. The number of kinds is bounded by the configured nodes. */
  #drop(kind: string, why: string, { pid }: CorosyncProcess): void {
    const count = (this.#counts.get(kind) ?? 0) + 1;
    this.#counts.set(kind, count);
    if (Number.isInteger(Math.log10(count)))
      this.#ctx.log.warn(
        `Dropped ${count} messages of the corosync group "systole/${this.#ctx.params.group}": ${why} (process ${pid}).`,
      );
  }

  readonly #logError = (error: unknown): void =>
    this.#ctx.log.warn(error instanceof Error ? error.message : String(error));

  #onDaemonLost(reason: string): void {
    this.#group = undefined;
    this.#losses += 1;
    const { self, log } = this.#ctx;
    log.error(`This node is alone: ${reason}. It joins again when the daemon runs: systemctl start corosync`);
    this.#sink.view({ ring: `${self.id} alone ${this.#losses}`, members: [self.id], quorate: false });
    void this.#rejoin();
  }

  async #rejoin(): Promise<void> {
    const { sleep, log } = this.#ctx;
    while (this.#open) {
      try {
        await sleep(RETRY_MS);
        await this.join();
        log.info("The corosync daemon is back, and this node is in its group again.");
        return;
      } catch {
        // The daemon is not back yet, or this node is stopping.
      }
    }
  }

  send(to: string, link: number, bytes: Uint8Array): void {
    const id = this.#ids.get(to);
    if (!this.#open) return;
    if (link === 0 && id !== undefined && to !== this.#ctx.self.id) this.#group?.send(packMessage(id, bytes));
    else
      this.#drop("unknown receiver", `"${to}" on link ${link} is not a configured node, so nothing is sent there`, {
        node: 0,
        pid: 0,
      });
  }

  async close(): Promise<void> {
    this.#open = false;
    await this.#group?.close();
  }
}
