// A client that continuously makes numbered configuration changes through the nodes' control sockets, and tracks the
// acknowledgements. Changes rotate over a few slots; a read of a slot must return its last acknowledged number or a
// later one. Reads go to the node that has just acknowledged the client's change, so a stale result is always a
// violation.

import { setTimeout as wait } from "node:timers/promises";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import type { ClusterNode } from "../../lab/cluster.ts";

const PAUSE_MS = 250;
const RETRY_MS = 100;
const ANSWER_MS = 5_000;
/** All slots are verified once per this many changes. */
const VERIFY_EVERY = 5;
/** The client returns to its first machine after this many changes. */
const HOME_EVERY = 20;
const PLACES = 20;
const SET = { name: "cluster_property_set", id: "changes" };
const PATH = [{ name: "configuration" }, { name: "crm_config" }, SET];

/** Transient errors, after which a retry may succeed. */
const TRANSIENT: ReadonlySet<string> = new Set(["no-quorum", "unavailable", "stopping"]);

/** State shared by all clients. */
export class Ledger {
  /** The last acknowledged and the last attempted number, by slot. */
  readonly acknowledged = new Map<string, number>();
  readonly tried = new Map<string, number>();
  count = 0;

  /** Checks that a configuration has everything acknowledged in `before`. Returns the violation, or undefined. */
  missing(configuration: Element, before: ReadonlyMap<string, number>): string | undefined {
    const found = new Map(valuesOf(configuration));
    for (const [place, number] of before) {
      const value = found.get(place) ?? 0;
      if (value < number) return `change ${number} of ${place} was acknowledged, and there is ${value || "nothing"}`;
      if (value > (this.tried.get(place) ?? 0)) return `${place} has ${value}, which nobody has written`;
    }
    return undefined;
  }
}

function valuesOf(element: Element): [string, number][] {
  const { id = "", value } = element.attributes;
  const own: [string, number][] = element.name === "nvpair" && id.startsWith("change-") ? [[id, Number(value)]] : [];
  return [...own, ...element.children.flatMap(valuesOf)];
}

export interface WriterOptions {
  /** In the order in which they are tried. The client is named after the first. */
  readonly machines: readonly ClusterNode[];
  readonly ledger: Ledger;
  /** Called when an acknowledged change is missing. */
  readonly onLoss: (text: string) => void;
}

/** One client. If a node does not respond, it tries the next. */
export class Writer {
  readonly name: string;
  readonly #options: WriterOptions;
  #number = 0;
  #client: Connection | undefined;
  #stopped = false;
  /** Selects the machine; incremented on each failure. */
  #turn = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.name = options.machines[0]?.name ?? "";
  }

  /** Number of acknowledged changes. */
  get done(): number {
    return this.#number - 1;
  }

  stop(): void {
    this.#stopped = true;
    this.#client?.close();
  }

  /** Makes changes until it is stopped. */
  async run(): Promise<void> {
    while (!this.#stopped) {
      this.#number += 1;
      if (this.#number % HOME_EVERY === 0) this.#disconnect(0);
      await this.#change(this.#number);
      await wait(PAUSE_MS);
    }
  }

  /** Retries the change until it is acknowledged. A retry must not apply it twice. */
  async #change(number: number): Promise<void> {
    const { ledger, onLoss } = this.#options;
    const place = `change-${this.name}-${number % PLACES}`;
    const path = [...PATH, { name: "nvpair", id: place }];
    const edits: CibEdit[] = [{ edit: "set", path, attributes: { name: place, value: `${number}` } }];
    const change = { id: `${this.name}-${number}`, edits, who: this.name, why: "chaos" };
    ledger.tried.set(place, number);
    while (!this.#stopped) {
      const before = new Map(ledger.acknowledged);
      try {
        const client = await this.#connected();
        const outcome = await client.call("cib-change", { change }, { timeoutMs: ANSWER_MS });
        if (outcome.outcome === "done") {
          ledger.acknowledged.set(place, number);
          ledger.count += 1;
          if (number % VERIFY_EVERY === 0) await this.#verify(client, before.set(place, number));
          return;
        }
        if (outcome.outcome === "refused" && !TRANSIENT.has(outcome.code))
          onLoss(`change ${number} of ${this.name} was refused: ${outcome.code}: ${outcome.reason}`);
        this.#disconnect(this.#turn + 1);
      } catch (error) {
        if (!(error instanceof SystoleError)) throw error;
        this.#disconnect(this.#turn + 1);
      }
      await wait(RETRY_MS);
    }
  }

  async #connected(): Promise<Connection> {
    const { machines } = this.#options;
    const machine = machines[this.#turn % machines.length];
    this.#client ??= await connectApi(machine?.socketPath ?? "", { timeoutMs: ANSWER_MS });
    return this.#client;
  }

  #disconnect(turn: number): void {
    this.#client?.close();
    this.#client = undefined;
    this.#turn = turn;
  }

  /** Verifies that the node that has just acknowledged a change has all earlier acknowledged changes. */
  async #verify(client: Connection, before: ReadonlyMap<string, number>): Promise<void> {
    const { ledger, onLoss } = this.#options;
    const { element } = await client.call("cib-query", { section: "configuration" }, { timeoutMs: ANSWER_MS });
    const missing = ledger.missing(element, before);
    if (missing !== undefined) onLoss(`${missing}, says ${client.hello.node}`);
  }
}
