// A host for orphan.test.ts to kill. Opens the plugins in the given directory, sends one into an endless loop, and
// prints its pid.

import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";

const [directory = "", wall = ""] = process.argv.slice(2);
const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: `${directory}/state`,
  plugins: ["./loops.ts"],
  pluginsBase: directory,
  childEnvironment: {},
  sandbox: { requireSandbox: true, wall: wall === "wall" },
  log: () => undefined,
  onEvent: () => undefined,
  onAttribute: () => undefined,
});
const monitor = (does: string) =>
  host.call("resource-agent", {
    id: does.length,
    resource: { id: "r", class: "ocf", provider: "systole", type: "loops" },
    verb: "monitor",
    parameters: { does },
    meta: {},
    timeoutMs: 600_000,
    intervalMs: 0,
  });
process.stdout.write(`${(await monitor("answer")).outcome}\n`);
void monitor("loop");
