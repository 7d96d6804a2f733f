// What all exports have in common: the bundle of a plugin, and the file that is written.

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { bundlePlugin } from "../../../client/plugins/bundle.ts";
import { didYouMean } from "../../../model/nearest.ts";
import type { SandboxedKind } from "../../../model/plugin-kinds.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";
import { bundledFiles } from "../../../plugin-host/catalogue/bundled.ts";

/** Options of every export. */
export interface ExportFlags {
  readonly node: string;
  readonly overwrite?: true;
  readonly json?: true;
}

const CALLED: Partial<Record<SandboxedKind, string>> = { "fence-device": "fence device", "resource-agent": "agent" };

/** Those of the release are bundles already, unless it runs from its source. Nothing is fetched from anywhere: a name with a slip in it may be somebody's package. */
export async function bundleOf(kind: SandboxedKind, wanted: string): Promise<Uint8Array> {
  const all = bundledFiles(kind);
  const name = wanted.replace(/^(ocf:)?systole:/, "");
  const ofRelease = all.get(name);
  if (ofRelease?.endsWith(".mjs")) return readFileSync(ofRelease);
  const file = ofRelease ?? wanted;
  if (!existsSync(file)) {
    const text = `There is no ${CALLED[kind] ?? kind} ${wanted}, and no such file. The release has ${[...all.keys()].join(", ")}.`;
    throw new SystoleError("plugin-not-found", text + didYouMean(name, [...all.keys()]));
  }
  return (await bundlePlugin(resolve(file))).bytes;
}

/** Writes a program that Node.js starts; the path of the file. */
export function writeProgram(folder: string, name: string, lines: readonly string[], options: ExportFlags): string {
  const file = join(folder, name);
  if (options.overwrite !== true && existsSync(file))
    throw new SystoleError("file-exists", `${file} exists. Write over it with --overwrite.`);
  if (!isAbsolute(options.node))
    throw new SystoleError(
      "request-invalid",
      `--node is the full path of Node.js, such as /usr/bin/node, not ${options.node}.`,
    );
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(`${file}.new`, [`#!${options.node}`, ...lines].join("\n"), { mode: 0o755 });
    renameSync(`${file}.new`, file);
  } catch (error) {
    rmSync(`${file}.new`, { force: true });
    throw new SystoleError("directory-unwritable", `${file} cannot be written: ${errorText(error)}.`);
  }
  return file;
}
