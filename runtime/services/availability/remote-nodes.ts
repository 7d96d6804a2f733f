// Marks about remote and guest nodes. They keep no record: the owner of a connection and the coordinator note its loss,
// and one member reads their histories.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import type { Mark, MarkOf } from "../../model/availability/marks.ts";
import { isConnected, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { activeResources } from "../controller/status/history.ts";
import { isFailure } from "../executor/history.ts";
import type { ClusterEvent } from "../messages.ts";
import type { OperationResult } from "../operation.ts";
import { remoteStates } from "../remote/node-state.ts";
import { shortestIntervalMs } from "./members.ts";

/** The timeout of an implicit connection's monitor. */
const DEFAULT_SILENCE_MS = 30_000;

interface Viewpoint {
  readonly name: string;
  readonly cib: Element;
  readonly isQuorate: boolean;
}

/** What a result of its connection shows about a node. The connection itself is no service. */
export function connectionMarks(result: OperationResult, viewpoint: Viewpoint): Mark[] {
  const by = viewpoint.name;
  const { action, intervalMs, timeoutMs, resource } = result.operation;
  const node = resource.id;
  const epochMs = Math.round(result.startedEpochMs + result.execTimeMs);
  if (result.status === "cancelled" || action !== "monitor" || intervalMs === 0) return [];
  if (!isFailure(result)) return [{ kind: "joined", node, by, earliestEpochMs: epochMs, epochMs }];

  const text = `${by} lost the connection to ${node}: ${result.reason}`;
  return lossMarks({ node, text, epochMs }, viewpoint, timeoutMs);
}

/** A connection is lost when its daemon has been silent for the timeout, or sooner, also while it has no monitor. */
export function lossMarks(
  { node = "", text, epochMs }: Pick<ClusterEvent, "node" | "text" | "epochMs">,
  { name: by, cib, isQuorate }: Viewpoint,
  timeoutMs = silenceTimeoutMs(cib, node),
): Mark[] {
  const times = { earliestEpochMs: Math.max(0, Math.round(epochMs - timeoutMs)), epochMs: Math.round(epochMs) };
  const overdueEpochMs = times.epochMs + shortestIntervalMs(cib, node);
  return [{ kind: "lost", node, by, text, ...times, overdueEpochMs, ...given({ isQuorate: isQuorate || undefined }) }];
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
    (one) => one.attributes["uname"] === mark.node,
  );
  const active = new Set(activeResources(cib, state?.attributes["id"] ?? ""));
  const lost = guests.filter(({ name, host = "" }) => active.has(host) && name !== mark.node && isConnected(cib, name));
  const text = (name: string): string => `${name} ran on ${mark.node}, which was lost`;
  return [mark, ...lost.flatMap(({ name }) => withLostGuests({ ...mark, node: name, text: text(name) }, cib))];
}

export interface RemoteNews {
  readonly node: string;
  /**
   * The histories that have changed. Undefined if the node is not connected, so that nothing is known of its instances.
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
      const unread =
        state.attributes["in_ccm"] === "true" ? historiesOf(state).filter((one) => !read.has(one)) : undefined;
      const isOff = wasConnected && Number(state.attributes["node_fenced"]) > 0;
      return { node, unread, marks: isOff ? [offMark(cib, node, epochMs)] : [] };
    });
  }
}

/**
 * It counts only if neither a loss nor a fence has ended the node's services, as after a reboot that was shorter than
 * the timeout.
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
