// Attaches the observers that run within a step of the node machine: the alerts and the loop detector. An observer only
// reports, so its bugs must not end the node. The host therefore supplies a fault boundary, which catches an observer's
// exceptions and disables or restarts it. See docs/internals/observers.md.

import { assert } from "../kernel/assert.ts";
import type { ClusterStatus } from "../model/status/schema.ts";
import { Alerts, type AlertsConfig, type AlertsEffect, type AlertsInput } from "./alerts/alerts.ts";
import { type ProblemEntry, ProblemList } from "./alerts/problems/list.ts";
import { LoopDetector } from "./controller/loops/detector.ts";

/** An observer behind the fault boundary. All access goes through `run`. */
export interface Guarded<Observer> {
  /** Undefined if the observer is disabled, or this call has disabled it. */
  run<Result>(use: (observer: Observer) => Result): Result | undefined;
}

export interface Boundary {
  /** Calls `start` now, and again at each restart. */
  attach<Observer>(name: string, start: () => Observer): Guarded<Observer>;
}

/** For simulations, in which every exception must fail the run. */
const NO_BOUNDARY: Boundary = {
  attach(_, start) {
    const observer = start();
    return { run: (use) => use(observer) };
  },
};

export interface MachineObservers {
  readonly loops: Guarded<LoopDetector>;
  /** `problems`: the list that the last incarnation has saved. */
  alerts(
    config: Omit<AlertsConfig, "nextSequence" | "problemList"> & {
      readonly problems?: readonly ProblemEntry[] | undefined;
    },
  ): GuardedAlerts;
}

export function machineObservers(boundary = NO_BOUNDARY): MachineObservers {
  // The sequence number outlasts a restart of the observer. Otherwise recipients would take new alerts for duplicates.
  let sequence = 0;
  const nextSequence = (): number => ++sequence;

  return {
    loops: boundary.attach("loop-detector", () => new LoopDetector()),
    alerts({ problems, ...config }) {
      const problemList = new ProblemList(problems);
      const start = () => new Alerts({ ...config, nextSequence, problemList });
      return new GuardedAlerts(boundary.attach("alerts", start), problemList);
    },
  };
}

/**
 * The inputs that are replayed to a restarted instance of the alerts, in this order. The CIB comes last: until then the
 * instance has no recipients, so it does not announce the present members again.
 */
const STATE_INPUTS: readonly AlertsInput["type"][] = ["wall-clock", "standing", "cib"];

/** The alerts as a component of the node. While disabled, they have no effect and no deadline, and delay no exit. */
export class GuardedAlerts {
  readonly #alerts: Guarded<Alerts>;
  readonly #problemList: ProblemList;
  readonly #state = new Map<AlertsInput["type"], Parameters<Alerts["step"]>>();
  /** The instances that have received the state inputs. A restarted instance catches up in its first step. */
  readonly #informed = new WeakSet<Alerts>();
  #steppedMs: number | undefined;

  constructor(alerts: Guarded<Alerts>, problemList: ProblemList) {
    this.#alerts = alerts;
    this.#problemList = problemList;
  }

  get problemEntries(): readonly ProblemEntry[] {
    return this.#problemList.entries;
  }

  get busy(): boolean {
    return this.#alerts.run(({ busy }) => busy) ?? false;
  }

  get problems(): readonly string[] {
    return this.#alerts.run(({ problems }) => problems) ?? [];
  }

  get failingSinks(): readonly string[] {
    return this.#alerts.run(({ failingSinks }) => failingSinks) ?? [];
  }

  plannedWork(epochMs: number): ClusterStatus["plannedWork"] {
    return this.#alerts.run(({ plannedWork }) => plannedWork.status(epochMs));
  }

  deadlineMs(): number | undefined {
    return this.#alerts.run((alerts) => (this.#informed.has(alerts) ? alerts.deadlineMs() : this.#steppedMs));
  }

  step(input: AlertsInput, nowMs: number): AlertsEffect[] {
    const effects = this.#alerts.run((alerts) => {
      const all = [...this.#catchUp(alerts), ...alerts.step(input, nowMs)];
      // A deadline that stays due would make the driver end the node. Failing here affects only the alerts.
      assert(input.type !== "tick" || (alerts.deadlineMs() ?? Infinity) > nowMs, "a deadline of the alerts is stuck");
      return all;
    });

    this.#steppedMs = nowMs;
    if (STATE_INPUTS.includes(input.type)) this.#state.set(input.type, [input, nowMs]);
    return effects ?? [];
  }

  #catchUp(alerts: Alerts): AlertsEffect[] {
    if (this.#informed.has(alerts)) return [];
    this.#informed.add(alerts);
    return STATE_INPUTS.map((type) => this.#state.get(type)).flatMap((step) => (step ? alerts.step(...step) : []));
  }
}
