// Registers the programs of agents while they run, so that the next incarnation can end those that a crash has left.
// Otherwise an unfinished start could launch its service after a probe has found it stopped.
//
// Each has an empty file NODE.PID.START_TICKS in the registry of marks.ts.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { endedNodesOf, nodeNumber, registryDirectory } from "./marks.ts";
import { processFacts, trySignal } from "./proc.ts";

/** The program must lead its process group. */
export function registerProgram(program: { pid: number; startTicks: number; exited: Promise<unknown> }): void {
  const file = join(registryDirectory(), `${nodeNumber()}.${program.pid}.${program.startTicks}`);
  const isWritten = nodeNumber() !== undefined && succeeds(() => writeFileSync(file, "", { flag: "wx", mode: 0o600 }));
  if (isWritten) void program.exited.then(() => tryOrUndefined(() => rmSync(file)));
}

/** Kills their process groups, as a timeout would have. Returns the pids. */
export function killInterruptedPrograms(stateDirectory: string): number[] {
  const directory = registryDirectory();
  const ended = endedNodesOf(stateDirectory);
  const killed: number[] = [];

  for (const name of ended.size > 0 ? readdirSync(directory) : []) {
    const [node = 0, pid, startTicks] = name.split(".").map(Number);
    if (pid === undefined || !ended.has(node)) continue;

    const facts = processFacts(pid);
    if (facts?.ended === false && facts.startTicks === startTicks && trySignal(-pid, "SIGKILL")) killed.push(pid);
    rmSync(join(directory, name), { force: true });
  }
  return killed;
}
