// Which release this is.

/** As in package.json (a test compares them). */
export const SYSTOLE_VERSION = "0.1.0";

/**
 * What this release can do that others must know: a view uses the least level of its members. A node drops a message with a member that it
 * does not know, so what is new goes only to members of the level that has it.
 *
 * 1: the first release. 2: a node learns that it counts as off (`fence-survived`), and the members judge `cib recover --accept-loss` with
 * confirmed fences as a quorum (`kernel/quorum/recovery.ts`). 3: a node that was away takes the list of nodes from a member (`services/roster/`),
 * long messages are packed (`protocol/codec-message.ts`), and a node repeats its heartbeat when it is asked for it (`kernel/membership/silence.ts`).
 * 4: messages are JSON (`protocol/codec-message.ts`), a member leaves out the history that the coordinator has (`kernel/cib/formation.ts`), and an entry
 * says that more follow (`kernel/cib/rounds.ts`). 5: the list of nodes and key changes are entries of the replicated log, and a fence records its cause.
 */
export const FEATURE_LEVEL = 5;
