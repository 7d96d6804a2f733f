// The patches that inject bugs into kernel and store. ../injected-bugs.ts describes each bug.

import { insert, replace } from "./patch.ts";

/** For a bug that an assertion would stop before a checker can see its effect. */
const UNASSERTED = insert("kernel/assert.ts", "if (!condition)", "return;");

export const KERNEL_PATCHES = {
  "ack-before-persist": [
    UNASSERTED,
    insert("kernel/cib/replication.ts", "after: durableDocument(patched.cib) });«»", "this.#sendStored(sequence);"),
  ],
  "ack-by-coordinator-alone": [
    UNASSERTED,
    replace("kernel/cib/replication.ts", "this.#storedBy.get(«member.id») ?? 0);", "this.#deps.self"),
  ],
  "adopt-not-persisted": [
    UNASSERTED,
    replace(
      "kernel/cib/formation.ts",
      'log.enqueue({ record: { record: "adopt", primaryNumber } })',
      "this.#sendAdopted(primaryNumber)",
    ),
  ],
  "promise-not-persisted": [
    UNASSERTED,
    insert(
      "kernel/cib/formation.ts",
      'log.enqueue({ record: { record: "promise"',
      "return this.#sendSynced(offer.primaryNumber);",
    ),
  ],
  "client-table-lost": [UNASSERTED, replace("kernel/cib/replication.ts", "log.recent.get(request.id)", "undefined")],
  "open-requests-forgotten": [
    UNASSERTED,
    replace("kernel/cib/replication.ts", "this.#openIds.get(request.id)", "undefined"),
  ],
  "coordinators-log-wins": [
    UNASSERTED,
    replace("kernel/cib/offering.ts", "holderOfBestLog(self, this.#states)", "self"),
  ],
  "old-data-unchecked": [
    replace("kernel/cib/formation.ts", "this.#deps.digestOf(extended.log.document) === offer.digest", "true"),
    replace(
      "kernel/cib/offering.ts",
      "catchUpFor(candidate.log, state.position)",
      "state.position.intact && state.position.index === candidate.log.position.index ? undefined : $&",
    ),
  ],
  "arbiter-timeout-taken-as-granted": [
    replace(
      "kernel/quorum/claim.ts",
      'outcome.outcome === "replaced"',
      '["replaced", "timeout"].includes(outcome.outcome)',
    ),
  ],
  "arbiter-conflict-ignored": [
    replace(
      "kernel/quorum/claim.ts",
      'outcome.outcome === "replaced"',
      '["replaced", "conflict"].includes(outcome.outcome)',
    ),
  ],
  "register-base-ignored": [replace("kernel/quorum/lineage.ts", "half.adopted < held.base", "false")],
  "register-lineage-ignored": [
    insert(
      "kernel/quorum/lineage.ts",
      "if (half.override)",
      "return { granted: true, base: held.base, above: held.number };",
    ),
  ],
  "damaged-store-votes": [replace("kernel/quorum/votes.ts", "state?.intact === true || override", "true")],
  "quorum-off-by-one": [UNASSERTED, replace("kernel/quorum/effective.ts", "counted.quorumVotes", "$& - 1")],
  "quorum-of-the-living": [
    replace("kernel/quorum/effective.ts", "configured ?? nodeVotes", "view?.members.length ?? $&"),
  ],
  "waiting-writes-kept": [replace("kernel/kernel.ts", "this.#log.dropWaiting()", "undefined")],
  "wait-for-all-ignored": [replace("kernel/quorum/votes.ts", "config.waitForAll && absent.length > 0", "false")],
  "any-node-resumes": [
    replace("kernel/quorum/last-survivor.ts", "isAlone(state)", "state.promisedMembers.length !== 1 || $&"),
  ],
  "stale-view-accepted": [
    UNASSERTED,
    replace("kernel/membership/negotiation.ts", "if (!«isNew») return;", "true"),
    replace(
      "kernel/membership/negotiation.ts",
      "view.id.proposer === self || !this.#agreement.hasAcceptedView(view)",
      "false",
    ),
  ],
  "tie-broken-by-each": [
    replace("kernel/kernel.ts", "coordinatorOf(view)", "faulty.selfishCoordinator(view, this.#config.self)"),
  ],
  "device-starts-cluster": [
    replace("kernel/quorum/effective.ts", "view !== undefined && hasRunningMember(view)", "true"),
  ],
  "duplicate-piece-taken": [
    UNASSERTED,
    insert(
      "kernel/channel/receiver.ts",
      "if (sequence <= this.#upTo ||",
      "if (sequence <= this.#upTo) this.#append(fragment);",
    ),
  ],
  "survivor-does-not-wait": [
    UNASSERTED,
    replace("kernel/quorum/votes.ts", "outvoted && !config.pair?.includes(id)", "true"),
  ],
  "watchdog-always-fed": [UNASSERTED, replace("kernel/watchdog/lease.ts", "held || terms.idle", "true")],
  "fsync-skipped": [replace("node/store/store.ts", "«await file.sync()»; this.#end +=", "undefined")],
  "snapshot-not-synced": [replace("node/store/store.ts", "header.bytes.length); «await file.sync()»", "undefined")],
  "checksum-unchecked": [
    replace("node/store/frames.ts", "sum.equals(sumOf(previous, payload))", "true"),
    // The mark is still verified.
    replace(
      "node/store/mark.ts",
      "frame === undefined",
      "$& || hexOf(makeFrame(FIRST_SUM, frame.payload).sum) !== hexOf(frame.sum)",
    ),
  ],
  "mark-not-synced": [insert("node/store/store.ts", "this.#cancelMarkSync = this.#timers", "return;")],
  "damaged-log-believed": [
    replace("node/store/frames.ts", "anyFrameBehind(bytes, end)", "false"),
    replace("node/store/recover.ts", "await readMark(directory, files)", "undefined"),
  ],
};
