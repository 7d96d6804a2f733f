// Tests how a plugin's errors and console output appear in the node's log, in Deno and in the Node fallback.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, describe, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { findDeno, guestProgram, NOBODY } from "../../../../runtime/plugin-host/sandbox/program.ts";
import { GuestSession } from "../../../../runtime/plugin-host/sandbox/session.ts";
import type { PluginEvent, PluginLogLine, SandboxPolicy } from "../../../../runtime/plugin-host/types.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-diagnostics-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** A secret that `console` and JSON escape differently. */
const SECRET = 'hush"hush\\hush';

const AGENT = `import { AgentError, defineResourceAgent, Secret, Type } from "systole/sdk";
import { parse } from "parser";
import { nameOf } from "./lib/names.ts";
const fail = (text: string) => () => { throw new Error(text); };
export default defineResourceAgent({
  name: "noisy", summary: "Throws and prints", permissions: { run: ["true"] },
  parameters: Type.Object({ does: Type.String(), secret: Secret("A secret", { default: ${JSON.stringify(SECRET)} }) }),
  async monitor({ params, run, sleep }) {
    if (params.does === "uncaught") {
      const signal = AbortSignal.timeout(1);
      signal.addEventListener("abort", fail("in a listener"));
      while (!signal.aborted) await sleep(5);
      await sleep(5);
    }
    if (params.does === "console") console.log("%s has %d:", "pool", 2, new Map([[1, { key: params.secret }]]));
    if (params.does === "bug") nameOf(params.secret);
    if (params.does === "library") parse();
    if (params.does === "refusal") throw new AgentError("not-installed", "There is no pool.");
    if (params.does === "denial") await run("false", []);
    if (params.does === "print-error") console.error(new RangeError("printed"));
    return "running";
  },
  async start() {}, async stop() {},
});`;
for (const [file, text] of Object.entries({
  "noisy.ts": AGENT,
  "broken.ts": "const pools: string[] = [];\nexport default pools[0].length;",
  "lib/names.ts":
    "// Größe 🙂\nexport function nameOf(pool: string): string {\n  throw new TypeError('no pool ' + pool);\n}\n",
  "node_modules/parser/index.js": 'export function parse() {\n\n  throw new Error("unparsable");\n}',
})) {
  mkdirSync(dirname(join(directory, file)), { recursive: true });
  writeFileSync(join(directory, file), text);
}

/** A bundle without the standard APIs, which throws from every kind of callback. */
const OLD_BUNDLE = `import { EventEmitter } from "node:events";
const fail = (text) => () => { throw new Error(text); };
setTimeout(fail("in a timer"));
setImmediate(fail("in an immediate"));
queueMicrotask(fail("in a microtask"));
setTimeout(() => new EventEmitter().emit("error", new Error("in an emitter")));
setTimeout(() => { throw { toString: fail("unreadable") }; });
await new Promise((resolve) => setTimeout(resolve, 20));
export default {};`;

/** The position of a text in the agent, as a pattern. */
function positionOf(text: string): string {
  return `noisy\\.ts:${AGENT.slice(0, AGENT.indexOf(text)).split("\n").length}:\\d+`;
}

function open(name: string, sandbox: SandboxPolicy, plugin = "./noisy.ts") {
  const lines: PluginLogLine[] = [];
  const events: PluginEvent[] = [];
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: join(directory, name),
    plugins: [plugin],
    pluginsBase: directory,
    sandbox,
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
  return { host, events, lines, monitor };
}

for (const [name, sandbox] of [
  ["deno", { requireSandbox: true }],
  ["node", { requireSandbox: false, deno: "none" }],
] as const) {
  describe(`in ${name}`, () => {
    const { host, events, monitor } = open(name, sandbox);
    after(() => host.close());

    test("an uncaught exception is logged with its position, and fails no call", async () => {
      const { outcome, log } = await monitor("uncaught");
      assert.deepEqual(outcome, { outcome: "state", state: "running" });
      assert.match(log, new RegExp(`in a listener\\n +at ${positionOf("const fail")}`));
      assert.ok(!events.some(({ code }) => code === "plugin-ended"));
    });

    test("no timer or listener ends the process of a bundle without the standard APIs", async (t) => {
      const limits = { uid: NOBODY, gid: NOBODY, heapMiB: 128, wall: false };
      const program = await guestProgram(name === "deno" ? findDeno() : undefined, limits);
      const texts: string[] = [];
      const session = new GuestSession(program, tmpdir(), { log: (_, text) => texts.push(text), ended() {} });
      t.after(() => session.close());
      await session.load({ name: "old", source: OLD_BUNDLE, kinds: [], apis: [] });
      for (const where of ["a timer", "an immediate", "a microtask", "an emitter", "cannot be read"])
        await eventually(() => texts.find((text) => text.includes(where)), where, { state: () => texts.join() });
    });

    test("a bug is logged with its position and code, once until the function has succeeded", async () => {
      const { outcome, log } = await monitor("bug");
      assert.deepEqual(outcome, { outcome: "error", code: "generic", reason: "no pool ******" });
      assert.match(log, /^monitor threw TypeError: no pool \*{6}\n {2}at lib\/names\.ts:3:9\n/);
      assert.match(log, /\n {4}> 3 \| {3}throw new TypeError.*\n {8}\| {9}\^\n/);
      assert.match(log, new RegExp(`at ${positionOf('"bug"')}$`));
      assert.equal((await monitor("bug")).log, "");
      await monitor("nothing");
      assert.equal((await monitor("bug")).log, log);
    });

    test("of a library, file and line are logged, and the code of its caller", async () => {
      const { log } = await monitor("library");
      assert.match(log, new RegExp(`at node_modules/parser/index\\.js:3\\n +at ${positionOf('"library"')}\\n`));
      assert.match(log, /> \d+ \|.*parse\(\);/);
    });

    test("an AgentError and a denial are one line with the position", async () => {
      for (const does of ["refusal", "denial"])
        assert.match((await monitor(does)).log, new RegExp(`^monitor failed at ${positionOf(`"${does}"`)}: .+$`));
    });

    test("an error at the top level has its position in the refusal, and its code in the log", async (t) => {
      const broken = open(`${name}-broken`, sandbox, "./broken.ts");
      t.after(() => broken.host.close());
      const refusal = await eventually(
        () => broken.events.find(({ code }) => code === "plugin-import"),
        "it is refused",
      );
      assert.match(refusal.text, /\(at broken\.ts:2:\d+\)/);
      assert.ok(broken.lines.some(({ text }) => text.includes("> 2 | export default pools[0].length;")));
    });

    test("console prints an error with the positions in the author's files", async () => {
      const expected = new RegExp(`^RangeError: printed\\n +at ${positionOf('"print-error"')}$`);
      assert.match((await monitor("print-error")).log, expected);
    });

    test("console formats as Node does, and secrets are redacted", async () => {
      assert.match((await monitor("console")).log, /^pool has 2: Map\(1\) \{ 1 => \{ key: .\*{6}. \} \}$/m);
    });
  });
}
