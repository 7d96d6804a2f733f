// The record of an instance's daemon in its state file. Nodes of the previous release read it too, and ignore members
// that they do not know.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import type { InstanceState } from "./state.ts";

const RECORD_KEY = "host:daemon";

/** What may restart a daemon that the node has adopted. */
const supervisorSchema = Type.Object({
  /** The systemd unit whose main process it is. */
  unit: Type.Optional(Type.String()),
  /** Its parent is not the init process. */
  hasParent: Type.Boolean(),
});
export type Supervisor = Static<typeof supervisorSchema>;

const recordMembers = {
  /** A random name that the daemon's descendants inherit, by which they can be found (os/processes/README.md). */
  token: Type.String(),
  /** The directory of its control group. Absent if none could be created, and in records up to release 0.3.0. */
  group: Type.Optional(Type.String()),
  /** The login sessions into which PAM has moved its processes. */
  sessions: Type.Optional(Type.Array(Type.Object({ group: Type.String(), inode: Type.Number() }))),
  /**
   * A number that the descendants inherit as a resource limit (os/processes/marks.ts). Absent if there is a control
   * group, where the system allows no mark, and in records of feature level 1.
   */
  mark: Type.Optional(Type.Integer()),
  /** A stop has already signalled the daemon. */
  isStopping: Type.Optional(Type.Boolean()),
  /** Only for a daemon that the node has not started. */
  supervisor: Type.Optional(supervisorSchema),
  program: Type.String(),
  logFile: Type.String(),
  /** Device and inode of the log file. */
  output: Type.Optional(Type.String()),
  /** The position in the log file at which the output of this run begins. Absent in the records of earlier releases. */
  outputStart: Type.Optional(Type.Integer()),
};

const recordSchema = Type.Object({
  identity: Type.Object({ pid: Type.Integer(), startTicks: Type.Integer(), bootId: Type.String() }),
  ...recordMembers,
});
export type DaemonRecord = Static<typeof recordSchema>;
const record = Compile(recordSchema);

/** The intent to start a daemon, which is recorded before the start. The daemon may run, but its pid is unknown. */
const intentionSchema = Type.Object({ bootId: Type.String(), ...recordMembers });
export type Intention = Static<typeof intentionSchema>;
const intention = Compile(intentionSchema);

/** Cached, because every monitor reads the record. */
const lastRead = new WeakMap<InstanceState, { readonly written: string; readonly read: DaemonRecord | Intention }>();

export function readRecord(state: InstanceState): DaemonRecord | Intention | undefined {
  const written = state.get(RECORD_KEY);
  if (written === undefined) return undefined;
  const last = lastRead.get(state);
  if (last?.written === written) return last.read;
  const read: unknown = JSON.parse(written);
  if (!record.Check(read) && !intention.Check(read)) return undefined;
  lastRead.set(state, { written, read });
  return read;
}

export function writeRecord(state: InstanceState, written: DaemonRecord | Intention): void {
  state.set(RECORD_KEY, JSON.stringify(written));
}

export function removeRecord(state: InstanceState): void {
  state.remove(RECORD_KEY);
}
