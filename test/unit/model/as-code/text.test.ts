// Any text in a CIB survives the export, and cannot inject code.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { fileText } from "../../../../runtime/model/as-code/text.ts";
import { runs } from "../../../runs.ts";
import { evaluate } from "./evaluate.ts";

const AWKWARD = [..."\"'\\`\r\n\t\u0085\u2028\u2029\u202e\ufeff\u007f é😀a$/*{}", "\r\n", "\\u", "throw 1;"];
const texts = fc.string({ unit: fc.constantFrom(...AWKWARD), maxLength: 6 });

test("values, names and the cluster name in the first line survive the export", () => {
  const property = fc.property(texts, texts, texts, (value, name, cluster) => {
    const properties = { [`x${name}`]: value };
    const text = fileText({ properties, resources: [], constraints: [], more: [] }, [`The cluster ${cluster}.`]);
    assert.doesNotMatch(
      text,
      /[\r\t\u0085\u2028\u2029\u202e\ufeff\u007f]/,
      "nothing that an editor would change or hide",
    );
    assert.match(text, /^\/\/.*\n\nimport /, "the comment ends with its line");
    assert.deepEqual(evaluate(text).properties, properties);
  });
  fc.assert(property, { seed: 13, numRuns: runs(1_000) });
});
