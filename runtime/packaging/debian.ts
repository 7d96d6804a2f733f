// `npm run package`: makes a Debian package of the program, with Node.js (node-release.ts), Deno, and all licences, and the one of tools-package.ts.
//
//   /usr/lib/systole/release   the program; debian/postinst says why nodes run from a copy of it
//   /usr/bin/systole           the command
//   /usr/lib/systemd/system    the units of the node and the web console, neither enabled nor started
//   /etc/systole               for the configuration, the key and drop-in plugins (plugins.d)

import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { $ } from "zx/core";
import { buildPackage } from "./build-package.ts";
import { licences, type Package, packages } from "./licences.ts";
import { type NodeRelease, nodeRelease } from "./node-release.ts";
import { DEPENDS, RECOMMENDS, SUGGESTS } from "./relations.ts";
import { toolsPackage } from "./tools-package.ts";
import { type DebianPackage, filesBelow, put } from "./tree.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const OWN = join(ROOT, "runtime/packaging");
$.cwd = ROOT;

/** Debian's architecture for each of Node's. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", arm64: "arm64" };

/** It duplicates the binary of the platform package. */
const DUPLICATE_PACKAGE = "deno";

/** The project files that are installed besides the npm packages. */
const PROGRAM = ["dist", "templates", "docs", "package.json", "CHANGELOG.md", "NOTICE"];

/** Our source maps, the code caches of the Node.js that ran the build, and libraries for another libc. */
const UNUSED = /^dist\/.*\.(map|cache)$|\/musl_\w+\//;

/** The only programs of the packages that are executed. The others are scripts, for a Node.js that the machine need not have. */
const NATIVE_PROGRAMS = /^node_modules\/(@deno\/[^/]+\/deno|(@esbuild\/[^/]+|esbuild)\/bin\/esbuild)$/;

/** Conffiles: an upgrade keeps local changes. */
const CONFFILES = {
  "etc/logrotate.d/systole": "logrotate",
  "etc/needrestart/conf.d/systole.conf": "needrestart.conf",
};

const COMPLETIONS = {
  bash: "usr/share/bash-completion/completions/systole",
  zsh: "usr/share/zsh/vendor-completions/_systole",
  fish: "usr/share/fish/vendor_completions.d/systole.fish",
};

/** Root-only directories: they hold keys, passwords and the log. */
const PRIVATE = ["etc/systole", "etc/systole/plugins.d", "var/log/systole"];

function fail(text: string): never {
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

async function putManual(tree: string): Promise<void> {
  const directory = join(tree, "manual");
  await $`${process.execPath} --import tsx runtime/cli/docs/manual.ts ${directory}`;
  for (const name of readdirSync(directory)) {
    const text = gzipSync(readFileSync(join(directory, name)), { level: 9 });
    put(tree, `usr/share/man/man${name.at(-1)}/${name}.gz`, { text });
  }
  rmSync(directory, { recursive: true });
}

async function putProgram(tree: string, node: NodeRelease, bundled: readonly Package[]): Promise<void> {
  const release = join(tree, "usr/lib/systole/release");
  mkdirSync(join(release, "node_modules"), { recursive: true });
  await $`cp -a --parents ${PROGRAM} ${bundled.map(({ path }) => path)} ${release}`;
  put(release, "bin/node", node.program, 0o755);
  for (const path of filesBelow(release)) {
    if (UNUSED.test(path)) rmSync(join(release, path));
    else if (path.startsWith("node_modules/") && !NATIVE_PROGRAMS.test(path)) chmodSync(join(release, path), 0o644);
  }
  rmSync(join(release, "dist/maps"), { recursive: true });

  await $({ quiet: true })`${node.program} --import tsx runtime/launcher/make-caches.ts ${join(release, "dist")}`;
}

async function assemble(tree: string): Promise<void> {
  const bundled = packages(ROOT).filter(({ name }) => name !== DUPLICATE_PACKAGE);
  const node = await nodeRelease();
  await putProgram(tree, node, bundled);
  put(tree, "usr/bin/systole", join(OWN, "debian/systole"), 0o755);
  for (const unit of ["systole.service", "systole-web.service"])
    put(tree, `usr/lib/systemd/system/${unit}`, join(OWN, unit));
  for (const [path, file] of Object.entries(CONFFILES)) put(tree, path, join(OWN, "debian", file));
  for (const directory of PRIVATE) mkdirSync(join(tree, directory), { recursive: true });
  for (const [shell, path] of Object.entries(COMPLETIONS)) {
    const { stdout } = await $`${process.execPath} dist/systole.mjs completion ${shell}`;
    put(tree, path, { text: stdout });
  }
  await putManual(tree);
  put(tree, "usr/share/doc/systole/copyright", join(OWN, "debian/copyright"));
  put(tree, "usr/share/doc/systole/NOTICE", join(ROOT, "NOTICE"));
  const notices = licences(ROOT, bundled, readFileSync(node.licence, "utf8"));
  put(tree, "usr/share/doc/systole/third-party-licences.gz", { text: gzipSync(notices, { level: 9 }) });
  put(tree, "usr/share/lintian/overrides/systole", join(OWN, "debian/lintian-overrides"));
  for (const script of ["postinst", "prerm", "postrm"])
    put(tree, `DEBIAN/${script}`, join(OWN, "debian", script), 0o755);
}

function mainPackage(version: string, architecture: string): DebianPackage {
  return {
    name: "systole",
    version,
    architecture,
    relations: { Depends: DEPENDS, Recommends: RECOMMENDS, Suggests: SUGGESTS },
    description: [
      "keeps services alive on a set of machines",
      "When a machine fails, Systole fences it and starts its services on another",
      "one. It does the job of Pacemaker with Corosync, and reads the same",
      "configuration.",
    ],
    conffiles: Object.keys(CONFFILES),
    privateDirectories: PRIVATE,
    fill: assemble,
  };
}

const { values } = parseArgs({
  // quick: no compression, for tests.
  options: { version: { type: "string" }, folder: { type: "string", default: ROOT }, quick: { type: "boolean" } },
});
const architecture = ARCHITECTURES[process.arch];
if (architecture === undefined) fail(`There is no package for ${process.arch}. It can be made on x64 and arm64.`);
if (!existsSync(join(ROOT, "node_modules/@deno"))) fail("Deno is missing. Install the optional packages, too: npm ci");
const manifest: { readonly version: string } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
const version = values.version ?? manifest.version;
const options = { folder: values.folder, workDirectory: ROOT, compression: values.quick ? "none" : "xz" } as const;
const main = basename(await buildPackage(mainPackage(version, architecture), options));
process.stdout.write(`${main} is ready. Install it on each node: apt install ./${main}\n`);
const tools = basename(await buildPackage(toolsPackage(version, join(ROOT, "dist")), options));
process.stdout.write(`${tools} is ready. Add it for pcs, crmsh and Pacemaker's other commands.\n`);
