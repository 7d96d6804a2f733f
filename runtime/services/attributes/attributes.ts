// Transient node attributes, like Pacemaker's attribute manager. Updates go to the coordinator, which writes them to the status section.
//
// With dampening, the first change starts a timer, and then the values of all nodes are written together: a network failure changes the same attribute
// everywhere, and should cause one transition. A node resends its own updates to each new coordinator until they are in the CIB or superseded (database agents
// set the promotion scores of other nodes).

import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit } from "../../kernel/messages.ts";
import { compareText } from "../../model/values/text.ts";
import type { ServiceMessage } from "../messages.ts";
import { attributeEdit, nodeState, transientAttribute } from "./edits.ts";

export const MAX_WAITING_ATTRIBUTES = 4096;
/** Retry delay while a node has no <node_state> yet. */
export const NODE_STATE_RETRY_MS = 1000;
/** For a write whose outcome is unknown. */
export const MAX_WRITE_ATTEMPTS = 5;

export interface AttributesConfig {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly runId: string;
}

export type AttributesInput =
  | Tick
  /** Sets an attribute of this node; null removes it. */
  | { readonly type: "own"; readonly name: string; readonly value: string | null; readonly dampeningMs: number }
  /** An update for the coordinator to write. On another node, it only supersedes that node's own pending update. */
  | {
      readonly type: "set";
      /** Not from the attribute's own node. */
      readonly byOther?: boolean;
      readonly node: string;
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs: number;
    }
  | { readonly type: "cib"; readonly cib: Element }
  /** Undefined while no view is established. */
  | { readonly type: "coordinator"; readonly coordinator: NodeId | undefined }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome };

export type AttributesEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage }
  | { readonly type: "change"; readonly request: ChangeRequest };

interface PendingUpdate {
  /** By node name. */
  readonly values: Map<string, string | null>;
  dueMs: number;
}

export class Attributes implements Machine<AttributesInput, AttributesEffect> {
  readonly #config: AttributesConfig;
  /** This node's updates that are not in the CIB yet. */
  readonly #own = new Map<string, { readonly value: string | null; readonly dampeningMs: number }>();
  /** By attribute name. */
  readonly #waiting = new Map<string, PendingUpdate>();
  readonly #writes = new Map<string, { readonly request: ChangeRequest; attempts: number }>();
  #coordinator: NodeId | undefined;
  #cib: Element | undefined;
  #writeCount = 0;
  #effects: AttributesEffect[] = [];

  constructor(config: AttributesConfig) {
    this.#config = config;
  }

