// Tests that the conformance kit, which runs in Node.js, gives a plugin the same globals, built-ins and algorithms as
// the sandbox. The plugin survey.mjs lists what it finds, and runs in both. Each stage of CI repeats this with its
// version of Node.js.

import assert from "node:assert/strict";
import { getCiphers, getCurves, getHashes } from "node:crypto";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { withSandboxGlobals } from "../../../runtime/plugin-host/kit/sandbox-scope.ts";
import { bundlePackage } from "../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../runtime/plugin-host/package/source.ts";
import { LANGUAGE } from "../../../runtime/plugin-host/sandbox/guest/lockdown.ts";
import { loadOnce } from "../../../runtime/plugin-host/sandbox/load-once.ts";
import { IS_QUICK } from "../../runs.ts";

/** What docs/reference/conformance-kit.md says that the kit lacks on Node.js 20. */
const LACKING = "Float16Array" in globalThis ? /^$/ : /Float16|^JSON\.(isR|r)awJSON$/;

/** Algorithms whose keys take long to generate. A quick run leaves them out. */
const SLOW = IS_QUICK ? { types: [], algorithms: [] } : { types: ["dsa"], algorithms: ["SLH-DSA-SHA2-128f"] };

const CANDIDATES = {
  language: [...LANGUAGE],
  ciphers: getCiphers(),
  hashes: getHashes(),
  curves: getCurves(),
  keyTypes: ["rsa", "rsa-pss", "ed25519", "ed448", "x25519", "x448", "ml-dsa-44", "ml-kem-512", ...SLOW.types],
  digests: ["SHA-1", "SHA-256", "SHA-384", "SHA-512", "SHA3-256", "cSHAKE128", "MD5"],
  keyAlgorithms: [
    ...["AES-CBC", "AES-CTR", "AES-GCM", "AES-KW", "AES-OCB", "ChaCha20-Poly1305", "HMAC", "KMAC128"],
    ...["RSA-OAEP", "RSA-PSS", "RSASSA-PKCS1-v1_5", "Ed25519", "Ed448", "X25519", "X448", "ML-DSA-44", "ML-KEM-512"],
    ...SLOW.algorithms,
  ]
    .map((name) => [name])
    .concat(["ECDSA", "ECDH"].flatMap((name) => ["P-256", "P-384", "P-521"].map((curve) => [name, curve]))),
};

const directory = mkdtempSync(join(tmpdir(), "systole-survey-"));
after(() => rmSync(directory, { recursive: true, force: true }));
copyFileSync(join(import.meta.dirname, "survey.mjs"), join(directory, "survey.mjs"));
writeFileSync(join(directory, "candidates.json"), JSON.stringify(CANDIDATES));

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
for (const [name, minimum] of Object.entries({
  globals: 90,
  builtIns: 900,
  behaviour: 20,
  cryptoExports: 50,
  algorithms: 400,
})) {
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
  assert.deepEqual(
    [sandbox.held, thrown.map((line) => line.split(":")[0])],
    ["sandboxed", ["try", "badHex", "badPattern"]],
  );
});
