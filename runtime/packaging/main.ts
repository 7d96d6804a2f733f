// `npm run package`: builds the Debian packages and, with --rpm, an RPM from the same tree, for any architecture of
// architectures.ts.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { $ } from "zx/core";
import { ARCHITECTURES, type Architecture, architectureNamed } from "./architectures.ts";
import { buildPackage } from "./build-package.ts";
import { nodeRelease } from "./node-release.ts";
import { CONFFILES, canRun, DESCRIPTION, PRIVATE, putProgram } from "./program-tree.ts";
import { DEPENDS, RECOMMENDS, SUGGESTS } from "./relations.ts";
import { buildRpm } from "./rpm.ts";
import { toolsPackage } from "./tools-package.ts";
import { type DebianPackage, put } from "./tree.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const DEBIAN = join(import.meta.dirname, "debian");

function fail(text: string): never {
  process.stderr.write(`${text}\n`);
  process.exit(1);
}

function mainPackage(programTree: string, version: string, architecture: Architecture): DebianPackage {
  return {
    name: "systole",
    version,
    architecture: architecture.debian,
    relations: { Depends: DEPENDS, Recommends: RECOMMENDS, Suggests: SUGGESTS },
    description: DESCRIPTION,
    conffiles: Object.keys(CONFFILES),
    privateDirectories: PRIVATE,
    async fill(tree) {
      await $`cp -al ${programTree}/. ${tree}`;
      put(tree, "usr/share/lintian/overrides/systole", join(DEBIAN, "lintian-overrides"));
      for (const script of ["preinst", "postinst", "prerm", "postrm"])
        put(tree, `DEBIAN/${script}`, join(DEBIAN, script), 0o755);
    },
  };
}

async function requireProgram(name: string, debianPackage: string): Promise<void> {
  const { ok } = await $({ nothrow: true, quiet: true })`command -v ${name}`;
  if (!ok) fail(`${name} is missing. Install the package ${debianPackage}.`);
}

const { values } = parseArgs({
  options: {
    arch: { type: "string", default: process.arch },
    rpm: { type: "boolean" },
    version: { type: "string" },
    folder: { type: "string", default: ROOT },
    // For tests: no compression, and nothing is emulated.
    quick: { type: "boolean" },
  },
});
const architecture = architectureNamed(values.arch);
if (architecture === undefined)
  fail(
    `There is no package for ${values.arch}. Give --arch ${ARCHITECTURES.map(({ debian }) => debian).join(" or ")}.`,
  );
await requireProgram("dpkg-deb", "dpkg");
if (values.rpm) await requireProgram("rpmbuild", "rpm (on Fedora: rpm-build)");

const node = await nodeRelease(architecture.node).catch((error: unknown) =>
  fail(error instanceof Error ? error.message : String(error)),
);
process.stdout.write(`The package gets Node.js ${node.version}.\n`);

const hasCaches = architecture.node === process.arch || (canRun(architecture) && !values.quick);
if (!canRun(architecture))
  process.stdout.write(
    `Commands will start more slowly: their code caches need qemu-user-static and libstdc++6-${architecture.debian}-cross on this machine.\n`,
  );

const manifest: { readonly version: string } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
const version = values.version ?? manifest.version;
const options = { folder: values.folder, workDirectory: ROOT, compression: values.quick ? "none" : "xz" } as const;
const tree = mkdtempSync(join(ROOT, "dist.package-"));
try {
  await putProgram(tree, architecture, node, hasCaches);
  const main = basename(await buildPackage(mainPackage(tree, version, architecture), options));
  process.stdout.write(`${main} is ready. Install it on each node: apt install ./${main}\n`);

  if (values.rpm) {
    const rpm = basename(await buildRpm({ tree, version, architecture }, options));
    process.stdout.write(`${rpm} is ready. Install it on each node: dnf install ./${rpm}\n`);
  }
} finally {
  rmSync(tree, { recursive: true, force: true });
}

const tools = basename(await buildPackage(toolsPackage(version, join(ROOT, "dist")), options));
process.stdout.write(`${tools} is ready. Add it for pcs, crmsh and Pacemaker's other commands.\n`);
