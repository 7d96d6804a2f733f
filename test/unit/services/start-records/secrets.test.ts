// Enumerates what can happen to the secret of a service, against agents that fail, lie or hang without a login.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OCF } from "../../../../runtime/model/cib/ocf-codes.ts";
import { isUncallable } from "../../../../runtime/model/history/stop-rules.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { Machine } from "./machine.ts";

const PROVIDERS = ["systole", "lab"] as const;
const MANNERS = ["fails", "lies", "hangs", "needs no login"] as const;
const CHANGES = ["missing", "mistyped", "mistyped twice", "rotated"] as const;
/** `sick`: it runs, and its monitor fails. `stuck`: its stop fails too. */
const STATES = ["never started", "running", "dead", "sick", "stuck"] as const;
const CLUSTER = "secret:cluster:word";
const FILE = "secret:file:/word";

class Site extends Machine {
  /** By parameter. */
  readonly accepted: Record<string, string> = {};
  state: (typeof STATES)[number] = "running";
  readonly #provider: string;
  readonly #references: Record<string, string>;

  constructor(provider: string, manner: (typeof MANNERS)[number], references: Record<string, string>) {
    super();
    this.#provider = provider;
    this.#references = references;
    for (const [name, reference] of Object.entries(references)) {
      this.secrets.set(reference, "first");
      this.accepted[name] = "first";
    }

    this.override = ({ verb, parameters }) => {
      const isRefused = Object.entries(this.accepted).some(([name, value]) => parameters[name] !== value);
      if (isRefused && manner === "hangs") return { outcome: { outcome: "timeout", reason: "" } };
      if (isRefused && manner !== "needs no login") return { outcome: this.answer(verb, manner === "fails") };

      const fails = this.state === "stuck" || (this.state === "sick" && verb === "monitor");
      return fails && this.services.size > 0 ? { outcome: this.answer(verb, true) } : undefined;
    };
  }

  /** A failure, or the answer of an agent that sees no service. */
  answer(verb: AgentCall["verb"], fails: boolean): AgentOutcome {
    if (this.#provider === "lab") return { outcome: "exit", code: fails ? 1 : verb === "monitor" ? 7 : 0, reason: "" };
    if (verb === "monitor") return { outcome: "state", state: fails ? "failed" : "stopped" };
    return fails ? { outcome: "error", code: "generic", reason: "" } : { outcome: "done" };
  }

  perform(verb: AgentCall["verb"], intervalMs = 0): AgentOutcome {
    const resource = { id: "db", class: "ocf", provider: this.#provider, type: "db" };
    return this.call({ id: 1, resource, verb, parameters: this.#references, meta: {}, timeoutMs: 1, intervalMs });
  }

  rc(verb: AgentCall["verb"], intervalMs = 0): number {
    return exitStatusOf(this.perform(verb, intervalMs), false).rc;
  }

  starts(): void {
    this.perform("start");
    if (this.#provider !== "lab") this.perform("monitor");
  }

  /** As the executor does it, which reads a plugin's stop back. */
  stops(): boolean {
    const outcome = this.perform("stop");
    if (outcome.outcome === "state") return true;
    if (isUncallable(outcome.reason)) return false;
    return this.#provider === "lab" ? exitStatusOf(outcome, false).rc === 0 : this.rc("monitor") === OCF.notRunning;
  }
}

function* situations() {
  for (const provider of PROVIDERS)
    for (const reference of [CLUSTER, FILE])
      for (const state of STATES)
        for (const restarts of [false, true])
          for (const intervalMs of [undefined, 0, 1000]) yield { provider, reference, state, restarts, intervalMs };
}

for (const manner of MANNERS) {
  for (const change of CHANGES) {
    test(`a secret is ${change}, and the agent ${manner}`, () => {
      for (const situation of situations()) {
        const { provider, reference, state, restarts, intervalMs } = situation;
        const label = JSON.stringify(situation);
        const site = new Site(provider, manner, { password: reference });
        if (state !== "never started") site.starts();
        if (state === "dead") site.services.clear();
        site.state = state;

        if (change === "mistyped twice") {
          site.secrets.set(reference, "frist");
          site.perform("monitor", 1000);
        }
        if (change === "missing") site.secrets.delete(reference);
        else site.secrets.set(reference, "second");
        if (change === "rotated") site.accepted["password"] = "second";
        if (restarts) site.restart();

        const logsIn = change === "rotated" || manner === "needs no login";
        const hasPin = reference === CLUSTER || !restarts;
        const rc = intervalMs === undefined ? undefined : site.rc("monitor", intervalMs);
        if (site.services.size > 0) assert.notEqual(rc, OCF.notRunning, label);
        if (rc !== undefined && state === "running") {
          assert.equal(rc, hasPin || logsIn ? OCF.ok : OCF.degraded, label);
          if (rc === OCF.ok) assert.equal(site.report?.degraded !== undefined, !logsIn || change === "missing", label);
        } else if (hasPin) assert.ok(rc !== OCF.ok && rc !== OCF.degraded, label);

        const isStopped = site.stops();
        if (state === "never started") assert.ok(!site.records.mayRun("db") || manner === "fails", label);
        else assert.equal(isStopped, state !== "stuck" && (hasPin || (logsIn && state !== "dead")), label);
        if (site.services.size > 0) assert.deepEqual([isStopped, site.records.mayRun("db")], [false, true], label);

        site.state = "running";
        site.secrets.set(reference, "first");
        site.accepted["password"] = "first";
        assert.deepEqual([site.stops(), site.services.size], [true, 0], label);
        assert.deepEqual([site.rc("start"), site.rc("monitor"), site.report], [0, 0, undefined], label);
      }
    });
  }
}

for (const provider of PROVIDERS) {
  test(`${provider}: one secret is rotated while another is mistyped`, () => {
    const site = new Site(provider, "lies", { password: CLUSTER, token: FILE });
    site.perform("start");
    site.secrets.set(CLUSTER, "frist").set(FILE, "second");
    site.accepted["token"] = "second";
    assert.deepEqual([site.rc("monitor"), site.stops(), site.services.size], [0, true, 0]);
  });

  test(`${provider}: the secret of a failed start is corrected`, () => {
    for (const restarts of [false, true]) {
      const site = new Site(provider, "fails", { password: FILE });
      site.secrets.set(FILE, "frist");
      assert.deepEqual([site.rc("start"), site.stops()], [1, false]);

      if (restarts) site.restart();
      site.secrets.set(FILE, "first");
      assert.deepEqual([site.stops(), site.rc("start")], [true, 0]);
    }
  });

  test(`${provider}: a reload does not move the pin`, () => {
    const site = new Site(provider, "lies", { password: CLUSTER });
    site.perform("start");
    site.secrets.set(CLUSTER, "frist");
    assert.deepEqual([site.rc("reload"), site.stops(), site.services.size], [0, true, 0]);
  });

  test(`${provider}: a stop that does nothing without a login fails, although the monitor needs none`, () => {
    for (const change of ["missing", "mistyped"]) {
      const site = new Site(provider, "needs no login", { password: FILE });
      site.starts();
      if (change === "missing") site.secrets.clear();
      else site.secrets.set(FILE, "frist");
      site.restart();

      site.override = ({ verb }) => (verb === "stop" ? { outcome: site.answer(verb, false) } : undefined);
      assert.deepEqual([site.rc("monitor"), site.stops(), site.records.mayRun("db")], [0, false, true]);
    }
  });
}
