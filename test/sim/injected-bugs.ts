// The scenario that exposes each bug of bugs/patches.ts. Some checker must report a violation within `seeds` seeds; no
// checker knows of any bug. Every change of the product shifts the random streams, so the parameters aim at the
// situation: a scenario that depends on a lucky seed will eventually fail.

import { Random } from "../../runtime/sim/random.ts";
import type { InjectedBug } from "./bugs/patches.ts";
import { type Dials, NO_FAULTS, NO_OPERATIONS, reduced, withoutFaults, withoutProbes, workingDevice } from "./dials.ts";
import type { RemoteDials } from "./remote/dials.ts";
import { withLeanMembers } from "./remote/lean.ts";
import type { Setup } from "./setups.ts";

/** A bug, and the scenario that exposes it. */
export interface BugScenario {
  /** What the product does wrong, in a sentence. */
  readonly text: string;
  readonly layer: "kernel" | "all";
  readonly nodes: number;
  /** Where it differs from datagrams, a majority and power switches. */
  readonly setup?: Partial<Setup>;
  /** The cluster has remote nodes. */
  readonly remote?: boolean;
  readonly minutes: number;
  readonly seeds: number;
  /** The checker that must report it, if others would report for another reason. */
  readonly checker?: string;
  /** Adjusts the parameters so that the bug can be triggered. */
  readonly turn?: (dials: Dials) => Dials;
}

const kernel = { layer: "kernel", nodes: 5, minutes: 3, seeds: 30 } as const;
const all = { layer: "all", nodes: 5, minutes: 3, seeds: 20 } as const;
const halves = { layer: "kernel", nodes: 4, setup: { quorum: "arbiter" }, minutes: 5, seeds: 30 } as const;
const twoNode = { nodes: 2, setup: { quorum: "twoNode" } } as const;
const records = { ...all, nodes: 3, minutes: 1 } as const;
const remote = { ...all, ...twoNode, minutes: 1, remote: true } as const;
const ONE_REMOTE = { nodes: 1, hasGuest: false, silenceSeconds: 10, reconnectSeconds: 0, allowsMigration: true };
const watchdogs = { ...all, setup: { fencing: "watchdog" } } as const;
/** No faults and no operations, except those that a scenario adds. */
const quiet = (dials: Dials): Dials => ({
  ...withoutFaults(reduced(dials)),
  calm: false,
  operationWeights: NO_OPERATIONS,
});
/** The product's own store on simulated files. */
const realStore = (dials: Dials): Dials => ({ ...dials, disk: { ...dials.disk, realStore: true } });
/** The same, and bits rot all the time. Changes are rare, so that the end of a log is old enough to rot. */
const rottenStore = (dials: Dials): Dials => ({
  ...dials,
  disk: { ...dials.disk, realStore: true, syncMs: 1, slowRate: 0 },
  network: { ...dials.network, lossRate: 0 },
  changeIntervalMs: 2_000,
  faultIntervalMs: 3_000,
  faultWeights: { ...NO_FAULTS, "bit-rot": 1 },
  restartMs: 100,
});
/** The same, with writes so slow that power fails in the middle of them. */
const slowStore = (dials: Dials): Dials => ({
  ...dials,
  disk: { ...dials.disk, realStore: true, syncMs: 80 },
  changeIntervalMs: 150,
  faultIntervalMs: 3_000,
  faultWeights: { ...NO_FAULTS, "power-loss": 2, "rack-loss": 0.5, crash: 0.5, "bit-rot": 0.2 },
  powerOnMs: 3_000,
});
/** Stores are lost often while another node is behind. */
const lostStores = (dials: Dials): Dials => ({
  ...dials,
  faultIntervalMs: 3_000,
  faultWeights: { ...NO_FAULTS, "store-lost": 2, isolation: 2, "power-loss": 2 },
  powerOnMs: 3_000,
});
/** All start again while one of them is behind. */
const restartsOfAll = (dials: Dials): Dials => ({
  ...dials,
  changeIntervalMs: 400,
  faultIntervalMs: 5_000,
  faultLength: 1,
  faultWeights: { ...NO_FAULTS, isolation: 2, "crash-all": 1 },
  restartMs: 3_000,
});

