// What the controller knows of fences: which incarnation each pending fence is aimed at, which incarnations are off,
// and which operators wait for an outcome. The fencer (services/fencer) performs the fences.
//
// A fence ends the incarnations that were known when it was requested, or when its target was last powered off. It says
// nothing about a later incarnation.
//
// A "cut-off mark" is the record in the configuration that storage fencing has cut a node off, so that it must reboot
// (cut-off.ts). To unfence a node is to give it access to the storage again.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { NodeIncarnation, QuorumState } from "../../../kernel/messages.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { configuredNode } from "../../../model/cib/sections.ts";
import { confirmationDevice, confirmerOf } from "../../../model/fencing/confirmations.ts";
import { caseTwinOf } from "../../../model/node-list.ts";
import type { FenceAction, FenceRecord } from "../../fencer/fencer.ts";
import { areStorageDevices, unfencingTasks } from "../../fencer/storage-fencing.ts";
import { type FenceOrder, outcomeText } from "../../fencer/types.ts";
import type { RequestOutcome } from "../../messages.ts";
import { formatUnknownNode } from "../../node-events.ts";
import { remoteState } from "../../remote/node-state.ts";
import {
  type ControllerConfig,
  type ControllerContext,
  type ControllerEffect,
  nodeNamed,
  type Respond,
} from "../effects.ts";
import { recordFence } from "../remote/absence.ts";
import { type ConfiguredNode, downEdits, INCARNATION, listedNode } from "../status/node-states.ts";
import { unfencedEdits } from "../transition/cluster-actions.ts";
import { hasUncommittedMark, markEdits, outdatedMarks } from "./cut-off.ts";
import type { OpenIncarnations } from "./incarnations.ts";

/** The timeout of a fence that is requested before the first plan. */
export const DEFAULT_STONITH_TIMEOUT_MS = 60_000;
export const MAX_WAITING_REQUESTS = 256;

export type FenceRequest = { readonly node: string; readonly who: string };

interface WaitingRequest {
  readonly target: string;
  readonly action: FenceAction;
  readonly respond: Respond;
}

export class Fences {
  /** The stonith timeout of the last plan. */
  timeoutMs = DEFAULT_STONITH_TIMEOUT_MS;
  readonly #config: ControllerConfig;
  readonly #incarnations: OpenIncarnations;
  readonly #emit: (effect: ControllerEffect) => void;
  /** The last incarnation of each node that was confirmed off here. */
  readonly #off = new Map<NodeId, Incarnation>();
  /** The target of each pending fence, by node name. `isOff` is false for an unfencing. */
  readonly #targets = new Map<string, NodeIncarnation & { readonly isOff: boolean }>();
  /** The targets of pending fences that are no members. */
  readonly #remoteTargets = new Set<string>();
  /** The fences of remote nodes that have succeeded while a view was forming, and so are not in the status yet. */
  readonly #unrecorded: FenceRecord[] = [];
  /** The number of the last established view, if that was primary and this node was its coordinator. */
  #primaryNumber: number | undefined;
  /** Attributes to set when a node is unfenced, by node name. */
  readonly #unfenceAttributes = new Map<string, Readonly<Record<string, string>>>();
  /** Finished fences for which the cut-off mark has yet to be set or removed. */
  readonly #pendingMarks = new Map<
    NodeId,
    { readonly incarnation: Incarnation; readonly device: string | undefined }
  >();
  /** The last incarnation of each node whose fence has ended during this term as coordinator. */
  readonly #fencedInThisTerm = new Map<NodeId, Incarnation>();
  /** The members whose last unfencing in this view has failed. */
  readonly #failedUnfencings = new Set<NodeId>();
  /** The operators' requests that wait for the outcome of a fence. */
  readonly #waiting: WaitingRequest[] = [];
  #isPrimary = false;

  constructor(config: ControllerConfig, incarnations: OpenIncarnations, emit: (effect: ControllerEffect) => void) {
    this.#config = config;
    this.#incarnations = incarnations;
    this.#emit = emit;
  }

  lastOff(id: NodeId): Incarnation | undefined {
    return this.#off.get(id);
  }

