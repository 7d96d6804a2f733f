// An agent written with zx and node:child_process. The parameter `mistake` plants one.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { defineResourceAgent, Type } from "systole/sdk";
import { $, sleep } from "zx";

export default defineResourceAgent({
  name: "zx-agent",
  summary: "A service with a command-line tool",
  parameters: Type.Object({ name: Type.String(), mistake: Type.Enum(["none", "substring", "no timeout", "any code"]) }),
  permissions: { run: ["ctl", "grep"] },
  timeouts: { stop: "20s" },
  async monitor({ params: { name, mistake } }) {
    const list = await $`ctl list`;
    const found = await $({
      input: list.stdout,
      nothrow: true,
    })`grep ${mistake === "substring" ? "-F" : "-Fx"} ${name}`;
    if (found.exitCode !== 0 && found.exitCode !== 1 && mistake !== "any code") throw found;
    return found.ok ? "running" : "stopped";
  },
  async start({ params }) {
    await promisify(execFile)("ctl", ["start", params.name]);
    await sleep("1s");
  },
  async stop({ params: { name, mistake } }) {
    const polite = $`ctl quit ${name}`.nothrow();
    await (mistake === "no timeout" ? polite : polite.timeout("5s"));
    await $`ctl kill ${name}`;
  },
});
