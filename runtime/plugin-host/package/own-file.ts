// Files that go into a bundle: only those of its own folder, wherever links lead, and only code and data. And what the bundler says is wrong with them.

import { isUtf8 } from "node:buffer";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, extname, relative, sep } from "node:path";
import type { Loader, OnLoadResult } from "esbuild";
import { isRecord } from "../../kernel/objects.ts";

/** Longest file that is read for a bundle. */
const MAX_INPUT_BYTES = 4 * 1024 * 1024;

const LOADERS: Readonly<Record<string, Loader>> = {
  ".ts": "ts",
  ".mts": "ts",
  ".cts": "ts",
  ".js": "js",
  ".mjs": "js",
  ".cjs": "js",
  ".json": "json",
};

/** Why a file is not taken, in a sentence that goes on from "is refused:". */
export interface RefusedFile {
  readonly problem: string;
  /** False when its bytes are the problem, and not where it is or what it is. */
  readonly isText: boolean;
}

/** What the bundler gets of a file that another one imports. */
export function readOwnFile(
  path: string,
  attributes: Readonly<Record<string, string>>,
  folder: string,
): OnLoadResult | RefusedFile {
  const refuse = (problem: string, isText = true): RefusedFile => ({ problem, isText });
  // Links are followed first: what counts is where a file is.
  const real = realpathSync(path);
  if (real !== folder && !real.startsWith(`${folder}${sep}`)) {
    return refuse(`it takes in ${real}, which is outside of its folder ${folder}.`);
  }
  const inside = relative(folder, real);
  const loader = LOADERS[extname(real)];
  const type = attributes["type"];
  if (loader === undefined || (type !== undefined && !(type === "json" && loader === "json"))) {
    const as = type === undefined ? "" : ` as ${type}`;
    return refuse(`it takes in ${inside}${as}; it can be made only of TypeScript, JavaScript and JSON.`);
  }
  const facts = statSync(real);
  if (!facts.isFile() || facts.size > MAX_INPUT_BYTES) {
    const what = facts.isFile()
      ? `${facts.size} bytes; ${MAX_INPUT_BYTES} are allowed`
      : "no end: it is not a regular file";
    return refuse(`${inside} has ${what}.`);
  }
  const contents = readFileSync(real);
  if (!isUtf8(contents)) {
    return refuse(`${inside} is not UTF-8 text. Save it as UTF-8 (iconv -f latin1 -t UTF-8).`, false);
  }
  return { contents, loader, resolveDir: dirname(real) };
}

/** What is wrong with a file, and where. */
export interface BuildProblem {
  readonly text: string;
  readonly place?: { readonly file: string; readonly line: number; readonly column: number };
}

/** The first thing that the bundler complains of; undefined when its error is of another kind. */
export function buildProblem(error: unknown): BuildProblem | undefined {
  const errors = isRecord(error) ? error["errors"] : undefined;
  const first: unknown = Array.isArray(errors) ? errors[0] : undefined;
  if (!isRecord(first)) return undefined;
  const text = String(first["text"]);
  const where = first["location"];
  if (!isRecord(where)) return { text };
  const place = { file: String(where["file"]), line: Number(where["line"]), column: Number(where["column"]) + 1 };
  return { text, place };
}
