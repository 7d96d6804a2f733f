// Tests when a start record is kept and when it is forgotten, alike for plugins and scripts.
//
// Calls go through a real dispatcher to the agents of a `Machine` (machine.ts). The provider "systole" is a plugin, and
// "lab" a script. The exit codes are 0 for running, 1 for failed, 7 for stopped and 190 for degraded.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type AgentCall, REQUESTED_RELOAD } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { Machine } from "./machine.ts";

for (const provider of ["systole", "lab"]) {
  /** A machine on which `db` was started with port 1. The helpers take the port that is configured by then. */
  function started() {
    const machine = new Machine();
    const resource = { id: "db", class: "ocf", provider, type: "db" };
    const call = (verb: AgentCall["verb"], port = "1", more: Partial<AgentCall> = {}) =>
      machine.call({ id: 1, resource, verb, parameters: { port }, meta: {}, timeoutMs: 1, intervalMs: 0, ...more });
    const rc = (...args: Parameters<typeof call>) => exitStatusOf(call(...args), false).rc;
    /** Stops the service as the executor does, which reads a plugin's stop back. */
    const stops = (port = "1") => rc("stop", port) === 0 && (provider === "lab" || rc("monitor", port) === 7);
    assert.equal(rc("start"), 0);
    return { machine, call, rc, stops, mayRun: () => machine.records.mayRun("db") };
  }

  describe(`a resource of the provider ${provider}`, () => {
    it("is monitored and stopped as it was started, also by the node's next process", () => {
      const { machine, call, rc, stops, mayRun } = started();
      machine.restart();
      assert.equal(rc("monitor", "2", { intervalMs: 1000 }), 0);
      assert.deepEqual(call("monitor", "2").outdated?.parameters, { port: "1" });
      assert.deepEqual([stops("2"), [...machine.services], mayRun()], [true, [], false]);
    });

    it("keeps its parameters in a requested reload, whose failure is reported until one succeeds", () => {
      const { machine, call } = started();
      const reload = (rc: number) => {
        const outcome = { outcome: "exit", code: rc, reason: "bad file" } as const;
        machine.override = ({ verb }) => (verb === "reload" && rc !== 0 ? { outcome } : undefined);
        const result = call("reload", "2", { meta: { [REQUESTED_RELOAD]: "true" } });
        call("monitor", "1", { intervalMs: 1000 });
        return [result.outcome === "error" ? result.code : result.outcome, machine.report !== undefined];
      };
      assert.deepEqual([3, 1, 0].map(reload), [
        ["unimplemented", false],
        ["generic", true],
        ["done", false],
      ]);
      assert.deepEqual(new Set(machine.invoked.map(({ parameters }) => parameters["port"])), new Set(["1"]));

      machine.services.clear();
      assert.deepEqual(reload(0), ["generic", false], "it does not run afterwards");
    });

    it("has a report while an exit code says that it is degraded", () => {
      const { machine, call } = started();
      const reports = [190, 191, 0].map((code) => {
        machine.override = () => ({ outcome: { outcome: "exit", code, reason: "slow" } });
        call("monitor", "1", { intervalMs: 1000 });
        return machine.report?.degraded;
      });
      assert.deepEqual(reports, ["slow", "slow", undefined]);
    });

    it("fails in a probe that cannot run, instead of counting as stopped, until the machine has rebooted", () => {
      for (const [outcome, refusal] of [
        [{ outcome: "error", code: "not-installed", reason: "" }, 5],
        [{ outcome: "exit", code: 2, reason: "" }, 2],
      ] as const) {
        const { machine, rc } = started();
        machine.override = () => ({ outcome });
        assert.equal(rc("monitor"), 1);
        machine.reboot();
        assert.equal(rc("monitor"), refusal);
      }
    });

    it("runs on while its agent cannot be called, also after a monitor that was cancelled", () => {
      const { machine, rc, stops, mayRun } = started();
      machine.override = () => ({ outcome: { outcome: "unknown", reason: "" } });
      rc("monitor");
      machine.override = () => ({ outcome: { outcome: "error", code: "privileges", reason: "" }, obstacle: "agent" });
      assert.deepEqual([rc("monitor"), stops(), rc("monitor"), mayRun()], [190, false, 190, true]);
    });

    it("keeps its record when the earlier parameters fail and the new ones find nothing", () => {
      const { machine, rc, mayRun } = started();
      const outcome = { outcome: "exit", code: 1, reason: "" } as const;
      machine.override = ({ parameters }) => (parameters["port"] === "1" ? { outcome } : undefined);
      assert.deepEqual([rc("monitor", "2"), mayRun()], [1, true]);
    });

    it("keeps its record while it is still starting", () => {
      const { machine, rc, mayRun } = started();
      machine.services.clear();
      assert.deepEqual([rc("monitor", "1", { isPartOfStart: true }), mayRun()], [7, true]);
      assert.deepEqual([rc("monitor"), mayRun()], [7, false]);
    });

    it("is not started with other parameters while it may run with the earlier ones", () => {
      const { machine, rc } = started();
      assert.deepEqual([rc("start", "2"), [...machine.services]], [1, ["db:1"]]);
      machine.services.clear();
      assert.deepEqual([rc("start", "2"), [...machine.services]], [0, ["db:2"]]);
    });

    it("keeps running when it is released, and is no longer reported", () => {
      const { machine, call } = started();
      assert.deepEqual(machine.records.resources(), [{ id: "db", class: "ocf", provider, type: "db" }]);
      call("release");
      machine.restart();
      assert.deepEqual([machine.records.resources(), [...machine.services]], [[], ["db:1"]]);
    });
  });
}

it("a plugin's reload replaces the record, unless a changed parameter needs a restart by now", () => {
  for (const [restart, outcome, port] of [
    [[], "done", "2"],
    [["port"], "error", "1"],
  ] as const) {
    const machine = new Machine();
    const resource = { id: "db", class: "ocf", provider: "systole", type: "db" };
    const call = { id: 1, resource, meta: {}, timeoutMs: 1, intervalMs: 0 };
    machine.call({ ...call, verb: "start", parameters: { port: "1" } });

    machine.override = () => ({ outcome: { outcome: "done", notes: { restart } } });
    assert.equal(machine.call({ ...call, verb: "reload", parameters: { port: "2" } }).outcome, outcome);
    assert.deepEqual(machine.records.of("db")?.parameters, { port });
  }
});
