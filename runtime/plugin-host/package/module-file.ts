// Writes a plugin's module to a file named by its digest.

import { createHash, randomUUID } from "node:crypto";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";

export interface PluginSource {
  /** Its name in messages: `plugins/agents/dummy`, `Plugin ./mine.ts`. */
  readonly shown: string;
  /** Path of the module. */
  readonly module: string;
  readonly text: string;
  /** Comments to append for a debugger. */
  readonly debugComments?: string;
  /**
   * It runs without a sandbox. `module` may then import anything, and `text` only imports it. Set by `fullTrustSource`.
   */
  readonly fullTrust?: true;
}

/**
 * The source of a plugin with full trust. Use it only for a module that `trustedPlugins` names, or named at the start
 * of a service that still runs.
 */
export function fullTrustSource(shown: string, module: string): PluginSource {
  const text = `export { default } from ${JSON.stringify(pathToFileURL(module).href)};`;
  return { shown, module, text, fullTrust: true };
}

/** Writes a module into the directory, and returns its path. Throws PluginError `plugin-unreadable`. */
export async function writeModule(directory: string, name: string, bytes: Uint8Array): Promise<string> {
  const digest = createHash("sha512").update(bytes).digest("hex").slice(0, 16);
  const file = join(directory, `${name.replace(/[^\w.-]/g, "_")}-${digest}.mjs`);
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    // The network thread may write the same module at the same time.
    const fresh = `${file}.${randomUUID()}`;
    await writeFile(fresh, bytes, { mode: 0o600 });
    await rename(fresh, file);
  } catch (error) {
    const text = `The bundle of plugin ${name} cannot be written to ${directory}: ${errorText(error)}.`;
    throw new PluginError("plugin-unreadable", text);
  }
  return file;
}
