// Ends what a crash of the node has interrupted. Otherwise an unfinished start could launch its service after a probe
// has found it stopped.
//
// An operation's control group and token identify all that it has started: see operation-groups.ts. A program may close
// the descriptor of its token. So without control groups, the registry of marks.ts also has a file NODE.PID.START_TICKS
// for each running program.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { allGroups, killMembers, membersOf, sweepGroups } from "./control-groups.ts";
import { processTrees } from "./descendants.ts";
import { killUntilGone } from "./kill-all.ts";
import { sessionsOpenedBy } from "./login-sessions.ts";
import { endedNodesOf, nodeNumber, registryDirectory } from "./marks.ts";
import { operationGroupName } from "./operation-groups.ts";
import { allPids, bootId, isAlive, processFacts, trySignal } from "./proc.ts";
import { tokenInDescriptor } from "./tokens.ts";

/** Records a running program until its exit. The program must lead its process group. */
export function registerProgram(program: { pid: number; startTicks: number; exited: Promise<unknown> }): void {
  const file = join(registryDirectory(), `${nodeNumber()}.${program.pid}.${program.startTicks}`);
  const isWritten = nodeNumber() !== undefined && succeeds(() => writeFileSync(file, "", { flag: "wx", mode: 0o600 }));
  if (isWritten) void program.exited.then(() => tryOrUndefined(() => rmSync(file)));
}

/** The pids of programs and the tokens of operations that ended incarnations have left. */
function readRegistered(stateDirectory: string): { programs: number[]; tokens: string[]; files: string[] } {
  const directory = registryDirectory();
  const ended = endedNodesOf(stateDirectory);
  const programs: number[] = [];
  const tokens: string[] = [];
  const files: string[] = [];

  for (const name of ended.size > 0 ? readdirSync(directory) : []) {
    const [node, subject, instance = ""] = name.split(".");
    if (subject === undefined || !ended.has(Number(node))) continue;

    const facts = subject === "operation" ? undefined : processFacts(Number(subject));
    if (subject === "operation") tokens.push(instance);
    else if (facts?.ended === false && facts.startTicks === Number(instance)) programs.push(facts.pid);
    files.push(join(directory, name));
  }
  return { programs, tokens, files };
}

export interface InterruptedPrograms {
  /** The pid of the first process of each tree. */
  readonly pids: readonly number[];
  /** False if one has outlasted SIGKILL, as on a hung file system. The next process then tries again. */
  readonly haveEnded: boolean;
}

/**
 * Kills all that the unfinished operations of this node's earlier runs have started. The processes are found in three
 * ways, because each can miss some: by the registered programs, by the holders of an operation's token (tokens.ts), and
 * by its control group. The registry files stay until all have ended.
 */
export async function killInterruptedPrograms(stateDirectory: string): Promise<InterruptedPrograms> {
  const { programs, tokens, files } = readRegistered(stateDirectory);
  const unfinished = allGroups().filter((group) => tokens.map(operationGroupName).includes(basename(group)));
  const holders = () =>
    tokens.length === 0 ? [] : allPids().filter((pid) => tokens.includes(tokenInDescriptor(pid) ?? ""));

  // Remove the empty groups first. A process that has not entered its group by now then fails, and never starts its
  // program.
  sweepGroups();
  const processes = processTrees([...programs, ...holders(), ...unfinished.flatMap(membersOf)]);
  const groups = [...unfinished, ...sessionsOpenedBy(processes).map(({ group }) => group)];

  for (const pid of programs) trySignal(-pid, "SIGKILL");
  for (const { pid } of processes) trySignal(pid, "SIGKILL");
  for (const group of groups) killMembers(group);
  const living = () => processes.filter(({ pid, startTicks }) => isAlive({ pid, startTicks, bootId: bootId() ?? "" }));
  const haveEnded = await killUntilGone(() => [
    ...groups.flatMap(membersOf),
    ...holders(),
    ...living().map(({ pid }) => pid),
  ]);
  sweepGroups();
  if (haveEnded) for (const file of files) rmSync(file, { force: true });

  const pids = new Set(processes.map(({ pid }) => pid));
  return { pids: processes.filter(({ parent }) => !pids.has(parent)).map(({ pid }) => pid), haveEnded };
}
