// Runs one kit in a copy of the release, with a timeout.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { startIsolated } from "../../../runtime/authoring/real-service/isolation/launch.ts";
import { ROOT } from "../../runner/suites.ts";
import { confirmedOutcome, type Kit, type Outcome, outcomeOf } from "./outcome.ts";
import { realServiceOf, type Subject } from "./subjects.ts";

/** Several times what an unmutated plugin takes on a busy machine. */
const TIMEOUTS: Readonly<Record<Kit, string>> = { quick: "90s", real: "300s" };
const KEPT_CHARACTERS = 1_000;

/** `timeout` kills its whole process group, and an isolation ends with the process that has started it. */
function timeoutArguments(kit: Kit, release: string): string[] {
  return ["--verbose", "--signal=KILL", TIMEOUTS[kit], process.execPath, join(release, `${kit}-program.mjs`)];
}

async function exchange(child: ChildProcess, request: object): Promise<Outcome> {
  let output = "";
  let stderr = "";
  child.on("message", (message) => {
    output = String(message);
  });
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-KEPT_CHARACTERS);
  });

  // If it cannot be sent, stderr says why.
  child.send(request, () => undefined);
  await once(child, "close");
  return outcomeOf(output || `no output: ${stderr}`);
}

export async function runKit(kit: Kit, release: string, subject: Subject): Promise<Outcome> {
  const file = join(release, subject.file);
  const args = timeoutArguments(kit, release);

  if (kit === "quick") {
    const { child, outside } = await startIsolated(["timeout", ...args], [release, ROOT, dirname(process.execPath)]);
    return await exchange(child, { file, outside });
  }
  return await confirmedOutcome(() => {
    const child = spawn("timeout", args, { cwd: ROOT, stdio: ["ignore", "ignore", "pipe", "ipc"] });
    return exchange(child, { file, setup: realServiceOf(subject) });
  });
}
