// Runs the plugins in planted/, which have one typical bug each, through the conformance kits. Each file exports the
// rule that it `breaks`. The kit must report only that rule, with a location in the plugin's file.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import {
  type ConformanceReport,
  conformAlertSink,
  conformArbiter,
  conformFenceDevice,
  conformResourceAgent,
  conformTransport,
  findingsIn,
} from "systole/sdk/testing";

interface BuggyPlugin<Plugin, Setup> {
  readonly default: Plugin;
  readonly breaks: string;
  /** The rules that it violates besides the planted mistake. */
  readonly alsoBreaks?: readonly string[];
  readonly setup: Setup;
}

const DIRECTORY = fileURLToPath(new URL("planted", import.meta.url));

async function load<Plugin, Setup>(file: string): Promise<BuggyPlugin<Plugin, Setup>> {
  return await import(pathToFileURL(file).href);
}

/** Asserts that only these rules are violated, and that the location of the first is in the file. */
function expectFinding(report: ConformanceReport, rules: readonly string[], file: string): void {
  const findings = findingsIn(report);
  assert.deepEqual(
    findings.map(({ rule }) => rule),
    rules,
    findings.map(({ seen, at }) => `${seen} (${at})`).join("\n"),
  );
  assert.equal(findings[0]?.at?.replace(/:\d+:\d+$/, ""), relative(process.cwd(), file));
}

/** One test for each plugin in a directory. */
function tryAll<Plugin, Setup>(
  directory: string,
  what: string,
  conform: (plugin: Plugin, setup: Setup) => Promise<ConformanceReport>,
): void {
  for (const name of readdirSync(join(DIRECTORY, directory))) {
    test(`${what} that ${name.replace(/\..*/, "").replaceAll("-", " ")}`, async () => {
      const file = join(DIRECTORY, directory, name);
      const { default: plugin, breaks, alsoBreaks = [], setup } = await load<Plugin, Setup>(file);
      expectFinding(await conform(plugin, setup), [breaks, ...alsoBreaks], file);
    });
  }
}

tryAll("agents", "an agent", conformResourceAgent);
tryAll("devices", "a fence device", conformFenceDevice);
tryAll("alerts", "an alert sink", conformAlertSink);
tryAll("arbiters", "an arbiter", conformArbiter);
tryAll("transports", "a transport", conformTransport);
