// Tests where an option without effect is reported: by a change, by `cib verify`, and not by every status.

import assert from "node:assert/strict";
import { test } from "node:test";
import { commandWarnings, fileWarnings } from "../../../runtime/client/change/configuration-warnings.ts";
import { verifyCib } from "../../../runtime/client/cib/verify.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { INERT_OPERATION_META, INERT_PROPERTIES, inertPart } from "../../../runtime/model/validate/inert-options.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { cibOf, FORMED } from "./machines.ts";

const NAME = "node-pending-timeout";
const PLAIN = cibOf({});
const INERT = cibOf({ properties: { [NAME]: "1min" } });

async function warningsOf(before: Element, after: Element, isWholeFile: boolean): Promise<string> {
  const change = { before, after };
  return (await (isWholeFile ? fileWarnings(change, ({ text }) => text) : commandWarnings(change, "options")))
    .map(({ message }) => message)
    .join();
}

test("A command warns of what it sets, and a whole file of all that it has", async () => {
  assert.match(await warningsOf(PLAIN, INERT, false), new RegExp(NAME));
  assert.equal(await warningsOf(INERT, INERT, false), "");

  const dormant = cibOf({ properties: { ...FORMED, "shutdown-lock": "true" } });
  assert.match(await warningsOf(dormant, dormant, true), /property set shutdown-lock true/);
});

test("an option without effect needs no advice if it asks for nothing that Systole lacks", () => {
  for (const [options, name, value, isReported] of [
    [INERT_OPERATION_META, "record-pending", "true", false],
    [INERT_OPERATION_META, "record-pending", "Yes", false],
    [INERT_OPERATION_META, "record-pending", "false", true],
    [INERT_PROPERTIES, "transition-delay", "0s", false],
    [INERT_PROPERTIES, "transition-delay", "2s", true],
    [INERT_PROPERTIES, "node-action-limit", "0", false],
    [INERT_PROPERTIES, "node-action-limit", "4", true],
    [INERT_PROPERTIES, "remove-after-stop", "off", false],
    [INERT_PROPERTIES, "load-threshold", "80%", true],
    [INERT_PROPERTIES, "no-quorum-policy", "suicide", true],
  ] as const)
    assert.equal(inertPart(options, name, value) !== undefined, isReported, `${name}=${value}`);
});

test("cib verify warns of a harmless option, and the status does not", async () => {
  const found = (await verifyCib(INERT)).filter(({ text }) => text.includes(NAME));
  assert.deepEqual(
    found.map(({ severity }) => severity),
    ["warning"],
  );
  assert.deepEqual(statusWithProblems(INERT).problems, statusWithProblems(PLAIN).problems);
});
