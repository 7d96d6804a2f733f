// Fetches an npm package by version and hash, without installing it.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { $ } from "zx/core";
import { cachedDirectory } from "./download-cache.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export interface PinnedPackage {
  readonly name: string;
  readonly version: string;
  readonly integrity: string | undefined;
}

/** Resolves with the directory of its files, which is cached. */
export function downloadPackage({ name, version, integrity }: PinnedPackage): Promise<string> {
  return cachedDirectory(`${name.replace("/", "-")}-${version}`, async (directory, scratch) => {
    const shell = $({ cwd: ROOT, quiet: true });
    await shell`npm pack --prefer-offline --ignore-scripts --pack-destination ${scratch} ${name}@${version}`;
    const archive = join(scratch, readdirSync(scratch).find((file) => file.endsWith(".tgz")) ?? "");
    if (`sha512-${createHash("sha512").update(readFileSync(archive)).digest("base64")}` !== integrity)
      throw new Error(`${name}@${version} does not have the pinned hash. Check which npm registry is configured.`);

    await shell`tar --extract --no-same-owner --strip-components=1 --file ${archive} --directory ${directory}`;
  });
}
