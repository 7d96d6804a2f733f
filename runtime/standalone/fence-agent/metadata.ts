// Renders the XML metadata of an exported fence agent.
// Source: fence-agents, metadata.rng.

import { escapeXml } from "../../formats/xml.ts";
import type { AgentOption } from "./options.ts";

export interface AgentInfo {
  readonly name: string;
  readonly summary: string;
  readonly options: readonly AgentOption[];
  readonly canList: boolean;
}

const ACTIONS = ["off", "reboot", "status", "monitor", "metadata", "manpage", "validate-all"] as const;

export function metadataText({ name, summary, options, canList }: AgentInfo): string {
  const actions = [...ACTIONS, ...(canList ? ["list", "list-status"] : [])];
  return `<?xml version="1.0"?>
<resource-agent name="${escapeXml(name)}" shortdesc="${escapeXml(summary)}">
  <longdesc>${escapeXml(summary)}</longdesc>
  <vendor-url></vendor-url>
  <parameters>
${options.flatMap(parametersOf).join("\n")}
  </parameters>
  <actions>
    <action name="on" automatic="0"/>
${actions.map((action) => `    <action name="${action}"/>`).join("\n")}
  </actions>
</resource-agent>
`;
}

/** An option with a deprecated name is listed under both. */
function parametersOf(option: AgentOption): string[] {
  const { name, before, required } = option;
  const must = required === true ? "1" : "0";
  const parameter = (as: string, more: string): string =>
    `    <parameter name="${escapeXml(as)}" unique="0" required="${must}"${more}>\n${aboutOption(option)}\n    </parameter>`;
  if (before === undefined) return [parameter(name, "")];
  return [parameter(name, ` obsoletes="${before}"`), parameter(before, ' deprecated="1"')];
}

function aboutOption({ name, short, type, choices, preset, text }: AgentOption): string {
  const written = `--${name.replaceAll("_", "-")}${type === "boolean" ? "" : `=[${name}]`}`;
  const getopt = escapeXml(short === undefined ? written : `-${short}, ${written}`);
  const start = `      <content type="${choices === undefined ? type : "select"}"${preset === undefined ? "" : ` default="${escapeXml(preset)}"`}`;
  const values = choices?.map((choice) => `        <option value="${escapeXml(choice)}"/>\n`).join("");
  return `      <getopt mixed="${getopt}"/>
${values === undefined ? `${start}/>` : `${start}>\n${values}      </content>`}
      <shortdesc lang="en">${escapeXml(text)}</shortdesc>`;
}
