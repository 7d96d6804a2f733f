// ctx corrects stop requests that would otherwise fail and get the node fenced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext } from "../../../../runtime/plugin-host/capabilities/context.ts";
import { createGrants } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { openLimits } from "../../../../runtime/plugin-host/capabilities/limits.ts";
import { readParameters, readUsableParameters } from "../../../../runtime/plugin-host/catalogue/parameters.ts";
import { Lifetime } from "../../../../runtime/plugin-host/lifetime.ts";
import type { Daemon, DaemonStop } from "../../../../sdk/mod.ts";
import { Signal, Type } from "../../../../sdk/mod.ts";

/** The stop options that the daemon gets when the call has this many milliseconds left. */
async function effectiveStop(
  options: DaemonStop,
  leftMs: number | undefined,
): Promise<{ told: DaemonStop; warnings: string[] }> {
  let received: DaemonStop = {};
  const warnings: string[] = [];
  const daemon: Daemon = {
    start: () => Promise.reject(new Error("not here")),
    adopt: async () => ({ leftBehind: [] }),
    signal: () => Promise.reject(new Error("not here")),
    async stop(given = {}) {
      received = given;
    },
  };
  const quiet = (): void => undefined;
  const permissions = { daemon: ["sleep"] };
  const context = createContext(
    {
      node: "n1",
      resource: "r",
      params: {},
      permissions,
      childEnvironment: {},
      redact: (text) => text,
      grants: createGrants("agents/x", "r", permissions, {}, quiet),
      log: { debug: quiet, info: quiet, warn: (text) => warnings.push(text), error: quiet },
      state: { get: () => undefined, set: quiet, remove: quiet },
      daemons: {
        of: () => daemon,
        has: () => true,
        stopAll: async () => undefined,
        expireOutput: async () => {},
        close: quiet,
      },
      limits: openLimits(quiet).of("agents/x", "r"),
      onAttribute: quiet,
      onPromotionScore: quiet,
    },
    { lifetime: new Lifetime(), endsMs: leftMs === undefined ? undefined : performance.now() + leftMs },
  );
  await context.daemon?.stop(options);
  return { told: received, warnings };
}

test("a signal has several spellings; an invalid one still stops the service", async () => {
  for (const signal of ["SIGINT", "int", "Sigint", " 2 "])
    assert.equal((await effectiveStop({ signal }, undefined)).told.signal, "SIGINT", signal);
  const { told: received, warnings } = await effectiveStop({ signal: "SIGNOTHING" }, undefined);
  assert.equal(received.signal, "SIGTERM");
  assert.match(warnings.join(), /SIGNOTHING is not a signal that stops a program; SIGTERM is sent instead/);
});

test("whatever its grace period, a service is killed before its stop times out", async () => {
  const hour = 3_600_000;
  const graceOf = async (graceMs: number | undefined, leftMs?: number): Promise<number> =>
    (await effectiveStop(graceMs === undefined ? {} : { graceMs }, leftMs)).told.graceMs ?? -1;
  const capped = await graceOf(hour, hour);
  assert.ok(capped <= 0.8 * hour && capped > 0.7 * hour, `${capped}`);
  assert.equal(await graceOf(1_000, hour), 1_000);
  assert.equal(await graceOf(undefined, hour), 5_000, "as without any wish");
  assert.equal(await graceOf(hour, 0), 0);
  assert.equal(await graceOf(hour), hour, "nobody knows how long the call has");
});

test("a signal parameter is accepted in every spelling, and an invalid one is refused before anything starts", () => {
  const schema = Type.Object({ stopSignal: Signal("Signal that asks it to end", { default: "SIGTERM" }) });
  const read = (stopSignal: string) => readParameters(schema, { stopSignal }, "web").values["stopSignal"];
  assert.deepEqual(["15", "TERM", "sigterm", "SIGHUP", "1"].map(read), [
    "SIGTERM",
    "SIGTERM",
    "SIGTERM",
    "SIGHUP",
    "SIGHUP",
  ]);
  assert.throws(() => read("99"), /parameter stopSignal must be one of SIGTERM, SIGINT/);
  assert.deepEqual(readUsableParameters(schema, { stopSignal: "99", other: "x" }).values, { stopSignal: "SIGTERM" });
});
