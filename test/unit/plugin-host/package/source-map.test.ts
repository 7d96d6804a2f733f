// Tests the source map of a bundle: its format, checked with Node's own reader, and what it leaves out. SOURCES has one
// file each of the plugin, a library and Systole.

import assert from "node:assert/strict";
import { SourceMap } from "node:module";
import { test } from "node:test";
import fc from "fast-check";
import { MAX_BUNDLE_BYTES } from "../../../../runtime/plugin-host/package/limits.ts";
import {
  decodeMappings,
  encodeMappings,
  type Mapping,
  parseMap,
  splitMap,
} from "../../../../runtime/plugin-host/package/mappings.ts";
import { withSourceMap } from "../../../../runtime/plugin-host/package/source-map.ts";
import { Stacks } from "../../../../runtime/plugin-host/sandbox/guest/stack.ts";

const SETTINGS = { seed: 30, numRuns: 200 };
const SOURCES = ["agent.ts", "node_modules/parser/index.js", "systole:standard/fetch.ts"];

const mappingLists = fc
  .uniqueArray(
    fc.record({
      line: fc.nat(5),
      column: fc.nat(4_000_000),
      source: fc.nat(2),
      sourceLine: fc.nat(100_000),
      sourceColumn: fc.nat(1_000),
    }),
    { selector: ({ line, column }) => `${line}:${column}` },
  )
  .map((list) => list.map((one) => ({ ...one })).sort((a, b) => a.line - b.line || a.column - b.column));

function mapOf(mappings: readonly Mapping[], sourcesContent: readonly string[]) {
  const payload = { version: 3, file: "", sourceRoot: "", names: [], sources: SOURCES };
  return { ...payload, sourcesContent: [...sourcesContent], mappings: encodeMappings(mappings) };
}

test("mappings are written as Node reads them, and read back", () => {
  const property = fc.property(mappingLists, (mappings) => {
    const map = mapOf(mappings, []);
    assert.deepEqual([...decodeMappings(map.mappings)], mappings);
    const judge = new SourceMap(map);
    for (const { line, column, source, sourceLine, sourceColumn } of mappings) {
      const entry = judge.findEntry(line, column);
      assert.ok("originalSource" in entry);
      const found = [entry.originalSource, entry.originalLine, entry.originalColumn];
      assert.deepEqual(found, [SOURCES[source], sourceLine, sourceColumn]);
    }
  });
  fc.assert(property, SETTINGS);
});

test("a damaged map costs only the positions", () => {
  const maps = fc.record({ sources: fc.array(fc.jsonValue()), sourcesContent: fc.jsonValue(), mappings: fc.string() });
  const texts = fc.oneof(
    fc.string(),
    fc.json(),
    maps.map((map) => JSON.stringify(map)),
  );
  const property = fc.property(texts, (json) => {
    for (const position of new Stacks("bundle", Buffer.from(json)).positions(`Error\n    at bundle:1:9`))
      position.frame();
  });
  fc.assert(property, SETTINGS);
});

const MAPPINGS = [0, 1, 1, 2, 2].map((source, at) => ({
  line: 0,
  column: at,
  source,
  sourceLine: 4,
  sourceColumn: at,
}));

function carried(code: string, ownText: string) {
  const bundle = withSourceMap(code, JSON.stringify(mapOf(MAPPINGS, [ownText, "library", "sdk"])), "/somewhere");
  assert.ok(Buffer.byteLength(bundle) <= MAX_BUNDLE_BYTES);
  return parseMap(splitMap(bundle).map?.toString() ?? "");
}

test("a bundle carries the text of its own files only, whatever their line endings", () => {
  const map = carried("export default 1;\n", "own\r\ntext");
  assert.deepEqual(map?.sourcesContent, ["own\ntext", null, null]);
  assert.equal([...decodeMappings(map?.mappings ?? "")].length, 3);
});

test("a map never makes a bundle too large", () => {
  assert.deepEqual(carried(";".repeat(MAX_BUNDLE_BYTES - 1_000), "x".repeat(1_000))?.sourcesContent, [null, null]);
  assert.equal(carried(";".repeat(MAX_BUNDLE_BYTES), ""), undefined);
});
