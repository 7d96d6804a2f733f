// Reads the documentation pages and their code blocks.
//
// A hidden comment on the line above a block may hold one of these directives:
//   not run: REASON     a command that a test machine cannot run, or that another test runs
//   plan only: REASON   commands that are run with --plan, so that their parameters are checked and nothing happens
//   keeps running: TEXT a server, which is ready when it prints that text, and runs until the end of the page
//   file: NAME          the block is a file of that name for the commands below it
//   with: PATH ...      these project files are in the working directory of the commands below it

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { wrapProse } from "./wrap.ts";

/** The project's root directory. */
export const ROOT = fileURLToPath(new URL("../../", import.meta.url));

export const GENERATED = "<!-- Generated. To update it: npm run golden -- --rewrite -->";

/** The passwords in the manual's examples, such as my-password. The pattern also suits `grep -E`. */
export const EXAMPLE_PASSWORD = /my-([a-z]+-)*pass(word|phrase)/;

/** A fenced code block. */
export interface Block {
  /** The line of the page on which its text begins (1-based). */
  readonly line: number;
  readonly language: string;
  readonly text: string;
  readonly note?: { readonly word: string; readonly value: string };
}

export interface Page {
  /** Relative to the project's root, such as docs/start/setup.md. */
  readonly path: string;
  readonly text: string;
  readonly blocks: readonly Block[];
}

const WORDS = ["not run", "plan only", "keeps running", "file", "with"];

/** The paths of the Markdown files below a directory of the project. */
function pagesIn(directory: string): readonly string[] {
  return readdirSync(join(ROOT, directory), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .sort()
    .map((name) => `${directory}/${name}`);
}

/** Every page that the packages contain. */
export function allPages(): readonly Page[] {
  return ["README.md", "CONTRIBUTING.md", "SECURITY.md", "CHANGELOG.md", ...pagesIn("docs")].map(readPage);
}

/** The READMEs that explain a directory of the runtime. */
export function runtimePages(): readonly Page[] {
  return pagesIn("runtime").map(readPage);
}

export function readPage(path: string): Page {
  const text = readFileSync(join(ROOT, path), "utf8");
  return { path, text, blocks: blocksOf(path, text) };
}

/** Asserts that the page has this text, wrapped. With `--rewrite`, it is written first. */
export function assertPage(path: string, text: string): void {
  const wanted = wrapProse(text);
  const file = join(ROOT, path);
  if (process.env["SYSTOLE_GOLDEN_REWRITE"] === "1" && readFileSync(file, "utf8") !== wanted)
    writeFileSync(file, wanted);

  assert.equal(readFileSync(file, "utf8"), wanted, `update ${path} with "npm run golden -- --rewrite"`);
}

/** The procedure that a block belongs to, and where it runs: `every node`, `one node`, or the names of nodes. */
export function procedureOf({ note }: Block): { readonly name: string; readonly place: string } | undefined {
  const [, name, place] = /^(.+), on (every node|one node|n\d(?: n\d)*)$/.exec(note?.value ?? "") ?? [];
  return name === undefined || place === undefined ? undefined : { name, place };
}

function blocksOf(path: string, text: string): Block[] {
  const lines = text.split("\n");
  const blocks: Block[] = [];
  for (let at = 0; at < lines.length; at += 1) {
    const language = /^```(\w*)$/.exec(lines[at] ?? "")?.[1];
    if (language === undefined) continue;
    const end = lines.indexOf("```", at + 1);
    assert.ok(end > 0, `${path}:${at + 1}: the block has no end`);
    const note = noteOf(lines[at - 1] ?? "", `${path}:${at}`);
    blocks.push({ line: at + 2, language, text: lines.slice(at + 1, end).join("\n"), ...(note && { note }) });
    at = end;
  }
  return blocks;
}

function noteOf(line: string, place: string): Block["note"] {
  if (!line.startsWith("<!--")) return undefined;
  const [, word = "", value = ""] = /^<!-- ([a-z ]+): (.+) -->$/.exec(line) ?? [];
  assert.ok(WORDS.includes(word), `${place}: a comment above a block begins with ${WORDS.join(", ")}, and a colon`);
  return { word, value };
}
