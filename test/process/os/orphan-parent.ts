// PID 1 of a container: starts programs that leave orphans, and waits for a child of its own. Prints the number of
// zombies once no more can appear.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { adoptOrphans } from "../../../runtime/os/orphans.ts";

adoptOrphans();
const ended: string[] = [];
for (const code of [3, 4]) {
  // A process that outlives its parent by a moment.
  const child = spawn("sh", ["-c", `sleep 0.1 >/dev/null & exit ${code}`], { stdio: "ignore" });
  child.once("exit", (result) => ended.push(`${result}`));
  await once(child, "close");
}
const children = (): string[] =>
  readFileSync("/proc/1/task/1/children", "latin1")
    .split(" ")
    .filter((pid) => pid.trim() !== "");
const left = children().length;
while (children().length > 0) await wait(20);
process.stdout.write(`process ${process.pid}: ${left} left behind, none now, own ended with ${ended.join(" and ")}\n`);
process.exit(0);
