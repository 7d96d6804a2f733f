// Tests that only a transport's manifest may have the permission `corosync`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineAlertSink, Type } from "systole/sdk";
import corosync from "../../../../plugins/comms/corosync/mod.ts";
import { PLUGIN_KINDS } from "../../../../runtime/model/plugin-kinds.ts";
import { API_VERSIONS } from "../../../../runtime/plugin-host/catalogue/api-version.ts";
import { checkManifest } from "../../../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../../../runtime/plugin-host/catalogue/summary.ts";

test("only a transport may request the corosync daemon", () => {
  const check = (plugin: unknown) => checkManifest(summarize(plugin, PLUGIN_KINDS, API_VERSIONS), "It");
  assert.deepEqual(check(corosync).permissions, { corosync: true });
  const sink = defineAlertSink({
    name: "other",
    summary: "Asks for too much",
    parameters: Type.Object({}),
    permissions: { corosync: true },
    deliver: async () => undefined,
  });
  assert.throws(() => check(sink), /permissions\.corosync is for transports only/);
});
