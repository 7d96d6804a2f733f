// The contract between the dispatcher and whoever runs agents: the plugin host on a node, or a simulation.

import type { Renames } from "../../../sdk/parameters.ts";
import type { Report } from "../../model/records/resource-report.ts";
import type { AgentCall, AgentOutcome } from "../calls.ts";
import type { StartRecord } from "./records.ts";

/** One run of an agent's function or script. */
export interface Invocation {
  /** With the agent and the parameters to use. */
  readonly call: AgentCall;
  /** Those of the start, which a plugin keeps beside its current ones. */
  readonly permissions: StartRecord["permissions"];
  /** Those of the start, which replace a plugin's current ones. */
  readonly defaults?: StartRecord["defaults"];
  /** The resource may be running, so neither a missing secret nor an invalid parameter may prevent the call. */
  readonly isLenient: boolean;
  /** Set by the host: it has the call repeated if one of its programs is lost. */
  readonly isRepeatable?: boolean;
  /** The configured parameters, if they differ from those of `call`. */
  readonly configured?: AgentCall["parameters"];
  /**
   * Must be called just before the agent runs, with its current permissions and the defaults that it gets. If it
   * throws, the agent must not run.
   */
  begin(permissions: StartRecord["permissions"], defaults?: StartRecord["defaults"]): void;
}

/** What the host knows without the agent: that the node is broken, that the service has died, or neither. */
export type Obstacle = "agent" | "broken-node" | "dead-service";

/** The result of an invocation. */
export interface Attempt {
  readonly outcome: AgentOutcome;
  /** Monitors only. */
  readonly report?: Report;
  /** The agent is known to have had no side effect. */
  readonly isHarmless?: boolean;
  /** The agent could not be called. The outcome has the reason. */
  readonly obstacle?: Obstacle;
  /** Why a secret was left out, or replaced by its last value. */
  readonly missingSecret?: string;
  /** That secret had no last value. */
  readonly isSecretOmitted?: boolean;
  /**
   * The parameters whose meaning differs in `configured`, if the agent's schema tells. Empty if those are invalid: a
   * restart would only fail.
   */
  readonly changed?: readonly string[];
  /** For a reload: the former names of the agent's parameters. */
  readonly renames?: Renames;
}

/** Yields invocations, one at a time, and is resumed with the attempt of each. */
export type Steps<Result = Attempt> = Generator<Invocation, Result, Attempt>;
