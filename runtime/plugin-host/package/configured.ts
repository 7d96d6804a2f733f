// Bundles the plugins that the node's configuration names into its state directory. This is the only place where a node
// grants full trust (running without a sandbox), and only to entries of `trustedPlugins`.

import { existsSync } from "node:fs";
import { basename, dirname, isAbsolute, join } from "node:path";
import { PluginError } from "../plugin-error.ts";
import { bundlePackage } from "./bundler.ts";
import { type PluginSource, writeModule } from "./module-file.ts";
import { openPackage } from "./source.ts";
import { trustedSource } from "./trusted.ts";

function isPath(entry: string): boolean {
  return isAbsolute(entry) || entry.startsWith("./") || entry.startsWith("../");
}

/** Finds a package in node_modules beside the configuration file, or above it. */
function installed(name: string, base: string): string {
  for (let directory = base; ; directory = dirname(directory)) {
    const path = join(directory, "node_modules", name);
    if (existsSync(path)) return path;
    if (dirname(directory) === directory) break;
  }
  throw new PluginError(
    "plugin-unreadable",
    `Plugin ${name} cannot be loaded: there is no such package beside the configuration file.`,
  );
}

export interface EntryOptions {
  /** It is listed in `trustedPlugins`. It gets full trust only if it also requests it. */
  readonly isTrusted?: boolean;
  /** For a transport, which runs inside the node: `process`, `fetch` and the other globals stay those of Node.js. */
  readonly realGlobals?: boolean;
}

/** Bundles a plugin into `directory`. `entry` is a path or package name, relative to `base`. Throws PluginError. */
export async function bundlePlugin(
  entry: string,
  base: string,
  directory: string,
  { isTrusted = false, realGlobals = false }: EntryOptions = {},
): Promise<PluginSource> {
  const source = await openPackage(isPath(entry) ? entry : installed(entry, base), base, entry);
  const shown = `Plugin ${entry}`;
  try {
    if (source.asksFullTrust === true) {
      if (isTrusted) return await trustedSource(source, directory, { checksOwners: true });
      const grant = `"trustedPlugins": [${JSON.stringify(entry)}]`;
      const text = `${shown} asks for full trust, and was not loaded. To grant it, add ${grant} to the node's configuration file.`;
      throw new PluginError("plugin-trust", text);
    }
    const { bytes } = await bundlePackage(source, false, { realGlobals });
    const module = await writeModule(directory, basename(entry), bytes);
    return { shown, module, text: Buffer.from(bytes).toString("utf8") };
  } finally {
    source.dispose();
  }
}
