// Fetches conda-forge's build of Node.js with micromamba. The result runs from any directory, without conda.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { $ } from "zx/core";
import { cachedDirectory } from "./download-cache.ts";
import { licenceSection } from "./licences.ts";
import { ARCHIVES_ADVICE } from "./node-archive.ts";
import { CONDA_NODE_VERSION, CONDA_PACKAGES, type CondaPackage } from "./node-conda-pins.ts";
import { filesBelow, put } from "./tree.ts";

/**
 * micromamba writes a prefix into OpenSSL, which reads its configuration and certificates from PREFIX/ssl. With this
 * prefix, OpenSSL uses the machine's /etc/ssl, as in the builds of the Node.js project.
 */
const OPENSSL_PREFIX = "/etc";

/** What micromamba records of an installed package. */
interface Installed {
  readonly sha256: string;
  readonly license: string;
  readonly extracted_package_dir: string;
}

async function install(prefix: string, root: string): Promise<void> {
  const shell = $({ nothrow: true, quiet: true });
  if (!(await shell`command -v micromamba`).ok)
    throw new Error(`micromamba is missing, which fetches Node.js from conda-forge. Install it. ${ARCHIVES_ADVICE}`);

  const pins = CONDA_PACKAGES.map(
    ({ name, version, build, sha256 }) => `${name}[version=${version},build=${build},sha256=${sha256}]`,
  );
  const places = ["--root-prefix", root, "--prefix", prefix, "--relocate-prefix", OPENSSL_PREFIX];
  const source = ["--override-channels", "--channel", "conda-forge", "--platform", "linux-64", "--no-deps"];
  const { ok, stderr } = await shell`micromamba create --yes ${places} ${source} ${pins}`;
  if (!ok)
    throw new Error(
      `micromamba could not fetch the pinned Node.js ${CONDA_NODE_VERSION}:\n${stderr.trim()}\nCheck the access to conda-forge. ${ARCHIVES_ADVICE}`,
    );
}

function installedRecord(prefix: string, { name, version, build, sha256 }: CondaPackage): Installed {
  const file = join(prefix, "conda-meta", `${name}-${version}-${build}.json`);
  const record: Installed = JSON.parse(readFileSync(file, "utf8"));
  if (record.sha256 !== sha256)
    throw new Error(`${name} ${version} does not have the pinned hash. Check which conda mirror is configured.`);
  return record;
}

function licenceOf({ name, version, build, suppliedLicence }: CondaPackage, record: Installed): string {
  const published = join(record.extracted_package_dir, "info/licenses");
  const files =
    suppliedLicence === undefined
      ? filesBelow(published).map((file) => join(published, file))
      : [join(import.meta.dirname, "licences", suppliedLicence)];
  const text = files.map((file) => readFileSync(file, "utf8").trim()).join("\n\n");
  return licenceSection(`${name} ${version} (conda-forge, build ${build}): ${record.license}`, text);
}

/** Resolves with the directory of bin/node, lib/ and LICENSE. */
export function condaNode(): Promise<string> {
  const pinsHash = createHash("sha256")
    .update(JSON.stringify([OPENSSL_PREFIX, CONDA_PACKAGES]))
    .digest("hex");
  return cachedDirectory(`node-conda-${pinsHash.slice(0, 16)}`, async (directory, scratch) => {
    const prefix = join(scratch, "environment");
    await install(prefix, join(scratch, "root"));

    const licences = CONDA_PACKAGES.map((pinned) => licenceOf(pinned, installedRecord(prefix, pinned)));
    put(directory, "LICENSE", { text: licences.join("\n") });
    for (const file of CONDA_PACKAGES.flatMap(({ files }) => files))
      put(directory, file, join(prefix, file), file.startsWith("bin/") ? 0o755 : 0o644);
  });
}
