// A fencer on n1 of three nodes in virtual time, with devices that answer by themselves. n3 is lost.

import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { DeviceCall, DeviceOutcome, OffTiming } from "../../../../runtime/services/calls.ts";
import type { FencerConfig } from "../../../../runtime/services/fencer/contract.ts";
import { Fencer, type FencerEffect, type FencerInput } from "../../../../runtime/services/fencer/fencer.ts";
import type { FenceOrder, FencerMessage } from "../../../../runtime/services/fencer/types.ts";

export const OUTLET: OffTiming = { settleMs: 2_000, minOffMs: 5_000 };
export const TIMEOUT_MS = 60_000;

export function device(id: string, settings: Readonly<Record<string, string>> = {}, type = "systole:dummy"): string {
  const pairs = Object.entries(settings).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-i">${pairs.join("")}</instance_attributes></primitive>`;
}

export function level(devices: string): string {
  return `<fencing-topology><fencing-level id="l" target="n3" index="1" devices="${devices}"/></fencing-topology>`;
}

/** n1 may not use the device, so n2 calls it. */
export function banned(id: string): string {
  return `<constraints><rsc_location id="ban" rsc="${id}" node="n1" score="-INFINITY"/></constraints>`;
}

type Effect<Type extends FencerEffect["type"]> = Extract<FencerEffect, { type: Type }>;

export class Rig {
  nowMs = 0;
  readonly fencer: Fencer;
  /** The settle time and minimum off time that each device declares, by id. */
  readonly timings = new Map<string, OffTiming>();
  readonly power = new Map<string, "on" | "off">();
  /** How long a call takes. */
  callMs: (call: DeviceCall) => number = () => 0;
  /** Answers in place of the device, which then does nothing. */
  instead: (call: DeviceCall, by: number) => DeviceOutcome | "hang" | undefined = () => undefined;
  readonly #log: { readonly atMs: number; readonly effect: FencerEffect }[] = [];
  #due: { readonly atMs: number; readonly id?: number; readonly act: () => void }[] = [];

  constructor(resources: string, more = "", self = 1, config: Partial<FencerConfig> = {}) {
    let id = 0;
    const nodes = [1, 2, 3].map((number) => ({ id: number, name: `n${number}` }));
    this.fencer = new Fencer({ self, nodes, random: () => 0, nextCallId: () => ++id, ...config });
    this.give({
      type: "cib",
      cib: parseXml(`<cib><configuration><resources>${resources}</resources>${more}</configuration></cib>`),
    });
    this.members([1, 2]);
    this.give({ type: "established", coordinator: 1, primary: true });
  }

  /** Sets the members of the view. The other nodes have fallen silent. */
  members(ids: readonly number[]): void {
    const gone = [1, 2, 3].filter((id) => !ids.includes(id));
    this.give({
      type: "members",
      members: ids.map((id) => ({ id, incarnation: 1 })),
      gone: gone.map((id) => ({ id, incarnation: 1, cause: "silent" })),
    });
  }

  fence(action: FenceOrder["action"], more: Partial<FenceOrder> = {}): void {
    this.give({ type: "fence", target: "n3", action, timeoutMs: TIMEOUT_MS, delayMs: 0, why: "a test", ...more });
  }

  give(input: FencerInput): void {
    for (const effect of this.fencer.step(input, this.nowMs)) {
      this.#log.push({ atMs: this.nowMs, effect });
      if (effect.type === "plugin-call") this.#call(effect);
      if (effect.type === "plugin-abort") this.#due = this.#due.filter(({ id }) => id !== effect.id);
      if (effect.type === "watch")
        this.#due.push({ atMs: this.nowMs, act: () => this.give({ ...effect, type: "watched", heard: false }) });
    }
  }

  runTo(endMs: number): void {
    for (;;) {
      const [next] = this.#due.sort((one, other) => one.atMs - other.atMs);
      const tickMs = this.fencer.deadlineMs() ?? Number.POSITIVE_INFINITY;
      const atMs = Math.min(next?.atMs ?? tickMs, tickMs);
      if (atMs > endMs) break;
      this.nowMs = Math.max(this.nowMs, atMs);
      if (next?.atMs === atMs) this.#due.shift()?.act();
      else this.give({ type: "tick" });
    }
    this.nowMs = endMs;
  }

  effects<Type extends FencerEffect["type"]>(type: Type): (Effect<Type> & { readonly atMs: number })[] {
    const isMeant = (effect: FencerEffect): effect is Effect<Type> => effect.type === type;
    return this.#log.flatMap(({ atMs, effect }) => (isMeant(effect) ? [{ ...effect, atMs }] : []));
  }

  /** "TIME DEVICE WANT" of each command that was given. */
  get switches(): string[] {
    const commands = this.effects("plugin-call").filter(({ call }) => call.verb === "setPower");
    return commands.map(({ atMs, call }) => `${atMs} ${call.device.id} ${call.want}`);
  }

  /** "TIME STATE" of each fence that has ended. */
  get outcomes(): string[] {
    return this.effects("fence-outcome").map(({ atMs, record }) => `${atMs} ${record.state}`);
  }

  get sent(): FencerMessage[] {
    return this.effects("send").map(({ message }) => message);
  }

  #call({ node: by, call }: Effect<"plugin-call">): void {
    const overridden = this.instead(call, by);
    if (overridden === "hang") return;
    const act = () =>
      this.give({
        type: "plugin-outcome",
        kind: "fence-device",
        by,
        id: call.id,
        outcome: overridden ?? this.#perform(call),
      });
    this.#due.push({ atMs: this.nowMs + this.callMs(call), id: call.id, act });
  }

  #perform({ device: { id }, want }: DeviceCall): DeviceOutcome {
    if (want !== undefined) {
      this.power.set(id, want);
      return { outcome: "done" };
    }
    const power = this.power.get(id) ?? "on";
    const timing = this.timings.get(id);
    return { outcome: "power", power, ...(power === "off" && timing !== undefined ? { timing } : {}) };
  }
}
