// Decides which processes belong to a daemon: the members of its control group and of the login sessions that it has
// opened, and their descendants.
//
// Other processes are found by what they have inherited: a token or a mark (os/processes/service-search.ts). That is
// needed for a daemon without a group, and for a process that has left its group unobserved. See
// os/processes/README.md.

import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { succeeds, tryOrUndefined } from "../../os/best-effort.ts";
import { isPopulated, killMembers, membersOf, removeGroup } from "../../os/processes/control-groups.ts";
import { processTrees } from "../../os/processes/descendants.ts";
import { isOpen, sessionsOpenedBy } from "../../os/processes/login-sessions.ts";
import { markOf, restoreMark } from "../../os/processes/marks.ts";
import { bootId, isAlive, type ProcessFacts } from "../../os/processes/proc.ts";
import { findLeftBehind, findService } from "../../os/processes/service-search.ts";
import { type DaemonRecord, type Intention, readRecord, writeRecord } from "./daemon-record.ts";
import type { InstanceState } from "./state.ts";

/** The pauses between the inspections of a new daemon. Start scripts change the user early, if at all. */
const FOLLOW_PAUSES_MS = [50, 100, 200, 400, 1_000, 3_000, 10_000];

function identityOf({ pid, startTicks }: ProcessFacts, boot: string): ProcessIdentity {
  return { pid, startTicks, bootId: boot };
}

/**
 * Finds the daemon of a node that has crashed before it could record the pid. Undefined if none of its processes runs.
 */
export async function findUnrecorded(intention: Intention): Promise<ProcessIdentity | undefined> {
  const { group, bootId: boot } = intention;
  if (boot !== bootId()) return undefined;

  // A process that has not entered its group by now must not start the program any more.
  if (group !== undefined) removeGroup(group);
  const tagged = await findService(intention);
  const members = processTrees(group === undefined ? [] : membersOf(group)).map((facts) => identityOf(facts, boot));

  return [...(tagged === undefined ? [] : [tagged]), ...members].sort((a, b) => a.startTicks - b.startTicks)[0];
}

/** The processes of one daemon. It remembers those that it has seen, because their parents may exit. */
export class DaemonProcesses {
  #record: DaemonRecord;
  #seen: readonly ProcessIdentity[] = [];
  readonly #state: InstanceState;

  constructor(state: InstanceState, record: DaemonRecord) {
    this.#state = state;
    this.#record = record;
  }

  /** Lists the daemon's processes by pid, including the daemon itself while it lives. */
  async list(): Promise<ProcessIdentity[]> {
    const { identity, token, mark } = this.#record;
    if (identity.bootId !== bootId()) return [];

    const tagged = await findLeftBehind(identity, { token, mark });
    return this.follow(tagged);
  }

  /**
   * Like `list`, but without a search of all processes. It also saves what would be lost when a parent exits: it
   * records new login sessions, and restores the mark, which `su` resets.
   */
  follow(others: readonly ProcessIdentity[] = []): ProcessIdentity[] {
    const { identity, mark = markOf("self") } = this.#record;
    const known = [identity, ...this.#seen, ...others].filter(isAlive).map(({ pid }) => pid);
    const processes = processTrees([...known, ...this.#groups().flatMap(membersOf)]);

    if (mark !== undefined) for (const { pid } of processes) restoreMark(pid, mark);
    if (this.#record.group !== undefined) this.#recordSessions(processes);

    const found = processes.map((facts) => identityOf(facts, identity.bootId)).sort((a, b) => a.pid - b.pid);
    this.#seen = found;
    return found;
  }

  /** Follows a daemon that has just been started, until it is stopped or has settled. */
  followStart([pauseMs, ...later] = FOLLOW_PAUSES_MS): void {
    if (pauseMs === undefined) return;

    setTimeout(() => {
      const runs = () => readRecord(this.#state)?.token === this.#record.token && this.follow().length > 0;
      // An error here recurs in the next call of the agent, which reports it.
      if (tryOrUndefined(runs) === true) this.followStart(later);
    }, pauseMs).unref();
  }

  /**
   * Whether the daemon's groups have any process. The kernel knows that even if one forks faster than it can be listed.
   */
  get hasMembers(): boolean {
    return this.#groups().some(isPopulated);
  }

  /** Whether an earlier stop has signalled the daemon, and was interrupted. */
  get isStopping(): boolean {
    return this.#record.isStopping === true;
  }

  noteStopping(): void {
    this.#record = { ...this.#record, isStopping: true };
    if (readRecord(this.#state)?.token === this.#record.token) succeeds(() => writeRecord(this.#state, this.#record));
  }

  killMembers(): void {
    for (const group of this.#groups()) killMembers(group);
  }

  #groups(): string[] {
    const { group, sessions = [] } = this.#record;
    return group === undefined ? [] : [group, ...sessions.filter(isOpen).map((session) => session.group)];
  }

  #recordSessions(processes: readonly ProcessFacts[]): void {
    const stored = readRecord(this.#state);
    if (stored?.token !== this.#record.token) return;

    const known = stored.sessions?.filter(isOpen) ?? [];
    const added = sessionsOpenedBy(processes).filter(({ inode }) => !known.some((other) => other.inode === inode));
    this.#record = { ...this.#record, sessions: [...known, ...added] };
    // A full disk must not fail a stop.
    if (added.length > 0) succeeds(() => writeRecord(this.#state, this.#record));
  }
}
