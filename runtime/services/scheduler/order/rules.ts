// The rules by which one task waits for another, and which of them give way in a cycle.

/** Rules that always hold. Tasks that they join in a cycle cannot run. */
type Requirement =
  /**
   * A task lies between the barriers of its phase, such as the start of a clone. The edge beyond the barrier says why.
   */
  | "phase"
  /** An instance is demoted, stopped, started and promoted in that order. So is a group, clone or bundle as a whole. */
  | "lifecycle"
  /** A live migration is migrate_to, migrate_from, then the stop on the source. */
  | "migration"
  /** A monitor begins when its instance has reached its role, and the pool has been notified. */
  | "monitor"
  /** A monitor ends before the role changes. */
  | "cancel"
  /**
   * History is deleted after the stop, and before the start. A removed resource's failures are cleared before its stop.
   */
  | "history"
  /** Members start and are promoted in order, and are demoted and stopped in reverse. */
  | "group"
  /** The copies of an ordered clone follow the same order as the members of a group. */
  | "ordered-clone"
  /** A replica's address starts before its container, and stops after it. */
  | "replica"
  /** A machine or container starts before what runs in it, and stops after it. */
  | "host"
  /** An operation on a remote or guest node needs the connection to that node. */
  | "connection"
  /** A pool is notified before and after each phase. */
  | "notification"
  /** A mandatory ordering constraint. */
  | "constraint"
  /** An instance starts only when its state is known on every node. */
  | "probe"
  /** What ran on an unclean node has stopped only when the node is fenced. */
  | "fence"
  /** Nothing that may still run on an unclean node starts or is promoted before the fence. */
  | "recovery"
  /** With concurrent-fencing=false, nodes are fenced one at a time. */
  | "serial-fencing"
  /** The coordinator is fenced or shut down last, since the plan ends with it. */
  | "coordinator-last"
  /** A node is unfenced before it probes or starts what needs that. */
  | "unfencing"
  /** A node shuts down when its resources have stopped. */
  | "shutdown";

/** Rules that give way if they would close a cycle. An earlier one prevails over a later one. */
export const PREFERENCES = [
  /** What ran on a guest has stopped when the guest has. The guest's stop may itself be ordered after it. */
  "guest-fence",
  /**
   * Starts wait for the fences of guests, except a start that such a fence needs: that of the connection to its host's
   * node.
   */
  "guest-recovery",
  /** A node is unfenced again only when what needs unfencing has stopped there. */
  "stop-before-unfencing",
  /** A chore on a remote or guest node runs while the connection is up. */
  "connection-for-chore",
  /** A pool starts when its copies are probed. A probe on a guest may itself have to wait for that start. */
  "probe-before-start",
  /** A resource starts when no guest can hold it unnoticed. */
  "unprobed-guest",
  /** A resource leaves a node before one that must not run with it arrives. */
  "anti-colocation",
  /** What the start or stop of a migrating instance waits for, its migration waits for too. */
  "before-migration",
  /** An ordering constraint of kind Optional or Serialize. */
  "optional-constraint",
  /** A migration also waits for what its group's start or stop waits for, and for its target to be vacated. */
  "before-arrival",
  /** A resource that moves to a remote or guest node keeps running until that node is reachable. */
  "target-reachable",
  /** Stops free a node's capacity before starts and migrations use it. */
  "capacity",
  /**
   * A deleted or changed service stops before a resource that may be its successor is probed there, or starts anywhere.
   */
  "replacement",
  /** The stop of a dependent may fail, so its prerequisite starts only afterwards. */
  "dependent-stopped",
  /** An orphan has lost its constraints. It stops after what was started after it on its node, and before the rest. */
  "start-order",
  /** A probe may find a resource active, so what would wait for its stop waits for the probe. */
  "probe-before-stop",
  /** A probe may find a resource active, and make its restart or that of its dependents needless. */
  "probe-before-restart",
] as const;

export type Rule = Requirement | (typeof PREFERENCES)[number];
