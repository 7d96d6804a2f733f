// Parses an ES module to ESTree. No other file depends on the parser.

import { type Options, parse } from "acorn";

export interface Tree {
  readonly type: string;
  readonly [key: string]: unknown;
}

export interface ParsedModule {
  readonly program: Tree;
  readonly comments: readonly string[];
}

export function isTree(value: unknown): value is Tree {
  return typeof value === "object" && value !== null && "type" in value && typeof value.type === "string";
}

/** Throws on a syntax error. */
export function parseModule(text: string): ParsedModule {
  const comments: string[] = [];
  const options: Options = {
    ecmaVersion: "latest",
    sourceType: "module",
    onComment: (_block, content) => void comments.push(content),
  };
  const program: unknown = parse(text, options);
  if (!isTree(program)) throw new Error("it is not a program");
  return { program, comments };
}
