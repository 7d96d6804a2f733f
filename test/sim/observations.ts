// What the checkers are told, and what they may look at. They see the world from outside, with its own clock: what is true on
// every computer at this moment, and what each node says and does. They know nothing of how the product decides.

import type { NodeList } from "../../runtime/model/node-list.ts";
import type { NodeFacts, Observation } from "../../runtime/sim/observations.ts";
import type { Dials } from "./dials.ts";

export type {
  NodeFacts,
  Observation,
  ProcessFacts as LifeFacts,
  RegisterWrite,
} from "../../runtime/sim/observations.ts";

/** A computer of the cluster, with its files. */
export interface MemberFacts extends NodeFacts {
  readonly settings?: {
    readonly file: NodeList | undefined;
    readonly key: string;
    readonly otherKey: string | undefined;
  };
}

/** The world. */
export interface Facts {
  readonly nowMs: number;
  readonly dials: Dials;
  /** All computers, also those outside of the cluster. */
  readonly nodes: readonly NodeFacts[];
  readonly members: readonly MemberFacts[];
  /** The fewest nodes that have had a vote at any time. */
  readonly fewestVoters: number;
  /** Absent: fencing does not go through the storage. */
  readonly storage?: { hasAccess(node: NodeFacts): boolean } | undefined;
}

/** What runs on this computer can do harm: it has power, and access to the storage where fencing takes that away. */
export function canWrite({ storage }: Facts, node: NodeFacts): boolean {
  return node.power === "on" && storage?.hasAccess(node) !== false;
}

/** One thing that may never happen; named after it. */
export interface Checker {
  readonly name: string;
  /** The kinds of observation that it is shown. */
  readonly sees: readonly Observation["seen"][];
  /** Returns what is wrong in a sentence; undefined when nothing is. */
  see(observation: Observation, facts: Facts): string | undefined;
}
