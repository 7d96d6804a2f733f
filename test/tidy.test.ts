// Checks the project's conventions on the syntax tree of every source file. Each is stated in CONTRIBUTING.md; only those checked here are enforced.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { dirname, join, relative, sep } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { parseSync, type Span, Visitor } from "oxc-parser";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
const MAX_FUNCTION_LINES = 70;
const MAX_FILE_LINES = 500;
const MAX_DIRECTORY_FILES = 30;

interface Import {
  readonly specifier: string;
  readonly typeOnly: boolean;
}

interface Source {
  readonly path: string;
  readonly text: string;
  readonly program: ReturnType<typeof parseSync>["program"];
  readonly imports: readonly Import[];
}

function filesBelow(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" || entry.name === "dist" ? [] : filesBelow(path);
    return [path];
  });
}

function read(path: string): Source {
  const text = readFileSync(join(ROOT, path), "utf8");
  const parsed = parseSync(path, text);
  assert.deepEqual(parsed.errors, [], `${path} does not parse`);
  const imports: Import[] = [];
  for (const found of parsed.module.staticImports) {
    const typeOnly = found.entries.length > 0 && found.entries.every((entry) => entry.isType);
    imports.push({ specifier: found.moduleRequest.value, typeOnly });
  }
  for (const found of parsed.module.staticExports) {
    for (const entry of found.entries) {
      if (entry.moduleRequest) imports.push({ specifier: entry.moduleRequest.value, typeOnly: entry.isType });
    }
  }
  for (const found of parsed.module.dynamicImports) {
    const literal = /^["'`](.*)["'`]$/.exec(text.slice(found.moduleRequest.start, found.moduleRequest.end));
    if (literal?.[1] !== undefined) imports.push({ specifier: literal[1], typeOnly: false });
  }
  new Visitor({
    TSImportType: ({ source }) => void imports.push({ specifier: source.value, typeOnly: true }),
  }).visit(parsed.program);
  return { path, text, program: parsed.program, imports };
}

const sources = ["runtime", "sdk", "plugins", "templates"]
  .flatMap(filesBelow)
  .filter((path) => /\.(tsx?|mjs)$/.test(path))
  .map(read);
const tests = filesBelow("test")
  .filter((path) => path.endsWith(".ts"))
  .map(read);
const byPath = new Map([...sources, ...tests].map((source) => [source.path, source]));

/** The project file to which an import resolves; undefined for a package or a builtin. */
function target(from: Source, specifier: string): string | undefined {
  if (specifier === "systole/sdk") return "sdk/mod.ts";
  if (specifier === "systole/sdk/testing") return "sdk/testing/mod.ts";
  if (specifier === "systole/testing") return "runtime/testing/mod.ts";
  if (specifier === "systole/config") return "runtime/config/mod.ts";
  if (specifier === "systole/client") return "runtime/client/mod.ts";
  if (!specifier.startsWith(".")) return undefined;
  return relative(ROOT, join(ROOT, dirname(from.path), specifier))
    .split(sep)
    .join("/");
}

function layer(path: string): string {
  const parts = path.split("/");
  if (parts[0] !== "runtime") return parts[0] ?? path;
  if (parts.length === 2) return "main";
  return parts[1] ?? path;
}

/** The layers of the program, lowest first. Each may import those before it; the drawing is in docs/internals/architecture.md. */
const LAYERS = [
  "kernel",
  "model",
  "services",
  "compat",
  "os",
  "plugin-host",
  "protocol",
  "node",
  "client",
  "pacemaker-tools",
  "api",
  "standalone",
  "main",
  "web",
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
  console: ["console"],
  sdk: ["sdk"],
  plugins: ["sdk", "plugins"],
  templates: ["sdk", "config", "testing", "templates"],
  packaging: ["packaging"],
  launcher: ["launcher"],
  config: ["config"],
  sim: ["kernel", "model", "services", "sim"],
  testing: ["config", "sdk", "plugins", "kernel", "model", "services", "sim", "testing"],
};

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
  ...["mod", "contracts", "plugin-error", "release", "signatures", "audit", "cib-support", "manifests"],
  ...["describing", "bundling", "sandboxing", "transports", "in-process", "agent-operations", "installed-agents"],
].map((name) => `runtime/plugin-host/${name}.ts`);

test("other layers import the plugin host only through its entry points", () => {
  const wrong = sources
    .filter(({ path }) => layer(path) !== "plugin-host")
    .flatMap((source) => source.imports.map(({ specifier }) => [source.path, target(source, specifier) ?? ""] as const))
    .filter(([, to]) => layer(to) === "plugin-host" && !PLUGIN_HOST_ENTRIES.includes(to));
  assert.deepEqual(wrong, []);
});

