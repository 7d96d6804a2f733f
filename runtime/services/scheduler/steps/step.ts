// The steps of a plan: what is to be done, where and why, without their order.

import type { Colocation, Ordering, Verb } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import type { Distrust, Fact, Instance, Migration, Node } from "../observe/state.ts";
import type { Assignment, Hold } from "../place/placement.ts";

/**
 * A statement about an instance, from which its steps are read.
 * - "stop", or another bare verb: the step is needed.
 * - "no stop": the step cannot run. "no start" and "no promote" also mean that the instance cannot keep that role, and
 *   hold for one that is not placed in it.
 * - "no new start": the step cannot run if it turns out to be needed. An instance that has the role keeps it.
 * - "restart": a stop is followed by a start, on any node.
 * - "no restart": the instance keeps running, although it could not start.
 * - "frozen": the instance is active, and the cluster must not touch it.
 */
export type Claim = Verb | "restart" | "frozen" | `no ${Verb | "migrate" | "restart"}` | `no new ${Verb}`;

/** The constraint or structure by which one instance depends on another. */
export type Tie =
  | { readonly kind: "ordering"; readonly ordering: Ordering }
  | { readonly kind: "colocation"; readonly colocation: Colocation }
  /** Neighbours in a group or in a bundle's replica, or the old and new primary of a pool. */
  | { readonly kind: "group" | "replica" | "promotion" }
  /** A resource and the machine or container in which it runs, or the connection to its remote or guest node. */
  | { readonly kind: "host" | "connection" };

/** Why a claim holds, and so why a step is needed or cannot run. A derived premise refers to the one before it. */
export type Premise =
  /** The instance's assignment: see its `why`, or that of its promotion. */
  | { readonly kind: "placement"; readonly instance: Instance }
  /** The fact's `failed`, `changed` or `pending`. */
  | { readonly kind: "failure" | "changed" | "pending"; readonly instance: Instance; readonly fact: Fact }
  /** The instance is active on several nodes, or has `frozen` set. */
  | { readonly kind: "multiple-active" | "frozen"; readonly instance: Instance }
  /** The instance is an orphan that cannot be stopped, and the resource may be its successor. */
  | { readonly kind: "stuck-orphan"; readonly instance: Instance }
  | { readonly kind: "unfinished-migration"; readonly instance: Instance; readonly migration: Migration }
  /** The partition has no quorum; fencing is enabled without a device; fencing is disabled; no resource is managed. */
  | { readonly kind: "no-quorum" | "no-fence-device" | "fencing-disabled" | "nothing-managed" }
  /** The node is offline or still joining; it has asked to shut down; what cannot leave it holds its capacity. */
  | { readonly kind: "unreachable" | "leaving" | "full"; readonly node: Node }
  | { readonly kind: "distrust"; readonly node: Node; readonly distrust: Distrust }
  /** The remote node's connection can run nowhere, while resources are or may be active behind it. */
  | { readonly kind: "connection-unplaced"; readonly node: Node; readonly instance: Instance }
  /** The cluster lacks the key of the remote or guest node, which is neither fenced nor probed. */
  | { readonly kind: "keyless"; readonly node: Node }
  /** The node is unclean, and `premise` prevents its fence. */
  | { readonly kind: "unfenceable"; readonly node: Node; readonly premise: Premise }
  /** The node must be unfenced: for the instance's probe or start, or because the instance, a device, has changed. */
  | {
      readonly kind: "unfencing";
      readonly node: Node;
      readonly instance: Instance;
      readonly occasion: "probe" | "start" | "device-changed";
    }
  /** The tie needs an instance that does not exist: an interleaved peer on the node, or enough copies for clone-min. */
  | { readonly kind: "missing"; readonly tie: Tie }
  /** Its step would wait for a cycle of mandatory orderings, by way of this one. */
  | { readonly kind: "cycle"; readonly instance: Instance; readonly ordering: Ordering | undefined }
  /** On the node, the instance's agent cannot be called, or cannot tell; its live migration to the node has failed. */
  | {
      readonly kind: "uncallable" | "unknown-state" | "failed-migration";
      readonly instance: Instance;
      readonly node: Node;
    }
  /** Whether the instance runs on this joining node is unknown, and cannot be probed yet. */
  | { readonly kind: "unprobed"; readonly instance: Instance; readonly node: Node }
  /**
   * It follows by `rule` from `claim` about `instance`, which holds by `premise`. Without a tie, the instance is the
   * same.
   */
  | {
      readonly kind: "derived";
      readonly rule: string;
      readonly tie?: Tie | undefined;
      readonly instance: Instance;
      readonly claim: Claim;
      readonly premise: Premise;
    };

/** A claim about an instance, with its premise. */
export interface Ground {
  readonly instance: Instance;
  readonly claim: Claim;
  readonly premise: Premise;
}

/** A premise and those that it follows from, down to the root cause or the first that `ends` the chain. */
export function chainOf(premise: Premise, ends: (link: Extract<Premise, { kind: "derived" }>) => boolean): Premise[] {
  const chain = [premise];
  for (const link of chain) if (link.kind === "derived" && !ends(link)) chain.push(link.premise);
  return chain;
}

/** Counts the matching links of a premise's chain. Chains share their tails, and each link is tested once. */
export function linkCounter(matches: (link: Premise) => boolean): (premise: Premise) => number {
  const counts = new Map<Premise, number>();
  return (premise) => {
    let count = 0;
    for (const link of chainOf(premise, (known) => counts.has(known)).reverse()) {
      count = counts.get(link) ?? count + Number(matches(link));
      counts.set(link, count);
    }
    return count;
  };
}

/** A change of one instance's role on one node. */
export interface RoleStep {
  readonly kind: "role";
  readonly operation: Verb | "migrate_to" | "migrate_from" | "reload-agent";
  readonly instance: Instance;
  readonly node: Node;
  readonly why: Premise;
  /** Nothing runs, since something else has its effect: a stop by fencing, or the start of a migrated instance. */
  readonly implied?: "fence" | "migration" | "expected" | undefined;
  /** It is needed but cannot run, so it is not in the graph. */
  readonly blocked?: Premise | undefined;
  /** Set on all steps of a live migration. */
  readonly migration?: { readonly source: Node; readonly target: Node } | undefined;
}

export type BlockedStep = RoleStep & { readonly blocked: Premise };

/** A blocked step that later rounds plan around. `wanted` is the assignment that needed the step. */
export type HeldStep = BlockedStep & Hold & { readonly wanted: Assignment };

export interface NodeStep {
  readonly kind: "node";
  readonly operation: "fence" | "unfence" | "shutdown";
  readonly node: Node;
  readonly why: Premise;
  /** A guest is fenced by the stop of its host resource, or by the fence of that resource's node. */
  readonly implied?: "host" | undefined;
  readonly blocked?: Premise | undefined;
}

/** What happens to one instance. */
export interface Path {
  /** In execution order, blocked ones included. */
  readonly steps: readonly RoleStep[];
  /** Where and in which role it is after the steps that can run. */
  readonly node?: Node | undefined;
  readonly role: Role;
}

export interface Steps {
  /** By `Instance.index`. */
  readonly paths: readonly Path[];
  readonly nodeSteps: readonly NodeStep[];
}
