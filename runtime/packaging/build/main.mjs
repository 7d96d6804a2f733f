// Builds dist/: the program, its worker threads, the libraries and the bundled plugins. Everything but esbuild is
// bundled. If no source is newer than the last build, it only updates the commit in dist/version.

import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { tsImport } from "tsx/esm/api";
import { build, bundledFiles } from "./bundler.mjs";
import { buildConsole } from "./console.mjs";
import { makeCaches, packProgram, precompiledResponses } from "./packs.mjs";
import { findCompiler, writeTypes } from "./types.mjs";
import { versionOf, writeVersion } from "./version.mjs";

const ROOT = join(dirname(fileURLToPath(import.meta.url)), "../../..");
const DIST = join(ROOT, "dist");
/** The staging directory. It is renamed into place when complete, so nobody sees a partial build. */
const STAGING = join(ROOT, `dist.${process.pid}`);
const OLD = join(ROOT, `dist.${process.pid}.old`);
/** Written last, so its time is that of the last complete build. */
const STAMP = join(DIST, ".built");
const SOURCES = ["runtime", "sdk", "plugins", "package.json", "package-lock.json"];

/** The latest modification time below a path. A directory's own time covers added and deleted files. */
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
  outdir: STAGING,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node20.20",
  external: ["esbuild"],
  alias: { "systole/sdk": join(ROOT, "sdk/mod.ts") },
  sourcemap: "external",
  legalComments: "none",
  // CommonJS packages such as commander load Node's built-in modules with `require`.
  banner: {
    js: 'import { createRequire as createSystoleRequire } from "node:module";\nconst require = createSystoleRequire(import.meta.url);',
  },
  logLevel: "warning",
};

/** Minifies, because a node keeps its source in memory. Names are kept for stack traces. */
const MINIFIED = { minifyWhitespace: true, minifySyntax: true, lineLimit: 200 };

/**
 * For plugins and the code inside the sandbox. They import only built-in modules without I/O, such as `node:crypto`.
 */
const WITHOUT_IO = { ...OPTIONS, platform: "neutral", banner: {}, external: ["node:*"] };

/**
 * For the libraries that are bundled into users' code, and so must run in the sandbox. See
 * runtime/plugin-host/package/release-module.ts.
 */
const MODULE_OPTIONS = {
  entryPoints: {
    sdk: "sdk/mod.ts",
    config: "runtime/config/mod.ts",
    "config-reading": "runtime/config/reading.ts",
  },
  absWorkingDir: ROOT,
  outdir: STAGING,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  format: "esm",
  platform: "neutral",
  target: "es2022",
  legalComments: "none",
  logLevel: "warning",
};

/** An executable for each of Pacemaker's tools (runtime/pacemaker-tools/). */
async function writeTools() {
  const client = join(ROOT, "runtime/api/tool-client");
  const folder = join(STAGING, "cluster-tools");
  mkdirSync(folder, { recursive: true });
  copyFileSync(join(client, "ask.pl"), join(folder, "ask.pl"));
  const { TOOLS } = await tsImport("../../pacemaker-tools/tools.ts", import.meta.url);
  for (const name of Object.keys(TOOLS)) {
    copyFileSync(join(client, "tool.sh"), join(folder, name));
    chmodSync(join(folder, name), 0o755);
  }
}

/**
 * Writes the entry points of the test libraries for the export condition "deno". They are not bundled, because bundling
 * would change the order of their imports.
 */
function writeDenoEntries() {
  const imports = 'import "./kit-deno-permissions.mjs";\nimport "./kit-deno.mjs";\n';
  for (const name of ["sdk-testing", "testing"])
    writeFileSync(join(STAGING, `${name}-deno.mjs`), `${imports}export * from "./${name}.mjs";\n`);
}

/** Writes a summary of each bundled plugin, so that a node can list and describe the plugins without starting them. */
async function writeSummaries() {
  const { writeSummary } = await tsImport("../../plugin-host/catalogue/bundled.ts", import.meta.url);
  for (const name of Object.keys(pluginEntries())) await writeSummary(join(STAGING, `${name}.mjs`));
}

/** Writes the licences of all libraries that were bundled so far, so it must run after the last bundle. */
async function writeLicences() {
  const { BUNDLED_LICENCES, bundledLicences } = await tsImport("../licences.ts", import.meta.url);
  writeFileSync(join(STAGING, BUNDLED_LICENCES), bundledLicences(ROOT, bundledFiles()));
}

/** Writes a pack with these entry points, and a launcher for each. */
async function writePack(name, entryPoints, plugins) {
  // Dynamic imports stay lazy.
  const split = { ...OPTIONS, ...MINIFIED, plugins, splitting: true, sourcesContent: false, write: false };
  const { outputFiles } = await build({ ...split, entryPoints });
  await packProgram(STAGING, name, outputFiles, OPTIONS.banner.js);

  const launcherOf = (out) => join(ROOT, `runtime/launcher/${out === name ? name : "helper"}.ts`);
  const launchers = Object.keys(entryPoints).map((out) => ({ in: launcherOf(out), out }));
  await build({ ...OPTIONS, entryPoints: launchers, sourcemap: false, banner: {} });
}

