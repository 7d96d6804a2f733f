// Verifies that a bundle is closed: it may only import allow-listed modules, statically. Deno resolves static and
// literal imports without a permission check, so a bundle that imports a file could read it despite the sandbox.
//
// The check parses the bytes, because strings and templates can fool pattern matching. Results are cached by digest.
// Nodes call it through closed-check.ts.

import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { ALLOWED_MODULES, ALLOWED_TEXT } from "./allowed-modules.ts";
import { isKnownClosed, markClosed } from "./known-closed.ts";
import { MAX_BUNDLE_BYTES } from "./limits.ts";
import { isTree, type ParsedModule, parseModule, type Tree } from "./parse-module.ts";

/** The deepest syntax tree that is checked. No real program is that deep. */
const MAX_DEPTH = 2_000;

/** Comments that make a runtime load something: types, JSX runtimes, source maps. */
const LOADING_COMMENT =
  /^\/\s*<|@deno-types|@ts-types|@ts-self-types|@jsx|sourceMappingURL|sourceURL|\bimport\s*\(|@import\b/;

/**
 * Returns if the bundle is closed. Otherwise throws PluginError `plugin-syntax` (no ES module, too large) or
 * `plugin-closed` (it could load something). `shown` begins the message.
 */
export function refuseOpenBundle(bytes: Uint8Array, shown: string): void {
  if (bytes.length > MAX_BUNDLE_BYTES) {
    throw new PluginError(
      "plugin-syntax",
      `${shown} has a bundle of ${bytes.length} bytes; ${MAX_BUNDLE_BYTES} are allowed.`,
    );
  }
  if (isKnownClosed(bytes)) return;
  let text: string;
  try {
    text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new PluginError("plugin-syntax", `${shown} is not UTF-8 text.`);
  }
  const problem = moduleProblem(text, shown);
  if (problem !== undefined) throw new PluginError("plugin-closed", `${shown} is refused: it ${problem}.`);
  markClosed(bytes);
}

/** A clause about what the module could load, if anything. `shown` begins the message of a syntax error. */
export function moduleProblem(text: string, shown: string): string | undefined {
  let parsed: ParsedModule;
  try {
    parsed = parseModule(text);
  } catch (error) {
    throw new PluginError("plugin-syntax", `${shown} does not parse as an ES module: ${errorText(error)}.`);
  }
  const comment = parsed.comments.find((one) => LOADING_COMMENT.test(one));
  if (comment !== undefined) {
    return `has the comment ${JSON.stringify(oneLine(comment, 60))}, which can load a file`;
  }
  return problemIn(parsed.program, text, 0, false);
}

function lineOf(node: Tree, text: string): number {
  return text.slice(0, Number(node["start"])).split("\n").length;
}

/**
 * Finds the first problem in a syntax tree. With `hasOwnRequire`, an enclosing scope declares `require` itself, so it
 * is a name like any other.
 */
function problemIn(node: Tree, text: string, depth: number, hasOwnRequire: boolean): string | undefined {
  const found = problemOf(node, hasOwnRequire);
  if (found !== undefined) return `${found} (line ${lineOf(node, text)})`;
  if (depth >= MAX_DEPTH) return "is nested too deeply to be checked";

  const isDeclared = hasOwnRequire || declaresRequire(node);
  for (const [key, value] of Object.entries(node)) {
    if (isPlainName(node, key)) continue;
    for (const child of Array.isArray(value) ? value : [value]) {
      const problem = isTree(child) ? problemIn(child, text, depth + 1, isDeclared) : undefined;
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function problemOf(node: Tree, hasOwnRequire: boolean): string | undefined {
  switch (node.type) {
    case "ImportDeclaration":
    case "ExportAllDeclaration":
    case "ExportNamedDeclaration":
      return sourceProblem(node);
    case "ImportExpression":
      return "uses a dynamic import()";
    case "MetaProperty":
      return isTree(node["meta"]) && node["meta"]["name"] === "import" ? "uses import.meta" : undefined;
    case "Identifier":
      return node["name"] === "require" && !hasOwnRequire ? "uses require" : undefined;
    default:
      return undefined;
  }
}

function sourceProblem(node: Tree): string | undefined {
  const source = node["source"];
  if (typeof node["phase"] === "string") return `imports by ${node["phase"]}`;
  if (source === null || source === undefined) return undefined;
  const name = isTree(source) && typeof source["value"] === "string" ? source["value"] : "";
  const shown = JSON.stringify(oneLine(name, 100));
  const attributes = node["attributes"];
  if (Array.isArray(attributes) && attributes.length > 0) return `imports ${shown} with attributes`;
  if (name.startsWith("node:") && ALLOWED_MODULES.has(name.slice("node:".length))) return undefined;
  return `imports ${shown}; allowed are ${ALLOWED_TEXT}`;
}

/** Whether the child at `key` is only the name of a member, as in `a.require` and `{ require: 1 }`. */
function isPlainName(node: Tree, key: string): boolean {
  if (node["computed"] === true) return false;
  if (node.type === "MemberExpression") return key === "property";
  return key === "key" && ["Property", "MethodDefinition", "PropertyDefinition"].includes(node.type);
}

/**
 * Whether this node declares `require`: as a parameter, as pre-bundled modules do, or at the top, as bundler.ts does.
 */
function declaresRequire(node: Tree): boolean {
  const isRequire = (one: unknown): boolean => isTree(one) && one.type === "Identifier" && one["name"] === "require";
  if (node.type !== "Program") return Array.isArray(node["params"]) && node["params"].some(isRequire);
  const declarations = [node["body"]].flat().flatMap((one) => (isTree(one) ? one["declarations"] : []));
  return declarations.some((one) => isTree(one) && isRequire(one["id"]));
}
