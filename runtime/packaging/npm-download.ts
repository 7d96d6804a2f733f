// Fetches an npm package by version and hash, without installing it.

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { $ } from "zx/core";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export interface PinnedPackage {
  readonly name: string;
  readonly version: string;
  readonly integrity: string | undefined;
}

/** Resolves with the directory of its files, which is cached. `files`: only these are unpacked. */
export async function downloadPackage(pinned: PinnedPackage, files: readonly string[] = []): Promise<string> {
  const { name, version, integrity } = pinned;
  const directory = join(ROOT, "node_modules/.cache", `${name.replace("/", "-")}-${version}`);
  if (existsSync(directory)) return directory;

  mkdirSync(dirname(directory), { recursive: true });
  const scratch = mkdtempSync(`${directory}.`);
  try {
    const shell = $({ cwd: ROOT, quiet: true });
    await shell`npm pack --prefer-offline --ignore-scripts --pack-destination ${scratch} ${name}@${version}`;
    const archive = join(scratch, readdirSync(scratch)[0] ?? "");
    if (`sha512-${createHash("sha512").update(readFileSync(archive)).digest("base64")}` !== integrity)
      throw new Error(`${name}@${version} does not have the pinned hash. Check which npm registry is configured.`);

    const members = files.map((file) => `package/${file}`);
    await shell`tar --extract --no-same-owner --file ${archive} --directory ${scratch} ${members}`;
    // Another build may have finished first.
    if (!existsSync(directory)) renameSync(join(scratch, "package"), directory);
    return directory;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
