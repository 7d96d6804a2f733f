// Transient node attributes, like Pacemaker's attribute manager. A node holds each update until it is committed
// (updates.ts), and the coordinator writes it to the status section.
//
// With dampening, the first change starts a timer, and then the values of all nodes are written together: a network
// failure changes the same attribute everywhere, and should cause one transition.

import { sanitizeMessage, sanitizeValue } from "../../kernel/cib/content.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { compareText } from "../../model/values/text.ts";
import type { Report } from "../controller/planning/background-plan.ts";
import type { RequestOutcome, ServiceMessage } from "../messages.ts";
import { formatUnknownNode } from "../node-events.ts";
import type { NodeKey } from "../operation.ts";
import { attributeEdit, incremented, transientAttribute } from "./edits.ts";
import type { AttributeRequest } from "./requests.ts";
import { HeldUpdates, type Receipt, type Update } from "./updates.ts";

export const MAX_WAITING_ATTRIBUTES = 4096;
/** Retry delay while a node has no <node_state> yet. */
export const NODE_STATE_RETRY_MS = 1000;

export interface AttributesConfig {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly runId: string;
}

/** With `increment`, `value` is ignored. */
type Write = Update & { readonly increment?: number | undefined };
type OwnWrite = Omit<Write, "node"> & { readonly remote?: string };
type SentUpdate = Update & { readonly from: NodeId; readonly receipt?: number };

export type AttributesInput =
  | Tick
  /** Sets an attribute of this node, or of a remote node that it owns; null removes it. */
  | (OwnWrite & { readonly type: "own" })
  /** Ends the dampening of the updates that this node holds. */
  | { readonly type: "flush" }
  /** A member's report to the controller, which must not overtake that member's updates. */
  | { readonly type: "report"; readonly from: NodeId; readonly report: Report }
  /** A client's request. Without dampening, it is answered once the update is committed. */
  | { readonly type: "request"; readonly from: NodeId; readonly request: AttributeRequest }
  /** An update for the coordinator to write. On another node, it only supersedes the update that is held there. */
  | (SentUpdate & { readonly type: "set" })
  | Receipt
  | { readonly type: "cib"; readonly cib: Element }
  /** Undefined while no view is established. */
  | { readonly type: "coordinator"; readonly coordinator: NodeId | undefined }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome };

export type AttributesEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: ServiceMessage }
  | { readonly type: "report"; readonly report: Report }
  /** The report is held back. It follows as `report` when its node's updates are committed. */
  | { readonly type: "report-held"; readonly report: Report }
  /** Valid in this view only. */
  | { readonly type: "change"; readonly request: ChangeRequest };

interface WaitingValue {
  readonly node: string;
  readonly name: string;
  readonly value: string | null;
  /** The last receipt that each node has asked for. */
  readonly receipts: Map<NodeId, number>;
}

interface WaitingAttribute {
  /** By node name. */
  readonly values: Map<string, WaitingValue>;
  dueMs: number;
}

const BUSY = { code: "busy", reason: "Too many updates of attributes are pending. Try again later." } as const;

/** The input for an agent's write. Invalid characters are sanitized instead of refused. */
export function agentWrite({ name, value, ...rest }: OwnWrite): AttributesInput {
  return { ...rest, type: "own", name: sanitizeValue(name), value: value && sanitizeValue(value) };
}

/**
 * The coordinator's queue of operation reports that wait for the commit of attributes. An agent's write of an attribute
 * returns at once, so that no operation depends on a coordinator. The controller must still see the attribute before
 * the operation's result. So a node's report waits for the undampened updates that the node has sent before it. The
 * wait is rare: attributes are committed at once, unless a configuration change is ahead.
 */
class HeldReports {
  /** The reports that wait for the write in progress. Each node with an update in that write has an entry. */
  #afterPending = new Map<NodeId, Report[]>();
  /** The same for the next write. A report never waits for a later write, so a busy agent cannot starve it. */
  #afterNext = new Map<NodeId, Report[]>();

