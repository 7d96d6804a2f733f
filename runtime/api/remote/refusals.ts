// Handles the writes of a remote node's agent that write-policy.ts has refused. Agents often ignore the error, so a
// refusal fails the start or promotion that is running. It also stays on record until the agent repeats the write with
// success, or the instance starts or stops cleanly.
//
// This runs on the node's owner, the member that holds the link to its daemon, so it works with a daemon of any
// release. It watches the messages on each link to know which operation runs. The record is a node attribute in the
// CIB, so it holds for the next owner too.

import { randomUUID } from "node:crypto";
import { recordedWho } from "../../client/caller.ts";
import { agentAuthor } from "../../kernel/cib/authors.ts";
import { sanitizeMessage } from "../../kernel/cib/content.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import {
  REFUSED_PREFIX,
  type RefusedWrite,
  type RefusedWrites,
  readRefusedWrites,
  refusalText,
} from "../../model/records/refused-writes.ts";
import type { NodeHost } from "../../node/node-host.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import { exitStatusOf } from "../../services/executor/ocf.ts";
import type { Operation } from "../../services/operation.ts";
import type { LinkEffect, LinkId, LinkInput } from "../../services/remote/contract.ts";

/** The most refused writes that are recorded for one resource on one node. */
const MAX_WRITES = 16;
const ACTIVATING: ReadonlySet<string> = new Set(["start", "migrate_from", "promote"]);

export type RefusalsHost = Pick<NodeHost, "cib" | "pendingAttribute" | "linkInput" | "request" | "emit">;

interface LinkState {
  readonly link: LinkId;
  readonly node: string;
  isAttached: boolean;
  /** The running operations, by instance. One that the former owner began has no call until this owner repeats it. */
  readonly running: Map<string, { readonly operation: Operation | undefined; readonly call?: AgentCall }>;
}

export class Refusals {
  readonly #host: RefusalsHost;
  readonly #links = new Map<LinkId, LinkState>();

  constructor(host: RefusalsHost) {
    this.#host = host;
  }

  /** Call with each effect of the node machine on a link. */
  observe(effect: LinkEffect): void {
    const { link } = effect;
    const state = this.#links.get(link);
    if (effect.type === "link-dial")
      this.#links.set(link, { link, node: effect.endpoint.node, isAttached: false, running: new Map() });
    if (effect.type === "link-close") this.#links.delete(link);
    if (effect.type === "link-attached" && state !== undefined) state.isAttached = true;
    if (effect.type !== "link-send" || effect.message.type !== "call") return;

    const { call, operation } = effect.message;
    state?.running.set(call.resource.id, { operation, call });
  }

  /** Passes on an input from a link. The outcome of an operation becomes a failure if one of its writes was refused. */
  review(input: LinkInput): LinkInput {
    const state = this.#links.get(input.link);
    if (input.type === "link-closed") this.#links.delete(input.link);
    if (input.type !== "link-message" || state === undefined) return input;

    const { message } = input;
    // A daemon that attaches lists as `unsettled` the operations whose results are not committed yet.
    if (message.type === "attached" && !state.isAttached)
      for (const operation of message.unsettled) state.running.set(operation.resource.id, { operation });
    if (message.type !== "outcome") return input;

    const { call, operation } = [...state.running.values()].find((open) => open.call?.id === message.id) ?? {};
    if (call !== undefined) state.running.delete(call.resource.id);
    if (operation === undefined) return input;
    return { ...input, message: { ...message, outcome: this.#conclude(state.node, operation, message.outcome) } };
  }

  /** What the agent of this instance is doing, if anything. */
  actionOf(node: string, instance: string): string | undefined {
    const open = this.#linkTo(node)?.running.get(instance);
    return open?.operation?.action ?? open?.call?.verb;
  }

  /**
   * Records a refused write. If a start or promotion is running, the record names it in `failing`, by its transition
   * key. Call this before the agent learns of the refusal.
   */
  async refused(node: string, instance: string, { subject, grant }: RefusedWrite): Promise<void> {
    const id = baseId(instance);
    const write = { subject, ...given({ grant }) };
    const before = this.#read(node, id);
    const isNew = before.writes.length < MAX_WRITES && !before.writes.some((other) => other.subject === subject);
    if (isNew) {
      const text = sanitizeMessage(`${id} on ${node}: ${refusalText(this.#host.cib, id, [write])}`);
      this.#host.emit({ kind: "denied", code: "permission-denied", severity: "warning", node, resource: id, text });
    }

    const operation = this.#linkTo(node)?.running.get(instance)?.operation;
    const failing = ACTIVATING.has(operation?.action ?? "") ? operation?.transitionKey : before.failing;
    const known = before.writes.map((other) => (other.subject === subject ? write : other));
    const record = { writes: isNew ? [write, ...known] : known, ...given({ failing }) };
    this.#write(node, id, record);
    if (failing === before.failing) return;

    // The operation may end under another owner, so the agent waits for the commit.
    const update = { node, name: REFUSED_PREFIX + id, value: JSON.stringify(record), dampeningMs: 0 };
    const who = recordedWho(agentAuthor(instance, node));
    await this.#host.request({ request: "attribute", id: randomUUID(), ...update, who });
  }

  /** Removes a write from the record, because the agent has made it with success. */
  written(node: string, instance: string, subject: string): void {
    const id = baseId(instance);
    const record = this.#read(node, id);
    this.#write(node, id, { ...record, writes: record.writes.filter((other) => other.subject !== subject) });
  }

  /** The outcome to pass on: a failure if the record names this operation, and otherwise the agent's own. */
  #conclude(node: string, { resource, action, transitionKey }: Operation, outcome: AgentOutcome): AgentOutcome {
    const id = baseId(resource.id);
    const { writes, failing } = this.#read(node, id);
    if (failing === transitionKey && ACTIVATING.has(action)) {
      // This code bans the resource from the node, where a retry would only fail again.
      return { outcome: "error", code: "privileges", reason: sanitizeMessage(refusalText(this.#host.cib, id, writes)) };
    }

    const clearsRecord = (action === "start" || action === "stop") && exitStatusOf(outcome, false).rc === 0;
    if (clearsRecord) this.#write(node, id, { writes: [] });
    return outcome;
  }

  #linkTo(node: string): LinkState | undefined {
    return [...this.#links.values()].findLast((state) => state.isAttached && state.node === node);
  }

  #stored(node: string, id: string): string | null {
    const pending = this.#host.pendingAttribute(REFUSED_PREFIX + id, node);
    return pending === undefined ? (transientAttribute(this.#host.cib, node, REFUSED_PREFIX + id) ?? null) : pending;
  }

  #read(node: string, id: string): RefusedWrites {
    return readRefusedWrites(this.#stored(node, id) ?? undefined);
  }

  /**
   * Stores the record as if the daemon had set the attribute. So it is kept until it is committed, and no operation's
   * result overtakes it.
   */
  #write(node: string, id: string, record: RefusedWrites): void {
    const value = record.writes.length === 0 ? null : JSON.stringify(record);
    const link = value === this.#stored(node, id) ? undefined : this.#linkTo(node)?.link;
    if (link === undefined) return;

    const message = { type: "attribute", name: REFUSED_PREFIX + id, value, dampeningMs: 0 } as const;
    this.#host.linkInput({ type: "link-message", link, message });
  }
}
