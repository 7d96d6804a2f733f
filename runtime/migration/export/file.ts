// Shared steps of the exports: finds the plugin's bundle and writes the executable.

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { AgentError } from "../../../sdk/mod.ts";
import { writing } from "../../client/errors.ts";
import { bundlePlugin } from "../../client/plugins/bundle.ts";
import { didYouMean } from "../../model/nearest.ts";
import type { SandboxedKind } from "../../model/plugin-kinds.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { SystoleError } from "../../os/errors.ts";
import { bundledFiles } from "../../plugin-host/describing.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";

export interface ExportFlags {
  readonly node: string;
  readonly overwrite?: true;
  readonly json?: true;
}

const KIND_NAMES: Partial<Record<SandboxedKind, string>> = {
  "fence-device": "fence device",
  "resource-agent": "agent",
};

/**
 * Returns the bundle of a built-in plugin or of a local file. Built-in plugins are already bundled, unless Systole runs
 * from source. Nothing is downloaded: a mistyped name could be a stranger's package.
 */
export async function bundleOf(kind: SandboxedKind, wanted: string): Promise<Uint8Array> {
  const all = bundledFiles(kind);
  const name = wanted.replace(/^(ocf:)?systole:/, "");
  const builtIn = all.get(name);
  if (builtIn?.endsWith(".mjs")) return readFileSync(builtIn);
  const file = builtIn ?? wanted;
  if (!existsSync(file)) {
    const text = `There is no ${KIND_NAMES[kind] ?? kind} ${wanted}, and no such file. The release has ${[...all.keys()].join(", ")}.`;
    throw new SystoleError("plugin-not-found", text + didYouMean(name, [...all.keys()]));
  }
  return (await bundlePlugin(resolve(file))).bytes;
}

export function throwAsInvalid(error: unknown): never {
  const isExpected = error instanceof PluginError || error instanceof AgentError;
  throw isExpected ? new SystoleError("request-invalid", error.message) : error;
}

/** Writes an executable Node.js script, and returns its path. */
export function writeProgram(directory: string, name: string, lines: readonly string[], options: ExportFlags): string {
  const file = join(directory, name);
  if (options.overwrite !== true && existsSync(file))
    throw new SystoleError("file-exists", `${file} exists. Replace it with --overwrite.`);
  if (!isAbsolute(options.node))
    throw new SystoleError(
      "request-invalid",
      `--node must be the absolute path of Node.js, such as /usr/bin/node, not ${options.node}.`,
    );
  writing(file, () => {
    mkdirSync(directory, { recursive: true });
    writeFileAtomic(file, [`#!${options.node}`, ...lines].join("\n"), { mode: 0o755 });
  });
  return file;
}
