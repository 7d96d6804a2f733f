// What goes into the scheduler and what comes out: the options of a run, the plan, and the reasons for it where they were asked for.

import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { Cause, TransitionGraph } from "../transition.ts";

/** What the function needs from outside, because it may not look at a clock or hash by itself. */
export interface ScheduleOptions {
  /** Now, for rules, failure timeouts and recurring starts. Epoch seconds, UTC. */
  readonly nowEpochSeconds: number;
  /** MD5 of a text's UTF-8 bytes as 32 lower-case hexadecimal digits: the digest of operation parameters in the history. */
  readonly md5Hex: (text: string) => string;
  /** Minutes that local time is ahead of UTC, always or at an instant, for rules that give a time without a zone (default 0). */
  readonly timeZoneOffsetMinutes?: ZoneOffset;
  /** Also return the score of each resource on each node (costs time; off by default). */
  readonly withScores?: boolean;
  /** Also return what nodes have and resources use up (utilization; off by default). */
  readonly withUtilization?: boolean;
  /** Also return the reasons for each place and action (costs time and memory; off by default). */
  readonly explain?: boolean;
  /** Resources that run on each node besides those of the CIB: where all else is equal, the node with fewer is taken. */
  readonly elsewhere?: Readonly<Record<string, number>>;
  /** The CIB's secrets may have been blanked (a saved one): a change of secret parameters alone is none. */
  readonly secretsRemoved?: boolean;
}

/** What a resource instance is on a node. */
export type PlacedRole = "Stopped" | "Started" | "Unpromoted" | "Promoted";

/** Where one resource instance shall be. */
export interface Placement {
  /** Instance id: the primitive's id, with `:N` for clone instances. */
  readonly resource: string;
  /** Node name, absent when it shall be stopped. */
  readonly node?: string;
  readonly role: PlacedRole;
  /** Names of the nodes where it is active now. */
  readonly activeOn: readonly string[];
  /** It is promoted where it is active now. */
  readonly promotedNow?: true;
  readonly causes: readonly Cause[];
}

/** One line of "what will happen", as people read it. */
export interface PlannedAction {
  /** Start, Stop, Restart, Recover, Move, Migrate, Promote, Demote, Reload, Fence, Leave, ... */
  readonly verb: string;
  /** The resource, or the node for Fence and Shutdown. */
  readonly subject: string;
  /** From where to where, in words: "( node1 -> node2 )". */
  readonly detail: string;
  /** The cause in words, where there is one ("due to ..."). */
  readonly reason?: string;
}

/** Something in the CIB that keeps a part of it from being used, or that people should know of. */
export interface Problem {
  readonly severity: "error" | "warning";
  readonly code: string;
  /** Id of the element concerned, where it has one. */
  readonly element?: string;
  /** Cause, effect and next step in a sentence or two. */
  readonly text: string;
}

/** One line of the table of scores. */
export interface ScoreLine {
  /** The step that gives it. */
  readonly step: "primitive" | "group" | "clone" | "bundle" | "promotion";
  readonly resource: string;
  /** Node name. */
  readonly node: string;
  /** -1000000 … 1000000, where the ends mean never and always. */
  readonly score: number;
}

/** A line about capacities: what a node has before anything is placed, what a resource uses up there, what is left at the end. */
export interface CapacityLine {
  readonly step: "original" | "used" | "remaining";
  /** The resource, for what is used. */
  readonly resource?: string;
  /** Node name. */
  readonly node: string;
  /** Names and amounts (`utilization`), in the order in which they were read. */
  readonly amounts: readonly (readonly [name: string, amount: string])[];
}

/** What is told of the assignment, in the order in which it happens. */
export type AssignmentLine = ScoreLine | CapacityLine;

/** A reason. What it is about stands in the fields that it has. */
export interface Reason extends Cause {
  /** Id of the constraint that says so. */
  readonly constraint?: string;
  /** Id of another element of the CIB that says so: an nvpair, a rule, an entry of the history. */
  readonly element?: string;
  /** Name of the option that says so, by its value or by its default. */
  readonly option?: string;
  /** Another resource that it comes from. */
  readonly resource?: string;
  readonly node?: string;
  readonly score?: number;
  readonly ticket?: string;
  /** Failures counted, and how many are allowed. */
  readonly count?: number;
  readonly threshold?: number;
  /** When the reason ends by itself, or begins. */
  readonly expiresInSeconds?: number;
  /** Key of the action that it comes from. */
  readonly action?: string;
  /** Why that is so in turn. */
  readonly because?: readonly Reason[];
}

/** Something that has to happen before. */
export interface WaitExplanation {
  readonly operation: string;
  readonly operationKey: string;
  readonly resource?: string;
  readonly node?: string;
  /** order, colocation, group, member (of a clone), bundle, container, guest (its node), fencing, unfencing, probe, capacity, leaving, needed. */
  readonly code: string;
  /** Id of the order constraint that says so. */
  readonly constraint?: string;
}

/** One action of a resource or on a node. */
export interface ActionExplanation {
  readonly operation: string;
  readonly operationKey: string;
  readonly node?: string;
  /** To be done; needed and impossible; or done by another action (fencing stops, a migration starts). */
  readonly state: "planned" | "blocked" | "implied";
  readonly because: readonly Reason[];
  readonly waitsFor: readonly WaitExplanation[];
}

/** What one reason did to a score. */
export interface ScoreStep {
  /** What was added; the ends of the scale mean never and always. */
  readonly change: number;
  /** The score after it. */
  readonly score: number;
  readonly reason: Reason;
}

/** What a node is for a resource instance. */
export interface NodeExplanation {
  readonly node: string;
  /** The score that decided; absent when the node was not in question at all. */
  readonly score?: number;
  readonly steps: readonly ScoreStep[];
  /** Why it is not here; absent for the node that was chosen. */
  readonly excluded?: Reason;
}

/** A resource instance, where it shall be, and why. */
export interface InstanceExplanation {
  /** Instance id, with `:N` for instances of clones. */
  readonly resource: string;
  readonly node?: string;
  readonly role: string;
  readonly activeOn: readonly string[];
  /** Of a clone or bundle: what there may be only so many of on a node. */
  readonly room?: { readonly of: string; readonly most: number };
  /** What speaks for this place, or why there is none. Never empty. */
  readonly because: readonly Reason[];
  /** By name. */
  readonly nodes: readonly NodeExplanation[];
  /** What is done with it, or cannot be; in the order in which it happens. */
  readonly actions: readonly ActionExplanation[];
}

/** All that is to be said of a plan. */
export interface ClusterExplanation {
  readonly instances: readonly InstanceExplanation[];
  /** Fencing and clean leaving. */
  readonly nodeActions: readonly ActionExplanation[];
}

/** The plan. */
export interface Schedule {
  readonly graph: TransitionGraph;
  readonly placements: readonly Placement[];
  readonly summary: readonly PlannedAction[];
  /** Scores and capacities; empty unless asked for. */
  readonly assignment: readonly AssignmentLine[];
  readonly problems: readonly Problem[];
  /** Does this partition have quorum, as the CIB says. */
  readonly quorate: boolean;
  /** Why each instance is where it shall be, when that was asked for (`explain`). */
  readonly explanation?: ClusterExplanation;
}
