// The true state of the services on one machine.

import type { ResourceState } from "../../../runtime/sim/observations.ts";

/** Of several copies, the first of these counts. */
const PRECEDENCE = ["promoted", "running", "failed"] as const;

interface Copy {
  readonly service: string;
  readonly state: ResourceState;
}

/** `copies`: how many of that service are active on this machine now. */
type ChangeListener = (service: string, state: ResourceState, copies: number) => void;

export class Services {
  /** The active copies, by the handle with which an agent finds them. */
  readonly #copies = new Map<string, Copy>();
  readonly #onChange: ChangeListener;

  constructor(onChange: ChangeListener) {
    this.#onChange = onChange;
  }

  state(service: string): ResourceState {
    const states = this.#statesOf(service);
    return PRECEDENCE.find((state) => states.includes(state)) ?? "stopped";
  }

  /** Sorted names of the active services, healthy or failed. */
  active(): string[] {
    return [...new Set([...this.#copies.values()].map(({ service }) => service))].sort();
  }

  stateAt(handle: string): ResourceState {
    return this.#copies.get(handle)?.state ?? "stopped";
  }

  setAt(handle: string, service: string, state: ResourceState): void {
    if (this.stateAt(handle) === state) return;

    if (state === "stopped") this.#copies.delete(handle);
    else this.#copies.set(handle, { service, state });
    this.#onChange(service, this.state(service), this.#statesOf(service).length);
  }

  /** A crash or a hang. */
  fail(service: string, state: "stopped" | "failed"): void {
    for (const [handle, copy] of [...this.#copies]) if (copy.service === service) this.setAt(handle, service, state);
  }

  killAll(): void {
    for (const service of this.active()) this.fail(service, "stopped");
  }

  #statesOf(service: string): ResourceState[] {
    return [...this.#copies.values()].filter((copy) => copy.service === service).map(({ state }) => state);
  }
}