  deadlineMs(): number | undefined {
    // During a write, its response drives the next step.
    if (this.#coordinator !== this.#config.self || this.#writes.size > 0) return undefined;
    let first: number | undefined;
    for (const waiting of this.#waiting.values()) first = earliest(first, waiting.dueMs);
    return first;
  }

  step(input: AttributesInput, nowMs: number): AttributesEffect[] {
    this.#effects = [];
    switch (input.type) {
      case "tick":
        break;
      case "own":
        this.#setOwn(input.name, input.value, input.dampeningMs);
        break;
      case "set":
        this.#set(input, nowMs);
        break;
      case "cib":
        this.#cib = input.cib;
        this.#dropCommitted();
        break;
      case "coordinator":
        this.#follow(input.coordinator);
        break;
      case "answer":
        this.#onResponse(input.requestId, input.outcome);
        break;
    }
    this.#write(nowMs);
    return this.#effects;
  }

  /** This node's uncommitted value: null if removed, undefined if nothing is pending. */
  pending(name: string): string | null | undefined {
    return this.#own.get(name)?.value;
  }

  /** Why the node cannot have transient attributes, if so. */
  refusal(node: string): string | undefined {
    const known = this.#config.nodes.find((candidate) => candidate.name === node);
    if (known === undefined) {
      const names = this.#config.nodes.map((candidate) => candidate.name).join(", ");
      return `There is no node ${node} in this cluster. Use one of ${names}.`;
    }
    if (this.#cib === undefined || nodeState(this.#cib, `${known.id}`) === undefined) {
      return `${node} has not been in the cluster yet, so it has no transient attributes. Start it first.`;
    }
    return undefined;
  }

  #setOwn(name: string, value: string | null, dampeningMs: number): void {
    if (this.#own.size >= MAX_WAITING_ATTRIBUTES && !this.#own.has(name)) return;
    this.#own.set(name, { value, dampeningMs });
    this.#sendOwn(name);
  }

  #sendOwn(name: string): void {
    const wanted = this.#own.get(name);
    if (wanted === undefined || this.#coordinator === undefined) return;
    const node = this.#nameOf(this.#config.self);
    const message: ServiceMessage = { type: "attribute", node, name, ...wanted };
    this.#effects.push({ type: "send", to: this.#coordinator, message });
  }

  #dropCommitted(): void {
    if (this.#cib === undefined) return;
    const id = `${this.#config.self}`;
    for (const [name, { value }] of [...this.#own]) {
      if ((transientAttribute(this.#cib, id, name) ?? null) === value) this.#own.delete(name);
    }
  }

  #follow(coordinator: NodeId | undefined): void {
    this.#coordinator = coordinator;
    if (coordinator !== this.#config.self) {
      this.#waiting.clear();
      this.#writes.clear();
    }
    for (const name of [...this.#own.keys()].sort(compareText)) this.#sendOwn(name);
  }

  #set(input: AttributesInput & { type: "set" }, nowMs: number): void {
    const { self } = this.#config;
    // Drop the superseded update, or resending it to the next coordinator would restore it.
    if (input.node === this.#nameOf(self) && (input.byOther === true || this.#coordinator !== self))
      this.#own.delete(input.name);
    if (this.#coordinator !== this.#config.self || !this.#config.nodes.some((node) => node.name === input.node)) return;
    let waiting = this.#waiting.get(input.name);
    if (waiting === undefined) {
      if (this.#waiting.size >= MAX_WAITING_ATTRIBUTES) return;
      waiting = { values: new Map(), dueMs: nowMs + input.dampeningMs };
      this.#waiting.set(input.name, waiting);
    }
    waiting.values.set(input.node, input.value);
    // An undampened update flushes all pending values of the attribute.
    waiting.dueMs = Math.min(waiting.dueMs, nowMs + input.dampeningMs);
  }

  #write(nowMs: number): void {
    // One write at a time, because each depends on the committed state.
    if (this.#cib === undefined || this.#coordinator !== this.#config.self || this.#writes.size > 0) return;
    const edits: CibEdit[] = [];
    const names: string[] = [];
    for (const [name, waiting] of [...this.#waiting].sort(([a], [b]) => compareText(a, b))) {
      if (waiting.dueMs > nowMs) continue;
      for (const [node, value] of [...waiting.values].sort(([a], [b]) => compareText(a, b))) {
        if (this.refusal(node) !== undefined) continue;
        waiting.values.delete(node);
        const edit = this.#editFor(node, name, value);
        if (edit !== undefined) edits.push(edit);
      }
      if (waiting.values.size === 0) this.#waiting.delete(name);
      else waiting.dueMs = nowMs + NODE_STATE_RETRY_MS;
      names.push(name);
    }
    if (edits.length === 0) return;
    this.#writeCount += 1;
    const id = `${this.#config.runId}:attributes:${this.#writeCount}`;
    const who = `attributes on ${this.#nameOf(this.#config.self)}`;
    const request: ChangeRequest = { id, edits, who, why: `set ${names.join(", ")}` };
    this.#writes.set(id, { request, attempts: 1 });
    this.#effects.push({ type: "change", request });
  }

  #editFor(node: string, name: string, value: string | null): CibEdit | undefined {
    const known = this.#config.nodes.find((candidate) => candidate.name === node);
    if (known === undefined || this.#cib === undefined) return undefined;
    if ((transientAttribute(this.#cib, `${known.id}`, name) ?? null) === value) return undefined;
    return attributeEdit(this.#cib, `${known.id}`, name, value);
  }

  #onResponse(requestId: string, outcome: ChangeOutcome): void {
    const write = this.#writes.get(requestId);
    if (write === undefined) return;
    if (outcome.outcome === "unknown" && write.attempts < MAX_WRITE_ATTEMPTS) {
      write.attempts += 1;
      this.#effects.push({ type: "change", request: write.request });
      return;
    }
    this.#writes.delete(requestId);
  }

  #nameOf(id: NodeId): string {
    return this.#config.nodes.find((node) => node.id === id)?.name ?? `${id}`;
  }
}
