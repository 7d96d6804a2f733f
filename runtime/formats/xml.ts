// The only XML parser and serialiser for the CIB.
//
// The CIB keeps everything in elements and attributes, so text nodes are dropped. Comments are kept within a
// <configuration>. A document type declaration is refused: no CIB needs one, and its entities would allow an expansion
// attack.

import { SaxesParser } from "saxes";
import { commentElement, commentText } from "../kernel/cib/comment.ts";
import { sanitizeValue } from "../kernel/cib/content.ts";
import type { Element } from "../kernel/cib/element.ts";
import { escapeAttribute } from "../model/history/digest-text.ts";

export type XmlErrorCode = "xml-malformed" | "xml-doctype" | "xml-too-deep" | "xml-too-large" | "xml-reserved-name";

/** `line` counts from 1, `column` from 0. */
export class XmlError extends Error {
  override readonly name = "XmlError";
  readonly code: XmlErrorCode;
  readonly line: number;
  readonly column: number;

  constructor(code: XmlErrorCode, message: string, line: number, column: number) {
    super(message);
    this.code = code;
    this.line = line;
    this.column = column;
  }
}

export interface XmlLimits {
  readonly maxCharacters: number;
  readonly maxElements: number;
  readonly maxDepth: number;
}

/** Generous for a CIB (the largest known are some ten megabytes, eleven levels deep), yet safe for memory. */
export const DEFAULT_XML_LIMITS: XmlLimits = {
  maxCharacters: 128 * 1024 * 1024,
  maxElements: 4_000_000,
  maxDepth: 64,
};

/** Text is parsed in chunks, so that an early error in a large text is found quickly. */
const CHUNK_CHARACTERS = 1 << 20;

interface OpenElement {
  readonly name: string;
  readonly attributes: Record<string, string>;
  children: Element[] | undefined;
}

/** Not frozen: V8 iterates slowly in every loop that has met a frozen array. */
const NO_CHILDREN: readonly Element[] = [];
const TOO_LARGE_REMEDY = "If the file is really a CIB, split it or raise the limit.";

/** @throws XmlError if the text is not well-formed, has a document type declaration, or exceeds a limit */
export function parseXml(text: string, limits: Partial<XmlLimits> = {}): Element {
  return parse(text, { ...DEFAULT_XML_LIMITS, ...limits }, false);
}

/**
 * Parses text that may be a part of a configuration, or a patch set. Unless it is a whole <cib>, all comments are kept.
 * @throws XmlError
 */
export function parseXmlFragment(text: string): Element {
  return parse(text, DEFAULT_XML_LIMITS, true);
}

function parse(text: string, bounds: XmlLimits, isFragment: boolean): Element {
  const parser = new SaxesParser();
  const fail = (code: XmlErrorCode, sentence: string): never => {
    throw new XmlError(code, `line ${parser.line}, column ${parser.column}: ${sentence}`, parser.line, parser.column);
  };

  if (text.length > bounds.maxCharacters) {
    fail(
      "xml-too-large",
      `The text has ${text.length} characters, more than ${bounds.maxCharacters}. ${TOO_LARGE_REMEDY}`,
    );
  }

  const open: OpenElement[] = [];
  let root: Element | undefined;
  let count = 0;
  parser.on("error", (error) => fail("xml-malformed", `Not well-formed XML: ${withoutPosition(error.message)}.`));
  parser.on("doctype", () =>
    fail(
      "xml-doctype",
      "A document type declaration is not accepted, because it can define entities. Remove <!DOCTYPE …>.",
    ),
  );

  parser.on("comment", (comment) => {
    const parent = open[open.length - 1];
    const isKept = (isFragment && open[0]?.name !== "cib") || open.some(({ name }) => name === "configuration");
    if (parent === undefined || !isKept) return;
    parent.children ??= [];
    parent.children.push(commentElement(comment, parent.children));
  });

  parser.on("opentag", (tag) => {
    count += 1;
    if (count > bounds.maxElements)
      fail("xml-too-large", `More than ${bounds.maxElements} elements. ${TOO_LARGE_REMEDY}`);
    if (open.length >= bounds.maxDepth) {
      fail("xml-too-deep", `Elements are nested more than ${bounds.maxDepth} deep. A CIB is not; check the file.`);
    }
    // As the key of a plain object, this name would set its prototype.
    if (Object.hasOwn(tag.attributes, "__proto__"))
      fail("xml-reserved-name", 'The attribute name "__proto__" is reserved.');
    open.push({ name: tag.name, attributes: { ...tag.attributes }, children: undefined });
  });

  parser.on("closetag", () => {
    const closed = open.pop();
    if (closed === undefined) return;
    const completed = { name: closed.name, attributes: closed.attributes, children: closed.children ?? NO_CHILDREN };
    const parent = open[open.length - 1];
    if (parent === undefined) root = completed;
    else if (parent.children === undefined) parent.children = [completed];
    else parent.children.push(completed);
  });

  for (let start = 0; start < text.length; start += CHUNK_CHARACTERS) {
    parser.write(text.slice(start, start + CHUNK_CHARACTERS));
  }
  parser.close();
  return root ?? fail("xml-malformed", "There is no element in the text.");
}

function withoutPosition(message: string): string {
  return message.replace(/^\d+:\d+: /, "").replace(/\.$/, "");
}

export interface XmlFormat {
  /** Indentation for each level; without it, everything goes on one line. */
  readonly indent?: string;
}

/** Attributes keep their order. Indented output ends with a newline. */
export function formatXml(root: Element, format: XmlFormat = {}): string {
  const parts: string[] = [];
  write(root, format.indent, "", parts);
  return parts.join("");
}

function write(node: Element, indent: string | undefined, margin: string, parts: string[]): void {
  const end = indent === undefined ? "" : "\n";
  const comment = commentText(node);
  if (comment !== undefined) {
    // A comment must not contain two hyphens.
    parts.push(margin, "<!--", sanitizeValue(comment).replaceAll("--", "- -").replace(/-$/, "- "), "-->", end);
    return;
  }
  parts.push(margin, "<", node.name);
  for (const name in node.attributes) {
    const value = node.attributes[name];
    if (value !== undefined) parts.push(" ", name, '="', escapeXml(value), '"');
  }
  if (node.children.length === 0) {
    parts.push("/>", end);
    return;
  }
  parts.push(">", end);
  const deeper = indent === undefined ? "" : margin + indent;
  for (const child of node.children) write(child, indent, deeper, parts);
  parts.push(margin, "</", node.name, ">", end);
}

/**
 * Escapes an attribute value, including line ends and tabs, so that they survive parsing. It also replaces characters
 * that XML forbids, which older releases let into a CIB.
 */
export function escapeXml(value: string): string {
  return escapeAttribute(sanitizeValue(value));
}
