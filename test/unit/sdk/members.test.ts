// Tests that a node and the conformance test kit name the unknown members of a plugin's definition, such as typos, but
// not the helper functions that the definition uses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PLUGIN_KINDS } from "../../../runtime/model/plugin-kinds.ts";
import { API_VERSIONS } from "../../../runtime/plugin-host/catalogue/api-version.ts";
import { bundledFiles, bundledSummary } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkManifest } from "../../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../../runtime/plugin-host/catalogue/summary.ts";
import { unknownMembers } from "../../../sdk/members.ts";
import { defineArbiter, defineDaemon, Type } from "../../../sdk/mod.ts";
import { bindCalls } from "../../../sdk/standard/bind.ts";
import { conformResourceAgent } from "../../../sdk/testing/mod.ts";

const COMMON = { name: "shop", summary: "A shop", parameters: Type.Object({}) };
const nothing = async (): Promise<undefined> => undefined;
const daemon = (more: object) => defineDaemon({ ...COMMON, command: "shop", address: "127.0.0.1:80/tcp", ...more });
const manifestOf = (plugin: unknown) => checkManifest(summarize(plugin, PLUGIN_KINDS, API_VERSIONS), "It");

/** Each unknown member as its path, followed by the suggested replacement if there is one. */
function found(kind: string, spec: unknown): string[] {
  return unknownMembers(kind, spec).map((text) => text.match(/(?<=")[a-z][\w.]*(?=")|defineDaemon/g)?.join(" ") ?? "");
}

test("an unknown member of a daemon is named once, with a suggestion if one is near", () => {
  for (const [more, expected] of [
    [{ usr: "www" }, "usr user"],
    [{ uesr: "www" }, "uesr user"],
    [{ healthcheck: nothing }, "healthcheck health"],
    [{ cwd: "/" }, "cwd directory"],
    [{ timeout: {} }, "timeout timeouts"],
    [{ graceMs: 1 }, "graceMs shutdown.graceMs"],
    [{ health: { sned: "a", expect: "b" } }, "health.sned health.send"],
    [{ shutdown: { grace: 1 } }, "shutdown.grace shutdown.graceMs"],
    [{ colour: "blue" }, "colour"],
    [{ constructor: 1 }, "constructor"],
  ] as const)
    assert.deepEqual(found("resource-agent", daemon(more).spec), [expected]);
});

test("every kind and every nested object is checked", () => {
  for (const [kind, spec, expected] of [
    ["resource-agent", { command: "shop" }, "command defineDaemon"],
    ["resource-agent", { ...daemon({}).spec, user: "www" }, "user defineDaemon"],
    ["resource-agent", { promote: (api: { promote(): void }) => api.promote() }, "promote promotion.promote"],
    ["resource-agent", { promotion: { vetostop: nothing } }, "promotion.vetostop promotion.vetoStop"],
    ["resource-agent", { promotion: { notify: nothing } }, "promotion.notify notify"],
    ["resource-agent", { migration: { form: nothing } }, "migration.form migration.from"],
    ["resource-agent", { timeouts: { strat: "1s", watch: "1s" } }, "timeouts.strat timeouts.start"],
    ["resource-agent", { traits: { stateles: true } }, "traits.stateles traits.stateless"],
    ["resource-agent", { exclusive: { unles: {} } }, "exclusive.unles exclusive.unless"],
    ["resource-agent", { actions: { wipe: { warn: "!" } } }, "actions.wipe.warn actions.wipe.warning"],
    ["fence-device", { switchTime: "9s" }, "switchTime traits.switchTime"],
    ["alert", { permission: {} }, "permission permissions"],
    ["arbiter", { permissions: { nett: [] } }, "permissions.nett permissions.net"],
    ["transport", { provides: { view: true } }, "provides.view provides.views"],
  ] as const)
    assert.deepEqual(found(kind, spec), [expected]);
});

test("a helper that the definition uses is known, also in a bundle and in a plugin that spreads it", () => {
  const helpers = {
    startDelayMs: 5,
    probe: nothing,
    _unused: 1,
    absent: undefined,
    async start() {
      await this.probe();
      return this.startDelayMs;
    },
  };
  const base = daemon(helpers);
  const byName = { limit: 1, monitor: (): number => byName.limit };
  const destructured = {
    statusUrl: "/",
    monitor() {
      const { statusUrl } = this;
      return statusUrl;
    },
  };
  const wrapped = { spec: { probe: nothing, monitor: helpers.probe } };

  assert.equal(manifestOf(bindCalls(base)).warnings, undefined);
  for (const spec of [
    helpers,
    { promotion: { ...helpers, start: undefined, promote: helpers.start } },
    { ...base.spec, start: nothing },
    { ...wrapped.spec, monitor: () => wrapped.spec.monitor() },
    byName,
    destructured,
    Reflect.get(Object(bindCalls({ spec: helpers })), "spec"),
  ])
    assert.deepEqual(found("resource-agent", spec), []);

  assert.deepEqual(found("resource-agent", daemon({ ...helpers, usr: "www" }).spec), ["usr user"]);
  const readsParameter = { user: "www", start: (params: { user: string }) => params.user };
  assert.deepEqual(found("resource-agent", readsParameter), ["user defineDaemon"]);
});

test("a node only warns, and names the member when it refuses a plugin for a missing one", () => {
  assert.match(String(manifestOf(daemon({ usr: "www" })).warnings), /"usr"/);

  const arbiter = defineArbiter({ ...COMMON, read: nothing, replace: async () => "conflict" });
  const misspelled = { ...arbiter, spec: { ...arbiter.spec, read: undefined, raed: nothing } };
  assert.throws(() => manifestOf(misspelled), { code: "plugin-manifest", message: /"raed".*"read"/ });
  assert.throws(() => daemon({ command: undefined, comand: "shop" }), { message: /"comand".*"command"/ });
});

test("an unknown member fails the kit", async () => {
  const agent = defineDaemon({ ...COMMON, command: "shop", ...{ usr: "www" } });
  const { verdicts } = await conformResourceAgent(agent);
  assert.deepEqual(
    verdicts.filter(({ is }) => is === "broken").map(({ rule }) => rule),
    ["knows-its-members"],
  );
});

test("no bundled plugin has an unknown member", async () => {
  for (const file of PLUGIN_KINDS.flatMap((kind) => [...bundledFiles(kind).values()]))
    assert.deepEqual((await bundledSummary(file)).warnings, [], file);
});
