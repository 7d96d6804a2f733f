// Lists the bundled npm packages, and collects their licences into one text.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_VERSION } from "./node-release.ts";
import { downloadPackage } from "./npm-download.ts";

/** A runtime dependency. */
export interface Package {
  readonly name: string;
  /** Relative to the project's root. */
  readonly path: string;
  /** Where its files are on this machine. */
  readonly directory: string;
  readonly version: string;
  readonly licence: string;
}

interface Locked {
  readonly version?: string;
  readonly license?: string;
  readonly dev?: boolean;
  readonly integrity?: string;
  readonly cpu?: readonly string[];
  readonly os?: readonly string[];
}

/** Platform packages have no licence file; their parent package has it. */
const BELONGS_TO: Readonly<Record<string, string>> = { "@deno": "deno", "@esbuild": "esbuild", "@koromix": "koffi" };

/** Packages that bundle others, and the file that lists those licences. */
const THIRD_PARTIES: Readonly<Record<string, string>> = { zx: "build/3rd-party-licenses" };

/** The packages of the lock file for Linux on this processor, without development dependencies. Those that npm has left out here are fetched. */
export async function packages(root: string, arch: string): Promise<readonly Package[]> {
  const lock: { readonly packages: Readonly<Record<string, Locked>> } = JSON.parse(
    readFileSync(join(root, "package-lock.json"), "utf8"),
  );

  const found: Package[] = [];
  for (const [path, locked] of Object.entries(lock.packages)) {
    const { version = "", license = "unknown", dev, integrity, cpu = [arch], os = ["linux"] } = locked;
    if (path === "" || dev === true || !cpu.includes(arch) || !os.includes("linux")) continue;

    const name = path.slice(path.lastIndexOf("node_modules/") + "node_modules/".length);
    const installed = join(root, path);
    const directory = existsSync(installed) ? installed : await downloadPackage({ name, version, integrity });
    found.push({ name, path, directory, version, licence: license });
  }
  return found;
}

function licenceIn(directory: string): string | undefined {
  const name = readdirSync(directory).find((file) => /^(licen[cs]e|copying)/i.test(file));
  return name === undefined ? undefined : readFileSync(join(directory, name), "utf8").trim();
}

export function licences(root: string, bundled: readonly Package[], nodeLicence: string): string {
  const part = (title: string, text: string) => `${"=".repeat(78)}\n${title}\n${"=".repeat(78)}\n\n${text}\n`;
  const node = part(`Node.js ${NODE_VERSION}`, nodeLicence.trim());
  const others = bundled.map(({ name, directory, version, licence }) => {
    const [scope = ""] = name.split("/");
    const owner = BELONGS_TO[scope];
    const text = licenceIn(owner === undefined ? directory : join(root, "node_modules", owner));
    const list = THIRD_PARTIES[name];
    const included = list === undefined ? "" : `\n\n${readFileSync(join(directory, list), "utf8").trim()}`;
    return part(
      `${name} ${version}: ${licence}`,
      (text ?? `The package declares the licence ${licence}, and has no licence text.`) + included,
    );
  });
  return ["Third-party software in this package, with its licences.\n", node, ...others].join("\n");
}
