// Tests monitors and stops after the secret of a service has gone missing, was mistyped, or was rotated.
//
// `OUTCOMES` lists what must happen. Each row is checked in all `SITUATIONS` that it applies to: with a plugin
// (provider "systole") and a script ("lab"), and with agents that fail, lie or hang when their login is refused.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OCF } from "../../../../runtime/model/cib/ocf-codes.ts";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import { exitStatusOf } from "../../../../runtime/services/executor/ocf.ts";
import { Machine } from "./machine.ts";

const PROVIDERS = ["systole", "lab"] as const;
/** What the agent does if its login is refused. One that lies reads "stopped", and reports success for any action. */
const MANNERS = ["fails", "lies", "hangs", "needs no login"] as const;
/** What happens to the secret. Only after "rotated" does the service accept the new value. */
const CHANGES = ["missing", "mistyped", "mistyped twice", "rotated"] as const;
/** A "sick" service runs, but its monitor fails. The stop of a "stuck" service fails too. */
const STATES = ["never started", "running", "dead", "sick", "stuck"] as const;
const CLUSTER = "secret:cluster:word";
const FILE = "secret:file:/word";

/** A machine with the service `db`, which checks the secrets in its parameters. They all begin as "first". */
class Site extends Machine {
  /** The value that the service accepts, by parameter. */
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

  /** Stops the service as the executor does, which reads a plugin's stop back. Returns true on success. */
  stops(): boolean {
    const outcome = this.perform("stop");
    if (outcome.outcome === "state") return true;
    if (outcome.doubt === "uncallable") return false;
    return this.#provider === "lab" ? exitStatusOf(outcome, false).rc === 0 : this.rc("monitor") === OCF.notRunning;
  }
}

/** "warns" is exit code 0 with a report that the service could not be started again. */
type MonitorResult = "ok" | "warns" | "degraded" | "stopped" | "failed";

interface Row {
  readonly state: (typeof STATES)[number];
  /** Whether the node still has the value with which the service was started. */
  readonly oldSecret: "kept" | "gone" | "any";
  /** The login with the present configuration. "omitted": the secret is missing, but the agent needs none. */
  readonly login: "works" | "omitted" | "refused" | "any";
  /** The result of a monitor. Where two are listed, it depends on the agent's manner and on any earlier monitor. */
  readonly monitor: readonly MonitorResult[];
  readonly stop: "works" | "fails";
}

const OUTCOMES: readonly Row[] = [
  { state: "running", oldSecret: "any", login: "works", monitor: ["ok"], stop: "works" },
  { state: "running", oldSecret: "any", login: "omitted", monitor: ["warns"], stop: "works" },
  { state: "running", oldSecret: "kept", login: "refused", monitor: ["warns"], stop: "works" },
  { state: "running", oldSecret: "gone", login: "refused", monitor: ["degraded"], stop: "fails" },

  { state: "dead", oldSecret: "kept", login: "any", monitor: ["stopped", "failed"], stop: "works" },
  // Without the old secret, "stopped" may come from a refused login, so it is not believed.
  { state: "dead", oldSecret: "gone", login: "any", monitor: ["degraded", "failed"], stop: "fails" },

  { state: "sick", oldSecret: "kept", login: "any", monitor: ["failed"], stop: "works" },
  { state: "sick", oldSecret: "gone", login: "works", monitor: ["degraded", "failed"], stop: "works" },
  { state: "sick", oldSecret: "gone", login: "omitted", monitor: ["degraded"], stop: "works" },
  { state: "sick", oldSecret: "gone", login: "refused", monitor: ["degraded", "failed"], stop: "fails" },

  { state: "stuck", oldSecret: "kept", login: "any", monitor: ["failed"], stop: "fails" },
  { state: "stuck", oldSecret: "gone", login: "any", monitor: ["degraded", "failed"], stop: "fails" },
];

/** The ways in which the old value is kept or lost. That of a secret in a file is only in the memory of the process. */
const OLD_SECRETS = [
  { oldSecret: "kept", reference: CLUSTER, restarts: false },
  { oldSecret: "kept", reference: CLUSTER, restarts: true },
  { oldSecret: "kept", reference: FILE, restarts: false },
  { oldSecret: "gone", reference: FILE, restarts: true },
] as const;

