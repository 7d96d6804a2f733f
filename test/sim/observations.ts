// The interface of checkers. They observe the simulation from outside, on its own clock: the true state of every
// machine, and the messages and effects of each node. They know nothing of the product's internals.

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

/** The true state of the simulation. */
export interface Facts {
  readonly nowMs: number;
  readonly dials: Dials;
  /** All computers, also those outside of the cluster. */
  readonly nodes: readonly NodeFacts[];
  readonly members: readonly MemberFacts[];
  /** Remote and guest nodes. */
  readonly remotes?: readonly NodeFacts[];
  /** The fewest nodes that have had a vote at any time. */
  readonly fewestVoters: number;
  /** Absent: fencing does not go through the storage. */
  readonly storage?: { hasAccess(node: NodeFacts): boolean } | undefined;
}

/** Everything that can run a service. */
export function machinesOf({ nodes, remotes = [] }: Facts): readonly NodeFacts[] {
  return remotes.length === 0 ? nodes : [...nodes, ...remotes];
}

/** Whether this machine can write: it has power, and storage access if fencing revokes that. */
export function canWrite({ storage }: Facts, node: NodeFacts): boolean {
  return node.power === "on" && storage?.hasAccess(node) !== false;
}

/** Detects one kind of violation, after which it is named. */
export interface Checker {
  readonly name: string;
  /** The kinds of observation that it is shown. */
  readonly sees: readonly Observation["seen"][];
  /** Describes the violation; undefined if there is none. */
  see(observation: Observation, facts: Facts): string | undefined;
}
