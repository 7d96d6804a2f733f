// It waits by computing.

import { readFileSync } from "node:fs";
import { defineResourceAgent, Type } from "systole/sdk";
import { machine } from "../machine.ts";

export const breaks = "lets-others-run";
export const setup = { world: machine };

const cpuTimeMs = () => Number(readFileSync("/proc/thread-self/schedstat", "utf8").split(" ")[0]) / 1e6;

export default defineResourceAgent({
  name: "computes-for-long",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { run: ["serverctl"] },
  async monitor({ run }) {
    const { code, stderr } = await run("serverctl", ["status"], { allowFailure: true });
    if (code === 0) return "running";
    return code === 3 ? "stopped" : { failed: `serverctl ended with ${code}: ${stderr}` };
  },
  async start({ run }) {
    const { code } = await run("serverctl", ["status"], { allowFailure: true });
    if (code !== 0) await run("serverctl", ["start"]);
    // By this thread's CPU time: a count of turns is over too soon on a fast machine, and the clock on a busy one.
    for (const endMs = cpuTimeMs() + 1_500; cpuTimeMs() < endMs; );
  },
  async stop({ run }) {
    const { code } = await run("serverctl", ["status"], { allowFailure: true });
    if (code !== 3) await run("serverctl", ["stop"]);
  },
});
