// Unpacks a release archive of the Node.js project that the builder has downloaded, together with its checksums.

import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { $ } from "zx/core";
import { cachedDirectory } from "./download-cache.ts";

/** Node.js 24 gets security fixes until April 2028. */
export const NODE_MAJOR = 24;

const CHECKSUMS = "SHASUMS256.txt";

export const ARCHIVES_ADVICE = `To use a release of the Node.js project, set SYSTOLE_NODE_ARCHIVES to a directory with its archive and ${CHECKSUMS}. See docs/start/install.md.`;

function findArchive(archives: string, arch: string): { readonly name: string; readonly version: string } {
  const pattern = new RegExp(`^node-v(${NODE_MAJOR}\\.\\d+\\.\\d+)-linux-${arch}\\.tar\\.xz$`);
  const matches = (existsSync(archives) ? readdirSync(archives) : []).flatMap((name) => {
    const version = pattern.exec(name)?.[1];
    return version === undefined ? [] : { name, version };
  });

  const [archive] = matches;
  if (archive === undefined || matches.length > 1)
    throw new Error(
      `${archives} has ${matches.length} files named node-v${NODE_MAJOR}.*-linux-${arch}.tar.xz. Put exactly one there.`,
    );
  return archive;
}

function verifiedHash(archives: string, name: string): string {
  const checksums = join(archives, CHECKSUMS);
  if (!existsSync(checksums)) throw new Error(`${checksums} is missing. Download it with ${name}.`);

  const sha256 = createHash("sha256")
    .update(readFileSync(join(archives, name)))
    .digest("hex");
  if (!readFileSync(checksums, "utf8").split("\n").includes(`${sha256}  ${name}`))
    throw new Error(`${checksums} does not list the hash of ${name}. Download both again, from the same release.`);
  return sha256;
}

/** The directory has bin/node and LICENSE. */
export async function archivedNode(
  archives: string,
  arch: string,
): Promise<{ readonly directory: string; readonly version: string }> {
  const { name, version } = findArchive(archives, arch);
  const sha256 = verifiedHash(archives, name);

  const members = ["bin/node", "LICENSE"].map((file) => `node-v${version}-linux-${arch}/${file}`);
  const directory = await cachedDirectory(`node-archive-${sha256.slice(0, 16)}`, async (target) => {
    const options = ["--no-same-owner", "--strip-components=1", "--directory", target];
    await $({ quiet: true })`tar --extract ${options} --file ${resolve(archives, name)} ${members}`;
  });
  return { directory, version };
}
