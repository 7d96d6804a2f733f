// A service behind a control program, with a deadline by the clock and a check over HTTP.

import { setTimeout as pause } from "node:timers/promises";
import { AgentError, defineResourceAgent, Type } from "systole/sdk";

async function whyNotServing(): Promise<string | undefined> {
  const signal = AbortSignal.timeout(15_000);
  return await fetch("http://localhost:9000/ping", { signal }).then(
    ({ ok, status }) => (ok ? undefined : `It answers ${status}.`),
    String,
  );
}

export default defineResourceAgent({
  name: "controls-a-unit",
  summary: "A correct agent",
  parameters: Type.Object({}),
  permissions: { run: ["webctl *"], net: ["http://localhost:9000/ping"] },
  async monitor({ $ }) {
    const { exitCode, stderr } = await $`webctl status`.nothrow();
    if (exitCode === 3) return "stopped";
    if (exitCode === 127) throw new AgentError("not-installed", "webctl is not installed.");
    if (exitCode !== 0) return { unknown: `webctl ended with ${exitCode}: ${stderr}` };

    const problem = await whyNotServing();
    return problem === undefined ? "running" : { failed: problem };
  },
  async start({ $ }) {
    await $`webctl start`;

    const deadlineMs = Date.now() + 15_000;
    while ((await whyNotServing()) !== undefined) {
      if (Date.now() > deadlineMs) throw new AgentError("generic", "It did not become ready.");
      await pause(2_000);
    }
  },
  async stop({ $ }) {
    await $`webctl kill`;
  },
});
