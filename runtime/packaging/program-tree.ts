// The files that the Debian package and the RPM install: the program with Node.js (node-release.ts) and Deno, and all
// licences.
//
//   /usr/lib/systole/release   the program; debian/postinst says why nodes run from a copy of it
//   /usr/bin/systole           the command
//   /usr/lib/systemd/system    the units of the node and the web console, neither enabled nor started
//   /etc/systole               for the configuration, the key and drop-in plugins (plugins.d)

import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { $ } from "zx/core";
import { type Architecture, emulatorOf } from "./architectures.ts";
import { type Dependency, dependencies } from "./dependencies.ts";
import { packageLicences } from "./licences.ts";
import type { NodeRelease } from "./node-release.ts";
import { filesBelow, put } from "./tree.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const PACKAGING = join(ROOT, "runtime/packaging");
$.cwd = ROOT;

/** The summary, then the lines of the long description. */
export const DESCRIPTION = [
  "keeps services alive on a set of machines",
  "When a machine fails, Systole fences it and starts its services on another",
  "one. It does the job of Pacemaker with Corosync, and reads the same",
  "configuration.",
];

/** An npm package that is left out, because it duplicates the binary of its platform package (@deno/…). */
const DUPLICATE_PACKAGE = "deno";

const manifest: { readonly files: readonly string[] } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

/** The project files that are installed besides the dependencies: the same as in the npm package. */
const PROGRAM = ["package.json", ...manifest.files.filter((pattern) => !pattern.startsWith("!"))];

/**
 * The files that are not packaged: our source maps, the code caches of the Node.js that ran the build, libraries for
 * another libc, and npm's link to this machine's esbuild.
 */
const UNUSED = /^dist\/.*\.(map|cache)$|\/musl_\w+\/|^node_modules\/esbuild\/bin\//;

/**
 * The only files in node_modules/ that stay executable. The other executables are scripts that need a system-wide
 * Node.js, which the machine may lack.
 */
const NATIVE_PROGRAMS = /^node_modules\/(@deno\/[^/]+\/deno|@esbuild\/[^/]+\/bin\/esbuild)$/;

/**
 * Where Node.js and its libraries are installed; bin/node is a link. Node.js finds its libraries relative to itself,
 * and the container of a bundle resource gets only dist/ and node_modules/ of a release.
 */
const NODE_DIRECTORY = "node_modules/.node";

/** Conffiles: an upgrade keeps local changes. */
export const CONFFILES = {
  "etc/logrotate.d/systole": "logrotate",
  "etc/needrestart/conf.d/systole.conf": "needrestart.conf",
};

export const COMPLETIONS = {
  bash: "usr/share/bash-completion/completions/systole",
  zsh: "usr/share/zsh/vendor-completions/_systole",
  fish: "usr/share/fish/vendor_completions.d/systole.fish",
};

/** Root-only directories: they hold keys, passwords and the log. */
export const PRIVATE = ["etc/systole", "etc/systole/plugins.d", "var/log/systole"];

/** Whether this machine can run the programs of the architecture. */
export function canRun(architecture: Architecture): boolean {
  const [emulator, , libraries] = emulatorOf(architecture);
  const isEmulated = existsSync(emulator) && existsSync(join(libraries, "lib/libstdc++.so.6"));
  return architecture.node === process.arch || isEmulated;
}

async function putManual(tree: string): Promise<void> {
  const directory = join(tree, "manual");
  await $`${process.execPath} --import tsx runtime/cli/man-pages/manual.ts ${directory}`;
  for (const name of readdirSync(directory)) {
    const text = gzipSync(readFileSync(join(directory, name)), { level: 9 });
    put(tree, `usr/share/man/man${name.at(-1)}/${name}.gz`, { text });
  }
  rmSync(directory, { recursive: true });
}

async function putRelease(release: string, packages: readonly Dependency[]): Promise<void> {
  mkdirSync(release, { recursive: true });
  await $`cp -a --parents ${PROGRAM} ${release}`;
  for (const { directory, path } of packages) {
    mkdirSync(dirname(join(release, path)), { recursive: true });
    await $`cp -aT ${directory} ${join(release, path)}`;
  }

  for (const path of filesBelow(release)) {
    const file = join(release, path);
    if (UNUSED.test(path)) rmSync(file);
    else if (path.startsWith("node_modules/")) chmodSync(file, NATIVE_PROGRAMS.test(path) ? 0o755 : 0o644);
  }
  rmSync(join(release, "dist/maps"), { recursive: true });
}

function putNode(release: string, node: NodeRelease): void {
  for (const path of filesBelow(node.directory)) {
    const file = join(node.directory, path);
    if (file !== node.licence) put(release, join(NODE_DIRECTORY, path), file, file === node.program ? 0o755 : 0o644);
  }

  mkdirSync(join(release, "bin"));
  symlinkSync(join("..", NODE_DIRECTORY, "bin/node"), join(release, "bin/node"));
}

/**
 * Writes V8's code caches. Only the packaged Node.js can write them, so it is emulated if it is for another
 * architecture. The script is bundled first, because tsx would need that architecture's esbuild.
 */
async function putCaches(release: string, architecture: Architecture): Promise<void> {
  const script = join(release, "make-caches.mjs");
  const entryPoints = [join(ROOT, "runtime/launcher/make-caches.ts")];
  await build({ entryPoints, outfile: script, bundle: true, format: "esm", platform: "node" });

  const emulator = architecture.node === process.arch ? [] : emulatorOf(architecture);
  await $({ quiet: true })`${emulator} ${join(release, "bin/node")} ${script} ${join(release, "dist")}`;
  rmSync(script);
}

export async function putProgram(
  tree: string,
  architecture: Architecture,
  node: NodeRelease,
  hasCaches: boolean,
): Promise<void> {
  const packages = (await dependencies(ROOT, architecture.node)).filter(({ name }) => name !== DUPLICATE_PACKAGE);
  const release = join(tree, "usr/lib/systole/release");
  await putRelease(release, packages);
  putNode(release, node);
  if (hasCaches) await putCaches(release, architecture);

  put(release, "bin/prune-copies", join(PACKAGING, "debian/prune-copies"), 0o755);
  put(tree, "usr/bin/systole", join(PACKAGING, "debian/systole"), 0o755);
  for (const unit of ["systole.service", "systole-patch.service", "systole-remote.service", "systole-web.service"])
    put(tree, `usr/lib/systemd/system/${unit}`, join(PACKAGING, unit));
  put(tree, "usr/lib/firewalld/services/systole.xml", join(PACKAGING, "systole-firewalld.xml"));
  for (const [path, file] of Object.entries(CONFFILES)) put(tree, path, join(PACKAGING, "debian", file));
  for (const directory of PRIVATE) mkdirSync(join(tree, directory), { recursive: true });
  for (const [shell, path] of Object.entries(COMPLETIONS)) {
    const { stdout } = await $`${process.execPath} dist/systole.mjs completion ${shell}`;
    put(tree, path, { text: stdout });
  }

  await putManual(tree);
  put(tree, "usr/share/doc/systole/copyright", join(PACKAGING, "debian/copyright"));
  put(tree, "usr/share/doc/systole/NOTICE", join(ROOT, "NOTICE"));
  const directories = packages.map(({ directory }) => directory);
  const notices = packageLicences(ROOT, directories, {
    version: node.version,
    licence: readFileSync(node.licence, "utf8"),
  });
  put(tree, "usr/share/doc/systole/third-party-licences.gz", { text: gzipSync(notices, { level: 9 }) });
}
