// Builds the example CIB element for a plugin's documentation, with its required parameters.

import { escapeXml } from "../../formats/xml.ts";
import type { PluginDescription } from "../../plugin-host/contracts.ts";

/** `apiToken` becomes `API-TOKEN`. */
function placeholder(name: string): string {
  return name.replace(/([a-z])([A-Z])/g, "$1-$2").toUpperCase();
}

function parameterLines({ name: plugin, parameters }: PluginDescription, element: string): string[] {
  const required = parameters.filter((parameter) => parameter.required);
  if (required.length === 0) return [];
  const pairs = required.map(({ name }) => {
    const value = escapeXml(placeholder(name));
    return `    <nvpair id="${plugin}-${escapeXml(name)}" name="${escapeXml(name)}" value="${value}"/>`;
  });
  return [`  <${element} id="${plugin}-parameters">`, ...pairs, `  </${element}>`];
}

/** Empty for a plugin that is configured in the node's file instead of the CIB. */
export function exampleXml(plugin: PluginDescription): readonly string[] {
  const { kind, name, reference, verbs, timeouts } = plugin;
  if (kind === "alert")
    return [`<alert id="${name}" path="${reference}">`, ...parameterLines(plugin, "instance_attributes"), "</alert>"];
  if (kind === "fence-device")
    return [
      `<primitive id="${name}" class="stonith" type="${reference.replace(/^stonith:/, "")}">`,
      ...parameterLines(plugin, "instance_attributes"),
      "</primitive>",
    ];
  if (kind !== "resource-agent") return [];

  const timeout = timeouts["monitor"] ?? "20s";
  const isPromotable = verbs.includes("promote");
  // Each role needs its own monitor, and the monitors of a resource need different intervals.
  const monitors = [
    ["monitor", 'interval="10s"'],
    ...(isPromotable ? [["monitor-promoted", 'interval="9s" role="Promoted"']] : []),
  ];
  const primitive = [
    `<primitive id="${name}" class="ocf" provider="systole" type="${name}">`,
    ...parameterLines(plugin, "instance_attributes"),
    "  <operations>",
    ...monitors.map(
      ([id, rest]) => `    <op id="${name}-${id}" name="monitor" ${rest} timeout="${escapeXml(timeout)}"/>`,
    ),
    "  </operations>",
    "</primitive>",
  ];
  if (!isPromotable) return primitive;

  const meta = ["promotable", ...(verbs.includes("notify") ? ["notify"] : [])];
  return [
    `<clone id="${name}-clone">`,
    `  <meta_attributes id="${name}-clone-meta">`,
    ...meta.map((option) => `    <nvpair id="${name}-clone-${option}" name="${option}" value="true"/>`),
    "  </meta_attributes>",
    ...primitive.map((line) => `  ${line}`),
    "</clone>",
  ];
}
