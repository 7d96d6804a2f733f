// The contract between the dispatcher and whoever runs agents: the plugin host on a node, or a simulation. README.md
// has the terms.

import type { Renames } from "../../../sdk/parameters.ts";
import type { Report } from "../../model/records/resource-report.ts";
import type { AgentCall, AgentOutcome } from "../calls.ts";
import type { StartRecord } from "./records.ts";

/** A revision of each secret, by `secretKey`. A revision stands for a value, which only the host has. */
export type Revisions = NonNullable<StartRecord["secrets"]>;

/** Stands in place of a revision if the parameter is to be left out. */
export const OMITTED = "";

/** The part of a record that comes from the agent. */
export type AgentTerms = Pick<StartRecord, "permissions" | "defaults" | "code">;

/** Asks for a reading of each secret among the parameters. Their revisions stay usable until the call ends. */
export interface SecretQuery {
  readonly parameters: AgentCall["parameters"];
  /** The revisions that the start record has pinned. Absent if the parameters are not those of a record. */
  readonly pins?: Revisions;
}

export interface SecretReading {
  readonly key: string;
  /** The newest revision that the node has. */
  readonly current?: string;
  /** Why the current value is missing. */
  readonly problem?: string;
  /** The pinned revision, if the host has its value. */
  readonly pinned?: string;
  /** The pinned value is gone, and is not the current one. */
  readonly isPinLost?: boolean;
}

/** One run of an agent's function or script. */
export interface Invocation {
  /** The call, with the agent and the parameters to use. */
  readonly call: AgentCall;
  /** The permissions of the start, which a plugin keeps beside its current ones. */
  readonly permissions: StartRecord["permissions"];
  /** The defaults of the start, which replace a plugin's current ones. */
  readonly defaults?: StartRecord["defaults"];
  /** The pinned code, which serves the call if the node no longer has the plugin. */
  readonly code?: StartRecord["code"];
  readonly secrets: Revisions;
  /** The part of the call's remaining time after which the host ends this run, with a timeout. */
  readonly timeShare?: number;
  /** The agent may be unable to log in, so the host adds `hasDied`. */
  readonly mayBeBlind?: boolean;
  /** The resource may be running, so an invalid parameter must not prevent the call. */
  readonly isLenient: boolean;
  /** Set by the host: the operation is a monitor. The read-back of a start or stop is not. */
  readonly isMonitor?: boolean;
  /** The configured parameters, if they differ from those of `call`. */
  readonly configured?: AgentCall["parameters"];
  /** Must be called just before the agent runs. If it throws, the agent must not run. */
  begin(terms: AgentTerms): void;
}

/**
 * Why the agent could not be called, and what the host knows without it: that the node is broken, that the service has
 * died, or neither ("agent"). "shortage": the call has lacked tasks, memory or descriptors.
 */
export type Obstacle = "agent" | "broken-node" | "dead-service" | "shortage";

/** The result of an invocation. */
export interface Attempt {
  readonly outcome: AgentOutcome;
  /** The agent's report on the service. Only a monitor has one. */
  readonly report?: Report;
  /** The agent is known to have had no side effect. */
  readonly isHarmless?: boolean;
  /** The agent could not be called. The outcome has the reason. */
  readonly obstacle?: Obstacle;
  /** The files of a reload could not be written. That fails it, and is no obstacle. */
  readonly lacksFiles?: true;
  /** The host has seen the service end. */
  readonly hasDied?: boolean;
  /**
   * The parameters whose meaning differs in the invocation's `configured`, if the agent's schema tells. Empty if the
   * configured parameters are invalid, because a restart would only fail.
   */
  readonly changed?: readonly string[];
  /** For a reload: the former names of the agent's parameters. */
  readonly renames?: Renames;
}

/**
 * A generator that yields invocations and queries to the host. The host resumes it with the attempt of each invocation,
 * and with the readings of each query.
 */
export type Steps<Result = Attempt> = Generator<Invocation | SecretQuery, Result, Attempt | SecretReading[]>;
