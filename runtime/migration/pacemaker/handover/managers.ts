// The interfaces of the two cluster managers in a handover (Pacemaker and Systole), as one node sees them. sequence.ts
// calls them in order. Every method may be called again after an interruption.

import type { Journal, Sighting, Snapshot } from "./journal.ts";

/** The node attribute in which each node announces its position: how far it has come in the handover. */
export const POSITION_ATTRIBUTE = "systole-migration";

export interface Manager {
  readonly name: "Pacemaker" | "Systole";
  /** Announces this node's position. Does nothing while the manager does not answer. */
  publish(position: string): Promise<void>;
  /** The announced positions, by node. Empty while the manager does not answer. */
  positions(): Promise<ReadonlyMap<string, string>>;
}

/** The manager that hands the services over. */
export interface Source extends Manager {
  /** Whether the operator, and not an earlier handover, has put the cluster in maintenance. */
  isKeptInMaintenance(): Promise<boolean>;
  /**
   * Enters maintenance. Resolves once no action is pending, and a reboot of this node would not end the maintenance.
   */
  freeze(): Promise<Snapshot>;
  /** @throws SystoleError if a stop would stop services, or lose a change that was made since the snapshot */
  confirmFrozen(snapshot: Snapshot): Promise<void>;
  /** Keeps the manager from starting at boot. */
  disable(): Promise<void>;
  /**
   * Stops the manager on this node, and its use of the watchdog. The node keeps its vote, where the others need that.
   */
  stop(): Promise<void>;
  /** Removes what had to stay until the manager had stopped on all nodes, such as Corosync. */
  release(): Promise<void>;
}

/** The manager that takes the services over. */
export interface Target extends Manager {
  /** Prepares the manager's files, so that it starts without a service to manage. */
  install(): Promise<void>;
  /** Starts the manager, now and at boot. */
  start(): Promise<void>;
  /** Gives the manager the watchdog, if it needs that before it gets its configuration. */
  arm(snapshot: Snapshot): Promise<void>;
  /** Sets this node's attributes, the tickets that it lacks, and the files that this node needs. */
  carry(snapshot: Snapshot): Promise<void>;
  /** Applies the configuration, in maintenance. */
  load(snapshot: Snapshot, wasInMaintenance: boolean): Promise<void>;
  /** Whether the manager has the configuration. If so, every node has done every step, whatever it announces. */
  hasLoaded(snapshot: Snapshot): Promise<boolean>;
  /** Removes this node's position, where users would see it. */
  withdraw(): Promise<void>;
  /** Who has put the manager in maintenance. */
  maintenance(journal: Journal): Promise<"none" | "handover" | "operator">;
  /** The manager's own reasons not to leave maintenance, a sentence each. Waits for its probes. */
  obstacles(): Promise<readonly string[]>;
  /** The state of each service on each node, as the manager sees it. */
  sightings(): Promise<readonly Sighting[]>;
  leaveMaintenance(): Promise<void>;
}

/** What a handover needs of its node. */
export interface Host {
  readonly source: Source;
  readonly target: Target;
  /** The nodes that the operator has confirmed to be off, for this run only. Sorted. */
  readonly lost: readonly string[];
  bootId(): string;
  save(journal: Journal): void;
  /** Polls until `missing` is empty. @throws SystoleError if that takes too long */
  waitFor(missing: () => Promise<readonly string[]>): Promise<void>;
  report(text: string): void;
}
