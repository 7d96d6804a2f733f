// Tests that the time in which a plugin's sandbox starts does not count towards an operation's timeout. An
// `OperationRun` calls a plugin host whose plugin loads slowly, in virtual time.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { CallPlan, Planners } from "../../../../runtime/plugin-host/calls/calls.ts";
import { deferringStartup } from "../../../../runtime/plugin-host/calls/startup.ts";
import type { AgentCall, AgentOutcome, DeviceCall } from "../../../../runtime/services/calls.ts";
import { agentCall, MAX_STARTUP_MS, OperationRun } from "../../../../runtime/services/executor/run.ts";

const TIMEOUT_MS = 5_000;
const STEP_MS = 10;
const RESOURCE = { id: "web", class: "ocf", provider: "systole", type: "nginx" };
const CALL = { resource: RESOURCE, intervalMs: 0, timeoutMs: TIMEOUT_MS, parameters: {}, meta: {} };
const DONE = { outcome: "done" } as const;

const unexpected = (): never => assert.fail();

/** Planners of a host whose plugin is loaded after `startupMs`, and then does what it is asked at once. */
function slowHost(t: TestContext, startupMs: number) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const loaded = new Promise<void>((resolve) => setTimeout(resolve, startupMs));
  const performed: { verb: string; timeoutMs: number }[] = [];
  const plan = <Outcome>({ verb, timeoutMs }: AgentCall | DeviceCall, outcome: Outcome): CallPlan<Outcome> => ({
    subject: "web",
    plugin: "nginx",
    async perform() {
      await loaded;
      performed.push({ verb, timeoutMs });
      return outcome;
    },
    failed: unexpected,
    timedOut: unexpected,
    aborted: unexpected,
  });

  const state = () => (performed.some(({ verb }) => verb === "start") ? "running" : "stopped");
  const direct: Planners = {
    "resource-agent": (call) =>
      plan<AgentOutcome>(call, call.verb === "monitor" ? { outcome: "state", state: state() } : DONE),
    "fence-device": (call) => plan(call, DONE),
    alert: unexpected,
    arbiter: unexpected,
  };
  return { planners: deferringStartup(direct, { load: () => loaded }, () => loaded), performed };
}

/** The outcome, or undefined if there is none by `untilMs`. */
async function outcomeOf<Outcome>(
  t: TestContext,
  plan: CallPlan<Outcome>,
  untilMs: number,
): Promise<Outcome | undefined> {
  let outcome: Outcome | undefined;
  plan.perform(new AbortController().signal).then((answer) => {
    outcome = answer;
  });
  for (; Date.now() < untilMs; t.mock.timers.tick(STEP_MS)) {
    await new Promise(setImmediate);
    if (outcome !== undefined) break;
  }
  return outcome;
}

async function perform(t: TestContext, planners: Planners, action: "monitor" | "start") {
  const operation = { ...CALL, action, transitionKey: "", operationKey: "", startDelayMs: 0 };
  const run = new OperationRun(operation, false, Date.now());
  for (let next = run.begin({ rc: 7, atMs: 0 }, Date.now()); ; ) {
    if (next.next === "end") return next.exit;
    assert.equal(next.next, "call");
    const plan = planners["resource-agent"](agentCall(1, operation, next.verb, next.timeoutMs));
    const outcome = await outcomeOf(t, plan, run.deadlineMs);
    if (outcome === undefined) return run.expire(Date.now());
    next = run.outcome(outcome, Date.now());
  }
}

test("a probe outlasts a startup that is longer than its timeout, and keeps its time", async (t) => {
  const { planners, performed } = slowHost(t, 4 * TIMEOUT_MS);
  assert.deepEqual(await perform(t, planners, "monitor"), { rc: 7, status: "done", reason: "" });
  assert.deepEqual(performed, [{ verb: "monitor", timeoutMs: TIMEOUT_MS }]);
});

test("a start that was deferred is called once", async (t) => {
  const { planners, performed } = slowHost(t, 4 * TIMEOUT_MS);
  assert.equal((await perform(t, planners, "start")).rc, 0);
  assert.deepEqual(
    performed.map(({ verb }) => verb),
    ["start", "monitor"],
  );
});

test("a sandbox that never starts ends the operation", async (t) => {
  const { planners } = slowHost(t, 10 * MAX_STARTUP_MS);
  assert.equal((await perform(t, planners, "start")).status, "timeout");
  assert.equal(Date.now(), MAX_STARTUP_MS + TIMEOUT_MS);
});

test("the check of a fence device is deferred; a fence and an operator's action are not", async (t) => {
  const { planners } = slowHost(t, 10 * TIMEOUT_MS);
  const device = (verb: DeviceCall["verb"]) =>
    planners["fence-device"]({
      id: 1,
      device: { id: "bmc", type: "systole:ipmi", parameters: {} },
      verb,
      timeoutMs: TIMEOUT_MS,
    });
  const action = planners["resource-agent"]({ ...CALL, id: 2, verb: "action" });
  const checked = await outcomeOf(t, device("check"), Date.now() + TIMEOUT_MS);
  assert.ok(checked !== undefined && "isStarting" in checked && checked.isStarting === true);
  assert.equal(await outcomeOf(t, device("setPower"), Date.now() + TIMEOUT_MS), undefined);
  assert.equal(await outcomeOf(t, action, Date.now() + TIMEOUT_MS), undefined);
});
