// Every command that a text in the source advises fits the command tree, and every page that it cites exists.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Argument, Command, Option } from "commander";
import { parseSync, Visitor } from "oxc-parser";
import { withoutAlias } from "../../runtime/cli/aliases.ts";
import { commandAt } from "../../runtime/cli/definition.ts";
import { createProgram } from "../../runtime/cli/program.ts";
import { simulateCommand } from "../../runtime/cli/simulate/command.ts";
import { SILENT } from "./commands-page.ts";
import { ROOT } from "./pages.ts";

/** Stands for an expression, which may yield any number of words. */
const UNKNOWN = "…";

/** A command begins a line, a quotation or a clause, or ends a sentence after "with". */
const COMMAND = /(?:^ *|["`(]|[:;] |&& |\| |npx |with (?=[a-z -]*\.$))systole ((?:[^\n"`()|&<>#]|(?<= )"[^"\n]*")+)/gm;

/** Labels of key derivations and signatures, a line to complete, a synopsis, and a list of verbs. */
const NO_ADVICE = /\0|^(cluster key|datagram|res|COMMAND .*|resource start, stop)$/;

const program = await createProgram(SILENT);

function textsIn(path: string): string[] {
  const source = readFileSync(join(ROOT, path), "utf8");
  if (!/systole |commandLine\(|docs\//.test(source)) return [];

  const texts: string[] = [];
  new Visitor({
    Literal: ({ value }) => void (typeof value === "string" && texts.push(value)),
    JSXText: ({ value }) => void texts.push(value),
    TemplateLiteral: ({ quasis }) => void texts.push(quasis.map(({ value }) => value.cooked).join(UNKNOWN)),
    CallExpression({ callee, arguments: args }) {
      if (callee.type !== "Identifier" || callee.name !== "commandLine") return;
      const words = args.map((word) => (word.type === "Literal" ? String(word.value) : UNKNOWN));
      // A call that begins with a flag only quotes a part of a line.
      if (!words[0]?.startsWith("-")) texts.push(`systole ${words.join(" ")}`);
    },
  }).visit(parseSync(path, source).program);
  return texts;
}

function commandsIn(text: string): string[] {
  return [...text.matchAll(COMMAND)]
    .map(([, line = ""]) => line.replace(/((?<! )[.,;:]( |$)| {2}).*/, "").trim())
    .filter((line) => !NO_ADVICE.test(line));
}

function accepts(slot: Argument | Option, word: string): boolean {
  if (word.includes(UNKNOWN) || /^[A-Z]+$/.test(word)) return true;
  if (slot.name() === "plugin") return /[./]/.test(word);

  const choices = slot.name().includes("|") ? slot.name().split("|") : slot.argChoices;
  return choices?.includes(word) ?? true;
}

/** A text may name a command without any of its arguments, but not with only some. */
function argumentProblem(command: Command, words: readonly string[]): string | undefined {
  const slots = command.registeredArguments;
  let count = 0;
  let open: Option | undefined;

  for (const word of words) {
    if (word === "--" || word === "--help") return undefined;
    if (/^--?[a-z]/i.test(word)) {
      const flag = /^[\w-]+/.exec(word)?.[0];
      const option = command.options.find(({ long, short }) => flag === long || flag === short);
      if (option === undefined) return `unknown flag ${flag}`;
      open = (option.required || option.optional) && !word.includes("=") ? option : undefined;
      continue;
    }

    const slot = open ?? slots[count] ?? slots.find(({ variadic }) => variadic);
    if (slot === undefined) return word.includes(UNKNOWN) ? undefined : `unexpected word ${word}`;
    if (!accepts(slot, word)) return `invalid value ${word}`;
    if (open === undefined) count += 1;
    else if (!open.variadic) open = undefined;
  }

  const isCountKnown = count > 0 && !words.some((word) => word.includes(UNKNOWN));
  return isCountKnown && slots[count]?.required ? "missing argument" : undefined;
}

function commandProblem(line: string): string | undefined {
  const words = withoutAlias(line.match(/"[^"]*"|\S+/g) ?? []);
  if (words[0] === "simulate") return argumentProblem(simulateCommand(SILENT), words.slice(1));

  const path = words.filter((_, index) => commandAt(program, words.slice(0, index + 1)));
  return argumentProblem(commandAt(program, path) ?? program, words.slice(path.length));
}

const texts = ["runtime", "sdk", "plugins", "templates"]
  .flatMap((top) => readdirSync(join(ROOT, top), { recursive: true, encoding: "utf8" }).map((path) => join(top, path)))
  .filter((path) => /\.(tsx?|mjs)$/.test(path) && !path.includes("node_modules"))
  .flatMap((path) => textsIn(path).map((text) => ({ path, text })));

test("wrong advice is recognised", () => {
  const lines = [
    "stats",
    "alert create",
    "status --all",
    "standby n1 n2",
    "acl grant ann",
    "docs acls",
    "maintenance yes",
    "fence n1 --action halt",
  ];
  for (const line of lines) assert.ok(commandsIn(`Run "systole ${line}".`).some(commandProblem), line);
});

test("every advised command fits the command tree", () => {
  const advice = texts.flatMap(({ path, text }) => commandsIn(text).map((line) => ({ path, line })));
  assert.ok(advice.length > 500, `only ${advice.length} commands were found`);

  const wrong = advice.filter(({ line }) => commandProblem(line) !== undefined);
  assert.deepEqual(
    wrong.map(({ path, line }) => `${path}: systole ${line}: ${commandProblem(line)}`),
    [],
  );
});

test("every cited page exists", () => {
  const citation = /(?<=\bdocs\/)[\w/-]+(?=\.md)/g;
  const pages = texts.flatMap(({ text }) => text.match(citation) ?? []);
  assert.ok(pages.length > 20);
  assert.deepEqual(
    pages.filter((page) => !existsSync(join(ROOT, `docs/${page}.md`))),
    [],
  );
});
