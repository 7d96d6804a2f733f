// Ends what a crash of the node has interrupted. Otherwise an unfinished start could launch its service after a probe
// has found it stopped.
//
// The control group of an operation holds all that it has started. A program without one, or that PAM has moved out of
// it, is found by an empty file NODE.PID.START_TICKS in the registry of marks.ts.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { killMembers, membersOf, sweepGroups } from "./control-groups.ts";
import { processTrees } from "./descendants.ts";
import { killUntilGone } from "./kill-all.ts";
import { sessionsOpenedBy } from "./login-sessions.ts";
import { endedNodesOf, nodeNumber, registryDirectory } from "./marks.ts";
import { sessionsOf, unfinishedGroups } from "./operation-groups.ts";
import { processFacts, trySignal } from "./proc.ts";

/** The program must lead its process group. */
export function registerProgram(program: { pid: number; startTicks: number; exited: Promise<unknown> }): void {
  const file = join(registryDirectory(), `${nodeNumber()}.${program.pid}.${program.startTicks}`);
  const isWritten = nodeNumber() !== undefined && succeeds(() => writeFileSync(file, "", { flag: "wx", mode: 0o600 }));
  if (isWritten) void program.exited.then(() => tryOrUndefined(() => rmSync(file)));
}

/** The pids of the programs of ended incarnations that still run. Removes their files. */
function takeRegisteredPrograms(stateDirectory: string): number[] {
  const directory = registryDirectory();
  const ended = endedNodesOf(stateDirectory);
  const running: number[] = [];

  for (const name of ended.size > 0 ? readdirSync(directory) : []) {
    const [node = 0, pid, startTicks] = name.split(".").map(Number);
    if (pid === undefined || !ended.has(node)) continue;

    const facts = processFacts(pid);
    if (facts?.ended === false && facts.startTicks === startTicks) running.push(pid);
    rmSync(join(directory, name), { force: true });
  }
  return running;
}

/** Kills all that unfinished operations have started. Resolves with the pid of the first process of each tree. */
export async function killInterruptedPrograms(stateDirectory: string): Promise<number[]> {
  const programs = takeRegisteredPrograms(stateDirectory);
  const unfinished = unfinishedGroups().flatMap((group) => [
    group,
    ...sessionsOf(group).map((session) => session.group),
  ]);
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
