// Tests where an option without effect is reported: by a change, by `cib verify`, and not by every status.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withOptionWarnings } from "../../../runtime/client/change/ignored-options.ts";
import { verifyCib } from "../../../runtime/client/cib/verify.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { cibOf, FORMED } from "./machines.ts";

const NAME = "node-pending-timeout";
const PLAIN = cibOf({});
const INERT = cibOf({ properties: { [NAME]: "1min" } });

function warningsOf(before: Element, after: Element, isWholeFile: boolean): string {
  const draft = { ...plan([], ""), before, after, version: versionOf(before), warnings: [], secrets: [] };
  return withOptionWarnings(draft, isWholeFile).warnings.join();
}

test("A command warns of what it sets, and a whole file of all that it has", () => {
  assert.match(warningsOf(PLAIN, INERT, false), new RegExp(NAME));
  assert.equal(warningsOf(INERT, INERT, false), "");

  const dormant = cibOf({ properties: { ...FORMED, "shutdown-lock": "true" } });
  assert.match(warningsOf(dormant, dormant, true), /property set shutdown-lock true/);
});

test("cib verify warns of a harmless option, and the status does not", async () => {
  const found = (await verifyCib(INERT)).filter(({ text }) => text.includes(NAME));
  assert.deepEqual(
    found.map(({ severity }) => severity),
    ["warning"],
  );
  assert.deepEqual(clusterStatus(INERT).problems, clusterStatus(PLAIN).problems);
});
