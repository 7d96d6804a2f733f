// Parses a keepalived.conf into nested statements, as one node reads it: with its includes, conditional lines and
// parameters. Source: keepalived.conf(5).

import { dirname, resolve } from "node:path";
import { lineError } from "../findings.ts";

export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

export interface Place {
  readonly file: string;
  readonly line: number;
}

export interface Statement extends Place {
  readonly words: readonly string[];
  /** The statements between its braces. */
  readonly block: Statement[];
}

export interface Reader {
  /** The name that conditional lines are compared with. */
  readonly configId: string;
  /** The files that match an absolute pattern; undefined if they are on another machine. */
  included(pattern: string, isRelative: boolean): Promise<readonly SourceFile[] | undefined>;
}

interface Word {
  readonly text: string;
  /** An unquoted brace. */
  readonly isBrace: boolean;
}

interface Line extends Place {
  readonly words: readonly Word[];
}

const INCLUDE = /^include[rmwba]?$/;
const MAX_INCLUDES = 1_000;
const MAX_DEPTH = 16;
const MAX_SUBSTITUTIONS = 100;
const MAX_LINE_LENGTH = 65_536;

const WORD = /(?:[^\s{}#!"']|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')+|[{}#!"']/g;
const QUOTED = /"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'/g;
const CONDITION = /^\s*@(\^?)(\S+)/;
const DEFINITION = /^\s*\$([A-Za-z_]\w*)=(.*)$/;
const REFERENCE = /\$\{([A-Za-z_]\w*)\}|\$([A-Za-z_]\w*)(?=\s|$)/g;

function linesOf(text: string): string[] {
  return text.split(/\r\n|\r|\n/);
}

export function placeError({ file, line }: Place, says: string): Error {
  return lineError(line, `In ${file}: ${says}`);
}

/** The names that conditional lines mention. */
export function configIdsOf(text: string): string[] {
  return [...new Set(linesOf(text).flatMap((line) => CONDITION.exec(line)?.[2] ?? []))];
}

/** Removes the quotes of a word. A backslash within them protects the next character. */
export function unquoted(word: string): string {
  return word.replace(QUOTED, (_all, double?: string, single?: string) =>
    (double ?? single ?? "").replace(/\\(.)/g, "$1"),
  );
}

function wordsOf(text: string, place: Place): Word[] {
  const words: Word[] = [];
  for (const [word] of text.matchAll(WORD)) {
    if (word === "#" || word === "!") break;
    if (word === '"' || word === "'") throw placeError(place, "A quote is not closed.");
    if (word.endsWith("$") && text.includes(`${word}{`)) throw placeError(place, "A parameter is not defined.");
    words.push({ text: unquoted(word), isBrace: word === "{" || word === "}" });
  }
  return words;
}

class Preprocessor {
  readonly lines: Line[] = [];
  readonly #reader: Reader;
  readonly #parameters = new Map<string, string>();
  #includes = 0;

  constructor(reader: Reader) {
    this.#reader = reader;
    this.#parameters.set("_INSTANCE", reader.configId);
  }

  async read({ path, text }: SourceFile): Promise<void> {
    for (const [index, written] of linesOf(text).entries()) {
      const place = { file: path, line: index + 1 };
      if (written.length > MAX_LINE_LENGTH) throw placeError(place, "The line is too long.");
      const applying = this.#applying(written);
      if (applying === undefined || this.#define(applying, place)) continue;

      const loop = /^\s*(~[A-Za-z]+)/.exec(applying)?.[1];
      if (loop !== undefined)
        throw placeError(place, `${loop} is not supported. Write out the lines that it stands for.`);

      const words = wordsOf(this.#substituted(applying, place), place);
      const [keyword, pattern] = words;
      if (keyword === undefined) continue;

      if (INCLUDE.test(keyword.text) && pattern !== undefined) await this.#include(applying, place);
      else this.lines.push({ ...place, words });
    }
  }

  /** The line without its conditions; undefined if they exclude this node. */
  #applying(line: string): string | undefined {
    let rest = line;
    for (let found = CONDITION.exec(rest); found !== null; found = CONDITION.exec(rest)) {
      const [all, negation, name] = found;
      if ((name === this.#reader.configId) === (negation === "^")) return undefined;
      rest = rest.slice(all.length);
    }
    return rest;
  }

  /** Records the parameter if the line defines one (`$NAME=VALUE`), and returns whether it does. */
  #define(line: string, place: Place): boolean {
    const [, name, value = ""] = DEFINITION.exec(line) ?? [];
    if (name === undefined) return false;
    if (value.trimEnd().endsWith("\\"))
      throw placeError(place, "A parameter of several lines is not supported. Write out its lines where it is used.");

    this.#parameters.set(name, value.trim());
    return true;
  }

  #substituted(line: string, place: Place): string {
    this.#parameters.set("_PWD", dirname(resolve(place.file)));
    let text = line;
    for (let round = 0; round < MAX_SUBSTITUTIONS && text.length <= MAX_LINE_LENGTH; round += 1) {
      let isReplaced = false;
      text = text.replace(REFERENCE, (all, braced?: string, bare?: string) => {
        const value = this.#parameters.get(braced ?? bare ?? "");
        isReplaced ||= value !== undefined;
        return value ?? all;
      });
      if (!isReplaced) return text;
    }
    throw placeError(place, "A parameter refers to itself.");
  }

  async #include(line: string, place: Place): Promise<void> {
    // The pattern is taken from the raw line, because splitting into words would break it at a brace.
    const pattern = unquoted(line.trim().split(/\s+/)[1] ?? "");
    if (/[{}]|[*?[].*\//.test(pattern))
      throw placeError(
        place,
        "Only wildcards in the name of the file are supported. Write one include for each directory.",
      );

    const files = await this.#reader.included(resolve(dirname(place.file), pattern), !pattern.startsWith("/"));
    if (files === undefined)
      throw placeError(
        place,
        `${pattern} is on another machine. Copy it beside this file, and name it by a relative path.`,
      );
    if (files.length === 0 && !/[*?[]/.test(pattern)) throw placeError(place, `${pattern} does not exist.`);

    for (const file of files) {
      this.#includes += 1;
      if (this.#includes > MAX_INCLUDES) throw placeError(place, "The files include each other.");
      await this.read(file);
    }
  }
}

/**
 * Nests the lines by their braces. A block belongs to the statement before it, even if its brace is on the next line.
 */
function nested(lines: readonly Line[]): Statement[] {
  const top: Statement[] = [];
  const open: Statement[] = [];
  for (const { words, ...place } of lines) {
    let current: string[] | undefined;
    for (const { text, isBrace } of words) {
      const siblings = open.at(-1)?.block ?? top;
      if (!isBrace) {
        if (current === undefined) {
          current = [];
          siblings.push({ ...place, words: current, block: [] });
        }
        current.push(text);
        continue;
      }

      current = undefined;
      const owner = text === "{" ? siblings.at(-1) : open.pop();
      if (owner === undefined) throw placeError(place, `This "${text}" has no matching statement.`);
      if (text === "{" && open.push(owner) > MAX_DEPTH) throw placeError(place, "The blocks are nested too deeply.");
    }
  }

  const unclosed = open.at(-1);
  if (unclosed !== undefined) throw placeError(unclosed, 'This block has no "}".');
  return top;
}

/** @throws SystoleError `import-invalid` */
export async function parseStatements(file: SourceFile, reader: Reader): Promise<Statement[]> {
  const preprocessor = new Preprocessor(reader);
  await preprocessor.read(file);
  return nested(preprocessor.lines);
}

/** The last statement with one of these keywords. It overrides earlier ones. */
export function statementNamed(block: readonly Statement[], ...keywords: readonly string[]): Statement | undefined {
  return statementsNamed(block, ...keywords).at(-1);
}

export function statementsNamed(block: readonly Statement[], ...keywords: readonly string[]): Statement[] {
  return block.filter(({ words }) => keywords.includes(words[0] ?? ""));
}

/** The lines of all blocks with these keywords. */
export function entriesOf(block: readonly Statement[], ...keywords: readonly string[]): Statement[] {
  return statementsNamed(block, ...keywords).flatMap((statement) => statement.block);
}

/** @throws SystoleError `import-invalid` if the word is no number in the range. */
export function numberIn(statement: Statement, at: number, least: number, most: number): number {
  const word = statement.words[at] ?? "";
  if (/^[+-]?\d+(\.\d+)?$/.test(word) && Number(word) >= least && Number(word) <= most) return Number(word);
  throw placeError(statement, `${statement.words[at - 1]} needs a number from ${least} to ${most}.`);
}
