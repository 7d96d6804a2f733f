// Tests what a restarted node reports about an operation whose success its previous process had not seen.
//
// `call` goes through a real dispatcher (machine.ts), and can replace the agent's outcome. The provider "systole" is a
// plugin, and "lab" a script.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OCF } from "../../../../runtime/model/cib/ocf-codes.ts";
import { type AgentCall, type AgentOutcome, CRASH_PROBE, FENCED_PROBE } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { placementMeta } from "../../../../runtime/services/executor/placement-meta.ts";
import { Machine } from "./machine.ts";

/** The exit code of the first probe after the restart, by the verb that was left unfinished. */
const FAILURES = {
  start: OCF.genericError,
  stop: OCF.genericError,
  promote: OCF.failedPromoted,
  demote: OCF.failedPromoted,
  migrateTo: OCF.genericError,
  migrateFrom: OCF.genericError,
} as const;

function site(provider: string) {
  const machine = new Machine();
  const resource = { id: "db", class: "ocf", provider, type: "db" };
  const call = (verb: AgentCall["verb"], outcome?: AgentOutcome, intervalMs = 0, meta = {}) => {
    machine.override = () => outcome && { outcome };
    return machine.call({ id: 1, resource, verb, parameters: {}, meta, timeoutMs: 1, intervalMs });
  };
  const probe = (outcome?: AgentOutcome) => exitStatusOf(call("monitor", outcome), false).rc;
  return { machine, call, probe };
}

for (const provider of ["systole", "lab"]) {
  for (const [verb, failure] of Object.entries(FAILURES)) {
    test(`${provider}: an unfinished ${verb} counts as failed, in each process until a stop`, () => {
      const { machine, call, probe } = site(provider);
      call("start");
      probe();
      call(verb, { outcome: "timeout", reason: "" });

      for (const _ of [1, 2]) {
        machine.restart();
        assert.deepEqual([probe(), machine.records.mayRun("db")], [failure, true]);
      }

      call("stop");
      assert.deepEqual([probe(), machine.records.mayRun("db")], [OCF.notRunning, false]);
    });
  }

  test(`${provider}: a failure that the service has survived is not reported again`, () => {
    for (const verb of ["stop", "promote", "migrateTo"]) {
      const { machine, call, probe } = site(provider);
      call("start");
      call(verb, { outcome: "timeout", reason: "" });
      call("monitor", undefined, 10_000);

      machine.restart();
      assert.equal(probe(), OCF.ok, verb);
    }
  });

  test(`${provider}: a confirmed start is probed, and so is an unfinished one after a cleanup`, () => {
    const { machine, call, probe } = site(provider);
    call("start");
    if (provider === "systole") probe();
    machine.restart();
    assert.equal(probe(), OCF.ok);

    call("promote", { outcome: "timeout", reason: "" });
    machine.restart();
    assert.deepEqual([probe(), probe()], [OCF.failedPromoted, OCF.ok]);
  });
}

test("after a crash, a managed service that has ended counts as failed, and keeps its record for the stop", () => {
  const unmanaged = placementMeta({ isExcluded: false, isUnmanaged: true, virtualIps: [] });
  const cases = [
    [{ [CRASH_PROBE]: "true" }, OCF.genericError],
    [{ [CRASH_PROBE]: "true", [FENCED_PROBE]: "true" }, OCF.notRunning],
    [{ [CRASH_PROBE]: "true", ...unmanaged }, OCF.notRunning],
    [{}, OCF.notRunning],
  ] as const;

  for (const [meta, rc] of cases) {
    const { machine, call } = site("lab");
    call("start");
    machine.restart();
    const outcome = call("monitor", { outcome: "exit", code: OCF.notRunning, reason: "" }, 0, meta);
    assert.deepEqual([exitStatusOf(outcome, false).rc, machine.records.mayRun("db")], [rc, rc !== OCF.notRunning]);
  }
});

test("a plugin's start is unfinished until it has been read back", () => {
  const { machine, call, probe } = site("systole");
  call("start");
  machine.restart();
  assert.equal(probe(), OCF.genericError);
});

test("the probe of a recorded service tells an agent's error from its verdict", () => {
  const { call, probe } = site("systole");
  call("start");
  probe();

  const outcomes = [
    { outcome: "error", code: "generic", reason: "503" },
    { outcome: "state", state: "failed" },
  ] as const;
  assert.deepEqual(
    outcomes.map((outcome) => call("monitor", outcome).doubt),
    ["unreadable", undefined],
  );
});
