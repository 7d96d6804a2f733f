// Parses the syntax of corosync.conf: sections in braces, and one "key: value" per line.

import { lineError } from "./findings.ts";

export interface Entry {
  readonly line: number;
  /** The lowercase key with its sections: `totem.interface.mcastport`. */
  readonly path: string;
  /** The ordinal of the enclosing section; 0 at the top level. */
  readonly section: number;
  readonly key: string;
  readonly value: string;
}

/** The start of a section. */
export interface Opening {
  readonly line: number;
  readonly path: string;
  readonly section: number;
  /** The enclosing section; 0 at the top level. */
  readonly parent: number;
}

/** The keys and the section starts of a file, each in file order. */
export interface CorosyncFile {
  readonly entries: readonly Entry[];
  readonly openings: readonly Opening[];
}

/** Template syntax of Jinja, ERB and the shell. */
const PLACEHOLDER = /\{\{|<%|\$\{/;

/** Corosync allows no trailing comments, but real files have them. */
function withoutComment(line: string): string {
  return line.replace(/(^|\s)#.*$/, "").trim();
}

/** @throws with the line number if Corosync could not read the file either. */
export function parseCorosyncFile(text: string): CorosyncFile {
  const entries: Entry[] = [];
  const openings: Opening[] = [];
  const open: Opening[] = [];
  for (const [index, written] of text.split(/\r\n|\r|\n/).entries()) {
    const line = index + 1;
    const content = withoutComment(written);
    const inside = open.at(-1);
    const path = (name: string): string => (inside === undefined ? "" : `${inside.path}.`) + name.trim().toLowerCase();
    if (content === "") continue;

    if (content === "}") {
      if (open.pop() === undefined) throw lineError(line, `This "}" closes no section. Remove it.`);
      continue;
    }

    const section = /^([^:{}]+)\{$/.exec(content)?.[1];
    if (section !== undefined) {
      const opening = { line, path: path(section), section: openings.length + 1, parent: inside?.section ?? 0 };
      openings.push(opening);
      open.push(opening);
      continue;
    }

    const [, key = "", value = ""] = /^([^:{}]+):(.*)$/.exec(content) ?? [];
    if (key === "")
      throw lineError(line, `This is neither "key: value" nor a section. Write one of them on each line.`);
    if (PLACEHOLDER.test(value)) throw lineError(line, "This is a template. Import the file that is made from it.");
    entries.push({ line, path: path(key), section: inside?.section ?? 0, key: key.trim(), value: value.trim() });
  }

  const unfinished = open.at(-1);
  if (unfinished !== undefined)
    throw lineError(unfinished.line, `The section "${unfinished.path}" is not closed. Is the file truncated?`);
  return { entries, openings };
}