  /** Records the target incarnation of a new fence order. */
  ordered({ target, action, letInWith }: FenceOrder, lastIncarnationOf: (id: NodeId) => Incarnation): void {
    const node = nodeNamed(this.#config, target);
    if (letInWith !== undefined) this.#unfenceAttributes.set(target, letInWith);
    if (node === undefined) {
      if (action !== "on") this.#remoteTargets.add(target);
      return;
    }

    const { incarnation = lastIncarnationOf(node.id) } = this.#targets.get(target) ?? {};
    this.#targets.set(target, { id: node.id, incarnation, isOff: action !== "on" });
  }

  /** Whether a fence of the member is under way. Unfencing does not count. */
  isFencing(id: NodeId): boolean {
    for (const target of this.#targets.values()) if (target.id === id) return target.isOff;
    return false;
  }

  hasFailedUnfencing(id: NodeId): boolean {
    return this.#failedUnfencings.has(id);
  }

  viewChanged(): void {
    this.#failedUnfencings.clear();
  }

  /** Keeps the success of a remote node's fence for `takeUnrecorded`. Call it before `ended`. */
  keepUnrecorded(record: FenceRecord): void {
    if (this.#remoteTargets.has(record.target) && record.action !== "on") this.#unrecorded.push(record);
  }

  /**
   * Returns the kept fences that still hold in this established view. They do in the very next primary view, because no
   * other coordinator can have connected their nodes. Otherwise they are repeated.
   */
  takeUnrecorded({ primary, primaryNumber }: QuorumState): FenceRecord[] {
    const isNext = primary && this.#primaryNumber === primaryNumber - 1;
    this.#primaryNumber = primary ? primaryNumber : undefined;

    const records = this.#unrecorded.splice(0);
    return isNext ? records : [];
  }

  isFencingRemote(name: string): boolean {
    return this.#remoteTargets.has(name);
  }

  /** Cancels fences whose target incarnation has been replaced by an admitted one, as after a reboot. */
  cancelObsolete(incarnationOf: (id: NodeId) => Incarnation | undefined): void {
    for (const [target, { id, incarnation }] of this.#targets) {
      const present = incarnationOf(id);
      if (present === undefined || present <= incarnation) continue;
      this.#targets.delete(target);
      const why = "it has restarted and was admitted again, so no fence is needed";
      this.#emit({ type: "fence-needless", target, why });
      const text = `${target} has restarted and was admitted again, so it was not fenced.`;
      this.#respondToWaiting(target, () => ({ outcome: "done", text }));
    }
  }

  /** The target returned in time, and was not fenced. */
  dropped(target: string): void {
    this.#targets.delete(target);
    this.#remoteTargets.delete(target);
    const reason = `${target} has rejoined, so it was not fenced. Repeat the request to fence it anyway.`;
    this.#respondToWaiting(target, () => ({ outcome: "refused", code: "node-is-up", reason }));
  }

  #respondToWaiting(target: string, outcomeOf: (action: FenceAction) => RequestOutcome): void {
    for (const waiting of this.#waiting.filter((candidate) => candidate.target === target)) {
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
      waiting.respond(outcomeOf(waiting.action));
    }
  }

  /** Records a finished fence, regardless of the view, and answers its requests. */
  ended(record: FenceRecord, ok: boolean, fencedIncarnation: Incarnation = 0): void {
    const node = nodeNamed(this.#config, record.target);
    const incarnation = Math.max(fencedIncarnation, this.#targets.get(record.target)?.incarnation ?? 0);
    this.#targets.delete(record.target);
    this.#remoteTargets.delete(record.target);
    // A failed unfencing gets a restarted node fenced (admission.ts). Any other outcome clears it. If that fence fails
    // too, the device may be at fault, so the node may try to unfence itself again.
    const hasUnfencingFailed = !ok && record.action === "on" && this.#isPrimary;
    if (node !== undefined && hasUnfencingFailed) this.#failedUnfencings.add(node.id);
    else if (node !== undefined) this.#failedUnfencings.delete(node.id);

    if (ok && node !== undefined && record.action !== "on") {
      this.#incarnations.close(node.id, incarnation);
      this.#off.set(node.id, Math.max(incarnation, this.#off.get(node.id) ?? 0));
      this.#pendingMarks.set(node.id, { incarnation, device: record.device });
      this.#fencedInThisTerm.set(node.id, incarnation);
      this.#emit({ type: "fenced", node: node.id, incarnation });
    }
    this.#respondToWaiting(record.target, (action) => fenceResponse(action, record, ok));
  }

  /**
   * Writes the cut-off mark for a fence that an earlier coordinator has not recorded. The device of that fence is
   * unknown, so a node with storage fencing is assumed to have been cut off.
   */
  inherit(node: ConfiguredNode, incarnation: Incarnation, context: ControllerContext): void {
    if ((this.#fencedInThisTerm.get(node.id) ?? -1) >= incarnation) return;
    const device = unfencingTasks(context.writer.working, node.name)[0]?.device.id;
    if (device === undefined) return;
    this.#pendingMarks.set(node.id, { incarnation, device });
    this.markCutOff(context);
  }

  /** Writes the cut-off marks as soon as the view is primary. */
  markCutOff({ writer, primary, epochMs, config }: ControllerContext): void {
    this.#isPrimary = primary;
    if (!primary) return;

    writer.write(outdatedMarks(writer.working));
    const moment = momentAt(epochMs, config.timeZoneOffsetMinutes);
    for (const [id, fence] of this.#pendingMarks)
      writer.insist(markEdits(writer.working, id, fence.incarnation, fence.device, moment), () => {
        // A reboot or a confirmation may have removed the mark meanwhile.
        if (!hasUncommittedMark(writer.lastCommitted, writer.working)) return false;

        // Without quorum, the mark goes back to `#pendingMarks`, so that it does not hold up the other edits.
        if (!this.#isPrimary && !this.#pendingMarks.has(id)) this.#pendingMarks.set(id, fence);
        return this.#isPrimary;
      });
    this.#pendingMarks.clear();
  }

  /** The node counted as off but is alive. It is probed like any other member. */
  stillAlive(id: NodeId, incarnation: Incarnation): void {
    if ((this.#off.get(id) ?? 0) <= incarnation) this.#off.delete(id);
    this.#incarnations.open(id, incarnation);
  }

  /** Writes the outcome to the status. */
  record(record: FenceRecord, ok: boolean, context: ControllerContext): void {
    const { writer } = context;
    // The CIB may list a node that the configuration files do not name any more.
    const node = nodeNamed(this.#config, record.target) ?? listedNode(writer.working, record.target);
    const remote = node === undefined && isRemote(writer.working, record.target) ? record.target : undefined;
    if (ok && remote !== undefined) {
      if (record.action !== "on") recordFence(remote, context);
      else writer.write(unfencedEdits(context, { id: remote, name: remote }, this.#unfenceAttributes.get(remote)));
    } else if (ok && node !== undefined && record.action === "on") {
      writer.write(unfencedEdits(context, node, this.#unfenceAttributes.get(node.name)));
    } else if (ok && node !== undefined && context.incarnationOf(node.id) === undefined) {
      writer.write(downEdits(writer.working, node));
    }

    const { target, action, durationMs = 0 } = record;
    const code = !ok ? "fence-failed" : action === "on" ? "switched-on" : "fenced";
    const text = formatFence(record, ok, writer.working);
    context.report({ kind: "fence", code, text, severity: ok ? "info" : "error", node: target, durationMs });
  }

  /** An operator's fence request. */
  request(
    request: FenceRequest & { readonly action: FenceAction },
    context: ControllerContext,
    respond: Respond,
  ): void {
    const { node: target, action, who } = request;
    if (this.#refuseUnknown(target, context, respond)) return;
    const node = nodeNamed(this.#config, target);
    const { host, bundle = host } = remoteNodes(context.writer.working).get(target) ?? {};
    if (host !== undefined) {
      // A device that does not know the guest may report it as off.
      const reason = `Nothing was fenced: ${target} runs in ${host}, which no fence device controls. Run "systole resource stop ${bundle}", or fence the node that runs it.`;
      respond({ outcome: "refused", code: "fence-failed", reason });
      return;
    }

    const twin = node && caseTwinOf(this.#config.nodes, node);
    if (twin !== undefined && configuredNode(context.writer.lastCommitted, `${node?.id}`) === undefined) {
      const reason = `Fence devices cannot tell ${target} from ${twin.name}, so nothing was fenced. Run "systole member remove ${target}".`;
      respond({ outcome: "refused", code: "no-such-node", reason });
      return;
    }

    if (this.#waiting.length >= MAX_WAITING_REQUESTS) {
      const reason = `${MAX_WAITING_REQUESTS} fence requests are already pending. Try again later.`;
      respond({ outcome: "refused", code: "busy", reason });
      return;
    }

    this.#waiting.push({ target, action, respond });
    const { timeoutMs } = this;
    const why = `${who} asked for it`;
    context.emit({ type: "fence", target, action, timeoutMs, delayMs: 0, byHand: true, why, code: "operator" });
  }

  /** An operator's confirmation that a node is off. Refused for an active member. */
  confirm(
    { node: target, who }: FenceRequest,
    context: ControllerContext,
    respond: Respond,
    lastIncarnationOf: (id: NodeId) => Incarnation,
  ): FenceRecord | undefined {
    if (this.#refuseUnknown(target, context, respond)) return undefined;
    const node = nodeNamed(this.#config, target);
    if (context.incarnationOf(node?.id ?? target) !== undefined) {
      const reason = `${target} is ${node === undefined ? "connected to" : "a member of"} the cluster now, so it is not off. To power it off, fence it.`;
      respond({ outcome: "refused", code: "node-is-up", reason });
      return undefined;
    }
    if (node !== undefined)
      this.#targets.set(target, { id: node.id, incarnation: lastIncarnationOf(node.id), isOff: true });
    respond({ outcome: "done", text: `${target} counts as off, as confirmed by ${who}.` });
    const epochMs = Math.round(context.epochMs);
    const device = confirmationDevice(who);
    const cause = { code: "confirmed", text: "confirmed by hand" };
    return { target, action: "off", state: "done", device, epochMs, durationMs: 0, text: cause.text, cause };
  }

  /** Refuses the waiting requests when this node steps down, because the next coordinator does not know them. */
  giveUpRequests(): void {
    // The next coordinator would not learn the outcome of these fences either, and may connect their nodes meanwhile.
    const why = "another node has become the coordinator, and decides whether to fence it";
    for (const target of this.#remoteTargets) this.#emit({ type: "fence-needless", target, why });

    this.#fencedInThisTerm.clear();
    this.#remoteTargets.clear();
    this.#primaryNumber = undefined;
    this.#pendingMarks.clear();
    for (const { respond } of this.#waiting.splice(0)) {
      const reason =
        'Another node has become the coordinator, so this may be done or still under way. Check "systole status" before you retry.';
      respond({ outcome: "refused", code: "coordinator-changed", reason });
    }
  }

  #refuseUnknown(target: string, { writer }: ControllerContext, respond: Respond): boolean {
    if (this.#config.nodes.some((node) => node.name === target) || isRemote(writer.working, target)) return false;
    respond({ outcome: "refused", code: "no-such-node", reason: formatUnknownNode(target, this.#config.nodes) });
    return true;
  }
}

/** Whether this is a remote node. One whose connection was deleted counts too, because it may still run resources. */
function isRemote(cib: Element, name: string): boolean {
  return remoteNodes(cib).has(name) || remoteState(cib, name) !== undefined;
}

/** The latest known incarnation of a node. */
export function lastIncarnation(
  quorumState: QuorumState | undefined,
  state: Element | undefined,
  id: NodeId,
): Incarnation {
  const sources = [quorumState?.view.members, quorumState?.missing, quorumState?.view.departures];
  const incarnations = sources.map((source) => source?.find((candidate) => candidate.id === id)?.incarnation ?? 0);
  return Math.max(...incarnations, Number(state?.attributes[INCARNATION] ?? 0));
}

function formatFence(record: FenceRecord, ok: boolean, cib: Element): string {
  const { target, device = "the device", durationMs = 0, text = "no reason given", cause } = record;
  const confirmation = `${device} confirmed it after ${Math.round(durationMs)} ms`;
  if (record.action === "on") {
    const isUnfencing = areStorageDevices(cib, record.device);
    return ok
      ? `${target} is ${isUnfencing ? "unfenced" : "on"}: ${confirmation}`
      : `${target} could not be ${isUnfencing ? "unfenced" : "powered on"}: ${text}. Resources that require it do not start there`;
  }

  const confirmer = confirmerOf(record);
  if (confirmer !== undefined) return `${target} counts as off, as ${confirmer} has confirmed`;
  return ok
    ? `${target} is off: ${confirmation}${cause === undefined ? "" : ` (${cause.text})`}`
    : `fencing of ${target} failed (${text}); its resources are not recovered until it is confirmed off. Repair the device, or power ${target} off and confirm it with "systole fence confirm ${target}"`;
}

/** A fence takes precedence over a request for "on", whichever came first. */
function fenceResponse(requested: FenceAction, record: FenceRecord, ok: boolean): RequestOutcome {
  if (requested === "on" && record.action !== "on") {
    const reason = `${record.target} was being fenced, which takes precedence. To switch it on, repeat the request.`;
    return { outcome: "refused", code: "fence-failed", reason };
  }

  const text = outcomeText(record, ok);
  return ok ? { outcome: "done", text } : { outcome: "refused", code: "fence-failed", reason: text };
}
