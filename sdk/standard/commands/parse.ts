// Parses a command line as bash would, if it consists only of words, quotes and `|`. Anything else is reported as
// needing a shell.

import { AgentError } from "../../mod.ts";

/** Literal source text, or an interpolated value, which is never parsed as syntax. */
export type Fragment = string | { readonly value: string };

export type ArgumentList = readonly [program: string, ...args: string[]];

/** `needsShell`: the first construct that requires a shell. */
export type ParsedCommand = { readonly pipeline: readonly ArgumentList[] } | { readonly needsShell: string };

/** Keywords, and the builtins of bash that have no equivalent program. */
const SHELL_WORDS = new Set(
  `! { } ]] case coproc do done elif else esac fi for function if in select then time until while
  . : alias bg bind break builtin caller cd command compgen complete compopt continue declare dirs disown enable eval exec exit export fc fg
  getopts hash help history jobs let local logout mapfile popd pushd read readarray readonly return set shift shopt source suspend times trap
  type typeset ulimit umask unalias unset wait`.split(/\s+/),
);

/** Placeholder for a value in the source text. No command can contain it. */
export const VALUE = "\0";

/** One token at a time: blanks, a pipe, a quoted string, an escaped character, or any other character. */
const TOKEN = /(?:[ \t]|\\\n(?=[ \t]))+|\|[|&]?|'[^']*'|"(?:[^"\\]|\\[\s\S])*"|\\[\s\S]|&&|[\s\S]/gy;

/** What a `$` starts, unless it is the last character of a word or string. */
const EXPANSION = /\$(?:\w+|[^ \t\n])|`/;

/** Unquoted syntax within a word: glob, brace expansion, tilde expansion, comment. */
const WORD_SYNTAX = /[*?]|\[.*\]|\{.*(?:,|\.\.).*\}|^[~#]|^[A-Za-z_]\w*\+?=(?:.*[:=])?~/s;

/**
 * A word of a command. `text` is its value. `bare` is the same with each quoted part replaced by one `"`, so it shows
 * what the shell would interpret.
 */
interface Word {
  text: string;
  bare: string;
}

export function invalidCommand(problem: string): AgentError {
  return new AgentError("generic", `Invalid command: ${problem}.`);
}

/** The source text with VALUE in the place of each value, and the values in order. */
export function frame(fragments: readonly Fragment[]): { readonly source: string; readonly values: string[] } {
  const values: string[] = [];
  let source = "";
  for (const fragment of fragments) {
    const text = typeof fragment === "string" ? fragment : fragment.value;
    if (text.includes(VALUE)) throw invalidCommand("an argument cannot contain a NUL character");
    if (typeof fragment !== "string") values.push(text);
    source += typeof fragment === "string" ? text : VALUE;
  }
  return { source, values };
}

/** Refuses a `\` or `$` that would apply to the first character of a value. */
export function refuseBeforeValue(character: string): never {
  throw invalidCommand(`"${character}" cannot stand directly before an interpolated value. Make it part of the value`);
}

function readDoubleQuoted(body: string): string | { readonly needsShell: string } {
  const active = body.replace(/\\[\s\S]/g, (pair) => {
    if (pair[1] === VALUE) refuseBeforeValue("\\");
    return "\\";
  });
  const [expansion] = EXPANSION.exec(active) ?? [];
  if (expansion === `$${VALUE}`) refuseBeforeValue("$");
  if (expansion !== undefined) return { needsShell: expansion };
  return body.replace(/\\([$`"\\\n])/g, (_pair, character: string) => (character === "\n" ? "" : character));
}

/** What a token adds to a word. `rest`: the source after it. */
function readPart(token: string, rest: string): Word | { readonly needsShell: string } {
  if (token === "'" || token === '"') throw invalidCommand(`the quote ${token} is not closed`);
  if (token === VALUE) return { text: token, bare: '"' };
  if (token.startsWith("'")) return { text: token.slice(1, -1), bare: '"' };
  if (token.startsWith('"')) {
    const text = readDoubleQuoted(token.slice(1, -1));
    return typeof text === "string" ? { text, bare: '"' } : text;
  }
  if (token === `\\${VALUE}`) refuseBeforeValue("\\");
  if (token === "\\\n") return { text: "", bare: "" };
  if (token.startsWith("\\") && token.length === 2) return { text: token.slice(1), bare: '"' };
  if (token === "$" && rest.startsWith(VALUE)) refuseBeforeValue("$");
  if (token === "$" && /^[^ \t\n]/.test(rest)) return { needsShell: EXPANSION.exec(token + rest)?.[0] ?? token };
  return /^[;&|<>()`\\]/.test(token) ? { needsShell: token } : { text: token, bare: token };
}

/** The shell syntax in a simple command, if there is any. */
function findShellSyntax(words: readonly Word[]): string | undefined {
  const [first] = words;
  if (first !== undefined && (SHELL_WORDS.has(first.text) || /^[A-Za-z_]\w*(?:\+?=|\[)/.test(first.bare)))
    return first.text.replace(/=.*/s, "=");
  return words.find(({ bare }) => WORD_SYNTAX.test(bare))?.text;
}

/** The words of each member of the pipeline. */
function split(source: string): Word[][] | { readonly needsShell: string } {
  let words: Word[] = [];
  const members = [words];
  let word: Word | undefined;
  for (const { 0: token, index } of source.matchAll(TOKEN)) {
    const rest = source.slice(index + token.length);
    if (token === "\n" && words.length > 0 && /[^ \t\n]/.test(rest)) return { needsShell: "a second line" };

    if (token === "|") {
      words = [];
      members.push(words);
    }
    // A blank or a single `|` ends the word.
    if (/^(?:[ \t\n]|\\\n.|\|$)/.test(token)) {
      word = undefined;
      continue;
    }

    const part = readPart(token, rest);
    if ("needsShell" in part) return part;
    if (part.bare === "") continue;
    // The rest of a comment need not be well formed.
    if (word === undefined && token === "#") return { needsShell: token };

    if (word === undefined) {
      word = { text: "", bare: "" };
      words.push(word);
    }
    word.text += part.text;
    word.bare += part.bare;
  }

  return members;
}

/** Throws AgentError for a command that is malformed. */
export function parseCommand(fragments: readonly Fragment[]): ParsedCommand {
  const { source, values } = frame(fragments);
  const members = split(source);
  if ("needsShell" in members) return members;
  const syntax = members.map(findShellSyntax).find((found) => found !== undefined);
  if (syntax !== undefined) return { needsShell: syntax.replaceAll(VALUE, "...") };

  const pipeline = members.map((words): ArgumentList => {
    const [program, ...args] = words.map(({ text }) => text.replaceAll(VALUE, () => values.shift() ?? ""));
    if (program === undefined || program === "") throw invalidCommand("the name of a program is missing");
    return [program, ...args];
  });
  return { pipeline };
}
