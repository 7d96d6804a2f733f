// Tracks the members of the view, selects the one that calls a fence device (the caller), and routes calls to it.

import type { Element } from "../../kernel/cib/element.ts";
import type { Departure, Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../kernel/messages.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { transientPairs } from "../attributes/edits.ts";
import type { DeviceCall } from "../calls.ts";
import type { FencerConfig, FencerEffect } from "./contract.ts";
import type { FenceDevice } from "./device.ts";
import { canFence, deviceOn } from "./devices.ts";
import { isResponsible } from "./storage-fencing.ts";

/** A device call that awaits its outcome from this incarnation of the caller. */
export interface PendingCall {
  readonly id: number;
  readonly node: NodeId;
  readonly incarnation: Incarnation | undefined;
  readonly deadlineMs: number;
}

/** Whether the node `name` may use the device against `target`. */
export function mayCall(name: string, device: FenceDevice, target: string, want: "off" | "on"): boolean {
  const own = deviceOn(device, name);
  if (device.byNode !== undefined && !canFence(own, target)) return false;
  return isResponsible(name, own, target, want) && !device.bannedFrom.includes(name);
}

function keyOf(device: FenceDevice, target: string): string {
  return `${device.id} ${target}`;
}

export class Callers {
  readonly #config: FencerConfig;
  readonly #emit: (effect: FencerEffect) => void;
  /** The members of the view, sorted by id. */
  #members: ReadonlyMap<NodeId, NodeIncarnation> = new Map();
  readonly #lastIncarnations = new Map<NodeId, Incarnation>();
  #departures: readonly Departure[] = [];
  /** By device and target: the nodes whose last try has failed, the latest last. */
  readonly #failedCallers = new Map<string, readonly NodeId[]>();
  readonly #cib: () => Element | undefined;

  constructor(config: FencerConfig, emit: (effect: FencerEffect) => void, cib: () => Element | undefined) {
    this.#cib = cib;
    this.#config = config;
    this.#emit = emit;
  }

  get members(): readonly NodeIncarnation[] {
    return [...this.#members.values()];
  }

  setMembers(members: readonly NodeIncarnation[], departures: readonly Departure[]): void {
    this.#members = new Map(members.toSorted((a, b) => a.id - b.id).map((member) => [member.id, member]));
    this.#departures = departures;
    for (const { id, incarnation } of [...members, ...departures])
      this.#lastIncarnations.set(id, Math.max(incarnation, this.#lastIncarnations.get(id) ?? 0));
  }

  idOf(name: string): NodeId | undefined {
    return this.#config.nodes.find((node) => node.name === name)?.id;
  }

  nameOf(id: NodeId): string {
    return this.#config.nodes.find((node) => node.id === id)?.name ?? `${id}`;
  }

  memberNamed(name: string): NodeIncarnation | undefined {
    return this.#members.get(this.idOf(name) ?? 0);
  }

  callerNameFor(device: FenceDevice, target: string, want: "off" | "on"): string | undefined {
    const caller = this.callerFor(device, target, want);
    return caller === undefined ? undefined : this.nameOf(caller);
  }

  departureOf(name: string): Departure | undefined {
    return this.#departures.find(({ id }) => id === this.idOf(name));
  }

  /** The latest incarnation of the node that this fencer has seen, or 0. */
  lastIncarnationOf(name: string): Incarnation {
    return this.#lastIncarnations.get(this.idOf(name) ?? 0) ?? 0;
  }

  /**
   * The member that should call the device next: one that has not failed with it, or else the one whose failure is
   * oldest. Among equals, members on which the device has no fail count come first, and then this node.
   */
  callerFor(device: FenceDevice, target: string, want: "off" | "on"): NodeId | undefined {
    const { self } = this.#config;
    // The wait for a remote node's lease involves no hardware that another node could reach better.
    const isLocal = device.type === WATCHDOG && this.idOf(target) === undefined;
    const candidates = [...this.#members.keys()].filter(
      (id) => (id === self || !isLocal) && mayCall(this.nameOf(id), device, target, want),
    );

    // A member that has not failed has the index -1, and so sorts first.
    const failed = this.#failedCallers.get(keyOf(device, target)) ?? [];
    return candidates.sort(
      (a, b) =>
        failed.indexOf(a) - failed.indexOf(b) ||
        Number(this.#hasFailCount(a, device)) - Number(this.#hasFailCount(b, device)) ||
        Number(b === self) - Number(a === self),
    )[0];
  }

  noteResult(caller: NodeId, device: FenceDevice, target: string, ok: boolean): void {
    const key = keyOf(device, target);
    const others = this.#failedCallers.get(key)?.filter((id) => id !== caller) ?? [];
    this.#failedCallers.set(key, ok ? others : [...others, caller]);
  }

  #hasFailCount(node: NodeId, device: FenceDevice): boolean {
    const cib = this.#cib();
    const pairs = cib === undefined ? [] : transientPairs(cib, `${node}`);
    return pairs.some(
      ({ attributes: { name, value } }) => name?.startsWith(`fail-count-${device.id}#`) && value !== "0",
    );
  }

  isMember(node: NodeId | undefined): boolean {
    return node !== undefined && this.#members.has(node);
  }

  call(node: NodeId, call: Omit<DeviceCall, "id">, nowMs: number): PendingCall {
    const id = this.#config.nextCallId();
    this.#emit({ type: "plugin-call", kind: "fence-device", node, call: { id, ...call } });
    return { id, node, incarnation: this.#members.get(node)?.incarnation, deadlineMs: nowMs + call.timeoutMs };
  }

  /** True if the calling node has left or restarted. */
  isLost({ node, incarnation }: PendingCall): boolean {
    return this.#members.get(node)?.incarnation !== incarnation;
  }

  abort({ node, id }: PendingCall, why: string): void {
    if (node === this.#config.self) this.#emit({ type: "plugin-abort", kind: "fence-device", node, id, why });
    else this.#emit({ type: "send", to: node, message: { type: "device-abort", id, why } });
  }
}
