// Lists the npm packages that are installed beside the program, because it loads them at run time.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { downloadPackage } from "./npm-download.ts";

export interface Dependency {
  readonly name: string;
  /** Relative to the project's root. */
  readonly path: string;
  /** Where its files are on this machine. */
  readonly directory: string;
}

interface Locked {
  readonly version?: string;
  readonly dev?: boolean;
  readonly integrity?: string;
  readonly cpu?: readonly string[];
  readonly os?: readonly string[];
}

/**
 * The packages of the lock file for Linux on the processor `arch`, without development dependencies. A package that is
 * not installed on this machine, such as the binary for another processor, is downloaded.
 */
export async function dependencies(root: string, arch: string): Promise<readonly Dependency[]> {
  const lock: { readonly packages: Readonly<Record<string, Locked>> } = JSON.parse(
    readFileSync(join(root, "package-lock.json"), "utf8"),
  );

  const found: Dependency[] = [];
  for (const [path, locked] of Object.entries(lock.packages)) {
    const { version = "", dev, integrity, cpu = [arch], os = ["linux"] } = locked;
    if (path === "" || dev === true || !cpu.includes(arch) || !os.includes("linux")) continue;

    const name = path.slice(path.lastIndexOf("node_modules/") + "node_modules/".length);
    const installed = join(root, path);
    const directory = existsSync(installed) ? installed : await downloadPackage({ name, version, integrity });
    found.push({ name, path, directory });
  }
  return found;
}
