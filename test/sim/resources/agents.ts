// The simulated plugins and scripts of one machine. Their runs take time; some fail, some hang, and some falsely report
// success. A run takes effect at some point before it returns, so a crash in between leaves unreported changes.

import type { AgentCall, AgentOutcome, AgentVerb } from "../../../runtime/services/calls.ts";
import { exitStatusOf, isNative } from "../../../runtime/services/executor/ocf.ts";
import type { ResourceState } from "../../../runtime/sim/observations.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { AgentDials } from "../dials.ts";
import { handleOf, isBlindWithoutPassword, serviceOf } from "./definitions.ts";
import type { Services } from "./services.ts";

/** Several runs of this length still fit into one operation. */
const SLOW_MS = 2_000;

/** The state after each verb has succeeded. */
const WANTED: Readonly<Record<string, ResourceState>> = {
  start: "running",
  stop: "stopped",
  promote: "promoted",
  demote: "running",
  migrateFrom: "running",
  migrateTo: "stopped",
};

const DONE: AgentOutcome = { outcome: "done" };

/** One run of an agent. */
export interface AgentRun {
  /** Infinite if it hangs. */
  readonly durationMs: number;
  /** When `act` is due. */
  readonly actsAfterMs: number;
  /** It fails, or is slow. */
  readonly isFaulty: boolean;
  /** It lacks the secret with which it finds its service. */
  readonly isBlind: boolean;
  readonly isHarmless: boolean;
  act(): void;
  outcome(): AgentOutcome;
}

/** What the calls for one service do while a fault lasts. */
export interface Trouble extends Partial<Readonly<Record<AgentVerb, Symptom>>> {
  readonly service: string;
  readonly failsPreflight?: true;
}

/** A monitor that `fails` still sees that its service is stopped. */
type Symptom = "fails" | "hangs" | "not-installed" | "cannot-tell";

interface Behaviour {
  /** Absent: it changes nothing. */
  readonly state?: ResourceState;
  /** Absent: it reports the state that it finds at its end. */
  readonly outcome?: AgentOutcome;
  readonly isFaulty?: true;
}

export class Agents {
  readonly #services: Services;
  readonly #random: Random;
  readonly #dials: AgentDials;
  /** Handles of running copies that the buggy agent reports as stopped. */
  readonly #denied = new Set<string>();
  /** A fault makes every change fail here. */
  failing = false;
  /** Set after the faults: no failures, hangs or false reports. */
  honest = false;
  readonly troubles = new Set<Trouble>();

  constructor(services: Services, random: Random, dials: AgentDials) {
    this.#services = services;
    this.#random = random;
    this.#dials = dials;
  }

  run(call: AgentCall, hasPassword: boolean): AgentRun {
    const handle = handleOf(call);
    const tookMs = this.#random.exponential(this.#dials.durationMs);
    const symptom = this.troubleOf(serviceOf(call.resource.id), call.verb);
    const durationMs =
      this.#misbehaves(this.#dials.hangRate) || symptom === "hangs" ? Number.POSITIVE_INFINITY : tookMs;

    const isBlind = !hasPassword && isBlindWithoutPassword(call.resource);
    const troubled = symptom && troubledBehaviour(call, symptom, this.#services.stateAt(handle));
    const behaviour = isBlind ? blindBehaviour(call) : (troubled ?? this.#behaviour(call, handle));
    const { state, outcome, isFaulty = false } = behaviour;
    return {
      durationMs,
      actsAfterMs: this.#random.fraction() * tookMs,
      isFaulty: isFaulty || durationMs > SLOW_MS,
      isBlind,
      isHarmless: state === undefined,
      act: () => {
        if (state !== undefined) this.#services.setAt(handle, serviceOf(call.resource.id), state);
      },
      outcome: () => inTermsOf(call, outcome ?? { outcome: "state", state: this.#visibleState(handle) }),
    };
  }

  troubleOf(service: string, verb: AgentVerb): Symptom | undefined {
    return [...this.troubles].find((trouble) => trouble.service === service && trouble[verb] !== undefined)?.[verb];
  }

  /** A stop also fails if no monitor can confirm it. */
  failsStop(service: string): boolean {
    return this.troubleOf(service, "stop") !== undefined || this.troubleOf(service, "monitor") === "cannot-tell";
  }

  failsPreflight(service: string): boolean {
    return [...this.troubles].some((trouble) => trouble.service === service && trouble.failsPreflight);
  }

  #misbehaves(rate: number): boolean {
    return !this.honest && this.#random.chance(rate);
  }

  #behaviour({ verb }: AgentCall, handle: string): Behaviour {
    const { failRate, lieRate, deniesRunning } = this.#dials;
    if (verb === "monitor") {
      const died = { outcome: { outcome: "unknown", reason: "the agent died" }, isFaulty: true } as const;
      return this.#misbehaves(failRate * 0.1) ? died : {};
    }

    const wanted = WANTED[verb];
    if (wanted === undefined) return { outcome: DONE };

    if (this.#misbehaves(this.failing ? 1 : failRate)) {
      const outcome = { outcome: "error", code: "generic", reason: `${verb} failed, as it was to` } as const;
      const leavesRemains = verb === "start" && this.#random.chance(0.5);
      return { outcome, isFaulty: true, ...(leavesRemains && { state: "failed" }) };
    }
    // A false stop corrupts data whatever the cluster does; a false start must be detected.
    if (verb !== "stop" && verb !== "demote" && this.#misbehaves(lieRate)) return { outcome: DONE };

    const before = this.#services.stateAt(handle);
    if (before === "stopped" && (verb === "promote" || verb === "demote"))
      return { outcome: { outcome: "error", code: "generic", reason: "it is not running" } };

    if (deniesRunning && verb === "stop") {
      this.#denied.add(handle);
      return { outcome: DONE };
    }
    this.#denied.delete(handle);
    return { state: verb === "start" && before === "promoted" ? before : wanted, outcome: DONE };
  }

  #visibleState(handle: string): ResourceState {
    return this.#denied.has(handle) ? "stopped" : this.#services.stateAt(handle);
  }
}

function troubledBehaviour(call: AgentCall, symptom: Symptom, state: ResourceState): Behaviour | undefined {
  const reason = `${call.verb} meets a passing fault`;
  // Only a plugin can say that it cannot tell.
  if (symptom === "cannot-tell")
    return isNative(call.resource)
      ? { outcome: { outcome: "unknown", reason, isAnswer: true }, isFaulty: true }
      : undefined;
  if (call.verb === "monitor")
    return state === "stopped" ? undefined : { outcome: { outcome: "state", state: "failed", reason }, isFaulty: true };

  const code = symptom === "not-installed" ? symptom : "generic";
  return { outcome: { outcome: "error", code, reason }, isFaulty: true };
}

function blindBehaviour({ verb }: AgentCall): Behaviour {
  if (verb === "monitor") return { outcome: { outcome: "state", state: "stopped" } };
  return { outcome: verb === "stop" ? DONE : { outcome: "error", code: "generic", reason: "it is not running" } };
}

/** A script has only its exit code. */
function inTermsOf({ resource }: AgentCall, outcome: AgentOutcome): AgentOutcome {
  if (isNative(resource) || outcome.outcome === "unknown") return outcome;

  const { rc, reason } = exitStatusOf(outcome, false);
  return { outcome: "exit", code: rc, reason };
}
