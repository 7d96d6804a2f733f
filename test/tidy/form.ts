// The form of source files: sizes, comments, members and exports.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Span, Visitor } from "oxc-parser";
import { layer, sources, target, tests } from "./sources.ts";

const MAX_FUNCTION_LINES = 70;
const MAX_FILE_LINES = 500;
/** Generated, with an entry for each parameter of each bundled plugin. */
const UNLIMITED_FILE = "runtime/config/known.ts";

/** Blank lines are free, so that no limit discourages them. */
const lineCount = (text: string): number => text.split("\n").filter((line) => line.trim() !== "").length;

test("functions and files stay within their line limits", () => {
  const long: string[] = [];
  for (const source of sources) {
    const lines = lineCount(source.text);
    if (lines > MAX_FILE_LINES && source.path !== UNLIMITED_FILE) long.push(`${source.path}: ${lines} lines`);
    const linesOf = ({ start, end }: Span): number => lineCount(source.text.slice(start, end));
    const literals: Span[] = [];
    new Visitor({ ObjectExpression: (node) => void literals.push(node) }).visit(source.program);
    const measure = (node: Span): void => {
      // A single table of members is easy to read, however long it is.
      const inside = literals.filter(({ start, end }) => start > node.start && end < node.end);
      const length = linesOf(node) - Math.max(0, ...inside.map((literal) => linesOf(literal) - 1));
      if (length > MAX_FUNCTION_LINES) {
        long.push(
          `${source.path}:${source.text.slice(0, node.start).split("\n").length}: a function of ${length} lines`,
        );
      }
    };
    new Visitor({ FunctionDeclaration: measure, FunctionExpression: measure, ArrowFunctionExpression: measure }).visit(
      source.program,
    );
  }
  assert.deepEqual(long, []);
});

test("no object literal is spread into another, which only evades the formatter", () => {
  const found: string[] = [];
  for (const source of sources) {
    new Visitor({
      SpreadElement({ argument, start }) {
        if (argument.type === "ObjectExpression")
          found.push(`${source.path}:${source.text.slice(0, start).split("\n").length}`);
      },
    }).visit(source.program);
  }
  assert.deepEqual(found, []);
});

test("private members use #, which is also enforced at run time", () => {
  const worded = sources.filter((source) => /^ +(private|protected) (?!constructor)/m.test(source.text));
  assert.deepEqual(
    worded.map((source) => source.path),
    [],
  );
});

test("every source file begins with a header comment", () => {
  const silent = sources.filter((source) => !/^(#!.*\n)?(\/\/|\/\*)/.test(source.text));
  assert.deepEqual(
    silent.map((source) => source.path),
    [],
  );
});

test("a fixed time limit has a comment with its reason", () => {
  const bare = /(?<!\*\/\n)^(?:export )?const (\w*(?:TIMEOUT|LIMIT|PATIENCE|GRACE)_MS) = \d/gm;
  const found = sources.flatMap(({ path, text }) => [...text.matchAll(bare)].map(([, name]) => `${path}: ${name}`));
  assert.deepEqual(found, []);
});

test("no export is reassigned: the launcher copies the exports of each chunk", () => {
  const wrong = sources.filter(({ text }) => /^export (let|var) /m.test(text)).map(({ path }) => path);
  assert.deepEqual(wrong, []);
});

test("every export is used", () => {
  // The launcher, the build and the kit's generated module load these by name.
  const imported = new Set([
    "runtime/cli/main.ts#finished",
    "runtime/pacemaker-tools/main.ts#finished",
    "runtime/plugin-host/catalogue/bundled.ts#writeSummary",
    "runtime/plugin-host/kit/scope/mod.ts#createScope",
  ]);
  for (const source of [...sources, ...tests]) {
    const names = /(?:import|export)\s+(?:type\s+)?\{([^}]*)\}\s*from\s*["']([^"']+)["']/g;
    for (const [, list = "", specifier = ""] of source.text.matchAll(names)) {
      for (const part of list.split(",")) {
        const name = part
          .replace(/^\s*type\s+/, "")
          .trim()
          .split(/\s+as\s+/)[0];
        if (name) imported.add(`${target(source, specifier)}#${name}`);
      }
    }
    for (const [, specifier = ""] of source.text.matchAll(/import\(\s*["']([^"']+)["']\s*\)/g))
      imported.add(`${target(source, specifier)}#*`);
    for (const [, specifier = ""] of source.text.matchAll(/(?:import|export) \* (?:as \w+ )?from ["']([^"']+)["']/g)) {
      imported.add(`${target(source, specifier)}#*`);
    }
  }
  const unused: string[] = [];
  for (const source of sources) {
    if (layer(source.path) === "sdk" || source.path.endsWith(".mjs")) continue;
    if (imported.has(`${source.path}#*`)) continue;
    for (const [, name = ""] of source.text.matchAll(/^export (?:async )?(?:function|const|class) (\w+)/gm)) {
      const usedHere = (source.text.match(new RegExp(`\\b${name}\\b`, "g"))?.length ?? 0) > 1;
      if (!usedHere && !imported.has(`${source.path}#${name}`)) unused.push(`${source.path}: ${name}`);
    }
  }
  assert.deepEqual(unused, []);
});
