// Lists the APIs that work in the sandbox, for its types and for docs/reference/sdk.md. The list is read from the
// bundler's tables and the sources in sdk/standard/. Those also export stubs, so that libraries can be imported; a stub
// is recognised by its return type `never`.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type EcmaScriptModule, type Node, parseSync } from "oxc-parser";
import { INJECTED_GLOBALS, isSandboxGlobal, STANDARD_DIRECTORY, standardModule } from "../../plugin-host/bundling.ts";

interface Source {
  readonly file: string;
  readonly text: string;
  readonly module: EcmaScriptModule;
  /** The functions, and the initializers of the constants, at its top level. */
  readonly definitions: ReadonlyMap<string, Node>;
}

const sources = new Map<string, Source>();

function sourceOf(file: string): Source {
  const known = sources.get(file);
  if (known !== undefined) return known;
  const text = readFileSync(file, "utf8");
  const { program, module } = parseSync(file, text);
  const definitions = new Map<string, Node>();
  for (const statement of program.body) {
    const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
    if (node?.type === "FunctionDeclaration" && node.id !== null) definitions.set(node.id.name, node);
    if (node?.type !== "VariableDeclaration") continue;
    for (const { id, init } of node.declarations)
      if (id.type === "Identifier" && init !== null) definitions.set(id.name, init);
  }
  const source = { file, text, module, definitions };
  sources.set(file, source);
  return source;
}

/** The parsed file that a relative import names; undefined for the import of a package. */
function importedSource({ file }: Source, specifier: string): Source | undefined {
  return specifier.startsWith(".") ? sourceOf(join(dirname(file), specifier)) : undefined;
}

/**
 * Whether a name in a file refers to a stub, following imports. If the name is a default import, `member` selects the
 * named export.
 */
function isStandInName(source: Source, name: string, member?: string): boolean {
  const definition = source.definitions.get(name);
  if (definition !== undefined) return isStandIn(source, definition);
  for (const { moduleRequest, entries } of source.module.staticImports) {
    const entry = entries.find(({ localName }) => localName.value === name);
    if (entry === undefined) continue;
    const other = importedSource(source, moduleRequest.value);
    const exported = entry.importName.name ?? member;
    return other !== undefined && exported !== undefined && isStandInName(other, exported);
  }
  return false;
}

/** Whether an expression is a stub: a function that never returns, a factory of stubs, or a value built from stubs. */
function isStandIn(source: Source, node: Node): boolean {
  const textOf = (part: Node | null | undefined) => (part ? source.text.slice(part.start, part.end) : "");
  switch (node.type) {
    case "FunctionDeclaration":
    case "ArrowFunctionExpression":
      if (/(^:|=>) (never|Promise<never>)$/.test(textOf(node.returnType))) return true;
      return node.body !== null && isStandIn(source, node.body);
    case "Identifier":
      return isStandInName(source, node.name);
    case "MemberExpression":
      return textOf(node) === "Promise.reject" || isStandInName(source, textOf(node.object), textOf(node.property));
    case "CallExpression":
      return [node.callee, ...node.arguments.slice(0, 1)].some((part) => isStandIn(source, part));
    case "ObjectExpression": {
      const { properties } = node;
      return (
        properties.length > 0 &&
        properties.every((property) => property.type === "Property" && isStandIn(source, property.value))
      );
    }
    default:
      return false;
  }
}

/** The exports of a file that are not stubs. */
function workingIn(source: Source): string[] {
  const entries = source.module.staticExports.flatMap((statement) => statement.entries).filter(({ isType }) => !isType);
  const names = entries.flatMap(({ exportName: { name, kind }, localName, importName, moduleRequest }) => {
    const home = moduleRequest === null ? source : importedSource(source, moduleRequest.value);
    if (name === null) return kind === "None" && home !== undefined ? workingIn(home) : [];
    return home !== undefined && isStandInName(home, localName.name ?? importName.name ?? name) ? [] : [name];
  });
  return names.sort();
}

/** The members of a module of Node.js, named without `node:`, that work in the sandbox. */
export function workingExports(name: string): "all" | string[] {
  const found = standardModule(name);
  if (found?.is !== "layer") return found?.is === "pure" ? "all" : [];
  const original: object = createRequire(import.meta.url)(`node:${name}`);
  return workingIn(sourceOf(join(STANDARD_DIRECTORY, found.file))).filter((member) => member in original);
}

/** By the names of zx's files: `index` is "zx", `core` is "zx/core". */
export function workingZxExports(): Record<"index" | "core", string[]> {
  const working = (file: string) => workingIn(sourceOf(join(STANDARD_DIRECTORY, "zx", file)));
  return { index: working("zx.ts"), core: working("core.ts") };
}

export function isGlobal(name: string): boolean {
  return isSandboxGlobal(name) || INJECTED_GLOBALS.some((injected) => injected === name);
}