/** Tickets change all the time, while nodes are cut off and all start again. */
const ticketsAndRestarts = (dials: Dials): Dials => ({
  ...quiet(dials),
  operationIntervalMs: 1_000,
  operationWeights: { ...NO_OPERATIONS, ticket: 1 },
  faultIntervalMs: 4_000,
  faultWeights: { ...NO_FAULTS, isolation: 2, crash: 1, "crash-all": 1 },
  restartMs: 2_000,
});

/** Nodes without power switches hang for long. */
const hangingWatchdogs = (dials: Dials): Dials => ({
  ...quiet(dials),
  faultIntervalMs: 20_000,
  faultLength: 10,
  faultWeights: { ...NO_FAULTS, "main-hang": 1 },
});

/** Writes take long, so that some wait while another is under way, and views change all the time. */
const slowDisks = (dials: Dials): Dials => ({
  ...dials,
  disk: { ...dials.disk, realStore: false, syncMs: 60, slowRate: 0.2, slowMs: 400 },
  changeIntervalMs: 60,
  faultIntervalMs: 2_500,
  faultLength: 0.5,
  faultWeights: { ...NO_FAULTS, isolation: 1, partition: 1, pause: 1, "slow-path": 1, crash: 0.5 },
});
/** A reliable arbiter and bad disks: the register is written, and the view ends before any disk has its number. */
const voteInVain = (dials: Dials): Dials => ({
  ...dials,
  network: { ...dials.network, lossRate: 0 },
  disk: { ...dials.disk, realStore: false, syncMs: 300, slowRate: 0.3, slowMs: 700 },
  changeIntervalMs: 400,
  faultIntervalMs: 2_000,
  faultLength: 0.6,
  faultWeights: { ...NO_FAULTS, partition: 3, isolation: 0.3, crash: 0.3, "crash-at-effect": 0.3 },
  arbiter: {
    delayMs: 5,
    lossRate: 0,
    lateRate: 0,
    lateMs: 0,
    failRate: 0,
    calmMs: 1e9,
    troubleMs: 0,
    forgetRate: 0,
    waitForAll: false,
  },
});
/** Partitions last little longer than their detection, so that each side may get exactly one change. */
const shortCuts = (dials: Dials): Dials => ({
  ...dials,
  changeIntervalMs: 800,
  faultIntervalMs: 4_000,
  faultLength: 0.4,
  faultWeights: { ...NO_FAULTS, isolation: 1, partition: 1 },
});
/**
 * One of two machines goes down while the other continues. Then that one goes down too, and the first returns alone,
 * with time to fence the other.
 */
const oneAfterTheOther = (dials: Dials): Dials => ({
  ...quiet(dials),
  stonithAction: "off",
  changeIntervalMs: 5_000,
  faultIntervalMs: 30_000,
  faultWeights: { ...NO_FAULTS, "power-loss": 1 },
  powerOnMs: 30_000,
});
/**
 * The quorum device lets one node alone go on; computers are off so long that often one is alone, and then another one.
 */
const strongDevice = (dials: Dials): Dials => ({
  ...dials,
  rings: { tokenMs: 200, lagMs: 5, doubtRate: 0, doubtMs: 1, votes: { device: 2, mindMs: 60_000, shiftRate: 0 } },
  devices: { ...workingDevice(dials.devices), durationMs: 50, bannedNodes: 0, rideThroughMs: 0 },
  disk: { ...dials.disk, syncMs: 1, slowRate: 0 },
  faultIntervalMs: 8_000,
  faultWeights: { ...NO_FAULTS, "power-loss": 1 },
  powerOnMs: 15_000,
});

/** Only few nodes can use the device, which often answers late; and coordinators come and go. */
const lateDevices = (dials: Dials): Dials => ({
  ...dials,
  devices: { ...dials.devices, bannedNodes: 3, lateRate: 0.4, lateMs: 15_000, hangRate: 0, failRate: 0 },
  faultIntervalMs: 2_500,
  restartMs: 300,
  powerOnMs: 3_000,
  faultWeights: { ...NO_FAULTS, crash: 3, isolation: 1, pause: 1, partition: 1, freeze: 0.5 },
});
/** The device always reports "off", and nodes go silent for a while and resume. */
const lyingDevice = (dials: Dials): Dials => ({
  ...dials,
  devices: { ...dials.devices, readsOff: true, durationMs: 50, failRate: 0, hangRate: 0, lateRate: 0, bannedNodes: 0 },
  agents: { ...dials.agents, failRate: 0, hangRate: 0, lieRate: 0, durationMs: 50 },
  faultIntervalMs: 20_000,
  faultLength: 1,
  faultWeights: { ...NO_FAULTS, pause: 1 },
});

