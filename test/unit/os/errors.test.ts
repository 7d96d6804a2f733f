// Tests the table of error codes, and the exit codes of refusals.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EXIT, isErrorCode, orThrow, SystoleError } from "../../../runtime/os/errors.ts";

function codesIn(directory: string, pattern: RegExp): string[] {
  const root = join(import.meta.dirname, "../../../runtime", directory);
  return readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts"))
    .flatMap((file) => [...readFileSync(join(root, file), "utf8").matchAll(pattern)].map(([, code = ""]) => code));
}

test("the table has the codes of the layers that cannot import it", () => {
  const codes = [
    ...codesIn("model/edits", /\bcode: "([a-z-]+)"/g),
    ...["kernel", "services", "api"].flatMap((layer) => codesIn(layer, /outcome: "refused",\s+code: "([a-z-]+)"/g)),
  ];
  assert.ok(codes.length > 30);
  assert.deepEqual(
    codes.filter((code) => !isErrorCode(code)),
    [],
  );
});

test("a relayed code that the table lacks is kept", () => {
  const { code, originalCode, exitCode } = new SystoleError({ relayed: "from-the-future" }, "Refused.");
  assert.deepEqual([code, originalCode, exitCode], ["refused", "from-the-future", EXIT.failed]);
});

test("a refusal of the model fails with exit code 1, whatever its code's default is", () => {
  assert.throws(() => orThrow({ refused: "No.", code: "invalid-option" }), { code: "invalid-option", exitCode: 1 });
  assert.throws(() => orThrow({ refused: "No." }), { code: "not-found" });
});
