// Ends what a crash of the node has interrupted. Otherwise an unfinished start could launch its service after a probe
// has found it stopped.
//
// The control group of an operation holds all that it has started. The rest is found by files in the registry of
// marks.ts: NODE.PID.START_TICKS for each running program, and NODE.session.INODE with the group of each login session.

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { killMembers, membersOf, sweepGroups } from "./control-groups.ts";
import { processTrees } from "./descendants.ts";
import { killUntilGone } from "./kill-all.ts";
import { isOpen, sessionsOpenedBy } from "./login-sessions.ts";
import { endedNodesOf, nodeNumber, registryDirectory } from "./marks.ts";
import { unfinishedGroups } from "./operation-groups.ts";
import { processFacts, trySignal } from "./proc.ts";

/** The program must lead its process group. */
export function registerProgram(program: { pid: number; startTicks: number; exited: Promise<unknown> }): void {
  const file = join(registryDirectory(), `${nodeNumber()}.${program.pid}.${program.startTicks}`);
  const isWritten = nodeNumber() !== undefined && succeeds(() => writeFileSync(file, "", { flag: "wx", mode: 0o600 }));
  if (isWritten) void program.exited.then(() => tryOrUndefined(() => rmSync(file)));
}

/** The pids of programs and the groups of sessions that ended incarnations have left. Removes their files. */
function takeRegistered(stateDirectory: string): { programs: number[]; sessions: string[] } {
  const directory = registryDirectory();
  const ended = endedNodesOf(stateDirectory);
  const programs: number[] = [];
  const sessions: string[] = [];

  for (const name of ended.size > 0 ? readdirSync(directory) : []) {
    const [node, subject, instance] = name.split(".");
    if (subject === undefined || !ended.has(Number(node))) continue;

    const file = join(directory, name);
    if (subject === "session") {
      const group = tryOrUndefined(() => readFileSync(file, "utf8")) ?? "";
      if (isOpen({ group, inode: Number(instance) })) sessions.push(group);
    } else {
      const facts = processFacts(Number(subject));
      if (facts?.ended === false && facts.startTicks === Number(instance)) programs.push(facts.pid);
    }
    rmSync(file, { force: true });
  }
  return { programs, sessions };
}

/** Kills all that unfinished operations have started. Resolves with the pid of the first process of each tree. */
export async function killInterruptedPrograms(stateDirectory: string): Promise<number[]> {
  const { programs, sessions } = takeRegistered(stateDirectory);
  const unfinished = [...unfinishedGroups(), ...sessions];
  // A process that has not entered its group by now must not start its program any more.
  sweepGroups();
  const processes = processTrees([...programs, ...unfinished.flatMap(membersOf)]);
  const groups = [...unfinished, ...sessionsOpenedBy(processes).map(({ group }) => group)];

  for (const pid of programs) trySignal(-pid, "SIGKILL");
  for (const { pid } of processes) trySignal(pid, "SIGKILL");
  for (const group of groups) killMembers(group);
  await killUntilGone(() => groups.flatMap(membersOf));
  sweepGroups();

  const pids = new Set(processes.map(({ pid }) => pid));
  return processes.filter(({ parent }) => !pids.has(parent)).map(({ pid }) => pid);
}
