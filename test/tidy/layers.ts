// The direction of imports: between layers, through entry points, and between the stages of the scheduler.

import assert from "node:assert/strict";
import { test } from "node:test";
import { byPath, layer, SCHEDULER, sources, target } from "./sources.ts";

/** The layers of the program, lowest first. Each may import those before it; the drawing is in runtime/README.md. */
const LAYERS = [
  "kernel",
  "model",
  "services",
  "formats",
  "os",
  "plugin-host",
  "protocol",
  "node",
  "advice",
  "client",
  "pacemaker-tools",
  "api",
  "standalone",
  "remote",
  "main",
  "web",
  "migration",
  "authoring",
  "cli",
];

/** Layers from `os` upward may also import the SDK. */
function layersUpTo(name: string): string[] {
  const lower = LAYERS.slice(0, LAYERS.indexOf(name) + 1);
  return lower.includes("os") ? ["sdk", ...lower] : lower;
}

const ALLOWED: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(LAYERS.map((name) => [name, layersUpTo(name)])),
  os: ["sdk", "kernel", "model", "os"],
  standalone: [...layersUpTo("node"), "standalone"],
  web: [...layersUpTo("client"), "web"],
  migration: [...layersUpTo("client"), "standalone", "migration"],
  authoring: [...layersUpTo("client"), "standalone", "authoring"],
  console: ["console"],
  sdk: ["sdk"],
  plugins: ["sdk", "plugins"],
  templates: ["sdk", "config", "testing", "templates"],
  // The types of the sandbox are derived from the tables of the plugin bundler.
  packaging: ["plugin-host", "packaging"],
  launcher: ["launcher"],
  config: ["config"],
  sim: ["kernel", "model", "services", "sim"],
  testing: ["config", "sdk", "plugins", "kernel", "model", "services", "sim", "testing"],
};

test("imports go only to lower layers", () => {
  const wrong: string[] = [];
  for (const source of sources) {
    for (const { specifier, typeOnly } of source.imports) {
      const to = target(source, specifier);
      if (to === undefined) continue;
      assert.ok(to.endsWith(".css") || byPath.has(to), `${source.path} imports ${specifier}, which does not exist`);
      const allowed = ALLOWED[layer(source.path)];
      assert.ok(allowed, `${source.path}: a folder without a law`);
      const typesOfSdk = typeOnly && layer(to) === "sdk" && layer(source.path) !== "kernel";
      // The page runs in a browser and holds no cluster logic: it takes only types from the rest.
      const typesForPage = typeOnly && layer(source.path) === "console";
      if (!allowed.includes(layer(to)) && !typesOfSdk && !typesForPage) wrong.push(`${source.path} imports ${to}`);
    }
  }
  assert.deepEqual(wrong, []);
});

/** Several, so that a command, the network thread and an exported agent each load only what they need. */
const PLUGIN_HOST_ENTRIES = [
  ...["mod", "contracts", "plugin-error", "release", "signatures", "audit", "cib-support", "manifests", "uses"],
  ...["describing", "bundling", "sandboxing", "transports", "in-process", "agent-operations", "installed-agents"],
].map((name) => `runtime/plugin-host/${name}.ts`);

test("other layers import the plugin host only through its entry points", () => {
  const wrong = sources
    .filter(({ path }) => layer(path) !== "plugin-host")
    .flatMap((source) => source.imports.map(({ specifier }) => [source.path, target(source, specifier) ?? ""] as const))
    .filter(([, to]) => layer(to) === "plugin-host" && !PLUGIN_HOST_ENTRIES.includes(to));
  assert.deepEqual(wrong, []);
});

/** mod.ts says why it is not the only one. */
const SCHEDULER_ENTRIES = ["mod.ts", "read.ts", "explain.ts"].map((name) => SCHEDULER + name);

test("the scheduler is imported only through its entry points", () => {
  const wrong = sources
    .filter(({ path }) => !path.startsWith(SCHEDULER))
    .flatMap((source) => source.imports.map(({ specifier }) => [source.path, target(source, specifier) ?? ""] as const))
    .filter(([, to]) => to.startsWith(SCHEDULER) && !SCHEDULER_ENTRIES.includes(to));
  assert.deepEqual(wrong, []);
});

/** The scheduler's directories and files, lowest first; those on one line do not import one another. */
const STAGES = [
  ["result.ts"],
  ["define", "by-primitive.ts"],
  ["observe"],
  ["compile"],
  ["place", "verify", "read.ts"],
  ["steps"],
  ["chores"],
  ["order"],
  ["graph"],
  ["explain"],
  ["decide"],
  ["schedule.ts"],
  ["mod.ts", "explain.ts"],
];

test("a stage of the scheduler imports only lower stages", () => {
  const partOf = (path: string) => path.slice(SCHEDULER.length).split("/")[0] ?? "";
  const heightOf = (part: string) => STAGES.findIndex((parts) => parts.includes(part));
  const wrong: string[] = [];
  for (const source of sources.filter(({ path }) => path.startsWith(SCHEDULER))) {
    const own = partOf(source.path);
    if (heightOf(own) < 0) wrong.push(`${source.path}: a part without a place among the stages`);
    for (const { specifier } of source.imports) {
      const to = target(source, specifier);
      if (!to?.startsWith(SCHEDULER) || partOf(to) === own) continue;
      if (heightOf(partOf(to)) >= heightOf(own)) wrong.push(`${source.path} imports ${to}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test("there are no import cycles, not even of types", () => {
  const state = new Map<string, "open" | "done">();
  const cycles: string[] = [];
  const visit = (path: string, trail: readonly string[]): void => {
    if (state.get(path) === "done") return;
    if (state.get(path) === "open") {
      cycles.push([...trail.slice(trail.indexOf(path)), path].join(" -> "));
      return;
    }
    state.set(path, "open");
    const source = byPath.get(path);
    for (const { specifier } of source?.imports ?? []) {
      const to = source && target(source, specifier);
      if (to !== undefined) visit(to, [...trail, path]);
    }
    state.set(path, "done");
  };
  for (const source of sources) visit(source.path, []);
  assert.deepEqual(cycles, []);
});
