// Draws the steps of a sequence from its seed. A step has one cause, and at most one node is away at a time, so that
// the outcome depends on no race.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { drawConfiguration, NODES, type Service } from "./configuration.ts";

const MIN_STEPS = 8;

export interface Fault {
  readonly type: "fault";
  readonly resource: string;
  /** Which of the healthy instances: the promoted one, or a position in the order of the nodes. */
  readonly instance: "promoted" | number;
  /** The next monitor finds it stopped, or failed. */
  readonly damage: "crash" | "break";
  /** An action of the recovery that fails too. */
  readonly failing?: "start" | "stop" | "promote" | "demote";
  /** In maintenance no monitor runs. */
  readonly isUnmonitored?: true;
}

export type Step =
  | Fault
  | { readonly type: "pcs"; readonly args: readonly string[] }
  | { readonly type: "power-off" | "stop-manager"; readonly node: string }
  /** Powers on every node that is off, and starts every manager that is stopped. */
  | { readonly type: "start-all" };

export interface Sequence {
  readonly seed: number;
  readonly sections: readonly Element[];
  /** The primitives that have an instance on several nodes. */
  readonly cloned: readonly string[];
  readonly steps: readonly Step[];
}

const pcs = (line: string): Step => ({ type: "pcs", args: line.split(" ") });
const START_ALL: Step = { type: "start-all" };

/** Steps that belong together. After an episode all nodes are online, and all resources are managed. */
class Episodes {
  readonly #random: Random;
  readonly #services: readonly Service[];
  #revision = 0;

  constructor(random: Random, services: readonly Service[]) {
    this.#random = random;
    this.#services = services;
  }

  draw(): Step[] {
    const random = this.#random;
    const node = random.pick(NODES);
    const { id } = random.pick(this.#services);
    // No cleanup in between: Pacemaker 2.1.5 would wait a minute for a node that is away.
    const meanwhile = () => (random.chance(0.5) ? [random.chance(0.6) ? this.#fault() : this.#change()] : []);
    const around = (first: Step, last: Step) => [first, ...meanwhile(), last];
    const episodes = [
      () => [this.#single()],
      () => [this.#single()],
      () => [this.#fault()],
      () => [this.#failedRecovery(), this.#cleanup()],
      () => [this.#failedRecovery()],
      () => around({ ...this.#fault(), damage: "break", failing: "stop" }, START_ALL),
      () => around({ type: "power-off", node }, START_ALL),
      () => around({ type: "stop-manager", node }, START_ALL),
      () => this.#maintenance(node),
      () =>
        random.pick([
          () => around(pcs(`node standby ${node}`), pcs(`node unstandby ${node}`)),
          () => around(pcs(`resource ban ${id} ${node}`), pcs(`resource clear ${id}`)),
          () => [pcs(`resource disable ${id}`), pcs(`resource enable ${id}`)],
        ])(),
    ];
    return random.pick(episodes)();
  }

  #primitive(): string {
    return this.#random.pick(this.#random.pick(this.#services).primitives);
  }

  #single(): Step {
    return this.#random.pick([() => this.#fault(), () => this.#change(), () => this.#cleanup()])();
  }

  #fault(): Fault {
    const random = this.#random;
    const resource = this.#primitive();
    const instance = resource === "db" && random.chance(0.6) ? "promoted" : random.integer(0, 2);
    return { type: "fault", resource, instance, damage: random.pick(["crash", "break"] as const) };
  }

  #failedRecovery(): Fault {
    const fault = this.#fault();
    const actions = fault.instance === "promoted" ? (["start", "promote", "demote"] as const) : (["start"] as const);
    return { ...fault, failing: this.#random.pick(actions) };
  }

  #change(): Step {
    this.#revision += 1;
    return pcs(`resource update ${this.#primitive()} ${this.#random.pick(["fixed", "tunable"])}=${this.#revision}`);
  }

  #cleanup(): Step {
    const id = this.#primitive();
    return pcs(this.#random.pick(["resource cleanup", `resource cleanup ${id}`, `resource refresh ${id}`]));
  }

  #maintenance(node: string): Step[] {
    const random = this.#random;
    const crash: Step = { ...this.#fault(), damage: "crash", isUnmonitored: true };
    if (random.chance(0.3)) {
      const meanwhile = random.pick([this.#change(), this.#cleanup()]);
      return [pcs(`node maintenance ${node}`), meanwhile, pcs(`node unmaintenance ${node}`)];
    }
    const restart: Step[] = [{ type: "stop-manager", node }, START_ALL];
    const meanwhile = random.pick([[crash], [this.#change()], [this.#cleanup()], restart, restart]);
    return [pcs("property set maintenance-mode=true"), ...meanwhile, pcs("property set maintenance-mode=false")];
  }
}

export function drawSequence(seed: number): Sequence {
  const random = new Random(`differential ${seed}`);
  const { services, sections } = drawConfiguration(random.fork("configuration"));
  const episodes = new Episodes(random.fork("steps"), services);
  const steps: Step[] = [];
  while (steps.length < MIN_STEPS) steps.push(...episodes.draw());
  const cloned = services.flatMap(({ isClone, primitives }) => (isClone ? primitives : []));
  return { seed, sections, cloned, steps };
}

export function formatStep(step: Step | undefined): string {
  if (step === undefined) return "the initial configuration";
  if (step.type === "pcs") return `pcs ${step.args.join(" ")}`;
  if (step.type === "start-all") return step.type;
  if (step.type !== "fault") return `${step.type} ${step.node}`;
  const failing = step.failing === undefined ? "" : `, and its ${step.failing} fails`;
  return `${step.damage} ${step.resource} (instance ${step.instance})${failing}`;
}
