// Renders OCF 1.1 metadata for plugins, system services and cluster options, which cannot print it themselves. Source:
// OCF Resource Agent API 1.1, within what the schema of pcs accepts.

import { escapeXml, formatXml } from "../../formats/xml.ts";
import { element } from "../../kernel/cib/element.ts";

export interface ParameterInfo {
  readonly name: string;
  readonly description: string;
  /** An OCF type, or the allowed values. */
  readonly type: "string" | "integer" | "boolean" | "time" | readonly string[];
  readonly required?: boolean;
  readonly default?: string | undefined;
}

export interface AgentInfo {
  readonly name: string;
  readonly summary: string;
  readonly parameters: readonly ParameterInfo[];
  /** The attributes of each <action>. */
  readonly actions: readonly Readonly<Record<string, string | undefined>>[];
}

export function metadataXml({ name, summary, parameters, actions }: AgentInfo): string {
  const list = actions.map((attributes) => `    ${formatXml(element("action", attributes))}\n`);
  return `<?xml version="1.0"?>
<resource-agent name="${escapeXml(name)}">
  <version>1.1</version>
${descriptions(summary, "  ")}
  <parameters>
${parameters.map(parameterXml).join("")}  </parameters>
${list.length === 0 ? "" : `  <actions>\n${list.join("")}  </actions>\n`}</resource-agent>
`;
}

function descriptions(text: string, margin: string): string {
  return ["longdesc", "shortdesc"].map((name) => `${margin}<${name} lang="en">${escapeXml(text)}</${name}>`).join("\n");
}

function parameterXml({ name, description, type, required, default: preset }: ParameterInfo): string {
  const options = typeof type === "string" ? [] : type.map((value) => element("option", { value }));
  const content = element("content", { type: typeof type === "string" ? type : "select", default: preset }, options);
  return `    <parameter name="${escapeXml(name)}"${required ? ' required="1"' : ""}>
${descriptions(description, "      ")}
      ${formatXml(content)}
    </parameter>
`;
}
