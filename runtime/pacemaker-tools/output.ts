// The forms of output that the tools share: XML and warnings.

import { escapeXml, formatXml } from "../formats/xml.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { ToolContext } from "./context.ts";

/** One element on each line, because agents and scripts search line by line. */
export const indentedXml = (root: Element): string => formatXml(root, { indent: "  " });

/** An element with text content, on one line. */
export function textElement(name: string, attributes: Readonly<Record<string, string>>, text: string): string {
  return formatXml({ name, attributes, children: [] }).replace(/\/>$/, () => `>${escapeXml(text)}</${name}>`);
}

/** An element around lines of XML. */
export function parentElement(name: string, attributes: Readonly<Record<string, string>>, lines: readonly string[]) {
  const empty = formatXml({ name, attributes, children: [] });
  return lines.length === 0 ? [empty] : [empty.replace(/\/>$/, ">"), ...lines.map((line) => `  ${line}`), `</${name}>`];
}

export function cdata(text: string): string {
  return `<![CDATA[${text.replaceAll("]]>", "]]]]><![CDATA[>")}]]>`;
}

/**
 * Returns a function that prints warnings. It also serves as the client library's `onDanger`: scripts call the tools,
 * so a dangerous change gets a warning instead of a prompt or a pause.
 */
export function warningPrinter(tool: string, output: Pick<ToolContext, "printError">) {
  return (warnings: readonly string[]): void => {
    for (const text of warnings) output.printError(`${tool}: warning: ${text}\n`);
  };
}
