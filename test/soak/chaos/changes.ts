// A client that makes numbered changes of the configuration all the time, each through the control socket of some node, and knows which were
// acknowledged. A change is written into one of a few places in turn; who reads a place must find the last number that was acknowledged
// for it, or a later one. It reads on the node that has just acknowledged a change of its own, so there is no excuse for an old answer.

import { setTimeout as wait } from "node:timers/promises";
import { type Connection, connectApi } from "../../../runtime/client/connection.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import type { Machine } from "./machine.ts";

const PAUSE_MS = 250;
const RETRY_MS = 100;
const ANSWER_MS = 5_000;
/** Of so many changes one is followed by a look at all of them. */
const LOOK_EVERY = 5;
/** After so many changes it goes back to its first machine. */
const HOME_EVERY = 20;
const PLACES = 20;
const SET = { name: "cluster_property_set", id: "changes" };
const PATH = [{ name: "configuration" }, { name: "crm_config" }, SET];

/** Refusals that say nothing of the change itself: asked again, it may be done. */
const PASSING: ReadonlySet<string> = new Set(["no-quorum", "unavailable", "stopping"]);

/** What all clients know together. */
export class Ledger {
  /** The last acknowledged and the last tried number, by place. */
  readonly acknowledged = new Map<string, number>();
  readonly tried = new Map<string, number>();
  count = 0;

  /** What is wrong with a configuration that has to have everything acknowledged in `before`; undefined if nothing. */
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
  /** In the order in which they are asked; the first one gives the client its name. */
  readonly machines: readonly Machine[];
  readonly ledger: Ledger;
  /** Something that was acknowledged is not there. */
  readonly onLoss: (text: string) => void;
}

/** One client. While a node does not answer, it asks the next one. */
export class Writer {
  readonly name: string;
  readonly #options: WriterOptions;
  #number = 0;
  #client: Connection | undefined;
  #stopped = false;
  /** Which machine is asked: counts on with each failure. */
  #turn = 0;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.name = options.machines[0]?.name ?? "";
  }

  /** How many of its changes were acknowledged. */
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

  /** The same change is asked for until it is known to be done: asked twice, it must not be done twice. */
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
          if (number % LOOK_EVERY === 0) await this.#look(client, before.set(place, number));
          return;
        }
        if (outcome.outcome === "refused" && !PASSING.has(outcome.code))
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

  /** All that was acknowledged before has to be in the configuration of the node that has just acknowledged a change. */
  async #look(client: Connection, before: ReadonlyMap<string, number>): Promise<void> {
    const { ledger, onLoss } = this.#options;
    const { element } = await client.call("cib-query", { section: "configuration" }, { timeoutMs: ANSWER_MS });
    const missing = ledger.missing(element, before);
    if (missing !== undefined) onLoss(`${missing}, says ${client.hello.node}`);
  }
}
