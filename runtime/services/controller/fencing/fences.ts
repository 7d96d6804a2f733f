// What the controller knows of fencing: which life of a node each fence is meant for, which lives are over, and who waits for an answer.
//
// A fence ends the lives that were known when it was asked for, or when the victim was switched off last. A node that is back by the time it was read as
// off is another life, of which nothing was said.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { Standing } from "../../../kernel/messages.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { lettingIn, namesOnlyCutting } from "../../fencer/cutting.ts";
import type { FenceAction, FenceRecord } from "../../fencer/fencer.ts";
import type { RequestOutcome } from "../../messages.ts";
import { type ControllerConfig, type ControllerContext, type ControllerEffect, nodeNamed } from "../effects.ts";
import { type ConfiguredNode, downEdits, INCARNATION, listedNode } from "../status/node-states.ts";
import { unfencedEdits } from "../transition/cluster-actions.ts";
import { markEdits, outdatedMarks } from "./cut-off.ts";
import type { Lives } from "./incarnations.ts";

/** For a fence that a person asks for before there was any plan. */
export const DEFAULT_STONITH_TIMEOUT_MS = 60_000;
/** Requests for fencing that may wait for an answer. */
export const MAX_WAITING_REQUESTS = 256;

/** The coordinator's account of fences. */
export class Fences {
  /** How long a device may take, as the last plan said. */
  timeoutMs = DEFAULT_STONITH_TIMEOUT_MS;
  readonly #config: ControllerConfig;
  readonly #lives: Lives;
  readonly #emit: (effect: ControllerEffect) => void;
  /** The last life of a node that was read as off from here. */
  readonly #off = new Map<NodeId, Incarnation>();
  /** The life that a fence under way is meant for, by name. */
  readonly #targets = new Map<string, Incarnation>();
  /** Node attributes for when a node was let in to its storage, by its name. */
  readonly #letInWith = new Map<string, Readonly<Record<string, string>>>();
  /** Fences that are not written into the configuration yet: which device ended which life. */
  readonly #unmarked = new Map<NodeId, { readonly life: Incarnation; readonly device: string | undefined }>();
  /** The last incarnation of each node whose fence has ended during this term as coordinator. */
  readonly #witnessed = new Map<NodeId, Incarnation>();
  readonly #waiting: { readonly target: string; readonly requestId: string; readonly from: NodeId }[] = [];

  constructor(config: ControllerConfig, lives: Lives, emit: (effect: ControllerEffect) => void) {
    this.#config = config;
    this.#lives = lives;
    this.#emit = emit;
  }

  lastOff(id: NodeId): Incarnation | undefined {
    return this.#off.get(id);
  }

