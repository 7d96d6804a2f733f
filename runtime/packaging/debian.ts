// `npm run package`: makes a Debian package of the program, with Node.js (node-release.ts), Deno, and all licences.
//
//   /usr/lib/systole/release   the program; debian/postinst says why nodes run from a copy of it
//   /usr/bin/systole           the command
//   /usr/lib/systemd/system    the unit, neither enabled nor started
//   /etc/systole               for the configuration, the key and drop-in plugins (plugins.d)

import { createHash } from "node:crypto";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from "node:fs";
import { basename, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { $ } from "zx/core";
import { licences, type Package, packages } from "./licences.ts";
import { type NodeRelease, nodeRelease } from "./node-release.ts";
import { DEPENDS, RECOMMENDS, SUGGESTS } from "./relations.ts";
import { put } from "./tree.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const OWN = join(ROOT, "runtime/packaging");
$.cwd = ROOT;

/** Debian's architecture for each of Node's. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", arm64: "arm64" };

/** It duplicates the binary of the platform package. */
const DUPLICATE_PACKAGE = "deno";

/** The project files that are installed besides the npm packages. */
const PROGRAM = ["dist", "templates", "docs", "package.json", "CHANGELOG.md"];

/** Our source maps, and libraries for another libc. */
const UNUSED = /^dist\/.*\.map$|\/musl_\w+\//;

/** The only programs of the packages that are executed. The others are scripts, for a Node.js that the machine need not have. */
const NATIVE_PROGRAMS = /^node_modules\/(@deno\/[^/]+\/deno|(@esbuild\/[^/]+|esbuild)\/bin\/esbuild)$/;

/** The builder, by Debian's convention. The project has no mail address. */
const MAINTAINER = `${process.env["DEBFULLNAME"] ?? "The Systole authors"} <${process.env["DEBEMAIL"] ?? "nobody@systole.invalid"}>`;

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
}

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(directory, path)).isFile())
    .sort();
}

/** Debian's format, with one entry. The changes themselves are in CHANGELOG.md. */
function changelog(version: string): string {
  const date = new Date().toUTCString().replace("GMT", "+0000");
  return `systole (${version}) unstable; urgency=medium

  * See /usr/lib/systole/release/CHANGELOG.md.

 -- ${MAINTAINER}  ${date}
`;
}

function control(version: string, architecture: string, kibibytes: number): string {
  return `Package: systole
Version: ${version}
Architecture: ${architecture}
Maintainer: ${MAINTAINER}
Installed-Size: ${kibibytes}
Depends: ${DEPENDS.join(", ")}
Recommends: ${RECOMMENDS.join(", ")}
Suggests: ${SUGGESTS.join(", ")}
Section: admin
Priority: optional
Description: keeps services alive on a set of machines
 When a machine fails, Systole fences it and starts its services on another
 one. It does the job of Pacemaker with Corosync, and reads the same
 configuration.
`;
}

/** Writes the DEBIAN control files. */
function putControl(tree: string, version: string, architecture: string): void {
  const files = filesBelow(tree);
  const sizes = files.map((path) => Math.ceil(statSync(join(tree, path)).size / 1024));
  const sums = files
    .filter((path) => !(path in CONFFILES))
    .map(
      (path) =>
        `${createHash("md5")
          .update(readFileSync(join(tree, path)))
          .digest("hex")}  ${path}\n`,
    );
  const total = sizes.reduce((sum, size) => sum + size, 0);
  put(tree, "DEBIAN/control", { text: control(version, architecture, total) });
  put(tree, "DEBIAN/md5sums", { text: sums.join("") });
  put(tree, "DEBIAN/conffiles", {
    text: Object.keys(CONFFILES)
      .map((path) => `/${path}\n`)
      .join(""),
  });
  for (const script of ["postinst", "prerm", "postrm"])
    put(tree, `DEBIAN/${script}`, join(OWN, "debian", script), 0o755);
}

async function assemble(tree: string, version: string, architecture: string): Promise<void> {
  const bundled = packages(ROOT).filter(({ name }) => name !== DUPLICATE_PACKAGE);
  const node = await nodeRelease();
  await putProgram(tree, node, bundled);
  put(tree, "usr/bin/systole", join(OWN, "debian/systole"), 0o755);
  put(tree, "usr/lib/systemd/system/systole.service", join(OWN, "systole.service"));
  for (const [path, file] of Object.entries(CONFFILES)) put(tree, path, join(OWN, "debian", file));
  for (const directory of PRIVATE) mkdirSync(join(tree, directory), { recursive: true });
  for (const [shell, path] of Object.entries(COMPLETIONS)) {
    const { stdout } = await $`${process.execPath} dist/systole.mjs completion ${shell}`;
    put(tree, path, { text: stdout });
  }
  await putManual(tree);
  put(tree, "usr/share/doc/systole/copyright", join(OWN, "debian/copyright"));
  const notices = licences(ROOT, bundled, readFileSync(node.licence, "utf8"));
  put(tree, "usr/share/doc/systole/third-party-licences.gz", { text: gzipSync(notices, { level: 9 }) });
  put(tree, "usr/share/doc/systole/changelog.gz", { text: gzipSync(changelog(version), { level: 9 }) });
  put(tree, "usr/share/lintian/overrides/systole", join(OWN, "debian/lintian-overrides"));
  // Plugins run as another user, who must be able to read all of this.
  await $`chmod -R u=rwX,go=rX ${tree}`;
  for (const directory of PRIVATE) chmodSync(join(tree, directory), 0o700);
  putControl(tree, version, architecture);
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
const tree = mkdtempSync(join(ROOT, "dist.package-"));
try {
  await assemble(tree, version, architecture);
  const file = resolve(values.folder, `systole_${version}_${architecture}.deb`);
  const compression = values.quick ? "none" : "xz";
  // Compression takes minutes, and an interrupted file must not look like a package.
  const unfinished = `${file}.unfinished`;
  try {
    await $`dpkg-deb --root-owner-group -Z${compression} --build ${tree} ${unfinished}`;
    renameSync(unfinished, file);
  } finally {
    rmSync(unfinished, { force: true });
  }
  process.stdout.write(`${basename(file)} is ready. Install it on each node: apt install ./${basename(file)}\n`);
} finally {
  rmSync(tree, { recursive: true, force: true });
}
