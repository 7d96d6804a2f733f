// docs/conformance.md lists the rules of the kit. --rewrite regenerates the lists.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Rule } from "systole/sdk/testing";
import {
  AGENT_RULES,
  ARBITER_RULES,
  CALL_RULES,
  DEFINITION_RULES,
  DEVICE_RULES,
  SINK_RULES,
  TRANSPORT_RULES,
} from "../../sdk/testing/conformance/rules.ts";
import { ROOT, readPage } from "./pages.ts";

const LISTS = /^### Every plugin\n.*?(?=^### What the kit cannot see)/ms;

function list(title: string, rules: Readonly<Record<string, Rule>>, without: object = DEFINITION_RULES): string {
  const rows = Object.entries(rules)
    .filter(([id]) => !(id in without))
    .map(([id, { law }]) => `| \`${id}\` | ${law} |`);
  return `### ${title}\n\n| rule | what must hold |\n|---|---|\n${rows.join("\n")}\n\n`;
}

test("the page has every rule", () => {
  const { path, text } = readPage("docs/conformance.md");
  const lists = [
    list("Every plugin", { ...DEFINITION_RULES, ...CALL_RULES }, {}),
    list("Resource agents", AGENT_RULES),
    list("Fence devices", DEVICE_RULES),
    list("Alerts", SINK_RULES),
    list("Arbiters", ARBITER_RULES),
    list("Transports", TRANSPORT_RULES),
  ].join("");
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1")
    writeFileSync(
      join(ROOT, path),
      text.replace(LISTS, () => lists),
    );
  else assert.equal(LISTS.exec(text)?.[0], lists);
});