  updateReceived(from: NodeId): void {
    if (!this.#afterNext.has(from)) this.#afterNext.set(from, []);
  }

  /** Returns false if the report need not wait. */
  hold(from: NodeId, report: Report): boolean {
    const queue = this.#afterNext.get(from) ?? this.#afterPending.get(from);
    queue?.push(report);
    return queue !== undefined;
  }

  writeBegan(): void {
    this.#afterPending = this.#afterNext;
    this.#afterNext = new Map();
  }

  /** Returns the reports that have waited for this write. */
  writeEnded(): Report[] {
    const reports = [...this.#afterPending.values()].flat();
    this.#afterPending.clear();
    return reports;
  }

  clear(): void {
    this.#afterPending.clear();
    this.#afterNext.clear();
  }
}

export class Attributes implements Machine<AttributesInput, AttributesEffect> {
  readonly #config: AttributesConfig;
  readonly #held: HeldUpdates;
  /** On the coordinator, by attribute name. */
  readonly #waiting = new Map<string, WaitingAttribute>();
  readonly #reports = new HeldReports();
  /** The write that is not committed yet. There is only one, because each write depends on the committed state. */
  #pendingWrite: { readonly request: ChangeRequest; readonly values: readonly WaitingValue[] } | undefined;
  #isCoordinator = false;
  #cib: Element | undefined;
  #writeCount = 0;
  #effects: AttributesEffect[] = [];

  constructor(config: AttributesConfig) {
    this.#config = config;
    this.#held = new HeldUpdates(config.self, (to, message) => this.#send(to, message));
  }

  deadlineMs(): number | undefined {
    // During a write, its response drives the next step.
    if (this.#pendingWrite !== undefined) return undefined;
    let first: number | undefined;
    for (const waiting of this.#waiting.values()) first = earliest(first, waiting.dueMs);
    return first;
  }

  step(input: AttributesInput, nowMs: number): AttributesEffect[] {
    this.#effects = [];

    switch (input.type) {
      case "tick":
        break;
      case "own": {
        const key = input.remote ?? this.#config.self;
        this.#held.add(key, this.#updateOf(key, { ...input, node: input.remote ?? this.#ownName }));
        break;
      }
      case "flush":
        this.#held.flush();
        break;
      case "report": {
        const { from, report } = input;
        this.#effects.push({ type: this.#reports.hold(from, report) ? "report-held" : "report", report });
        break;
      }
      case "request":
        this.#request(input.from, input.request);
        break;
      case "set":
        this.#set(input, nowMs);
        break;
      case "attribute-receipt":
        this.#held.confirm(input);
        break;
      case "cib":
        this.#cib = input.cib;
        this.#held.committed(input.cib);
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
  pending(name: string, node = this.#ownName): string | null | undefined {
    return this.#held.value(node, name);
  }

  /** Why the node cannot have transient attributes, if so. */
  refusal(node: string): string | undefined {
    const id = this.#idOf(node);
    if (id === undefined) return formatUnknownNode(node, this.#config.nodes);
    if (this.#cib === undefined || nodeState(this.#cib, `${id}`) === undefined) {
      return `${node} has not been in the cluster yet, so it has no transient attributes. Start it first.`;
    }
    return undefined;
  }

  #request(from: NodeId, request: AttributeRequest): void {
    const { id: requestId, node, name, dampeningMs } = request;
    const respond = (outcome: RequestOutcome) => this.#send(from, { type: "request-answer", requestId, outcome });
    const nodeId = this.#idOf(node);
    const reason = this.refusal(node);
    if (nodeId === undefined || reason !== undefined) {
      respond({ outcome: "refused", code: "no-such-node", reason: reason ?? "" });
      return;
    }

    const update = this.#updateOf(nodeId, request);
    const { value } = update;
    const what = value === null ? `${name} of ${node} is removed` : `${name} of ${node} is set to ${value}`;
    const text = sanitizeMessage(dampeningMs > 0 ? `${what} within ${dampeningMs} ms.` : `${what}.`);

    const waits = dampeningMs === 0;
    if (!this.#held.add(nodeId, update, waits ? { from, requestId, text } : undefined))
      respond({ outcome: "refused", ...BUSY });
    else if (!waits) respond({ outcome: "done", text });
  }

  #updateOf(nodeId: NodeKey, { node, name, value, dampeningMs, increment }: Write): Update {
    if (increment === undefined) return { node, name, value, dampeningMs };

    const held = this.#held.value(node, name);
    const current = held === undefined ? this.#cib && transientAttribute(this.#cib, `${nodeId}`, name) : held;
    return { node, name, value: incremented(current ?? undefined, increment), dampeningMs };
  }

  #follow(coordinator: NodeId | undefined): void {
    this.#isCoordinator = coordinator === this.#config.self;
    // Drop the coordinator's state. The nodes send their updates and reports to the new coordinator again.
    if (!this.#isCoordinator) {
      this.#waiting.clear();
      this.#reports.clear();
      this.#pendingWrite = undefined;
    }
    this.#held.follow(coordinator);
    if (this.#cib !== undefined) this.#held.committed(this.#cib);
  }

  #set({ from, node, name, value, dampeningMs, receipt }: SentUpdate, nowMs: number): void {
    if (from !== this.#config.self) this.#held.supersede(node, name);
    if (!this.#isCoordinator || this.#idOf(node) === undefined) return;

    const waiting = this.#waiting.get(name) ?? { values: new Map<string, WaitingValue>(), dueMs: Infinity };
    const receipts = waiting.values.get(node)?.receipts ?? new Map<NodeId, number>();
    if (receipt !== undefined) receipts.set(from, receipt);
    if (this.#waiting.size >= MAX_WAITING_ATTRIBUTES && !this.#waiting.has(name)) {
      this.#sendReceipts([{ node, name, value, receipts }], BUSY);
      return;
    }

    this.#waiting.set(name, waiting);
    waiting.values.set(node, { node, name, value, receipts });
    // An undampened update flushes all pending values of the attribute.
    waiting.dueMs = Math.min(waiting.dueMs, nowMs + dampeningMs);
    if (dampeningMs === 0) this.#reports.updateReceived(from);
  }

  #write(nowMs: number): void {
    const cib = this.#cib;
    if (cib === undefined || this.#pendingWrite !== undefined) return;

    const values = this.#takeDue(nowMs);
    this.#reports.writeBegan();
    const edits = values.flatMap(({ node, name, value }): CibEdit | [] => {
      const id = `${this.#idOf(node)}`;
      return (transientAttribute(cib, id, name) ?? null) === value ? [] : (attributeEdit(cib, id, name, value) ?? []);
    });
    if (edits.length === 0) {
      this.#endWrite(values);
      return;
    }

    this.#writeCount += 1;
    const id = `${this.#config.runId}:attributes:${this.#writeCount}`;
    const why = `set ${[...new Set(values.map(({ name }) => name))].join(", ")}`;
    const request: ChangeRequest = { id, edits, who: `attributes on ${this.#ownName}`, why };
    this.#pendingWrite = { request, values };
    this.#effects.push({ type: "change", request });
  }

  #takeDue(nowMs: number): WaitingValue[] {
    const due: WaitingValue[] = [];
    for (const [name, waiting] of [...this.#waiting].sort(([a], [b]) => compareText(a, b))) {
      if (waiting.dueMs > nowMs) continue;
      for (const [node, value] of [...waiting.values].sort(([a], [b]) => compareText(a, b))) {
        if (this.refusal(node) !== undefined) continue;
        waiting.values.delete(node);
        due.push(value);
      }
      if (waiting.values.size === 0) this.#waiting.delete(name);
      else waiting.dueMs = nowMs + NODE_STATE_RETRY_MS;
    }
    return due;
  }

  #onResponse(requestId: string, outcome: ChangeOutcome): void {
    const write = this.#pendingWrite;
    if (write?.request.id !== requestId) return;

    // Repeat the write. This cannot go on for ever: a member that holds up a commit is evicted, which ends the view.
    if (outcome.outcome === "unknown") {
      this.#effects.push({ type: "change", request: write.request });
      return;
    }

    this.#pendingWrite = undefined;
    const refusal = outcome.outcome === "done" ? undefined : { code: outcome.code, reason: outcome.reason };
    this.#endWrite(write.values, refusal);
  }

  #endWrite(values: readonly WaitingValue[], refusal?: Receipt["refusal"]): void {
    this.#sendReceipts(values, refusal);
    for (const report of this.#reports.writeEnded()) this.#effects.push({ type: "report", report });
  }

  #sendReceipts(values: readonly WaitingValue[], refusal?: Receipt["refusal"]): void {
    for (const { node, name, receipts } of values) {
      for (const [to, receipt] of receipts)
        this.#send(to, { type: "attribute-receipt", node, name, receipt, ...given({ refusal }) });
    }
  }

  #send(to: NodeId, message: ServiceMessage): void {
    this.#effects.push({ type: "send", to, message });
  }

  #idOf(node: string): NodeKey | undefined {
    const member = this.#config.nodes.find(({ name }) => name === node);
    return member?.id ?? (this.#cib !== undefined && remoteNodes(this.#cib).has(node) ? node : undefined);
  }

  get #ownName(): string {
    const { self, nodes } = this.#config;
    return nodes.find(({ id }) => id === self)?.name ?? `${self}`;
  }
}
