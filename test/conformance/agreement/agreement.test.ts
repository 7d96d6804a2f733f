// Tests that the conformance kit, which runs in Node.js, gives a plugin the same globals and built-ins as the sandbox.
// The plugin survey.mjs lists what it finds, and runs in both. Each stage of CI repeats this with its version of Node.js.

import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { withSandboxGlobals } from "../../../runtime/plugin-host/kit/sandbox-scope.ts";
import { bundlePackage } from "../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../runtime/plugin-host/package/source.ts";
import { LANGUAGE } from "../../../runtime/plugin-host/sandbox/guest/lockdown.ts";
import { loadOnce } from "../../../runtime/plugin-host/sandbox/load-once.ts";

/** What docs/reference/conformance-kit.md says that the kit lacks, on any Node.js and on Node.js 20. */
const LACKING =
  "Float16Array" in globalThis ? /Temporal/ : /Temporal|Float16|URLPattern|DurationFormat|^JSON\.(isR|r)awJSON$/;

const directory = mkdtempSync(join(tmpdir(), "systole-survey-"));
after(() => rmSync(directory, { recursive: true, force: true }));
copyFileSync(join(import.meta.dirname, "survey.mjs"), join(directory, "survey.mjs"));
writeFileSync(join(directory, "candidates.json"), JSON.stringify({ language: [...LANGUAGE] }));

const { bytes } = await bundlePackage(await openPackage(join(directory, "survey.mjs"), "/"));
const source = Buffer.from(bytes).toString();
writeFileSync(join(directory, "in-kit.mjs"), await withSandboxGlobals(source, directory));

const originalToString = Function.prototype.toString;
const sandbox = await loadOnce({ name: "survey", source, kind: "survey", log: () => undefined });
const kit: unknown = (await import(join(directory, "in-kit.mjs"))).default.spec;

function partOf(survey: unknown, name: string): string[] {
  const lines: string[] = Object(survey)[name];
  return lines.filter((line) => !LACKING.test(line));
}

// Each part of the survey, with the number of lines that it must at least have.
for (const [name, minimum] of Object.entries({ globals: 90, builtIns: 900, behaviour: 19 })) {
  test(`the kit and the sandbox agree on ${name}`, () => {
    const [inKit, inSandbox] = [partOf(kit, name), partOf(sandbox.spec, name)];
    const only = (lines: string[], others: string[]) => lines.filter((line) => !others.includes(line));
    assert.deepEqual({ kit: only(inKit, inSandbox), sandbox: only(inSandbox, inKit) }, { kit: [], sandbox: [] });
    assert.ok(inSandbox.length >= minimum, `the survey has only ${inSandbox.length} lines`);
  });
}

test("the kit's polyfills leave Function.prototype.toString alone", () => {
  assert.equal(Function.prototype.toString, originalToString);
});

test("the survey has run in Deno, and only its bad input has thrown", () => {
  const thrown = partOf(sandbox.spec, "behaviour").filter((line) => line.includes(": throws "));
  assert.deepEqual([sandbox.held, thrown.map((line) => line.split(":")[0])], ["sandboxed", ["try", "badHex"]]);
});
