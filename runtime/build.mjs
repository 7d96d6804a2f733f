// Builds what ships into dist/: the program, its threads, the SDK that configured plugins are bundled against, and
// each plugin of the release. Everything is bundled but esbuild itself. Does nothing when no source is newer than the last build.

import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { writeTypes } from "./build-types.mjs";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "..");
const DIST = join(ROOT, "dist");
/** Built here and put in place when it is whole: neither another build nor a program that starts sees half of it. */
const FRESH = join(ROOT, `dist.${process.pid}`);
const OLD = join(ROOT, `dist.${process.pid}.old`);
/** Written last: as old as the last build that was whole. */
const STAMP = join(DIST, ".built");
const SOURCES = ["runtime", "sdk", "plugins", "package.json", "package-lock.json"];

const TOOLS = [
  "attrd_updater",
  "cibadmin",
  "crm_attribute",
  "crm_master",
  "crm_mon",
  "crm_node",
  "crm_resource",
  "pacemakerd",
];

/** When anything below a path was last changed, in milliseconds since 1970; a folder changes when a file in it comes or goes. */
function newest(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return 0;
  if (!stat.isDirectory()) return stat.mtimeMs;
  return Math.max(stat.mtimeMs, ...readdirSync(path).map((entry) => newest(join(path, entry))));
}

/** Name in dist without `.mjs` -> source, for each plugin: plugins/KIND/NAME.ts or plugins/KIND/NAME/mod.ts. */
function pluginEntries() {
  const entries = {};
  for (const kind of readdirSync(join(ROOT, "plugins"))) {
    for (const entry of readdirSync(join(ROOT, "plugins", kind), { withFileTypes: true })) {
      const path = join(ROOT, "plugins", kind, entry.name);
      if (entry.isFile() && entry.name.endsWith(".ts"))
        entries[`plugins/${kind}/${basename(entry.name, ".ts")}`] = path;
      else if (existsSync(join(path, "mod.ts"))) entries[`plugins/${kind}/${entry.name}`] = join(path, "mod.ts");
    }
  }
  return entries;
}

const OPTIONS = {
  outdir: FRESH,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node20.20",
  external: ["esbuild"],
  alias: { "systole/sdk": join(ROOT, "sdk/mod.ts") },
  sourcemap: "external",
  legalComments: "none",
  // Packages written for `require` (undici, commander) ask for Node's own modules by it.
  banner: {
    js: 'import { createRequire as createSystoleRequire } from "node:module";\nconst require = createSystoleRequire(import.meta.url);',
  },
  logLevel: "warning",
};

/** A node keeps its source in memory. Names stay, for the traces of bugs. */
const SHORT = { minifyWhitespace: true, minifySyntax: true, lineLimit: 200 };

/** Plugins and the program that they run in import nothing but what is pure computation (`node:crypto`). */
const CLOSED = { ...OPTIONS, platform: "neutral", banner: {}, external: ["node:*"] };

/** These go into bundles of others, which hold nothing but what may run in a sandbox: runtime/plugin-host/package/release-module.ts. */
const MODULE_OPTIONS = {
  entryPoints: {
    sdk: "sdk/mod.ts",
    config: "runtime/config/mod.ts",
    "config-reading": "runtime/config/reading.ts",
  },
  absWorkingDir: ROOT,
  outdir: FRESH,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  format: "esm",
  platform: "neutral",
  target: "es2022",
  legalComments: "none",
  logLevel: "warning",
};

/** What OCF agents call: programs with the names of Pacemaker's tools (runtime/compat/tools/tools.ts), which ask the node. */
async function writeTools() {
  const client = join(ROOT, "runtime/api/tool-client");
  const folder = join(FRESH, "cluster-tools");
  await build({
    ...OPTIONS,
    entryPoints: [join(client, "ask.ts")],
    outdir: folder,
    outExtension: { ".js": ".cjs" },
    format: "cjs",
    minify: true,
    sourcemap: false,
    banner: {},
  });
  copyFileSync(join(client, "ask.pl"), join(folder, "ask.pl"));
  for (const name of TOOLS) {
    copyFileSync(join(client, "tool.sh"), join(folder, name));
    chmodSync(join(folder, name), 0o755);
  }
}

/** Two renames: who starts a program meanwhile finds the old build or the new one. */
function putInPlace() {
  try {
    if (existsSync(DIST)) renameSync(DIST, OLD);
    renameSync(FRESH, DIST);
  } catch (error) {
    // Another build was faster by a hair, and has built the same.
    if (!["ENOENT", "ENOTEMPTY", "EEXIST"].includes(error.code)) throw error;
  }
}

const built = statSync(STAMP, { throwIfNoEntry: false })?.mtimeMs ?? 0;
const changed = Math.max(...SOURCES.map((source) => newest(join(ROOT, source))));
if (changed >= built) {
  const programs = {
    systole: join(ROOT, "runtime/cli/main.ts"),
    pulse: join(ROOT, "runtime/node/network/worker.ts"),
    planner: join(ROOT, "runtime/node/planner/worker.ts"),
    "demo-web": join(ROOT, "runtime/cli/demo/web-server.ts"),
    "closed-check": join(ROOT, "runtime/plugin-host/package/closed-worker.ts"),
  };
  const started = new Date();
  try {
    // Programs share what they have in common, and load late what they import late (undici). A plugin is one closed file.
    await build({ ...OPTIONS, ...SHORT, entryPoints: programs, splitting: true });
    await build({ ...CLOSED, entryPoints: pluginEntries() });
    await build({
      ...CLOSED,
      minify: true,
      entryPoints: { guest: join(ROOT, "runtime/plugin-host/sandbox/guest/main.ts") },
    });
    // Scripts that whoever has an exported agent runs without this package: runtime/plugin-host/package/standalone.ts.
    for (const [name, globalName] of [
      ["fence-agent", "systoleFenceAgent"],
      ["ocf-agent", "systoleOcfAgent"],
    ])
      await build({
        ...OPTIONS,
        entryPoints: { [name]: join(ROOT, `runtime/standalone/${name}/main.ts`) },
        outExtension: { ".js": ".js" },
        format: "iife",
        globalName,
        minify: true,
        sourcemap: false,
        banner: {},
      });
    await writeTools();
    copyFileSync(join(ROOT, "runtime/packaging/systole.service"), join(FRESH, "systole.service"));
    await build(MODULE_OPTIONS);
    // As sources: the bundler of plugins takes from them only what a plugin uses.
    cpSync(join(ROOT, "sdk/standard"), join(FRESH, "standard"), { recursive: true });
    const testing = {
      "sdk-testing": join(ROOT, "sdk/testing/mod.ts"),
      "sdk-testing-register": join(ROOT, "sdk/testing/register.ts"),
      "kit-hooks": join(ROOT, "runtime/plugin-host/kit/hooks.ts"),
      testing: join(ROOT, "runtime/testing/mod.ts"),
      conform: join(ROOT, "sdk/testing/conformance/program.ts"),
    };
    // They share the kits and what the kits keep.
    await build({ ...OPTIONS, entryPoints: testing, splitting: true, sourcemap: false });
    writeTypes(ROOT, join(FRESH, "types"));
    // With the time at which the build began: what was changed meanwhile is built next time.
    const stamp = join(FRESH, basename(STAMP));
    writeFileSync(stamp, `${started.toISOString()}\n`);
    utimesSync(stamp, started, started);
    putInPlace();
  } finally {
    for (const folder of [FRESH, OLD]) rmSync(folder, { recursive: true, force: true });
  }
}
