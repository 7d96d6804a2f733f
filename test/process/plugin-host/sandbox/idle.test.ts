// Tests with real sandboxes in virtual time that the process of an idle agent exits, and is back before a resource
// needs it. `host.expectResources()` is the warning that resources may soon start on this node.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { childrenOf, procText } from "../../../../runtime/os/processes/proc.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { KEEP_BRIEFLY_MS, KEEP_MS } from "../../../../runtime/plugin-host/sandbox/idle-exit.ts";
import { findDeno } from "../../../../runtime/plugin-host/sandbox/program.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";

const RESOURCE = { id: "app", class: "ocf", provider: "systole", type: "dummy" };
const STOPPED = { outcome: "state", state: "stopped" };

function sandboxes(): number[] {
  const isSandbox = (pid: number) => procText(`${pid}/cmdline`)?.includes("--max-old-space-size") === true;
  return (childrenOf(process.pid) ?? []).filter(isSandbox).sort();
}

function untilSandboxes(count: number): Promise<unknown> {
  return eventually(() => sandboxes().length === count, `${count} sandboxes run`, { state: sandboxes });
}

function virtualTimers() {
  const pending = new Set<{ readonly atMs: number; readonly call: () => void }>();
  let nowMs = 0;
  return {
    nowMs: () => nowMs,
    after(delayMs: number, call: () => void) {
      const timer = { atMs: nowMs + delayMs, call };
      pending.add(timer);
      return () => void pending.delete(timer);
    },
    pass(durationMs: number) {
      const endMs = nowMs + durationMs;
      for (;;) {
        const [next] = [...pending].sort((one, other) => one.atMs - other.atMs);
        if (next === undefined || next.atMs > endMs) break;
        pending.delete(next);
        nowMs = next.atMs;
        next.call();
      }
      nowMs = endMs;
    },
  };
}

/** A standby node with an agent and a fence device, on which the resource has been probed. */
async function standby(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-idle-"));
  const deno = join(directory, "deno");
  const install = () => symlinkSync(findDeno() ?? "", deno);
  install();

  const timers = virtualTimers();
  const events: string[] = [];
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: directory,
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true, deno },
    timers,
    log: () => undefined,
    onEvent: ({ code }) => events.push(code),
    onAttribute: () => undefined,
  });
  t.after(async () => {
    await host.close({ stopDaemons: true });
    rmSync(directory, { recursive: true, force: true });
  });

  let id = 0;
  const call = async (verb: AgentCall["verb"]) => {
    id += 1;
    const request = { id, resource: RESOURCE, verb, parameters: {}, meta: {}, timeoutMs: 120_000, intervalMs: 0 };
    const outcome = await host.call("resource-agent", request);
    return Object.fromEntries(Object.entries(outcome).filter(([name]) => /^(outcome|state|code)$/.test(name)));
  };
  const states = () => host.status().used.map(({ state }) => state);

  host.keepReady([
    { kind: "resource-agent", name: "dummy" },
    { kind: "fence-device", name: "ipmi" },
  ]);
  await eventually(() => states().join() === "running,running", "both plugins run");
  assert.deepEqual(await call("monitor"), STOPPED);
  return { host, timers, events, call, states, install, uninstall: () => rmSync(deno) };
}

test("an idle agent exits without an event, and is back after a warning; a fence device stays", async (t) => {
  const { host, timers, events, call, states } = await standby(t);
  timers.pass(KEEP_MS);
  await untilSandboxes(1);
  assert.deepEqual([host.isIdle(RESOURCE), states()], [true, ["running", "running"]]);

  await host.expectResources();
  assert.equal(host.isIdle(RESOURCE), false);
  const started = sandboxes();
  assert.equal(started.length, 2);

  // A flapping link.
  for (let warnings = 0; warnings < 20; warnings += 1) {
    timers.pass(KEEP_MS - 1);
    await host.expectResources();
  }
  assert.deepEqual(await call("start"), { outcome: "done" });
  assert.deepEqual([sandboxes(), events], [started, []]);
});

test("a node keeps the agent of what it runs, and a call may race with the exit", async (t) => {
  const { host, timers, events, call } = await standby(t);
  timers.pass(KEEP_MS);
  assert.equal(host.isIdle(RESOURCE), true);
  const starting = call("start");
  timers.pass(10 * KEEP_MS);
  assert.deepEqual(await starting, { outcome: "done" });

  timers.pass(100 * KEEP_MS);
  assert.equal(host.isIdle(RESOURCE), false);

  await call("stop");
  assert.deepEqual(await call("monitor"), STOPPED);
  timers.pass(KEEP_MS);
  await untilSandboxes(1);

  await host.preflight({ resource: RESOURCE, parameters: {}, meta: {} });
  assert.equal(host.isIdle(RESOURCE), false);
  timers.pass(KEEP_BRIEFLY_MS);
  assert.deepEqual([host.isIdle(RESOURCE), events], [true, []]);
});

test("an agent that cannot start again counts as not installed, and its stop succeeds", async (t) => {
  const { timers, events, call, install, uninstall } = await standby(t);
  timers.pass(KEEP_MS);
  uninstall();

  assert.deepEqual(await call("start"), { outcome: "error", code: "not-installed" });
  assert.deepEqual(await call("stop"), STOPPED);
  assert.deepEqual(events, ["plugin-ended"]);

  install();
  assert.deepEqual(await call("start"), { outcome: "done" });
});