const LOGINS = {
  "needs login": { missing: "refused", mistyped: "refused", "mistyped twice": "refused", rotated: "works" },
  "needs no login": { missing: "omitted", mistyped: "works", "mistyped twice": "works", rotated: "works" },
} as const;

/** Every combination of agent, change and loss. `intervalMs` is that of a monitor before the stop, if there is one. */
const SITUATIONS = MANNERS.flatMap((manner) =>
  CHANGES.flatMap((change) => {
    const login = LOGINS[manner === "needs no login" ? manner : "needs login"][change];
    return PROVIDERS.flatMap((provider) =>
      OLD_SECRETS.flatMap((old) =>
        [undefined, 0, 1000].map((intervalMs) => ({ manner, change, login, provider, ...old, intervalMs })),
      ),
    );
  }),
);

type Situation = (typeof SITUATIONS)[number];

function applies({ oldSecret, login }: Row, situation: Situation): boolean {
  return ["any", situation.oldSecret].includes(oldSecret) && ["any", situation.login].includes(login);
}

/** Brings the service into the state, and then changes its secret. */
function siteAfterChange(state: Row["state"], { provider, manner, reference, change, restarts }: Situation): Site {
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
  return site;
}

function monitorResult(site: Site, intervalMs: number): MonitorResult {
  const rc = site.rc("monitor", intervalMs);
  if (rc === OCF.ok) return site.report?.degraded === undefined ? "ok" : "warns";
  if (rc === OCF.degraded) return "degraded";
  return rc === OCF.notRunning ? "stopped" : "failed";
}

/** Once the service is repaired and the first secret is back, a stop and a start must work. */
function assertRecovers(site: Site, { reference }: Situation, label: string): void {
  site.state = "running";
  site.secrets.set(reference, "first");
  site.accepted["password"] = "first";

  assert.deepEqual([site.stops(), site.services.size], [true, 0], label);
  assert.deepEqual([site.rc("start"), site.rc("monitor"), site.report], [0, 0, undefined], label);
}

for (const row of OUTCOMES) {
  const { state, oldSecret, login, monitor, stop } = row;

  test(`a ${state} service (old secret: ${oldSecret}, login: ${login}): the stop ${stop}`, () => {
    for (const situation of SITUATIONS.filter((one) => applies(row, one))) {
      const label = JSON.stringify(situation);
      const site = siteAfterChange(state, situation);

      if (situation.intervalMs !== undefined) {
        const result = monitorResult(site, situation.intervalMs);
        assert.ok(monitor.includes(result), `the monitor's result is "${result}" in ${label}`);
      }
      assert.equal(site.stops() ? "works" : "fails", stop, label);

      // Whatever still runs has not been reported as stopped, and keeps its record.
      if (site.services.size > 0) assert.deepEqual([stop, site.records.mayRun("db")], ["fails", true], label);
      assertRecovers(site, situation, label);
    }
  });
}

test("the table has exactly one row for each situation of a started service", () => {
  for (const state of STATES.filter((one) => one !== "never started")) {
    for (const situation of SITUATIONS) {
      const rows = OUTCOMES.filter((row) => row.state === state && applies(row, situation));
      assert.equal(rows.length, 1, `${state}: ${JSON.stringify(situation)}`);
    }
  }
});

test("a service that was never started does not read as running, and has no record after a stop", () => {
  for (const situation of SITUATIONS) {
    const label = JSON.stringify(situation);
    const site = siteAfterChange("never started", situation);

    if (situation.intervalMs !== undefined)
      assert.match(monitorResult(site, situation.intervalMs), /^(stopped|failed)$/, label);
    site.stops();

    // A probe that reads "failed" for lack of a login takes that for a service, and records it.
    if (situation.manner !== "fails") assert.equal(site.records.mayRun("db"), false, label);
    assertRecovers(site, situation, label);
  }
});

for (const provider of PROVIDERS) {
  test(`${provider}: a service is seen and stopped if one secret is rotated while another is mistyped`, () => {
    const site = new Site(provider, "lies", { password: CLUSTER, token: FILE });
    site.perform("start");
    site.secrets.set(CLUSTER, "frist").set(FILE, "second");
    site.accepted["token"] = "second";
    assert.deepEqual([site.rc("monitor"), site.stops(), site.services.size], [0, true, 0]);
  });

  test(`${provider}: after a failed start, the corrected secret lets the stop and the next start succeed`, () => {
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
