// Plugins that the node's configuration names: bundled when the node starts, written below its state directory under their digest, and
// imported from there. This is the only place where a node gives full trust, and only for an entry of `trustedPlugins`.

import { existsSync } from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";
import { PluginError } from "../plugin-error.ts";
import { bundlePackage } from "./bundler.ts";
import { type PluginSource, writeModule } from "./module-file.ts";
import { openPackage } from "./source.ts";
import { trustedSource } from "./trusted.ts";

/** Whether an entry of `plugins` is a path; otherwise it is the name of a package. */
function isPath(entry: string): boolean {
  return isAbsolute(entry) || entry.startsWith("./") || entry.startsWith("../");
}

/** The folder of an installed package: beside the configuration file, or in a folder above. */
function installed(name: string, base: string): string {
  for (let folder = base; ; folder = dirname(folder)) {
    const path = join(folder, "node_modules", name);
    if (existsSync(path)) return path;
    if (dirname(folder) === folder) break;
  }
  throw new PluginError(
    "plugin-unreadable",
    `Plugin ${name} cannot be loaded: there is no such package beside the configuration file.`,
  );
}

/** How to bundle an entry. */
export interface EntryOptions {
  /** It stands in `trustedPlugins`. One that does not ask for full trust gets none. */
  readonly isTrusted?: boolean;
  /** For a transport, which runs inside the node: `process`, `fetch` and the other globals stay those of Node.js. */
  readonly realGlobals?: boolean;
}

/** Bundles a plugin into `folder`. `entry`: a path or a package name, counted from `base`. Throws PluginError. */
export async function bundlePlugin(
  entry: string,
  base: string,
  folder: string,
  { isTrusted = false, realGlobals = false }: EntryOptions = {},
): Promise<PluginSource> {
  const source = await openPackage(isPath(entry) ? entry : installed(entry, base), base, entry);
  const shown = `Plugin ${entry}`;
  try {
    if (source.asksFullTrust === true) {
      if (isTrusted) return await trustedSource(source, folder, { checksOwners: true });
      const grant = `"trustedPlugins": [${JSON.stringify(entry)}]`;
      const text = `${shown} asks for full trust, and was not loaded. To grant it, add ${grant} to the node's configuration file.`;
      throw new PluginError("plugin-trust", text);
    }
    const { bytes } = await bundlePackage(source, false, { realGlobals });
    const module = await writeModule(folder, basename(entry), bytes);
    return { shown, module, text: Buffer.from(bytes).toString("utf8") };
  } finally {
    source.dispose();
  }
}
