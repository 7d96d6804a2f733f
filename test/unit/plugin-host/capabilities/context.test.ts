// Tests how `ctx.daemon.stop` treats its signal and deadline, with a fake daemon that records what it gets. An invalid
// request is corrected, because a failed stop gets the node fenced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext } from "../../../../runtime/plugin-host/capabilities/context.ts";
import type { HostDaemon } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { createGrants } from "../../../../runtime/plugin-host/capabilities/grants.ts";
import { openLimits } from "../../../../runtime/plugin-host/capabilities/limits.ts";
import { readParameters, readUsableParameters } from "../../../../runtime/plugin-host/catalogue/parameters.ts";
import type { DaemonStop } from "../../../../sdk/mod.ts";
import { Signal, Type } from "../../../../sdk/mod.ts";

/** What the daemon's stop gets in a call with this deadline. */
async function effectiveStop(options: DaemonStop, endsMs: number | undefined) {
  let deadlineMs: number | undefined;
  let received: DaemonStop = {};
  const warnings: string[] = [];
  const daemon: HostDaemon = {
    start: () => Promise.reject(new Error("not here")),
    adopt: async () => ({ leftBehind: [] }),
    signal: () => Promise.reject(new Error("not here")),
    async stop(given = {}, call = undefined) {
      deadlineMs = call?.endsMs;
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
      secrets: [],
      grants: createGrants("agents/x", "r", permissions, {}, quiet),
      log: { debug: quiet, info: quiet, warn: (text) => warnings.push(text), error: quiet },
      state: { get: () => undefined, set: quiet, remove: quiet },
      daemons: {
        of: () => daemon,
      },
      limits: openLimits(quiet).of("agents/x", "r"),
      onAttribute: quiet,
      onPromotionScore: quiet,
    },
    { signal: new AbortController().signal, endsMs },
  );
  await context.daemon?.stop(options);
  return { received, warnings, deadlineMs };
}

test("a signal has several spellings; an invalid one still stops the service", async () => {
  for (const signal of ["SIGINT", "int", "Sigint", " 2 "])
    assert.equal((await effectiveStop({ signal }, undefined)).received.signal, "SIGINT", signal);
  const { received, warnings } = await effectiveStop({ signal: "SIGNOTHING" }, undefined);
  assert.equal(received.signal, "SIGTERM");
  assert.match(warnings.join(), /SIGNOTHING is not a signal that stops a program; SIGTERM is sent instead/);
});

test("the stop of a daemon knows the call's deadline, which bounds its grace period", async () => {
  assert.equal((await effectiveStop({}, 1_234)).deadlineMs, 1_234);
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
