// Dials the remote nodes that are silent or down, or that this member has failed to reach, and reports each answer. The
// coordinator thus knows who can take a node over, and when one is back. To dial is to open a link to the node's
// daemon, without taking the node over.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { memoize } from "../../kernel/objects.ts";
import { formatAddress, isLost, keptAddress, type RemoteNode, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { nodeState, nodeStates } from "../../model/cib/status-section.ts";
import { hasKeyFailure } from "../../model/records/remote-access.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { isHealthyOn } from "../controller/status/history.ts";
import type { LinkId, LinkInput, RemoteEndpoint } from "./contract.ts";
import type { ConnectionsEffect } from "./effects.ts";
import { endpointInUse } from "./endpoint.ts";
import type { RemoteReport } from "./messages.ts";
import { failedStartAttribute, issuedEpoch, remoteState, remoteStates, SILENCE, unreachedBy } from "./node-state.ts";

/** The interval between two dials, and the timeout of each. */
const DIAL_INTERVAL_MS = 2000;
/** The shorter interval for a silent node, because an answer would prevent its fence. */
const SEARCH_INTERVAL_MS = 500;
/** The changes of the CIB within this time are examined together. */
const CHANGE_DELAY_MS = 100;

export interface AbsentNodesDeps {
  readonly self: NodeId;
  nextLinkId(): LinkId;
  emit(effect: ConnectionsEffect): void;
  onReached(remote: string, link: LinkId): void;
}

function isSilentIn(cib: Element, { name }: RemoteNode): boolean {
  return remoteState(cib, name)?.attributes[SILENCE] !== undefined;
}

export class AbsentNodes {
  readonly #deps: AbsentNodesDeps;
  /** `report` is sent if the daemon answers. */
  readonly #dials = new Map<LinkId, { readonly report: RemoteReport; readonly untilMs: number }>();
  /** When to dial each node next. */
  readonly #dialAtMs = new Map<string, number>();
  #cib: Element | undefined;
  #nextMs: number | undefined;
  readonly #soughtIn = memoize((cib: Element) =>
    [...remoteNodes(cib).values()].filter((node) => isSilentIn(cib, node) || this.#isAbsent(node, cib)),
  );

  constructor(deps: AbsentNodesDeps) {
    this.#deps = deps;
  }

  get deadlineMs(): number | undefined {
    return this.#nextMs;
  }

  setCib(cib: Element, nowMs: number): void {
    this.#cib = cib;
    const isDueSoon = this.#nextMs !== undefined && this.#nextMs <= nowMs + CHANGE_DELAY_MS;
    if (!isDueSoon && remoteStates(cib).length > 0) this.#nextMs = nowMs + CHANGE_DELAY_MS;
  }

  wake(nowMs: number): void {
    const cib = this.#cib;
    if (cib === undefined || (this.#nextMs ?? Number.POSITIVE_INFINITY) > nowMs) return;

    for (const [link, { untilMs }] of this.#dials) {
      if (untilMs > nowMs) continue;
      this.#dials.delete(link);
      this.#deps.emit({ type: "link-close", link });
    }

    const before = new Map(this.#dialAtMs);
    this.#dialAtMs.clear();
    for (const node of this.#soughtIn(cib)) {
      const isSilent = isSilentIn(cib, node);
      const nextMs = nowMs + (isSilent ? SEARCH_INTERVAL_MS : DIAL_INTERVAL_MS);
      const atMs = before.get(node.name) ?? (isSilent ? nowMs : nextMs);
      if (atMs <= nowMs) this.#search(node, cib, nowMs);
      this.#dialAtMs.set(node.name, atMs <= nowMs ? nextMs : Math.min(atMs, nextMs));
    }

    const deadlines = [...this.#dialAtMs.values(), ...[...this.#dials.values()].map(({ untilMs }) => untilMs)];
    this.#nextMs = deadlines.length > 0 ? Math.min(...deadlines) : undefined;
  }

  receive({ type, link }: LinkInput): void {
    const report = this.#dials.get(link)?.report;
    this.#dials.delete(link);
    if (report === undefined || type === "link-closed") return;

    this.#deps.emit({ type: "link-close", link });
    this.#deps.emit({ type: "report", report });
    this.#deps.onReached(report.remote, link);
  }

  #search({ name: node, server: configured, port, host = "" }: RemoteNode, cib: Element, nowMs: number): void {
    const runsHost = ({ attributes: { id = "" } }: Element) => isHealthyOn(cib, id, host);
    const server = configured ?? nodeStates(cib).find(runsHost)?.attributes["uname"];
    if (server === undefined) return;

    const endpoint = { node, server, port };
    const session = { remote: node, epoch: issuedEpoch(cib, node) };
    this.#dial(endpointInUse(endpoint, cib), { type: "remote-answers", ...session }, nowMs);
    if (keptAddress(cib, node) !== undefined)
      this.#dial(endpoint, { type: "remote-moved", ...session, address: formatAddress(endpoint) }, nowMs);
  }

  #dial(endpoint: RemoteEndpoint, report: RemoteReport, nowMs: number): void {
    const link = this.#deps.nextLinkId();
    this.#dials.set(link, { report, untilMs: nowMs + DIAL_INTERVAL_MS });
    this.#deps.emit({ type: "link-dial", link, endpoint });
  }

  #isAbsent({ name, kind }: RemoteNode, cib: Element): boolean {
    const { self } = this.#deps;
    const state = remoteState(cib, name);
    if (isLost(state) || unreachedBy(state).includes(self) || keptAddress(cib, name) !== undefined) return true;
    // A node that is shutting down may still count as connected, although it has lost its owner meanwhile.
    if (transientAttribute(cib, name, "shutdown") !== undefined) return true;

    // Dial a node whose connection has failed to start on this member. For a guest, do so only if the key was the
    // cause: any other failure is recovered by a restart of the guest's host.
    const hasFailed = transientAttribute(cib, `${self}`, failedStartAttribute(name)) !== undefined;
    return hasFailed && (kind === "remote" || hasKeyFailure(nodeState(cib, `${self}`), name));
  }
}
