// What the node's log shows of a plugin's errors and of its console, in Deno and in the Node fallback.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { createPluginHost } from "../../../../../runtime/host/plugins/host.ts";
import type { PluginEvent, PluginLogLine, SandboxPolicy } from "../../../../../runtime/host/plugins/types.ts";

const folder = mkdtempSync(join(tmpdir(), "systole-diagnostics-"));
after(() => rmSync(folder, { recursive: true, force: true }));

const AGENT = `import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
import { EventEmitter } from "node:events";
const fail = (text: string) => () => { throw new Error(text); };
export default defineResourceAgent({
  name: "noisy", summary: "Throws and prints", permissions: { run: ["true"] },
  parameters: Type.Object({ does: Type.String(), secret: Secret("A secret", { default: "hush-hush" }) }),
  async monitor({ params, run, sleep }) {
    if (params.does === "uncaught") {
      setTimeout(fail("in a timer"));
      setImmediate(fail("in an immediate"));
      queueMicrotask(fail("in a microtask"));
      setTimeout(() => new EventEmitter().emit("error", new Error("in an emitter")));
      AbortSignal.timeout(1).addEventListener("abort", fail("in a listener"));
      setTimeout(() => { throw { toString: fail("unreadable") }; });
      await sleep(50);
    }
    if (params.does === "console") console.log("%s has %d:", "pool", 2, new Map([[1, { key: params.secret }]]));
    return "running";
  },
  async start() {}, async stop() {},
});`;
writeFileSync(join(folder, "noisy.ts"), AGENT);

function open(name: string, sandbox: SandboxPolicy) {
  const lines: PluginLogLine[] = [];
  const events: PluginEvent[] = [];
  const host = createPluginHost({
    ...{ nodeName: "n1", stateDirectory: join(folder, name), plugins: ["./noisy.ts"], pluginsBase: folder, sandbox },
    childEnvironment: {},
    signatures: { policy: "off", keys: [] },
    fetchBundle: async () => undefined,
    log: (line) => lines.push(line),
    onEvent: (event) => events.push(event),
    onAttribute: () => undefined,
  });
  let id = 0;
  const monitor = async (does: string) => {
    id += 1;
    lines.length = 0;
    const resource = { id: "r", class: "ocf", provider: "systole", type: "noisy" };
    const timing = { timeoutMs: 120_000, intervalMs: 10_000 };
    const call = { id, resource, verb: "monitor", parameters: { does }, meta: {}, ...timing } as const;
    const outcome = await host.call("resource-agent", call);
    const shown = lines.filter(({ level }) => level !== "debug");
    return { outcome, log: shown.map(({ text }) => text).join("\n") };
  };
  return { host, events, monitor };
}

for (const [name, sandbox] of [
  ["deno", { requireSandbox: true }],
  ["node", { requireSandbox: false, deno: "none" }],
] as const) {
  describe(`in ${name}`, () => {
    const { host, events, monitor } = open(name, sandbox);
    after(() => host.close());

    test("an uncaught exception is logged and does not end the process", async () => {
      const { log } = await monitor("uncaught");
      for (const where of ["a timer", "an immediate", "a microtask", "an emitter", "a listener"])
        assert.ok(log.includes(`in ${where}`), `${where}: ${log}`);
      assert.deepEqual((await monitor("nothing")).outcome, { outcome: "state", state: "running" });
      assert.deepEqual(
        events.filter(({ code }) => code === "plugin-ended"),
        [],
      );
    });

    test("console formats as Node does, and secrets are redacted", async () => {
      assert.match((await monitor("console")).log, /^pool has 2: Map\(1\) \{ 1 => \{ key: .\*{6}. \} \}$/m);
    });
  });
}
