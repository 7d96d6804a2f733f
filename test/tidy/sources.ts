// The parsed source files of the project, and their layers.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, sep } from "node:path";
import { parseSync, Visitor } from "oxc-parser";

export const ROOT = join(import.meta.dirname, "../..");
export const SCHEDULER = "runtime/services/scheduler/";

interface Import {
  readonly specifier: string;
  readonly typeOnly: boolean;
  readonly isDynamic?: true;
}

export interface Source {
  readonly path: string;
  readonly text: string;
  readonly program: ReturnType<typeof parseSync>["program"];
  readonly imports: readonly Import[];
}

export function filesBelow(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" || entry.name === "dist" ? [] : filesBelow(path);
    return [path];
  });
}

function read(path: string): Source {
  const text = readFileSync(join(ROOT, path), "utf8");
  const parsed = parseSync(path, text);
  assert.deepEqual(parsed.errors, [], `${path} does not parse`);
  const imports: Import[] = [];
  for (const found of parsed.module.staticImports) {
    const typeOnly = found.entries.length > 0 && found.entries.every((entry) => entry.isType);
    imports.push({ specifier: found.moduleRequest.value, typeOnly });
  }
  for (const found of parsed.module.staticExports) {
    for (const entry of found.entries) {
      if (entry.moduleRequest) imports.push({ specifier: entry.moduleRequest.value, typeOnly: entry.isType });
    }
  }
  for (const found of parsed.module.dynamicImports) {
    const literal = /^["'`](.*)["'`]$/.exec(text.slice(found.moduleRequest.start, found.moduleRequest.end));
    if (literal?.[1] !== undefined) imports.push({ specifier: literal[1], typeOnly: false, isDynamic: true });
  }
  new Visitor({
    TSImportType: ({ source }) => void imports.push({ specifier: source.value, typeOnly: true }),
  }).visit(parsed.program);
  return { path, text, program: parsed.program, imports };
}

export const sources = ["runtime", "sdk", "plugins", "templates"]
  .flatMap(filesBelow)
  .filter((path) => /\.(tsx?|mjs)$/.test(path))
  .map(read);
export const tests = filesBelow("test")
  .filter((path) => path.endsWith(".ts"))
  .map(read);
export const byPath = new Map([...sources, ...tests].map((source) => [source.path, source]));

/** The project file to which an import resolves; undefined for a package or a builtin. */
export function target(from: Source, specifier: string): string | undefined {
  if (specifier === "systole/sdk") return "sdk/mod.ts";
  if (specifier === "systole/sdk/testing") return "sdk/testing/mod.ts";
  if (specifier === "systole/testing") return "runtime/testing/mod.ts";
  if (specifier === "systole/config") return "runtime/config/mod.ts";
  if (specifier === "systole/client") return "runtime/client/mod.ts";
  if (!specifier.startsWith(".")) return undefined;
  return relative(ROOT, join(ROOT, dirname(from.path), specifier))
    .split(sep)
    .join("/");
}

export function layer(path: string): string {
  const parts = path.split("/");
  if (parts[0] !== "runtime") return parts[0] ?? path;
  if (parts.length === 2) return "main";
  return parts[1] ?? path;
}
