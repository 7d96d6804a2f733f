// The pure layers have no effects, and the bundled plugins have them only through `ctx`.

import assert from "node:assert/strict";
import { builtinModules } from "node:module";
import { test } from "node:test";
import { parseSync, Visitor } from "oxc-parser";
import { layer, type Source, sources, target } from "./sources.ts";

/** Pure packages that pure layers may use besides their own files. */
const PURE_PACKAGES: Readonly<Record<string, readonly string[]>> = {
  kernel: [],
  model: ["typebox"],
  services: ["typebox"],
};

function packageName(specifier: string): string {
  return specifier
    .split("/")
    .slice(0, specifier.startsWith("@") ? 2 : 1)
    .join("/");
}

test("kernel, model and services import nothing that does I/O", () => {
  const wrong: string[] = [];
  for (const source of sources) {
    const pure = PURE_PACKAGES[layer(source.path)];
    if (pure === undefined) continue;
    for (const { specifier } of source.imports) {
      if (target(source, specifier) !== undefined) continue;
      const builtin = specifier.startsWith("node:") || builtinModules.includes(specifier);
      if (builtin || !pure.includes(packageName(specifier))) wrong.push(`${source.path} imports ${specifier}`);
    }
  }
  assert.deepEqual(wrong, []);
});

const IMPURE = new Set([
  ...["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "clearTimeout", "fetch", "WebSocket"],
  ...["Promise", "Date", "performance", "process", "console", "globalThis", "crypto", "Buffer"],
]);

/** Names used as values (not as property names) that are forbidden in a pure file. */
function impureUses(source: Source): string[] {
  const found: string[] = [];
  const report = (what: string, start: number): void => {
    found.push(`${source.path}:${source.text.slice(0, start).split("\n").length} uses ${what}`);
  };
  const properties = new Set<number>();
  const visitor = new Visitor({
    MemberExpression(node) {
      if (!node.computed) properties.add(node.property.start);
      if (node.object.type === "Identifier" && node.object.name === "Math" && node.property.type === "Identifier") {
        if (node.property.name === "random") report("Math.random", node.start);
      }
    },
    Property(node) {
      if (!node.computed && !node.shorthand) properties.add(node.key.start);
    },
    TSPropertySignature(node) {
      if (!node.computed) properties.add(node.key.start);
    },
    Identifier(node) {
      if (IMPURE.has(node.name) && !properties.has(node.start)) report(node.name, node.start);
    },
    AwaitExpression(node) {
      report("await", node.start);
    },
    FunctionDeclaration(node) {
      if (node.async) report("async", node.start);
    },
    FunctionExpression(node) {
      if (node.async) report("async", node.start);
    },
    ArrowFunctionExpression(node) {
      if (node.async) report("async", node.start);
    },
  });
  visitor.visit(source.program);
  return found;
}

test("kernel, model and services use no clock, randomness or timers", () => {
  const pure = sources.filter((source) => PURE_PACKAGES[layer(source.path)] !== undefined);
  assert.ok(pure.length > 10);
  assert.deepEqual(pure.flatMap(impureUses), []);
});

test("the checks and the table of problems have no effects, and wait only for their modules", () => {
  const checks = sources.filter(({ path }) => /^runtime\/advice\/(checks\/|table|problem)/.test(path));
  assert.ok(checks.length > 10);

  const builtins = checks.flatMap(({ path, imports }) =>
    imports.flatMap(({ specifier }) => (specifier.startsWith("node:") ? `${path} imports ${specifier}` : [])),
  );
  const uses = checks.flatMap(impureUses).filter((use) => !/ uses (async|await|Promise)$/.test(use));
  assert.deepEqual([...builtins, ...uses], []);
});

test("the check for impure names detects them", () => {
  const text =
    "const a = Date.now(); const b = { Date: 1 }; b.Date; export async function f() { await Math.random(); }";
  const parsed = parseSync("probe.ts", text);
  const found = impureUses({ path: "probe.ts", text, program: parsed.program, imports: [] });
  assert.deepEqual(found.map((line) => line.replace("probe.ts:1 uses ", "")).sort(), [
    "Date",
    "Math.random",
    "async",
    "await",
  ]);
});

/** `node:zlib` does no I/O either, and Heartbeat's daemons compress their messages. */
const PLUGIN_BUILTINS = ["node:crypto", "node:buffer", "node:zlib"];
const EFFECTS = new Set([
  "fetch",
  "process",
  "WebSocket",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "console",
  "globalThis",
]);

// Templates go through the bundler, and may use the standard APIs. The release's plugins are built without it.
test("the bundled plugins do I/O only through ctx", () => {
  const wrong: string[] = [];
  for (const source of sources.filter(({ path }) => layer(path) === "plugins")) {
    for (const { specifier } of source.imports) {
      if (!specifier.startsWith(".") && !["systole/sdk", ...PLUGIN_BUILTINS].includes(specifier)) {
        wrong.push(`${source.path} imports ${specifier}`);
      }
    }
    const names = impureUses(source).filter((line) => EFFECTS.has(line.split(" uses ")[1] ?? ""));
    const bound = /\{[^}]*\b(fetch)\b[^}]*\}/.test(source.text) || /function fetch/.test(source.text);
    wrong.push(...names.filter((line) => !(bound && line.endsWith("fetch"))));
  }
  assert.deepEqual(wrong, []);
});
