// Derives the marks (entries) of the availability record about remote and guest nodes. These nodes keep no record, so a
// member reads their losses and operation histories from the CIB.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { given, memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { isConnected, LAST_HEARD, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { transientSets } from "../../../model/cib/status-section.ts";
import { resourcePlaces } from "../../../model/edits/plan.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import type { Mark, MarkOf } from "../../../model/records/availability/marks.ts";
import { REPORT_PREFIX, readReport } from "../../../model/records/resource-report.ts";
import { isSilent } from "../../../model/status/remote-nodes.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { activeResources } from "../../../services/controller/status/history.ts";
import type { FenceRecord } from "../../../services/fencer/types.ts";
import { remoteStates } from "../../../services/remote/node-state.ts";
import { shortestIntervalMs } from "./members.ts";

/** The timeout of an implicit connection's monitor. */
const DEFAULT_SILENCE_MS = 30_000;

interface Viewpoint {
  readonly name: string;
  readonly cib: Element;
  readonly isQuorate: boolean;
}

/** Follows the losses that the coordinator records. */
export class RemoteLosses {
  readonly #states = new Map<string, Element>();

  reset(): void {
    this.#states.clear();
  }

  read(viewpoint: Viewpoint, fences: readonly FenceRecord[], epochMs: number): Mark[] {
    return remoteStates(viewpoint.cib).flatMap((state) => {
      const node = state.attributes["id"] ?? "";
      const before = this.#states.get(node);
      this.#states.set(node, state);
      if (before === state) return [];

      // The last sign of life outlasts the fence, which may arrive in the same CIB as the loss.
      const heardMs = newSignOfLife(before, state);
      const isLost = isSilent(state) || (before !== undefined && heardMs !== undefined);
      if (isLost && !isSilent(before)) return lossMark(node, heardMs, viewpoint, fences, epochMs);

      const isBack = state.attributes["in_ccm"] === "true" && before?.attributes["in_ccm"] !== "true";
      return isBack ? { kind: "joined", node, by: viewpoint.name, earliestEpochMs: epochMs, epochMs } : [];
    });
  }
}

/** The time of the last sign of life, if a loss between these states has recorded one. */
function newSignOfLife(before: Element | undefined, state: Element): number | undefined {
  const [earlier, heard] = [before, state].map((element) => element?.attributes[LAST_HEARD]);
  return heard === earlier ? undefined : Math.round(Number(heard)) || undefined;
}

/** A last sign of life that is not recorded counts as one timeout ago. */
function lossMark(
  node: string,
  heardMs: number | undefined,
  { name: by, cib, isQuorate }: Viewpoint,
  fences: readonly FenceRecord[],
  nowEpochMs: number,
): Mark {
  const earliestEpochMs = Math.max(0, Math.min(heardMs ?? nowEpochMs - silenceTimeoutMs(cib, node), nowEpochMs));

  // A quick fence is over before the CIB is read, but the loss came first.
  const fence = fences.find(({ target, epochMs }) => target === node && epochMs >= earliestEpochMs);
  const epochMs = Math.min(Math.round(fence?.epochMs ?? nowEpochMs), nowEpochMs);
  const times = { earliestEpochMs, epochMs, overdueEpochMs: epochMs + shortestIntervalMs(cib, node) };

  const text = `The cluster lost the connection to ${node}`;
  return { kind: "lost", node, by, text, ...times, ...given({ isQuorate: isQuorate || undefined }) };
}

/** The guest node that a resource runs, if any. */
export function guestOf(cib: Element, resource: string): string | undefined {
  return [...remoteNodes(cib).values()].find(({ host }) => host === resource)?.name;
}

/** The loss, and that of each guest that ran there. */
export function withLostGuests(mark: MarkOf<"lost">, cib: Element): Mark[] {
  const guests = [...remoteNodes(cib).values()].filter(({ host }) => host !== undefined);
  if (guests.length === 0) return [mark];

  const state = childrenNamed(childNamed(cib, "status"), "node_state").find(
    (candidate) => candidate.attributes["uname"] === mark.node,
  );
  const active = new Set(activeResources(cib, state?.attributes["id"] ?? ""));
  const lost = guests.filter(({ name, host = "" }) => active.has(host) && name !== mark.node && isConnected(cib, name));
  const text = (name: string): string => `${name} ran on ${mark.node}, which was lost`;
  return [mark, ...lost.flatMap(({ name }) => withLostGuests({ ...mark, node: name, text: text(name) }, cib))];
}

/** Why resources on a node do not serve although they run, by their base id. */
export const blockagesIn = memoize((state: Element): ReadonlyMap<string, string> => {
  const reasons = new Map<string, string>();
  for (const { attributes } of transientSets(state).flatMap(({ children }) => children)) {
    const { name = "", value } = attributes;
    const reason = name.startsWith(REPORT_PREFIX) ? readReport(value).unavailable : undefined;
    if (reason !== undefined) reasons.set(name.slice(REPORT_PREFIX.length), reason);
  }
  return reasons;
});

export interface RemoteNews {
  readonly node: string;
  /**
   * The histories that have changed, or whose blockage has begun or ended. Undefined if the node is not connected, so
   * that nothing is known of its instances.
   */
  readonly unread: readonly Element[] | undefined;
  readonly marks: readonly Mark[];
}

/** Follows the states of the remote nodes in the CIB. */
export class RemoteHistories {
  readonly #states = new Map<string, Element>();

  /** Returns whether any state was known. */
  reset(): boolean {
    const wasUsed = this.#states.size > 0;
    this.#states.clear();
    return wasUsed;
  }

  read(cib: Element, epochMs: number): RemoteNews[] {
    return remoteStates(cib).flatMap((state) => {
      const node = state.attributes["id"] ?? "";
      const before = this.#states.get(node);
      this.#states.set(node, state);
      if (before === state) return [];

      const wasConnected = before?.attributes["in_ccm"] === "true";
      const read = new Set(wasConnected ? historiesOf(before) : []);
      const hasToggled = (id: string) => blockagesIn(before ?? state).has(id) !== blockagesIn(state).has(id);
      const isUnread = (history: Element) => !read.has(history) || hasToggled(baseId(idOf(history)));
      const unread = state.attributes["in_ccm"] === "true" ? historiesOf(state).filter(isUnread) : undefined;
      // The node has been fenced since the last reading, and no loss was recorded with that fence.
      const isOff =
        wasConnected && Number(state.attributes["node_fenced"]) > 0 && newSignOfLife(before, state) === undefined;
      return { node, unread, marks: isOff ? [offMark(cib, node, epochMs)] : [] };
    });
  }
}

/**
 * The mark for a connected node that is found fenced. It takes effect only if neither a loss nor a fence has ended the
 * node's services in the record, as after a reboot that was shorter than the timeout.
 */
function offMark(cib: Element, node: string, epochMs: number): Mark {
  const earliestEpochMs = Math.max(0, epochMs - silenceTimeoutMs(cib, node));
  return { kind: "started", node, boot: "", isReboot: true, earliestEpochMs, epochMs };
}

function silenceTimeoutMs(cib: Element, node: string): number {
  const operations = childrenNamed(childNamed(resourcePlaces(cib).get(node)?.element, "operations"), "op");
  const timeout = operations.find(({ attributes }) => attributes["name"] === "monitor")?.attributes["timeout"];
  return parseIntervalMs(timeout) || DEFAULT_SILENCE_MS;
}
