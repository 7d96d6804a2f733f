// Builds the file of a Debian package.

import { mkdtempSync, renameSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { $ } from "zx/core";
import { type DebianPackage, putControl } from "./tree.ts";

export interface BuildOptions {
  /** The directory to which the package file is written. */
  readonly folder: string;
  /** The directory in which the package's files are assembled. They are removed afterwards. */
  readonly workDirectory: string;
  readonly compression: "none" | "xz";
}

/** Resolves with the path of the file. */
export async function buildPackage(debian: DebianPackage, options: BuildOptions): Promise<string> {
  const file = resolve(options.folder, `${debian.name}_${debian.version}_${debian.architecture}.deb`);
  const tree = mkdtempSync(join(options.workDirectory, "dist.package-"));
  // Compression takes minutes, and an interrupted file must not look like a package.
  const unfinished = `${file}.unfinished`;
  try {
    await debian.fill(tree);
    putControl(tree, debian);
    // Whatever the umask: plugins run as another user, who must be able to read all of this.
    await $`chmod -R u=rwX,go=rX ${tree}`;
    for (const directory of debian.privateDirectories) await $`chmod 700 ${join(tree, directory)}`;
    await $`dpkg-deb --root-owner-group -Z${options.compression} --build ${tree} ${unfinished}`;
    renameSync(unfinished, file);
    return file;
  } finally {
    for (const path of [unfinished, tree]) rmSync(path, { recursive: true, force: true });
  }
}
