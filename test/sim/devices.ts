// The simulated fence device: a BMC or an outlet for each machine, or the shared storage. Switching takes time, and may
// fail, hang, or falsely report success or failure. Power may linger briefly afterwards. A status call is correct,
// fails, reports "on" for a machine that is off, or reports "unknown". An outlet reads "off" at once, while its machine
// rides through a short cut. No cluster survives a false "off", so only an injected bug causes one.

import type { DeviceCall, DeviceOutcome, OffTiming } from "../../runtime/services/calls.ts";
import type { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";
import type { Computer } from "./computer.ts";
import type { DeviceDials } from "./dials.ts";
import type { RemoteComputer } from "./remote/computer.ts";
import type { Storage } from "./storage.ts";

type Outlet = Computer | RemoteComputer;

/** What the drivers of outlets declare. */
const OUTLET_TIMING: OffTiming = { settleMs: 2_000, minOffMs: 5_000 };

export class Devices {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #dials: DeviceDials;
  readonly #computers: readonly Outlet[];
  readonly #storage: Storage | undefined;
  /** Computers that still run although their outlet is off, and when it was switched off. */
  readonly #ridingThrough = new Map<Outlet, number>();
  /** A fault makes every call fail. */
  failing = false;
  /** The computers that have no route to the device, and how their calls end. */
  readonly unreachableFrom = new Map<Computer, "error" | "timeout">();
  /** Set after the faults. */
  honest = false;

  constructor(
    queue: EventQueue,
    random: Random,
    dials: DeviceDials,
    computers: readonly Outlet[],
    storage: Storage | undefined,
  ) {
    this.#queue = queue;
    this.#random = random;
    this.#dials = dials;
    this.#computers = computers;
    this.#storage = storage;
  }

  /** Performs one call; exactly one answer follows. A power switch completes it even if the calling node has died. */
  perform(by: Computer, call: DeviceCall, answer: (outcome: DeviceOutcome) => void): void {
    const duration = this.#random.exponential(this.#dials.durationMs);
    const failure = this.unreachableFrom.get(by);
    if (failure !== undefined) {
      const outcome = { outcome: failure, reason: `no route to ${call.device.id}` };
      this.#queue.after(failure === "timeout" ? call.timeoutMs : duration, () => answer(outcome));
      return;
    }

    const troubled = !this.honest;
    const work = this.#work(by, call);
    if (troubled && this.#random.chance(this.#dials.lateRate)) {
      // The device finished in time, but its caller was too busy to report it.
      const lateMs = this.#random.exponential(this.#dials.lateMs);
      this.#queue.after(duration, () => {
        const outcome = work();
        this.#queue.after(lateMs, () => answer(outcome));
      });
      return;
    }
    if ((troubled && this.#random.chance(this.#dials.hangRate)) || duration >= call.timeoutMs) {
      this.#queue.after(call.timeoutMs, () =>
        answer({ outcome: "timeout", reason: `${call.device.id} did not answer` }),
      );
      return;
    }
    const fails = troubled && (this.failing || this.#random.chance(this.#dials.failRate));
    this.#queue.after(duration, () => {
      if (fails) answer({ outcome: "error", reason: `${call.device.id} has failed, as it was to` });
      else answer(work());
    });
  }

  /** Returns the function that produces the outcome when the call is due. */
  #work(by: Computer, call: DeviceCall): () => DeviceOutcome {
    if (this.#storage === undefined) return () => this.#outcome(by, call);
    if (call.want === "on" && this.#dials.unfencesLate !== true) {
      const outcome = this.#outcome(by, call);
      return () => outcome;
    }
    // The storage is driven by a program on the caller's machine.
    const { boots } = by;
    return () =>
      by.power === "off" || by.boots !== boots
        ? { outcome: "error", reason: `${by.name} has lost its power` }
        : this.#outcome(by, call);
  }

  #outcome(by: Computer, call: DeviceCall): DeviceOutcome {
    if (call.verb === "check") return { outcome: "done" };
    const { id } = call.device;
    const target = this.#computers.find(({ name }) => name === call.target);
    if (target === undefined) return { outcome: "error", reason: `${id} has no outlet for ${call.target}` };
    if (call.verb === "power") return this.#read(by, target);
    const want = call.want ?? "off";
    const lies = (this.#dials.readsOff && want === "off") || (!this.honest && this.#random.chance(this.#dials.lieRate));
    let outcome: DeviceOutcome = { outcome: "done" };
    if (!lies && this.#storage !== undefined) outcome = this.#storage.set(by, target, want);
    else if (!lies) {
      const lag = this.honest ? 0 : this.#random.exponential(this.#dials.lagMs);
      const act = () => this.#switch(target, want, `by ${id}`);
      if (lag > 0) this.#queue.after(lag, act);
      else act();
    }
    if (!this.honest && this.#random.chance(this.#dials.denyRate))
      return { outcome: "error", reason: `${id} says that it cannot` };
    return outcome;
  }

  #read(by: Computer, target: Outlet): DeviceOutcome {
    if (this.#dials.readsOff) return { outcome: "power", power: "off" };
    if (!this.honest && this.#random.chance(this.#dials.misreadRate))
      // "on" of a key that is not registered is as fatal to an unfencing as "off" of a running computer is to a fence.
      return { outcome: "power", power: by === target ? "unknown" : this.#random.pick(["on", "unknown"]) };
    if (this.#storage !== undefined) return this.#storage.read(by, target);
    if (target.power === "on" && !this.#ridingThrough.has(target)) return { outcome: "power", power: "on" };
    return { outcome: "power", power: "off", ...(this.#dials.rideThroughMs > 0 ? { timing: OUTLET_TIMING } : {}) };
  }

  #switch(target: Outlet, want: "on" | "off", why: string): void {
    const { rideThroughMs } = this.#dials;
    if (want === "on") this.#ridingThrough.delete(target);
    if (want === "on" || rideThroughMs === 0) target.switchPower(want, why);
    else if (target.power === "on" && !this.#ridingThrough.has(target)) {
      const cutMs = this.#queue.nowMs;
      this.#ridingThrough.set(target, cutMs);
      this.#queue.after(rideThroughMs, () => {
        if (this.#ridingThrough.get(target) !== cutMs) return;
        this.#ridingThrough.delete(target);
        target.switchPower("off", why);
      });
    }
  }
}
