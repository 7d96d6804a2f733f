// The validators that the build writes behave like those that the sources compile.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import * as source from "../../../runtime/client/responses/compiled.ts";
import { precompiledModule } from "../../../runtime/client/responses/precompile.ts";
import { SAMPLE_RESULTS } from "../../../runtime/launcher/sample-node.ts";

const resolveDir = join(import.meta.dirname, "../../../runtime/client/responses");
const { outputFiles } = await build({
  stdin: { contents: precompiledModule(), resolveDir },
  bundle: true,
  format: "esm",
  write: false,
});
const built: typeof source = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0]?.text ?? "")}`);

/** The value, with each of its parts replaced in turn, and with an unknown member in each object. */
function* variants(value: unknown): Generator<unknown> {
  yield* [value, null, -1, "", "😀".repeat(70_000)];
  if (Array.isArray(value)) for (const item of variants(value[0])) yield [item];
  else if (typeof value === "object" && value !== null) {
    yield { ...value, unknown: 1 };
    for (const [name, member] of Object.entries(value))
      for (const one of variants(member)) yield { ...value, [name]: one };
  }
}

test("the exports and the shapes are the same", () => {
  const summary = (module: typeof source) => ({
    ...module,
    COMPILERS: [...module.COMPILERS].map(([name, compile]) => [name, compile().shape()]),
  });
  assert.deepEqual(summary(built), summary(source));
});

for (const [method, result] of Object.entries(SAMPLE_RESULTS))
  test(`the same results of ${method} are accepted`, () => {
    const verdicts = (module: typeof source) => {
      const compiled = module.COMPILERS.get(method)?.();
      return [...variants(result)].map((value) => compiled?.check(value));
    };
    const expected = verdicts(source);
    assert.deepEqual(expected.slice(0, 2), [true, false]);
    assert.deepEqual(verdicts(built), expected);
  });