  /** Remembers which life each fence that is asked for now is meant for. */
  noteTargets(effects: readonly ControllerEffect[], lastLifeOf: (id: NodeId) => Incarnation): void {
    for (const effect of effects) {
      if (effect.type !== "fence") continue;
      if (effect.letInWith !== undefined) this.#letInWith.set(effect.target, effect.letInWith);
      if (this.#targets.has(effect.target)) continue;
      const node = nodeNamed(this.#config, effect.target);
      if (node !== undefined) this.#targets.set(effect.target, lastLifeOf(node.id));
    }
  }

  /** Ends fences of lives that are over for certain, where a later one is a member now. */
  spareNewcomers(incarnationOf: (id: NodeId) => Incarnation | undefined): void {
    for (const [target, incarnation] of this.#targets) {
      const node = nodeNamed(this.#config, target);
      const present = node === undefined ? undefined : incarnationOf(node.id);
      if (present === undefined || present <= incarnation) continue;
      this.#targets.delete(target);
      this.#emit({ type: "fence-needless", target });
      const text = `${target} has started anew, and nothing of before runs there any more: it was not switched off.`;
      this.#answerWaiting(target, { outcome: "done", text });
    }
  }

  /** It came back in time: nothing was switched, and nothing is over. */
  dropped(target: string): void {
    this.#targets.delete(target);
    const reason = `${target} is here again, so it was not switched off. Ask again if you want it off.`;
    this.#answerWaiting(target, { outcome: "refused", code: "node-is-up", reason });
  }

  #answerWaiting(target: string, outcome: RequestOutcome): void {
    for (const waiting of this.#waiting.filter((candidate) => candidate.target === target)) {
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
      this.#answer(waiting.from, waiting.requestId, outcome);
    }
  }

  /** A fence has ended: what it means for the node, whatever the view is doing meanwhile, and the answers. */
  ended(record: FenceRecord, ok: boolean, life: Incarnation = 0): void {
    const node = nodeNamed(this.#config, record.target);
    const incarnation = Math.max(life, this.#targets.get(record.target) ?? 0);
    this.#targets.delete(record.target);
    if (ok && node !== undefined && record.action !== "on") {
      this.#lives.close(node.id, incarnation);
      this.#off.set(node.id, Math.max(incarnation, this.#off.get(node.id) ?? 0));
      this.#unmarked.set(node.id, { life: incarnation, device: record.device });
      this.#witnessed.set(node.id, incarnation);
      this.#emit({ type: "fenced", node: node.id, incarnation });
    }
    this.#answerWaiting(record.target, fenceAnswer(record, ok));
  }

  /** A node counts as off by a fence that an earlier coordinator has not recorded. Its device is unknown, so it may have been a cut-off. */
  inherit(node: ConfiguredNode, incarnation: Incarnation, context: ControllerContext): void {
    if ((this.#witnessed.get(node.id) ?? -1) >= incarnation) return;
    const device = lettingIn(context.writer.working, node.name)[0]?.device.id;
    if (device === undefined) return;
    this.#unmarked.set(node.id, { life: incarnation, device });
    this.markCutOff(context);
  }

  /** Writes down who has to reboot before it runs services, as soon as that can be written. */
  markCutOff({ writer, primary, epochMs, config }: ControllerContext): void {
    if (!primary) return;
    writer.write(outdatedMarks(writer.working));
    const moment = momentAt(epochMs, config.timeZoneOffsetMinutes);
    for (const [id, { life: incarnation, device }] of this.#unmarked)
      writer.write(markEdits(writer.working, id, incarnation, device, moment));
    this.#unmarked.clear();
  }

  /** It counted as off and is not: as a member it is one like others, on which is looked for what it runs. */
  stillAlive(id: NodeId, incarnation: Incarnation): void {
    if ((this.#off.get(id) ?? 0) <= incarnation) this.#off.delete(id);
    this.#lives.reopen(id, incarnation);
  }

  /** What stands in the status afterwards. */
  writeDown(record: FenceRecord, ok: boolean, context: ControllerContext): void {
    const { writer } = context;
    // The CIB may list a node that the configuration files do not name any more.
    const node = nodeNamed(this.#config, record.target) ?? listedNode(writer.working, record.target);
    if (ok && node !== undefined && record.action === "on") {
      writer.write(unfencedEdits(context, node, this.#letInWith.get(node.name)));
    } else if (ok && node !== undefined && context.incarnationOf(node.id) === undefined) {
      writer.write(downEdits(writer.working, node));
    }
    tellFence(record, ok, context);
  }

  /** A person asks for a fence. */
  request(
    from: NodeId,
    requestId: string,
    request: { readonly node: string; readonly action: FenceAction; readonly who: string },
    context: ControllerContext,
  ): void {
    const { node: target, action, who } = request;
    if (this.#refuseUnknown(from, requestId, target)) return;
    if (this.#waiting.length >= MAX_WAITING_REQUESTS) {
      const reason = `${MAX_WAITING_REQUESTS} requests for fencing wait already. Ask again later.`;
      this.#answer(from, requestId, { outcome: "refused", code: "busy", reason });
      return;
    }
    this.#waiting.push({ target, requestId, from });
    const { timeoutMs } = this;
    const why = `${who} asked for it`;
    context.emit({ type: "fence", target, action, timeoutMs, delayMs: 0, byHand: true, why, code: "operator" });
  }

  /** Somebody answers for it that the node is off: a fence that is done. What runs operations for this cluster now is not off. */
  confirm(
    from: NodeId,
    requestId: string,
    target: string,
    who: string,
    context: ControllerContext,
    lastLifeOf: (id: NodeId) => Incarnation,
  ): FenceRecord | undefined {
    if (this.#refuseUnknown(from, requestId, target)) return undefined;
    const node = nodeNamed(this.#config, target);
    if (node === undefined || context.incarnationOf(node.id) !== undefined) {
      const reason = `${target} is a member of the cluster now, so it is not off. To switch it off, ask for a fence.`;
      this.#answer(from, requestId, { outcome: "refused", code: "node-is-up", reason });
      return undefined;
    }
    this.#targets.set(target, lastLifeOf(node.id));
    this.#answer(from, requestId, { outcome: "done", text: `${target} counts as off, on the word of ${who}.` });
    const epochMs = Math.round(context.epochMs);
    const device = `the word of ${who}`;
    const cause = { code: "confirmed", text: "confirmed by hand" };
    return { target, action: "off", state: "done", device, epochMs, durationMs: 0, text: cause.text, cause };
  }

  /** Another node is the coordinator: it does not know who asked here. */
  giveUpRequests(): void {
    this.#witnessed.clear();
    this.#unmarked.clear();
    for (const { requestId, from } of this.#waiting.splice(0)) {
      const reason =
        'Another node has become the coordinator, so this may be done or still under way. Check "systole status" before you ask again.';
      this.#answer(from, requestId, { outcome: "refused", code: "coordinator-changed", reason });
    }
  }

  #refuseUnknown(from: NodeId, requestId: string, target: string): boolean {
    if (this.#config.nodes.some((node) => node.name === target)) return false;
    const names = this.#config.nodes.map((node) => node.name).join(", ");
    const reason = `There is no node ${target} in this cluster. Use one of ${names}.`;
    this.#answer(from, requestId, { outcome: "refused", code: "no-such-node", reason });
    return true;
  }

  #answer(to: NodeId, requestId: string, outcome: RequestOutcome): void {
    this.#emit({ type: "request-answer", to, requestId, outcome });
  }
}

/** The latest life of a node that anything here speaks of. */
export function lastLife(standing: Standing | undefined, state: Element | undefined, id: NodeId): Incarnation {
  const sources = [standing?.view.members, standing?.missing, standing?.view.departures];
  const lives = sources.map((source) => source?.find((candidate) => candidate.id === id)?.incarnation ?? 0);
  return Math.max(...lives, Number(state?.attributes[INCARNATION] ?? 0));
}

function tellFence(record: FenceRecord, ok: boolean, context: ControllerContext): void {
  const tookMs = record.durationMs ?? 0;
  if (record.action === "on") {
    const by = record.device ?? "the device";
    const isLetIn = namesOnlyCutting(context.writer.working, record.device);
    const text = ok
      ? `${record.target} is ${isLetIn ? "let in to its storage" : "on"}: ${by} says so after ${Math.round(tookMs)} ms`
      : `${record.target} could not be ${isLetIn ? "let in to its storage" : "switched on"}: ${record.text ?? "no reason given"}. What needs that does not start there`;
    const code = ok ? "switched-on" : "fence-failed";
    context.tell({
      kind: "fence",
      code,
      text,
      severity: ok ? "info" : "error",
      node: record.target,
      durationMs: tookMs,
    });
    return;
  }
  const text = ok
    ? `${record.target} is off: ${record.device ?? "the device"} says so after ${Math.round(tookMs)} ms${record.cause === undefined ? "" : ` (${record.cause.text})`}`
    : `fencing of ${record.target} failed (${record.text ?? "no reason given"}); what it may run is not started elsewhere until it is confirmed off. Repair the device, or switch ${record.target} off and confirm it with "systole fence confirm ${record.target}"`;
  context.tell({
    kind: "fence",
    code: ok ? "fenced" : "fence-failed",
    text,
    severity: ok ? "info" : "error",
    node: record.target,
    durationMs: tookMs,
  });
}

function fenceAnswer(record: FenceRecord, ok: boolean): RequestOutcome {
  if (ok) {
    const state = record.action === "on" ? "on" : "off";
    return { outcome: "done", text: `${record.target} was read as ${state} by ${record.device ?? "its device"}.` };
  }
  const reason = `Fencing of ${record.target} failed: ${record.text ?? "no reason given"}.`;
  return { outcome: "refused", code: "fence-failed", reason };
}
