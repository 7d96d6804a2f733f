// Implements the virtual fence device `systole:watchdog` for members. It switches nothing, but waits until the target
// must have fenced itself.
//
// A node that has promised self-fencing (own.ts) runs nothing once a quorate partition has been without it for the
// promised time. Each new view restarts the wait, because one of its members may have granted the target a lease until
// then. A target that is still a member is first told to reset. README.md has the terms and an example.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import type { SbdSlotOrder } from "../../kernel/watchdog/types.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { INHERITED_WATCHDOG } from "../../model/fencing/restarts.ts";
import { sameText } from "../../model/values/text.ts";
import { formatUnarmed, promiseOfNode, type WatchdogPromise } from "../../model/watchdog.ts";
import type { DeviceCall, DeviceOutcome } from "../calls.ts";
import { waitMsFor } from "./wait-time.ts";

export type WatchdogFenceEffect =
  | { readonly type: "outcome"; readonly id: number; readonly outcome: DeviceOutcome }
  /** Tells a member to reset. */
  | { readonly type: "reset"; readonly node: NodeId; readonly incarnation: Incarnation }
  | SbdSlotOrder;

interface Wait {
  readonly callId: number;
  readonly node: NodeId;
  /** The target incarnation. */
  incarnation: Incarnation | undefined;
  readonly totalMs: number;
  /**
   * When the reset request was written to the target's slot on the shared disk, or undefined until then. Without a
   * disk, it is the time of the call.
   */
  writtenMs: number | undefined;
  /** Undefined while the wait is suspended. */
  untilMs: number | undefined;
}

export interface WatchdogFenceConfig {
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
}

export class WatchdogFences {
  readonly #config: WatchdogFenceConfig;
  #cib: Element;
  #quorumState: QuorumState | undefined;
  readonly #waits = new Map<number, Wait>();
  /** The power state to report for each node. */
  readonly #power = new Map<NodeId, "on" | "off">();

  constructor(config: WatchdogFenceConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
  }

  setCib(cib: Element): void {
    this.#cib = cib;
  }

  deadlineMs(): number | undefined {
    return earliest(...[...this.#waits.values()].map(({ untilMs }) => untilMs));
  }

  /** Answers a call to the device. An "off" is answered later, when its wait has ended. */
  call(
    call: DeviceCall,
    own: { readonly problem?: string | undefined; readonly isResetRequested: boolean },
    nowMs: number,
  ) {
    const respond = (outcome: DeviceOutcome): WatchdogFenceEffect[] => [{ type: "outcome", id: call.id, outcome }];
    if (call.verb === "identity") return respond({ outcome: "identity" });
    if (call.verb === "check")
      return respond(own.problem === undefined ? { outcome: "done" } : { outcome: "error", reason: own.problem });

    const { target = "" } = call;
    const node = this.#config.nodes.find(({ name }) => sameText(name, target));
    const promise = node === undefined ? undefined : promiseOfNode(this.#cib, `${node.id}`);
    if (node === undefined || promise === undefined) {
      return respond({ outcome: "error", reason: formatUnarmed(target) });
    }
    if (call.verb === "power") return respond({ outcome: "power", power: this.#power.get(node.id) ?? "on" });

    this.#power.set(node.id, "on");
    // A reset node starts by itself.
    if (call.want === "on") return respond({ outcome: "done" });
    if (own.isResetRequested) return respond({ outcome: "error", reason: "this node is about to be reset itself" });
    return this.#wait(call, node, promise, nowMs);
  }

  #wait(
    { id: callId, timeoutMs }: DeviceCall,
    { id: node, name }: { readonly id: NodeId; readonly name: string },
    { totalMs, disk }: WatchdogPromise,
    nowMs: number,
  ): WatchdogFenceEffect[] {
    const lastSeen = this.#lastIncarnation(node);
    const writtenMs = disk === undefined ? nowMs : undefined;
    const wait: Wait = { callId, node, incarnation: lastSeen, totalMs, writtenMs, untilMs: undefined };
    this.#waits.set(callId, wait);

    // The write gets half of the call's time. The other half is for the wait that follows it.
    const write = { callId, node: name, timeoutMs: timeoutMs / 2, ...given({ incarnation: lastSeen }) };
    const order: WatchdogFenceEffect[] = disk === undefined ? [] : [{ type: "slot-write", disk, ...write }];
    return [...order, ...this.#restartWait(wait, nowMs)];
  }

  /** Handles the end of the write to the shared disk: begins the wait, or fails the call. */
  written(callId: number, problem: string | undefined, nowMs: number): WatchdogFenceEffect[] {
    const wait = this.#waits.get(callId);
    if (wait === undefined) return [];
    wait.writtenMs = nowMs;
    if (problem === undefined) return this.#restartWait(wait, nowMs);
    this.#waits.delete(callId);
    return [{ type: "outcome", id: callId, outcome: { outcome: "error", reason: problem } }];
  }

  abort(callId: number): void {
    this.#waits.delete(callId);
  }

  setQuorumState(quorumState: QuorumState, nowMs: number): WatchdogFenceEffect[] {
    const before = this.#quorumState;
    this.#quorumState = quorumState;
    for (const { id } of quorumState.view.members) this.#power.delete(id);
    const isSame = before?.view === quorumState.view && before.established && before.quorate === quorumState.quorate;
    return isSame ? [] : [...this.#waits.values()].flatMap((wait) => this.#restartWait(wait, nowMs));
  }

  /**
   * Counts the wait from now, if the view has quorum and the target is absent. Otherwise the wait is suspended, and a
   * target that is a member is told to reset.
   */
  #restartWait(wait: Wait, nowMs: number): WatchdogFenceEffect[] {
    const quorumState = this.#quorumState;
    wait.untilMs = undefined;
    if (quorumState?.established !== true || !quorumState.quorate || wait.writtenMs === undefined) return [];

    const member = quorumState.view.members.find(({ id }) => id === wait.node);
    if (member === undefined) {
      wait.untilMs = nowMs + waitMsFor(wait);
      return [];
    }

    const { incarnation } = member;
    wait.incarnation ??= incarnation;

    // A later incarnation proves the reset, unless it has taken over the armed watchdog of a crashed process.
    const isHeir = nodeState(this.#cib, `${wait.node}`)?.attributes[INHERITED_WATCHDOG] !== undefined;
    const wasReset = incarnation > wait.incarnation && !isHeir;
    if (!wasReset) return [{ type: "reset", node: wait.node, incarnation }];

    wait.untilMs = nowMs;
    return [];
  }

  #lastIncarnation(node: NodeId): Incarnation | undefined {
    const quorumState = this.#quorumState;
    const incarnations = [quorumState?.view.members, quorumState?.view.departures, quorumState?.missing].flatMap(
      (list) => list?.filter(({ id }) => id === node).map(({ incarnation }) => incarnation) ?? [],
    );
    return incarnations.length === 0 ? undefined : Math.max(...incarnations);
  }

  /** Completes the waits that have expired. */
  wake(nowMs: number): WatchdogFenceEffect[] {
    const over = [...this.#waits.values()].filter(({ untilMs }) => untilMs !== undefined && untilMs <= nowMs);
    return over.map(({ callId, node }) => {
      this.#waits.delete(callId);
      this.#power.set(node, "off");
      return { type: "outcome", id: callId, outcome: { outcome: "done" } };
    });
  }
}
