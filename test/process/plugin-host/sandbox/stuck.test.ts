// Tests a plugin that is stuck in one call: other calls, above all a stop, go to a responsive process and get their
// full timeout.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { AgentOutcome, AgentVerb } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";

const LIMIT = { timeout: 600_000 };
const directory = mkdtempSync(join(tmpdir(), "systole-stuck-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** Each operation behaves as the parameter of the same name specifies. */
const STUCK = `import { defineResourceAgent, Type } from "systole/sdk";
const kept = [];
const act = async (what, { fs, run, params, log }) => {
  log.info(\`does \${what}\`);
  if (what === "loop") for (;;) {}
  if (what === "crash") for (;;) kept.push(new Uint8Array(1 << 24).fill(7));
  if (what === "never") await new Promise(() => {});
  if (what === "mark") await run("touch", [params.mark]);
};
const text = Type.String({ default: "" });
export default defineResourceAgent({
  name: "stuck", summary: "Is stuck", parameters: Type.Object({ monitor: text, start: text, stop: text, mark: text }),
  permissions: { run: ["touch {mark}"] },
  async monitor(ctx) { await act(ctx.params.monitor, ctx); return "running"; },
  async start(ctx) { await act(ctx.params.start, ctx); },
  async stop(ctx) { await act(ctx.params.stop, ctx); },
});`;

interface CallOptions {
  readonly resource?: string;
  readonly timeoutMs?: number;
  readonly parameters?: Readonly<Record<string, string>>;
}

type Perform = (verb: AgentVerb, options?: CallOptions) => Promise<AgentOutcome>;

/** A node that runs this plugin, and its log. */
async function createHarness(t: {
  after(work: () => Promise<void>): void;
}): Promise<{ perform: Perform; said: string[] }> {
  writeFileSync(join(directory, "stuck.ts"), STUCK);
  const logged: string[] = [];
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: mkdtempSync(join(directory, "state-")),
    plugins: ["./stuck.ts"],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: ({ text, resource }) => void (resource !== undefined && logged.push(`${resource} ${text}`)),
    onEvent: () => undefined,
    onAttribute: () => undefined,
  });
  t.after(() => host.close());
  let lastId = 0;
  const perform: Perform = (verb, { resource = "a", timeoutMs = 60_000, parameters = {} } = {}) => {
    lastId += 1;
    const identity = { id: resource, class: "ocf", provider: "systole", type: "stuck" };
    return host.call("resource-agent", {
      id: lastId,
      resource: identity,
      verb,
      parameters,
      meta: {},
      timeoutMs,
      // A probe would record the parameters, and later calls would get those.
      intervalMs: verb === "monitor" ? 10_000 : 0,
    });
  };
  assert.equal((await perform("monitor")).outcome, "state");
  return { perform, said: logged };
}

test("after a monitor in an endless loop, the stop goes to a responsive process", LIMIT, async (t) => {
  const { perform } = await createHarness(t);
  assert.equal((await perform("monitor", { parameters: { monitor: "loop" }, timeoutMs: 200 })).outcome, "timeout");
  assert.deepEqual(await perform("stop"), { outcome: "done" });
});

test("a stop does not wait for another resource's looping start", LIMIT, async (t) => {
  const { perform, said: logged } = await createHarness(t);
  const start = perform("start", { resource: "b", parameters: { start: "loop" } });
  await eventually(() => logged.includes("b does loop"), "b loops", { state: () => logged });
  assert.deepEqual(await perform("stop"), { outcome: "done" });
  const stuck = await start;
  assert.equal(stuck.outcome, "unknown", "nobody knows how far a start came that was begun");
});

test("a call queued in a stuck process runs once, in the next process", LIMIT, async (t) => {
  const { perform, said: logged } = await createHarness(t);
  const monitor = perform("monitor", { resource: "b", parameters: { monitor: "loop" }, timeoutMs: 1_000 });
  await eventually(() => logged.includes("b does loop"), "b loops", { state: () => logged });
  const mark = join(directory, "mark");
  const starts = ["c", "d"].map((resource) => perform("start", { resource, parameters: { start: "mark", mark } }));
  assert.equal((await monitor).outcome, "timeout");
  assert.deepEqual(await Promise.all(starts), [{ outcome: "done" }, { outcome: "done" }]);
  assert.ok(existsSync(mark));
  assert.equal(logged.filter((line) => line === "c does mark").length, 1);
});

test("a loop is detected long before the deadline of its call", LIMIT, async (t) => {
  const { perform, said: logged } = await createHarness(t);
  const start = await perform("start", { parameters: { start: "loop" }, timeoutMs: 3_600_000 });
  assert.equal(start.outcome, "unknown");
  assert.match(start.reason ?? "", /did not respond for \d+ ms/);
  assert.ok(logged.includes("a does loop"));
});

test("if every stop crashes the plugin, a few processes are tried and then the call returns", LIMIT, async (t) => {
  const { perform, said: logged } = await createHarness(t);
  const parameters = { stop: "crash" };
  assert.equal((await perform("start", { parameters })).outcome, "done");
  const outcome = await perform("stop", { parameters });
  assert.equal(outcome.outcome, "unknown");
  assert.match(outcome.reason ?? "", /used \d+ MiB of memory.* \(attempt 3 of this call\)\.$/);
  assert.equal(logged.filter((line) => line === "a does crash").length, 3);
});

test("a resource whose calls never return can still be stopped", LIMIT, async (t) => {
  const { perform } = await createHarness(t);
  for (let monitors = 0; monitors < 12; monitors += 1)
    await perform("monitor", { parameters: { monitor: "never" }, timeoutMs: 300 });
  assert.deepEqual(await perform("stop"), { outcome: "done" });
});
