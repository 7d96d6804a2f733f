// Dials the remote nodes that are down or that this member has failed to connect, so that each returns as soon as its
// daemon answers.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { type RemoteNode, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { hasKeyFailure } from "../../model/records/remote-access.ts";
import { transientAttribute, transientPairs } from "../attributes/edits.ts";
import type { LinkId, LinkInput } from "./contract.ts";
import type { ConnectionsEffect } from "./effects.ts";
import type { Session } from "./messages.ts";
import { failedStartAttribute, issuedEpoch, remoteStates } from "./node-state.ts";

/** Between two dials, and the time that each gets. */
const DIAL_INTERVAL_MS = 2000;

export interface AbsentNodesDeps {
  readonly self: NodeId;
  nextLinkId(): LinkId;
  emit(effect: ConnectionsEffect): void;
}

export class AbsentNodes {
  readonly #deps: AbsentNodesDeps;
  readonly #dials = new Map<LinkId, Session>();
  #cib: Element | undefined;
  #nextMs: number | undefined;

  constructor(deps: AbsentNodesDeps) {
    this.#deps = deps;
  }

  get deadlineMs(): number | undefined {
    return this.#nextMs;
  }

  setCib(cib: Element, nowMs: number): void {
    this.#cib = cib;
    if (this.#nextMs === undefined && remoteStates(cib).length > 0) this.#nextMs = nowMs + DIAL_INTERVAL_MS;
  }

  wake(nowMs: number): void {
    const cib = this.#cib;
    if (cib === undefined || (this.#nextMs ?? Number.POSITIVE_INFINITY) > nowMs) return;

    for (const link of this.#dials.keys()) this.#deps.emit({ type: "link-close", link });
    this.#dials.clear();

    for (const { name: node, server, port } of this.#absent(cib)) {
      if (server === undefined) continue;
      const link = this.#deps.nextLinkId();
      this.#dials.set(link, { remote: node, epoch: issuedEpoch(cib, node) });
      this.#deps.emit({ type: "link-dial", link, endpoint: { node, server, port } });
    }
    this.#nextMs = this.#dials.size > 0 ? nowMs + DIAL_INTERVAL_MS : undefined;
  }

  receive({ type, link }: LinkInput): void {
    const session = this.#dials.get(link);
    this.#dials.delete(link);
    if (session === undefined || type === "link-closed") return;

    this.#deps.emit({ type: "link-close", link });
    this.#deps.emit({ type: "report", report: { type: "remote-answers", ...session } });
  }

  /** A guest's failed start is recovered by a restart of its host instead, unless it is due to the key. */
  #absent(cib: Element): RemoteNode[] {
    const own = new Set(transientPairs(cib, `${this.#deps.self}`).map(({ attributes }) => attributes["name"]));
    // One that still counts as connected may have lost its owner while it was leaving.
    const names = remoteStates(cib).flatMap((state) => state.attributes["id"] ?? []);
    const held = new Set(names.filter((name) => transientAttribute(cib, name, "shutdown") !== undefined));
    const lacksKey = (name: string) => hasKeyFailure(nodeState(cib, `${this.#deps.self}`), name);

    return [...remoteNodes(cib).values()].filter(
      ({ name, kind }) =>
        held.has(name) || (own.has(failedStartAttribute(name)) && (kind === "remote" || lacksKey(name))),
    );
  }
}
