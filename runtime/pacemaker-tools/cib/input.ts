// Reads the XML that a tool is given as text, as a file or on the standard input.

import { parseXmlFragment, XmlError } from "../../formats/xml.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { ProcessContext } from "../context.ts";
import { type Exit, ToolError } from "../exit-codes.ts";
import type { Options } from "../options.ts";

export const INPUT_OPTIONS = {
  "xml-text": { aliases: "X", value: "XML", help: "Read the XML from this text" },
  "xml-file": { aliases: "x", value: "FILE", help: "Read the XML from this file" },
  "xml-pipe": { aliases: "p", help: "Read the XML from the standard input" },
} as const;

/** A file of "-" is the standard input. */
export type XmlSource = { readonly file: string } | { readonly text: string };

export function inputSource<Name extends string>(
  options: Options<Name | keyof typeof INPUT_OPTIONS>,
): XmlSource | undefined {
  const file = options.get("xml-file");
  const text = options.get("xml-text");
  if (file !== undefined) return { file };
  if (text !== undefined) return { text };
  return options.has("xml-pipe") ? { file: "-" } : undefined;
}

/** Each tool has an exit code of its own for input that cannot be read or parsed. */
export async function readXml(files: ProcessContext, source: XmlSource, unreadable: Exit): Promise<Element> {
  try {
    return parseXmlFragment("text" in source ? source.text : await files.readFile(source.file));
  } catch (error) {
    if (error instanceof ToolError) throw new ToolError(unreadable, error.message);
    if (!(error instanceof XmlError)) throw error;
    const name = "text" in source || source.file === "-" ? "the input" : source.file;
    throw new ToolError(unreadable, `${name} is not valid XML: ${error.message}`);
  }
}
