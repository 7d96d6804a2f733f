// Writes the types of the sandbox into the directory named by the argument: a copy of @types/node in which only what
// works there has a value. Every type stays, because the declarations of libraries refer to them. New projects check
// their plugin against these.

import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type Node, parseSync } from "oxc-parser";
import { isGlobal, workingExports, workingZxExports } from "./sandbox-surface.ts";

/** The prefix under which the original declaration of a restricted module stays importable. */
const ORIGINAL = "node-original:";
/** The modules that are declared with `export =`, and so have no named types to keep. */
const ASSIGNED = ["console", "module", "test"];

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

function packageDirectory(name: string): string {
  return dirname(createRequire(import.meta.url).resolve(`${name}/package.json`));
}

function applyEdits(text: string, edits: readonly Edit[]): string {
  const lastFirst = edits.toSorted((one, other) => other.start - one.start);
  return lastFirst.reduce((edited, { start, end, text }) => edited.slice(0, start) + text + edited.slice(end), text);
}

function valueName(node: Node): string | undefined {
  const id = node.type === "VariableDeclaration" ? node.declarations[0]?.id : undefined;
  const named = node.type === "TSDeclareFunction" ? node.id : id;
  return named?.type === "Identifier" ? named.name : undefined;
}

/** Removes the declarations of globals that the sandbox lacks. */
function globalEdits(statements: readonly Node[], areGlobal: boolean): Edit[] {
  return statements.flatMap((statement): Edit[] => {
    const { start, end } = statement;
    if (statement.type === "TSModuleDeclaration") return globalEdits(statement.body?.body ?? [], statement.global);
    const name = areGlobal ? valueName(statement) : undefined;
    return name === undefined || (isGlobal(name) && name !== "process") ? [] : [{ start, end, text: "" }];
  });
}

/** Whether some of a module's exports do not work in the sandbox. */
const isRestricted = (name: string): boolean => workingExports(name) !== "all";

/** Moves the restricted modules behind the prefix, and adds their names to `restricted`. */
function rewrite(file: string, text: string, restricted: Set<string>): string {
  const { program } = parseSync(file, text);
  const edited = applyEdits(text, globalEdits(program.body, program.sourceType !== "module"));
  const specifier = /(declare module |from |require\(|import\()(["'])((?:node:)?([\w/]+))\2/g;
  return edited.replace(specifier, (whole, before: string, _quote, written: string, name: string) => {
    if (!isRestricted(name)) return whole;
    if (before.startsWith("declare")) restricted.add(name);
    return `${before}"${ORIGINAL}${written}"`;
  });
}

/** The declaration that replaces a restricted module: all of its types, but only the values that work. */
function facadeBody(name: string): string {
  const working = [...workingExports(name)];
  if (name === "process") {
    const members = working.map((member) => JSON.stringify(member)).join(" | ");
    return `const process: Pick<NodeJS.Process, keyof NodeJS.Process & (${members})>; export = process;`;
  }
  if (ASSIGNED.includes(name)) return "export {};";
  const original = `"${ORIGINAL}node:${name}"`;
  const promises = working.includes("promises") ? ` export * as promises from "node:${name}/promises";` : "";
  const others = working.filter((member) => member !== "promises").join(", ");
  return `export type * from ${original}; export { ${others} } from ${original};${promises}`;
}

function facade(name: string): string {
  return [name, `node:${name}`].map((written) => `declare module "${written}" { ${facadeBody(name)} }\n`).join("");
}

function copyDeclarations(from: string, to: string, edit: (file: string, text: string) => string): void {
  for (const file of readdirSync(from, { recursive: true, encoding: "utf8" })) {
    // The directories ts5* hold declarations for old compilers.
    if (!file.endsWith(".d.ts") || file.startsWith("ts5")) continue;
    mkdirSync(dirname(join(to, file)), { recursive: true });
    writeFileSync(join(to, file), edit(file, readFileSync(join(from, file), "utf8")));
  }
}

function writeNodeTypes(directory: string): void {
  const source = packageDirectory("@types/node");
  const restricted = new Set<string>();
  copyDeclarations(source, directory, (file, text) =>
    file === "index.d.ts" ? `${text}/// <reference path="sandbox.d.ts" />\n` : rewrite(file, text, restricted),
  );
  const facades = [...restricted].sort().map(facade).join("");
  writeFileSync(join(directory, "sandbox.d.ts"), `${facades}declare var process: typeof import("node:process");\n`);
  // Without this file, an ES module that asks for the types "node" would get the unrestricted types as well.
  writeFileSync(join(directory, "package.json"), '{ "type": "commonjs", "types": "index.d.ts" }\n');
  copyFileSync(join(source, "LICENSE"), join(directory, "LICENSE"));
}

/** Plugins get Systole's zx, so they need not install it for its types. */
function writeZxTypes(directory: string): void {
  const source = packageDirectory("zx");
  copyDeclarations(join(source, "build"), join(directory, "original"), (_file, text) =>
    text.replace(/^\/\/\/ <reference types="fs-extra" \/>$/m, "").replace(/^ {4}sync: \{$.*?^ {4}\};$/ms, ""),
  );
  for (const [entry, working] of Object.entries(workingZxExports())) {
    const original = `"./original/${entry}.js"`;
    const text = `export type * from ${original};\nexport { ${working.join(", ")} } from ${original};\n`;
    writeFileSync(join(directory, `${entry}.d.ts`), text);
  }
  copyFileSync(join(source, "LICENSE"), join(directory, "LICENSE"));
}

const [, , target] = process.argv;
if (target === undefined) throw new Error("Name the directory for the types.");
writeNodeTypes(join(target, "node"));
writeZxTypes(join(target, "zx"));