/** The scheduler's directories and files, lowest first; those on one line do not import one another. */
const SCHEDULER = "runtime/services/scheduler/";
const STAGES = [
  ["result.ts", "digest-text.ts"],
  ["define"],
  ["observe"],
  ["compile"],
  ["place", "verify", "read.ts"],
  ["steps"],
  ["chores"],
  ["order"],
  ["graph"],
  ["explain"],
  ["schedule.ts"],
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

/** Files that may iterate over attribute sets without resolving the effective value, each with its reason. */
const READS_PAIRS_AS_WRITTEN: Readonly<Record<string, string>> = {
  "runtime/pacemaker-tools/resource/attributes.ts": "finds the pair to change, by its id or that of its set",
  "runtime/compat/simulate/status-edit.ts": "edits the status as crm_simulate does",
  "runtime/pacemaker-tools/attributes/pairs.ts": "crm_attribute addresses pairs as they are written",
  "runtime/node/diagnostics/known-secrets.ts": "a secret is one in every set",
  "runtime/plugin-host/catalogue/parameter-check.ts": "checks every value, in effect or not",
  "runtime/plugin-host/catalogue/use-check.ts": "checks every value, in effect or not",
  "runtime/node/diagnostics/managed-objects.ts": "every address and disk that another cluster may use counts",
  "runtime/services/attributes/edits.ts": "transient attributes, which the cluster writes",
  "runtime/services/controller/maintenance/kept-services.ts": "rewrites every pair of one name for a plan",
  "runtime/services/controller/planning/unexpected-changes.ts": "compares two documents",
  "runtime/services/controller/voters.ts": "state that all nodes must read alike, whatever their clocks say",
  "runtime/services/guard.ts": "judges which pairs an edit touches",
  "runtime/pacemaker-tools/cib/commands.ts": "tells the replacement of one pair from that of a section",
  "runtime/pacemaker-tools/cib/presentation.ts": "hides and restores pairs, whichever of them counts",
  "runtime/pacemaker-tools/cib/summary.ts": "describes the pairs that a change touches",
};

const PAIR_ELEMENTS: readonly unknown[] = ["nvpair", "instance_attributes", "meta_attributes", "cluster_property_set"];

/** Whether a file selects attribute sets or their pairs among the children of an element. */
function selectsPairs({ program }: Source): boolean {
  let found = false;
  new Visitor({
    CallExpression({ callee, arguments: [, name] }) {
      const isLookup = callee.type === "Identifier" && /^child(ren)?Named$/.test(callee.name);
      found ||= isLookup && name?.type === "Literal" && PAIR_ELEMENTS.includes(name.value);
    },
    BinaryExpression({ right }) {
      found ||= right.type === "Literal" && PAIR_ELEMENTS.includes(right.value);
    },
  }).visit(program);
  return found;
}

test("only model/ and the scheduler interpret attribute sets", () => {
  const readers = sources
    .filter(({ path }) => path.startsWith("runtime/") && layer(path) !== "model" && !path.startsWith(SCHEDULER))
    .filter(selectsPairs)
    .map(({ path }) => path);
  const wrong = readers.filter((path) => READS_PAIRS_AS_WRITTEN[path] === undefined);
  assert.deepEqual(wrong, [], "scores, rules and id-ref decide which value counts: read it with runtime/model/cib/");
  const obsolete = Object.keys(READS_PAIRS_AS_WRITTEN).filter((path) => !readers.includes(path));
  assert.deepEqual(obsolete, [], "these need no exception any more");
});

test("deadlines are set only with withDeadline", () => {
  const wrong = sources.flatMap(({ path, text }) =>
    [...text.matchAll(/^(?!\s*(?:\/\/|\*|\/\*)).*\bAbortSignal\s*\.\s*(timeout|any)\b/gm)].map(
      ([, name]) => `${path} uses AbortSignal.${name}: runtime/os/deadline.ts says what is wrong with it`,
    ),
  );
  assert.deepEqual(wrong, []);
});

test("a fixed time limit has a comment with its reason", () => {
  const bare = /(?<!\*\/\n)^(?:export )?const (\w*(?:TIMEOUT|LIMIT|PATIENCE|GRACE)_MS) = \d/gm;
  const found = sources.flatMap(({ path, text }) => [...text.matchAll(bare)].map(([, name]) => `${path}: ${name}`));
  assert.deepEqual(found, []);
});

/** Code that handles what resources name. See docs/internals/hung-file-systems.md. */
const SERVES_RESOURCES =
  /^runtime\/(plugin-host\/(capabilities|classes|calls)\/|plugin-host\/catalogue\/secret|os\/programs\/)/;

/** Files there that may use the system directly, and for what. No resource names these paths. */
const DIRECT_ACCESS: Readonly<Record<string, string>> = {
  "runtime/plugin-host/capabilities/audit.ts": "the audit file",
  "runtime/plugin-host/capabilities/state.ts": "the state directory",
  "runtime/plugin-host/classes/systemd-units.ts": "/run/systemd",
  "runtime/os/programs/user.ts": "/etc/passwd",
  "runtime/os/programs/child.ts": "the spawn that run.ts has prepared",
  "runtime/os/programs/spawner/main.ts": "the node's descriptors",
  "runtime/os/programs/spawner/spawner-process.ts": "Node.js",
};

test("paths that resources name are reached only through os/files and os/programs/run.ts", () => {
  const direct =
    /^import (?!type )([^;]*) from "(?:node:(?:fs|fs\/promises|child_process)|[./a-z]*\/(?:bounded-read|atomic-file)\.ts)";/gm;
  const isHarmless = (names: string): boolean => names.replace(/\bconstants\b|\btype \w+|[{},\s]/g, "") === "";
  const usesSystem = ({ text }: Source): boolean =>
    [...text.matchAll(direct)].some(([, names = ""]) => !isHarmless(names));

  const found = sources.filter((source) => SERVES_RESOURCES.test(source.path) && usesSystem(source));

  assert.deepEqual(found.map(({ path }) => path).sort(), Object.keys(DIRECT_ACCESS).sort());
});

test("functions and files stay within their line limits", () => {
  const long: string[] = [];
  for (const source of sources) {
    const lines = source.text.split("\n").length - 1;
    if (lines > MAX_FILE_LINES) long.push(`${source.path}: ${lines} lines`);
    const linesOf = ({ start, end }: Span): number => source.text.slice(start, end).split("\n").length;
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

test("no directory has more than 30 source files", () => {
  const directories = sources.map(({ path }) => dirname(path));
  const isCrowded = (directory: string) => directories.filter((one) => one === directory).length > MAX_DIRECTORY_FILES;
  assert.deepEqual([...new Set(directories)].filter(isCrowded), []);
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

test("no export is reassigned: the launcher copies the exports of each chunk", () => {
  const wrong = sources.filter(({ text }) => /^export (let|var) /m.test(text)).map(({ path }) => path);
  assert.deepEqual(wrong, []);
});

test("every export is used", () => {
  // The launcher and the build load these by name.
  const imported = new Set([
    "runtime/cli/main.ts#finished",
    "runtime/pacemaker-tools/main.ts#finished",
    "runtime/plugin-host/catalogue/bundled.ts#writeSummary",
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

test("a plugin's file name is its name, and it has a conformance run", () => {
  const conformance = tests
    .filter((s) => s.path.startsWith("test/conformance/"))
    .map((s) => s.text)
    .join("\n");
  const problems: string[] = [];
  for (const source of sources.filter((s) => s.path.startsWith("plugins/"))) {
    const defined = /export default define\w+\(\{\s*name: "([^"]+)"/.exec(source.text);
    if (defined === null) continue;
    const base = source.path
      .replace(/(\/mod)?\.ts$/, "")
      .split("/")
      .pop();
    if (defined[1] !== base) problems.push(`${source.path} defines ${defined[1]}`);
    if (!conformance.includes(source.path.replace(/^plugins\//, "")))
      problems.push(`${source.path} has no conformance run`);
  }
  assert.deepEqual(problems, []);
});

test("the project contains no machine-specific path and no registry host", () => {
  const wrong: string[] = [];
  for (const path of ["runtime", "sdk", "plugins", "templates", "test", ".ci"].flatMap(filesBelow)) {
    if (path === "test/tidy.test.ts") continue;
    const text = readFileSync(join(ROOT, path), "utf8");
    const found = /(^|[\s"'(=])(\/work\/|\/root\/|\/home\/\w+\/)|registry\.npmjs|deb\.debian/m.exec(text);
    if (found) wrong.push(`${path}: ${found[0]}`);
  }
  assert.deepEqual(wrong, []);
});

interface LockedPackage {
  readonly version?: string;
  readonly resolved?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

test("the lock file is complete, and names no download host", () => {
  const lock: { readonly packages: Readonly<Record<string, LockedPackage>> } = JSON.parse(
    readFileSync(join(ROOT, "package-lock.json"), "utf8"),
  );
  const missing = Object.values(lock.packages).flatMap(({ dependencies, optionalDependencies }) =>
    Object.keys({ ...dependencies, ...optionalDependencies }).filter(
      (name) => lock.packages[`node_modules/${name}`]?.version === undefined,
    ),
  );
  assert.deepEqual(missing, [], "npm ci refuses a lock file without these");
  assert.deepEqual(
    Object.entries(lock.packages).filter(([, { resolved }]) => resolved?.startsWith("http")),
    [],
  );
});
