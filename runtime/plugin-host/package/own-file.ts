// Reads the input files of a bundle: only code and data whose real path is inside the package. Also extracts esbuild's
// errors.

import { isUtf8 } from "node:buffer";
import { readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, extname, relative, sep } from "node:path";
import type { Loader, OnLoadResult } from "esbuild";
import { isRecord } from "../../kernel/objects.ts";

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

/** `problem` continues the sentence "… is refused:". */
export interface RefusedFile {
  readonly problem: string;
  /** False if the encoding is the problem, not the location or type. */
  readonly isText: boolean;
}

export function readOwnFile(
  path: string,
  attributes: Readonly<Record<string, string>>,
  directory: string,
): OnLoadResult | RefusedFile {
  const refuse = (problem: string, isText = true): RefusedFile => ({ problem, isText });

  // The real location counts, not that of a link.
  const real = realpathSync(path);
  if (real !== directory && !real.startsWith(`${directory}${sep}`)) {
    return refuse(`it imports ${real}, which is outside of its directory ${directory}.`);
  }

  const inside = relative(directory, real);
  const loader = LOADERS[extname(real)];
  const type = attributes["type"];
  if (loader === undefined || (type !== undefined && !(type === "json" && loader === "json"))) {
    const as = type === undefined ? "" : ` as ${type}`;
    return refuse(`it imports ${inside}${as}; it can be made only of TypeScript, JavaScript and JSON.`);
  }

  const facts = statSync(real);
  if (!facts.isFile() || facts.size > MAX_INPUT_BYTES) {
    const what = facts.isFile()
      ? `${facts.size} bytes; ${MAX_INPUT_BYTES} are allowed`
      : "an unsupported type: it is not a regular file";
    return refuse(`${inside} has ${what}.`);
  }

  const contents = readFileSync(real);
  if (!isUtf8(contents)) {
    return refuse(`${inside} is not UTF-8 text. Save it as UTF-8, or convert it (iconv -f ENCODING -t UTF-8).`, false);
  }
  return { contents, loader, resolveDir: dirname(real) };
}

export interface BuildProblem {
  readonly text: string;
  readonly place?: { readonly file: string; readonly line: number; readonly column: number };
}

/** esbuild's first error. Undefined for other kinds of error. */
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