/** The runtimes of exported agents, which work without this package: see runtime/plugin-host/package/standalone.ts. */
async function writeStandaloneRuntimes() {
  const script = {
    ...OPTIONS,
    outExtension: { ".js": ".js" },
    format: "iife",
    minify: true,
    sourcemap: false,
    banner: {},
  };
  const helper = await build({ ...script, entryPoints: [join(ROOT, "runtime/os/files/helper-main.ts")], write: false });
  const path = join(ROOT, "runtime/standalone/embedded-helper.ts");
  const embedHelper = {
    name: "embedded-helper",
    setup: (bundler) => bundler.onResolve({ filter: /\/processes\/helpers\.ts$/ }, () => ({ path })),
  };

  for (const [name, globalName] of [
    ["fence-agent", "systoleFenceAgent"],
    ["ocf-agent", "systoleOcfAgent"],
  ])
    await build({
      ...script,
      entryPoints: { [name]: join(ROOT, `runtime/standalone/${name}/main.ts`) },
      globalName,
      define: { FILE_HELPER_SOURCE: JSON.stringify(helper.outputFiles[0].text) },
      plugins: [embedHelper],
    });
}

/**
 * Replaces dist/ by the staging directory. It only renames, so a program that starts meanwhile sees no partial build.
 */
function putInPlace() {
  try {
    if (existsSync(DIST)) renameSync(DIST, OLD);
    renameSync(STAGING, DIST);
  } catch (error) {
    // A concurrent build of the same sources finished first.
    if (!["ENOENT", "ENOTEMPTY", "EEXIST"].includes(error.code)) throw error;
  }
}

const built = statSync(STAMP, { throwIfNoEntry: false })?.mtimeMs ?? 0;
const changed = Math.max(...SOURCES.map((source) => newest(join(ROOT, source))));
const version = versionOf(ROOT, SOURCES);
if (changed < built) writeVersion(DIST, version);
else {
  const compiler = findCompiler();
  const programs = {
    systole: join(ROOT, "runtime/cli/main.ts"),
    pulse: join(ROOT, "runtime/node/network/worker.ts"),
    planner: join(ROOT, "runtime/node/planner/worker.ts"),
    observers: join(ROOT, "runtime/api/observers/worker.ts"),
    "file-helper": join(ROOT, "runtime/os/files/helper-main.ts"),
    "real-service": join(ROOT, "runtime/authoring/real-service/main.ts"),
    "demo-web": join(ROOT, "runtime/cli/demo/web-server.ts"),
    "demo-relay": join(ROOT, "runtime/cli/demo/relay-worker.ts"),
    "dev-cluster": join(ROOT, "runtime/cli/commands/dev/throwaway-main.ts"),
    "web-query": join(ROOT, "runtime/web/query-threads/worker.ts"),
    "closed-check": join(ROOT, "runtime/plugin-host/package/closed-worker.ts"),
  };
  const started = new Date();
  try {
    const plugins = [await precompiledResponses()];
    await writePack("systole", programs, plugins);
    await writePack("pacemaker-tools", { "pacemaker-tools": join(ROOT, "runtime/pacemaker-tools/main.ts") }, plugins);
    writeVersion(STAGING, version);
    // The client library is built separately. In the pack, it would split the programs into more chunks to load.
    await build({ ...OPTIONS, ...MINIFIED, entryPoints: { client: join(ROOT, "runtime/client/mod.ts") } });

    // Each plugin is one self-contained file.
    await build({ ...WITHOUT_IO, entryPoints: pluginEntries() });
    await writeSummaries();
    await build({
      ...WITHOUT_IO,
      minify: true,
      entryPoints: { guest: join(ROOT, "runtime/plugin-host/sandbox/guest/main.ts") },
    });

    await writeStandaloneRuntimes();
    await writeTools();
    await buildConsole(ROOT, join(STAGING, "console"));
    for (const file of ["systole.service", "systole-patch.service", "systole-firewalld.xml"])
      copyFileSync(join(ROOT, "runtime/packaging", file), join(STAGING, file));
    await build(MODULE_OPTIONS);
    // Copied as sources, so the plugin bundler can drop what a plugin does not use.
    cpSync(join(ROOT, "sdk/standard"), join(STAGING, "standard"), { recursive: true });

    const testing = {
      "sdk-testing": join(ROOT, "sdk/testing/mod.ts"),
      "sdk-testing-register": join(ROOT, "sdk/testing/register.ts"),
      "kit-hooks": join(ROOT, "runtime/plugin-host/kit/hooks.ts"),
      "kit-deno": join(ROOT, "runtime/plugin-host/kit/deno.ts"),
      "kit-deno-permissions": join(ROOT, "runtime/plugin-host/kit/deno-permissions.ts"),
      "kit-scope": join(ROOT, "runtime/plugin-host/kit/scope/mod.ts"),
      testing: join(ROOT, "runtime/testing/mod.ts"),
      conform: join(ROOT, "sdk/testing/conformance/program.ts"),
    };
    // In Deno, zx would load its own files at run time, which a bundle does not have.
    const define = { "globalThis.Deno": "undefined" };
    // Split, so that they share the test kits and their state.
    await build({ ...OPTIONS, entryPoints: testing, splitting: true, sourcemap: false, define });
    writeDenoEntries();

    await writeLicences();
    writeTypes(compiler, ROOT, join(STAGING, "types"));
    makeCaches(ROOT, STAGING);

    // Stamped with the start time, so a change during the build triggers the next one.
    const stamp = join(STAGING, basename(STAMP));
    writeFileSync(stamp, `${started.toISOString()}\n`);
    utimesSync(stamp, started, started);
    putInPlace();
  } finally {
    for (const folder of [STAGING, OLD]) rmSync(folder, { recursive: true, force: true });
  }
}
