// Polls each database server directly, and checks two invariants: never two primaries, and never a green status while
// replication is broken.

import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../../lab/client.ts";
import { Session } from "../../lab/session.ts";
import type { Reading } from "./database.ts";
import type { Host } from "./host.ts";
import { ANSWER_MS, type Rig } from "./rig.ts";

const POLL_MS = 400;
/** A replica counts as broken while it lacks a write of this age. */
const BEHIND_MS = 3_000;
/** The default monitor interval, and a margin for the agents' own timeouts. */
const GREEN_LIMIT_MS = 10_000 + 15_000;
const STATUS_EVERY_MS = 4_000;

interface Server {
  readonly machine: Host;
  readonly session: Session;
  reading: Reading | undefined;
  /** When the reading was requested. */
  askedMs: number;
  /** Its current unbroken period as primary: from the first such response to the last such request. */
  primary: { readonly fromMs: number; readonly untilMs: number } | undefined;
  brokenSinceMs: number | undefined;
}

export class Observer {
  /** How often `status --check` was run while it had to be red. */
  statusChecks = 0;
  /** True while the administrator may have created a second primary. */
  allowsTwoPrimaries = false;
  readonly #rig: Rig;
  readonly #writer: Client;
  readonly #servers: readonly Server[];
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(rig: Rig, writer: Client) {
    this.#rig = rig;
    this.#writer = writer;
    this.#servers = rig.machines.map((machine) => {
      const command = [...rig.cluster.enter(machine.node), ...rig.database.client("127.0.0.1", "admin")];
      const session = new Session(command, ANSWER_MS);
      return { machine, session, reading: undefined, askedMs: 0, primary: undefined, brokenSinceMs: undefined };
    });
    this.#running = Promise.all([...this.#servers.map((server) => this.#poll(server)), this.#checkStatus()]);
  }

  primary(): Host | undefined {
    return this.#servers.find(({ reading }) => reading?.isPrimary)?.machine;
  }

  /** True if there is a primary, and all servers have a write that was acknowledged after that time. */
  hasReplicatedSince(atMs: number): boolean {
    return this.primary() !== undefined && this.withoutWriteSince(atMs).length === 0;
  }

  /** The machines whose server has no write that was acknowledged after that time. */
  withoutWriteSince(atMs: number): Host[] {
    const first = this.#writer.acknowledged.find((write) => write.atMs > atMs)?.number ?? Number.POSITIVE_INFINITY;
    return this.#servers.filter(({ reading }) => (reading?.newest ?? 0) < first).map(({ machine }) => machine);
  }

  describe(): string {
    return this.#servers.map(({ machine, reading }) => `${machine.node.name}=${JSON.stringify(reading)}`).join(" ");
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #poll(server: Server): Promise<void> {
    const { machine, session } = server;
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const askedMs = performance.now();
      const reading = machine.state === "off" ? undefined : await this.#rig.database.read(session);
      server.reading = reading;
      server.askedMs = askedMs;
      const due = this.#writer.before(askedMs - BEHIND_MS)?.number ?? 0;
      const isBroken = reading === undefined || reading.newest < due || this.#rig.cut.has(machine);
      server.brokenSinceMs = isBroken ? (server.brokenSinceMs ?? askedMs) : undefined;
      if (reading?.isPrimary && server.primary === undefined) this.#rig.journal.note(`${machine.node.name} is primary`);
      const fromMs = server.primary?.fromMs ?? performance.now();
      server.primary = reading?.isPrimary ? { fromMs, untilMs: askedMs } : undefined;
      if (!this.allowsTwoPrimaries) this.#checkPrimaries();
    }
    session.close();
  }

  /**
   * Responses arrive at different times, so two servers count only if each was primary before the other was last
   * polled.
   */
  #checkPrimaries(): void {
    const both = this.#servers.filter((one) =>
      this.#servers.some(
        (other) =>
          other !== one &&
          one.primary !== undefined &&
          other.primary !== undefined &&
          one.primary.fromMs < other.primary.untilMs &&
          other.primary.fromMs < one.primary.untilMs,
      ),
    );
    if (both.length > 0) this.#rig.journal.finding(`two primaries: ${both.map(({ machine }) => machine.node.name)}`);
  }

  async #checkStatus(): Promise<void> {
    for (; !this.#isStopped; await sleep(STATUS_EVERY_MS)) {
      const limitMs = performance.now() - GREEN_LIMIT_MS;
      const overdue = () => this.#servers.find(({ brokenSinceMs = limitMs }) => brokenSinceMs < limitMs);
      if (overdue() === undefined) continue;
      this.statusChecks += 1;
      if (!(await this.#rig.isGreen())) continue;
      // The server may have caught up since its last reading, and the cluster may have seen that first.
      const greenMs = performance.now();
      while (!this.#isStopped && (overdue()?.askedMs ?? greenMs) < greenMs) await sleep(20);
      const name = overdue()?.machine.node.name;
      if (name === undefined || this.#isStopped) continue;
      this.#rig.journal.finding(`green, though ${name} has not replicated for ${GREEN_LIMIT_MS / 1_000} s`);
      this.#rig.journal.note(`${this.describe()}\n${(await this.#rig.operate("systole status")).out}`);
    }
  }
}
