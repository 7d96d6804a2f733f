// The `ctx.corosync` capability: process groups, membership and quorum of the local corosync daemon.
//
// Only transports can have it (`permissions: { corosync: true }`), because they run inside the node and are trusted.
// The host loads the native libraries.

/** A member process of a group. */
export interface CorosyncProcess {
  /** The `nodeid` of its node. */
  readonly node: number;
  readonly pid: number;
}

/** A node in corosync.conf. */
export interface CorosyncNode {
  readonly id: number;
  /** Undefined if corosync.conf has no name for it. */
  readonly name: string | undefined;
  /** `ring0_addr` and so on. */
  readonly addresses: readonly string[];
}

/** The vote counts of votequorum. */
export interface CorosyncVotes {
  /** The votes of all nodes and of the quorum device. */
  readonly expected: number;
  readonly twoNode: boolean;
  /** Votes that the quorum device currently gives to this partition; absent without such a device. */
  readonly device?: number;
}

/** An event of a group. Messages and membership changes are totally ordered. */
export type CorosyncEvent =
  /** Includes this process's own messages. */
  | { readonly type: "message"; readonly from: CorosyncProcess; readonly bytes: Uint8Array }
  /** The new members, and the id of their ring. */
  | { readonly type: "members"; readonly ring: string; readonly members: readonly CorosyncProcess[] }
  /** Follows soon after the members of a new ring, and after a change of votes. */
  | { readonly type: "quorum"; readonly ring: string; readonly quorate: boolean }
  /** Only if corosync.conf has a quorum provider. */
  | { readonly type: "votes"; readonly votes: CorosyncVotes }
  /** The daemon has exited. This is the group's last event; join again. `reason` is a clause. */
  | { readonly type: "lost"; readonly reason: string };

/** A joined process group. */
export interface CorosyncGroup {
  readonly self: CorosyncProcess;
  /**
   * Multicasts to all members. Never blocks or throws. A message that cannot be sent for long is dropped and logged.
   */
  send(bytes: Uint8Array): void;
  /** Leaves the group. Idempotent. No events follow. */
  close(): Promise<void>;
}

/** The local corosync daemon. */
export interface Corosync {
  /** The current nodes of corosync.conf. Rejects like `join`. */
  nodes(): Promise<readonly CorosyncNode[]>;
  /**
   * Joins the named group (at most 128 bytes) as this node's only process. Events start after it resolves. Rejects with
   * AgentError: `not-installed` (no libraries), `privileges` (user may not connect), `generic` (no daemon, or another
   * local process is in the group).
   */
  join(group: string, receive: (event: CorosyncEvent) => void): Promise<CorosyncGroup>;
}