/** A node loses its network and its path to the shared disk, for longer than its watchdog takes. */
const lostSwitch = (dials: Dials): Dials => ({
  ...quiet(dials),
  faultIntervalMs: 40_000,
  faultLength: 3,
  faultWeights: { ...NO_FAULTS, "disk-path": 1 },
});
/** Nodes are removed, and after a restart of all another one coordinates. */
const removalsAndRestarts = (dials: Dials): Dials => ({
  ...quiet(dials),
  faultIntervalMs: 30_000,
  faultWeights: { ...NO_FAULTS, "crash-all": 1 },
  operationIntervalMs: 15_000,
  operationWeights: { ...NO_OPERATIONS, "member-remove": 1 },
});
/** All processes end, and one comes back long after the others. */
const unseenNodes = (dials: Dials): Dials => ({
  ...quiet(dials),
  faultIntervalMs: 25_000,
  faultWeights: { ...NO_FAULTS, "crash-all": 1 },
  restartMs: 8_000,
  operationWeights: { ...NO_OPERATIONS, "member-add-again": 1 },
});
/** Without start records, only the list of kept services causes their probes. */
const upgradesWithoutProbes = (dials: Dials): Dials => ({
  ...withoutProbes(quiet(dials)),
  lacksStartRecords: true,
  noQuorumPolicy: "stop",
  agents: { ...quiet(dials).agents, failRate: 0, hangRate: 0, lieRate: 0 },
  operationWeights: { ...NO_OPERATIONS, "keep-services": 1 },
});

/** These operations come every few seconds, with these faults. */
function frequent(operations: Partial<Dials["operationWeights"]>, faults: Partial<Dials["faultWeights"]> = {}) {
  return (dials: Dials): Dials => ({
    ...quiet(dials),
    operationIntervalMs: 1_500,
    operationWeights: { ...NO_OPERATIONS, ...operations },
    faultIntervalMs: 2_000,
    faultWeights: { ...NO_FAULTS, ...faults },
  });
}

/**
 * One remote node with only these faults, every second or two. Its connection and services move as often. A lost owner
 * lives on until its slow fence.
 */
function frequentOnRemote(faultWeights: RemoteDials["faultWeights"]) {
  return ({ remotes, ...dials }: Dials): Dials => ({
    ...withLeanMembers(quiet(dials), new Random("lean")),
    restartMs: 100,
    powerOnMs: 1_000,
    devices: { ...workingDevice(dials.devices), durationMs: 3_000 },
    ...(remotes && {
      remotes: { ...remotes, ...ONE_REMOTE, faultWeights, faultIntervalMs: 1_000, changeIntervalMs: 1_500 },
    }),
  });
}

/** Minorities last long and keep their unpromoted copies. These fail, so that their plans restart them. */
const demotedMinorities = (dials: Dials): Dials => ({
  ...quiet(dials),
  primitives: 8,
  noQuorumPolicy: "demote",
  devices: { ...dials.devices, failRate: 1 },
  changeIntervalMs: 1e9,
  faultIntervalMs: 2_000,
  faultLength: 3,
  faultWeights: { ...NO_FAULTS, partition: 1, "resource-dies": 4, "agents-fail": 2 },
});

