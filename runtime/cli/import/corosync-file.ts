// Reads the form of corosync.conf: sections in braces, and "key: value", one on each line. What the keys mean is in corosync.ts.

import { brokenLine } from "./findings.ts";

/** One "key: value". */
export interface Entry {
  readonly line: number;
  /** With its sections, in small letters: `totem.interface.mcastport`. */
  readonly path: string;
  /** Which section of the file it stands in, counted by their beginnings; 0 for none. */
  readonly section: number;
  readonly key: string;
  readonly value: string;
}

/** The beginning of a section. */
export interface Opening {
  readonly line: number;
  readonly path: string;
  readonly section: number;
  /** The section around it; 0 for none. */
  readonly parent: number;
}

/** All of a file, in its order. */
export interface CorosyncFile {
  readonly entries: readonly Entry[];
  readonly openings: readonly Opening[];
}

/** Of Jinja, ERB and the shell. */
const PLACEHOLDER = /\{\{|<%|\$\{/;

/** Corosync itself takes no comment at the end of a line; people write them all the same. */
function withoutComment(line: string): string {
  return line.replace(/(^|\s)#.*$/, "").trim();
}

/** @throws CliFailure with the line, when Corosync could not read the file either. */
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
      if (open.pop() === undefined) throw brokenLine(line, `This "}" ends no section. Take it out.`);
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
      throw brokenLine(line, `This is neither "key: value" nor a section. Write one of them on each line.`);
    if (PLACEHOLDER.test(value)) throw brokenLine(line, "This is a template. Import the file that is made from it.");
    entries.push({ line, path: path(key), section: inside?.section ?? 0, key: key.trim(), value: value.trim() });
  }
  const unfinished = open.at(-1);
  if (unfinished !== undefined)
    throw brokenLine(unfinished.line, `The section "${unfinished.path}" does not end. Is the file whole?`);
  return { entries, openings };
}
