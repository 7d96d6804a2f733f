// Selects the member that calls a fence device, and routes calls to it.

import type { Departure, Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../kernel/messages.ts";
import type { DeviceCall } from "../calls.ts";
import type { FencerConfig, FencerEffect } from "./contract.ts";
import type { FenceDevice } from "./device.ts";
import { canFence, deviceOn } from "./devices.ts";
import { isResponsible } from "./storage-fencing.ts";

export interface PendingCall {
  readonly id: number;
  readonly node: NodeId;
  readonly incarnation: Incarnation | undefined;
  readonly deadlineMs: number;
}

export function mayCall(name: string, device: FenceDevice, target: string, want: "off" | "on"): boolean {
  const own = deviceOn(device, name);
  if (device.byNode !== undefined && !canFence(own, target)) return false;
  return isResponsible(name, own, target, want) && !device.bannedFrom.includes(name);
}

export class Callers {
  readonly #config: FencerConfig;
  readonly #emit: (effect: FencerEffect) => void;
  /** Sorted by id. */
  #members: ReadonlyMap<NodeId, NodeIncarnation> = new Map();
  readonly #lastIncarnations = new Map<NodeId, Incarnation>();
  #departures: readonly Departure[] = [];

  constructor(config: FencerConfig, emit: (effect: FencerEffect) => void) {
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

  departureOf(name: string): Departure | undefined {
    return this.#departures.find(({ id }) => id === this.idOf(name));
  }

  /** The latest incarnation seen, or 0. */
  lastIncarnationOf(name: string): Incarnation {
    return this.#lastIncarnations.get(this.idOf(name) ?? 0) ?? 0;
  }

  /** This node if it may call the device, otherwise the first member that may. */
  callerFor(device: FenceDevice, target: string, want: "off" | "on"): NodeId | undefined {
    const may = (id: NodeId) => mayCall(this.nameOf(id), device, target, want);
    const { self } = this.#config;
    return this.#members.has(self) && may(self) ? self : [...this.#members.keys()].find(may);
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