export const INJECTED_BUGS: Readonly<Record<InjectedBug, BugScenario>> = {
  "ack-before-persist": { ...kernel, text: "a member says that it has stored a change when it has only received it" },
  "ack-by-coordinator-alone": { ...kernel, text: "a change counts as stored when the coordinator has it" },
  "adopt-not-persisted": { ...kernel, text: "a log is taken over under a primary number that never reaches the disk" },
  "promise-not-persisted": { ...kernel, text: "a primary number is promised in memory only" },
  "client-table-lost": { ...kernel, text: "what was carried out before is not looked up by the request's id" },
  "open-requests-forgotten": {
    ...kernel,
    turn: slowDisks,
    text: "a request that is under way is carried out again when it is asked again",
  },
  "coordinators-log-wins": {
    ...kernel,
    nodes: 3,
    turn: restartsOfAll,
    text: "the coordinator takes its own log for the best one",
  },
  "old-data-unchecked": { ...kernel, turn: shortCuts, text: "logs count as equal when they are equally long" },
  "arbiter-timeout-taken-as-granted": {
    ...halves,
    nodes: 2,
    text: "a half goes on when the arbiter has not answered in time",
  },
  "arbiter-conflict-ignored": {
    ...halves,
    nodes: 2,
    text: "a half goes on when the other one was faster at the arbiter",
  },
  "register-base-ignored": {
    ...halves,
    seeds: 60,
    turn: voteInVain,
    text: "who belongs to the registered half takes the vote, even if an earlier half has gone on without him",
  },
  "register-lineage-ignored": {
    ...halves,
    nodes: 2,
    text: "a half takes the arbiter's vote whatever the other one has done with it",
  },
  "damaged-store-votes": { ...kernel, nodes: 3, turn: lostStores, text: "a member whose store was lost counts a vote" },
  "quorum-off-by-one": { ...kernel, text: "half of the votes are a quorum" },
  "quorum-of-the-living": { ...kernel, text: "the votes are counted against those of the members that are here" },
  "waiting-writes-kept": {
    ...kernel,
    turn: slowDisks,
    text: "what waited for the disk when the view changed is written in the next one",
  },
  "wait-for-all-ignored": {
    ...all,
    ...twoNode,
    minutes: 10,
    turn: oneAfterTheOther,
    text: "one of two nodes goes on after a start without having seen the other",
  },
  "any-node-resumes": {
    ...all,
    ...twoNode,
    minutes: 10,
    turn: oneAfterTheOther,
    text: "one of two nodes fences the other after a start and resumes, although it was not the last survivor",
  },
  "stale-view-accepted": { ...kernel, text: "an install is obeyed whatever its number, and whether accepted or not" },
  "tie-broken-by-each": { ...kernel, text: "of members of one seniority each takes itself for the coordinator" },
  "device-starts-cluster": {
    ...all,
    nodes: 3,
    setup: { backend: "engine", quorum: "quorumDevice" },
    minutes: 6,
    turn: strongDevice,
    text: "the vote of a quorum device counts when a whole cluster starts",
  },
  "duplicate-piece-taken": { ...kernel, text: "a piece of a message that comes twice is put in twice" },
  "survivor-does-not-wait": { ...kernel, ...twoNode, text: "one of two nodes goes on alone before the other is off" },
  "fsync-skipped": { ...kernel, turn: realStore, text: "the store says that records are on the disk without a sync" },
  "snapshot-not-synced": {
    ...kernel,
    turn: realStore,
    text: "the store renames a snapshot that may not be on the disk yet",
  },
  "checksum-unchecked": {
    ...kernel,
    turn: slowStore,
    text: "a frame of the store is read whatever its checksum says",
  },
  "mark-not-synced": {
    ...kernel,
    nodes: 3,
    turn: rottenStore,
    text: "what the store knows of its log never reaches the disk",
  },
  "damaged-log-believed": {
    ...kernel,
    turn: realStore,
    text: "a log with a hole is taken for one with a torn end",
  },
  "aborted-call-not-awaited": { ...all, text: "the next call of an agent does not wait for one that was aborted" },
  "failed-action-confirmed": { ...all, text: "an action that failed counts as done in the plan" },
  "fence-done-on-request": { ...all, text: "a fence counts when the device says that it has switched" },
  "recovery-before-fence": { ...all, text: "what waits for a fence goes on when the fence was asked for" },
  "late-answer-believed": {
    ...all,
    turn: lateDevices,
    text: "what a device answered to an earlier life of the coordinator counts for a call of the present one",
  },
  "survivor-unnoticed": {
    ...all,
    turn: lyingDevice,
    checker: "twice-in-one-view",
    text: "a node that is heard after its fence counts as off all the same",
  },
  "watchdog-always-fed": { ...watchdogs, turn: hangingWatchdogs, text: "a watchdog is fed whoever counts on the node" },
  "watchdog-not-awaited": {
    ...watchdogs,
    turn: hangingWatchdogs,
    text: "a node counts as off as soon as it should be reset by its watchdog",
  },
  "leave-with-resources": { ...all, text: "a node leaves cleanly while something runs on it" },
  "stale-coordinator-goes-on": { ...all, text: "a coordinator does not step down, and nodes obey it" },
  "status-not-rebuilt": { ...all, text: "the status after a merge is that of the coordinator alone" },
  "action-without-quorum": {
    ...all,
    minutes: 1,
    turn: demotedMinorities,
    text: "nobody asks whether the view is primary before something is started",
  },
  "missing-incarnation-check": {
    ...all,
    text: "what an earlier life of a node has reported counts for the present one",
  },
  "watchdog-ignores-backend-quorum": {
    ...all,
    nodes: 2,
    setup: { backend: "engine", quorum: "engineTwoNode", fencing: "sharedDisk" },
    minutes: 3,
    turn: lostSwitch,
    text: "the watchdog is fed without regard to the engine's two_node",
  },
  "node-list-forgotten": {
    ...all,
    nodes: 4,
    turn: removalsAndRestarts,
    checker: "removed-node-fenced",
    text: "a node that was away when another one was removed keeps its old list of nodes, and acts on it",
  },
  "unseen-node-taken-as-down": {
    ...all,
    nodes: 3,
    minutes: 2,
    turn: unseenNodes,
    text: "member add of a listed node that nobody has seen since the cluster started makes it count as down",
  },
  "attribute-ack-before-commit": {
    ...all,
    nodes: 3,
    minutes: 1,
    turn: (dials) => ({ ...quiet(dials), operationWeights: { ...NO_OPERATIONS, "count-attribute": 1 } }),
    checker: "acknowledged-attribute-lost",
    text: "the write of a transient attribute is acknowledged before it is committed",
  },
  "tickets-not-merged": {
    ...all,
    nodes: 3,
    minutes: 2,
    checker: "revoked-ticket-returns",
    turn: ticketsAndRestarts,
    text: "a new view has only the tickets of its coordinator",
  },
  "stop-uses-configuration": {
    ...records,
    turn: frequent({ "change-agent": 1, "change-parameters": 1, undo: 1 }),
    text: "a service is stopped with the agent and parameters that are configured now",
  },
  "stop-needs-secret": {
    ...records,
    turn: frequent({ "secret-missing": 1 }),
    checker: "fenced-without-cause",
    text: "a stop fails if a secret is missing",
  },
  "refused-probe-means-stopped": {
    ...records,
    turn: frequent({ "keep-services": 1 }, { "agent-missing": 1 }),
    checker: "active-twice",
    text: "a service counts as stopped where its agent cannot run, although it was started there",
  },
  "records-not-reported": {
    ...records,
    turn: (dials) => withoutProbes(frequent({}, { "crash-all": 0.1 })(dials)),
    checker: "active-twice",
    text: "a node does not report what its previous process has started",
  },
  "orphan-not-awaited": {
    ...records,
    turn: frequent({ rename: 1 }),
    checker: "active-twice",
    text: "a renamed service starts while it is still being stopped under its old id",
  },
  "old-epoch-obeyed": {
    ...remote,
    nodes: 3,
    setup: {},
    checker: "former-owner-obeyed",
    turn: frequentOnRemote({ "owner-lost": 1 }),
    text: "the daemon of a remote node accepts a former owner again",
  },
  "repeated-call-runs-again": {
    ...remote,
    turn: frequentOnRemote({ "link-reset": 1, "remote-resource-dies": 0.3 }),
    text: "the daemon of a remote node runs a call again that its owner repeats after a broken link",
  },
  "kept-services-not-probed": {
    ...all,
    nodes: 3,
    minutes: 2,
    turn: upgradesWithoutProbes,
    text: "services that a node has left running are not probed where enable-startup-probes is false",
  },
};

/** Whether there is a bug of that name. */
export function isInjectableBug(name: string): name is InjectedBug {
  return name in INJECTED_BUGS;
}
