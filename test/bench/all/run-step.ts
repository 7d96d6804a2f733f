// Runs one benchmark in a process of its own, with a timeout, and ends what it leaves behind.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { findProcesses, signalProcess } from "../../../runtime/os/processes/find.ts";
import { COMPARISONS_FILE } from "../comparison.ts";
import { PROJECT } from "./machine.ts";

/** For a benchmark to remove its clusters after SIGTERM, and for its last output. */
const GRACE_MS = 10_000;

export interface StepRun {
  /** The Node.js program. It is also the first on the PATH. */
  readonly node: string;
  readonly args: readonly string[];
  readonly comparisonsFile: string;
  readonly timeoutMs: number;
  readonly interrupted: AbortSignal;
  readonly write: (text: string) => void;
}

/** Resolves with the reason of a failure, or undefined. */
export async function runStep(run: StepRun): Promise<string | undefined> {
  const { node, args, comparisonsFile, timeoutMs, interrupted, write } = run;
  const child = spawn(node, ["--import", "tsx", join(import.meta.dirname, "../main.ts"), ...args], {
    cwd: PROJECT,
    stdio: ["ignore", "pipe", "pipe"],
    env: {
      ...process.env,
      // Node.js would parse these certificates at the start of every process.
      NODE_EXTRA_CA_CERTS: undefined,
      PATH: `${dirname(node)}${delimiter}${process.env["PATH"]}`,
      [COMPARISONS_FILE]: comparisonsFile,
    },
  });
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", write);
  const [exited, closed] = [once(child, "exit"), once(child, "close")];
  const waiting = new AbortController();
  const after = (ms: number) => wait(ms, undefined, { signal: waiting.signal }).catch(() => undefined);
  const interruption = once(interrupted, "abort", { signal: waiting.signal }).catch(() => undefined);
  const failure = await Promise.race([
    exited.then(([code, signal]) => (code === 0 ? undefined : `ended with ${code ?? signal}`)),
    after(timeoutMs).then(() => `did not end within ${timeoutMs / 1_000} s`),
    interruption.then(() => "interrupted"),
  ]);
  if (child.kill("SIGTERM")) await Promise.race([exited, after(GRACE_MS)]);
  // Nodes and labs are in sessions of their own, but have inherited this variable.
  const leftovers = () => findProcesses({ marker: `${COMPARISONS_FILE}=${comparisonsFile}` });
  for (let left = await leftovers(), round = 0; left.length > 0 && round < 10; left = await leftovers(), round += 1)
    for (const identity of left) signalProcess(identity, "SIGKILL");
  await Promise.race([closed, after(GRACE_MS)]);
  waiting.abort();
  for (const stream of [child.stdout, child.stderr]) stream.destroy();
  return failure;
}
