// Generates TypeScript declarations for agents, fence devices and options from their metadata.

import { isRequiredByName } from "../../model/records/renamed-parameters.ts";
import { CLUSTER_PROPERTIES, RESOURCE_META } from "../../model/validate/options.ts";
import type { ParameterDescription } from "../../plugin-host/contracts.ts";

export interface NamedAgent {
  readonly name: string;
  readonly summary: string;
  readonly parameters: readonly ParameterDescription[];
}

/** The TypeScript type for each parameter type. */
const TYPES: Readonly<Record<string, string>> = {
  integer: "Numeric",
  number: "Numeric",
  boolean: "Flag",
  duration: "Duration",
};

function typeText(type: string): string {
  if (type.includes("|"))
    return type
      .split("|")
      .map((word) => JSON.stringify(word))
      .join(" | ");
  return TYPES[type] ?? "string";
}

function comment(text: string, margin: string): string[] {
  const cleaned = text.replaceAll("*/", "* /").replace(/\s+/g, " ").trim();
  return cleaned === "" ? [] : [`${margin}/** ${cleaned} */`];
}

/** Quotes a property name only where needed, as formatters do. */
function label(name: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
}

function parameterLines(parameter: ParameterDescription, _: number, all: readonly ParameterDescription[]): string[] {
  const { name, description, type, default: preset } = parameter;
  const required = isRequiredByName(parameter, all);
  const tag = (parameter.renamedTo ?? parameter.deprecated) === undefined ? "" : "@deprecated ";
  const without = preset === undefined || preset === "" ? "" : ` Default: ${preset}`;
  return [
    ...comment(`${tag}${description}${without === "" || /[.?!]$/.test(description) ? "" : "."}${without}`, "    "),
    `    readonly ${label(name)}${required ? "" : "?"}: ${typeText(type)};`,
  ];
}

function interfaceText(name: string, purpose: string, agents: readonly NamedAgent[], more: readonly string[]): string {
  const sorted = [...agents].sort((first, other) => (first.name < other.name ? -1 : 1));
  const members = sorted.flatMap((agent) => [
    ...comment(agent.summary, "  "),
    `  readonly ${label(agent.name)}: {`,
    ...[...agent.parameters].flatMap(parameterLines),
    ...more,
    "  };",
  ]);
  return [`/** ${purpose} */`, `export interface ${name} {`, ...members, "}"].join("\n");
}

function unionText(name: string, purpose: string, words: readonly string[]): string {
  return [
    `/** ${purpose} */`,
    `export type ${name} =`,
    `${words.map((word) => `  | ${JSON.stringify(word)}`).join("\n")};`,
  ].join("\n");
}

// biome-ignore-start lint/suspicious/noTemplateCurlyInString: these are texts of types
const VALUES = [
  "/** A number, also as a text. */\ntype Numeric = number | `${number}`;",
  '/** True or false, in any spelling that the CIB has. */\ntype Flag = boolean | "true" | "false" | "yes" | "no" | "on" | "off" | "1" | "0";',
  '/** A length of time, such as "500ms", "20s" or "5min". */\ntype Duration = Numeric | `${number}${"ms" | "s" | "sec" | "m" | "min" | "h"}`;',
];
/** Every device has options that the cluster reads. */
const OF_THE_CLUSTER = [
  "    /** The device with the highest priority is tried first. */",
  "    readonly priority?: Numeric;",
  "    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;",
];
// biome-ignore-end lint/suspicious/noTemplateCurlyInString: these are texts of types

/** The declarations of a packed plugin, for `plugin<typeof NAME>(...)` in a configuration. They import nothing. */
export function pluginText({ kind, name, summary, parameters }: NamedAgent & { readonly kind: string }): string {
  const lines = [
    ...comment(summary, ""),
    "declare const plugin: {",
    `  readonly kind: ${JSON.stringify(kind)};`,
    `  readonly spec: { readonly name: ${JSON.stringify(name)} };`,
    "  readonly parameters: {",
    ...parameters.flatMap(parameterLines),
    "  };",
    "};",
    "export default plugin;",
  ];
  return `${[...VALUES, lines.join("\n")].join("\n\n")}\n`;
}

/** The declarations behind `systole/config`: see runtime/config/known.ts. */
export function knownText(agents: readonly NamedAgent[], devices: readonly NamedAgent[]): string {
  return `${[
    ...VALUES,
    interfaceText("Agents", "Resource agents, with their parameters.", agents, []),
    interfaceText("Devices", "Fence devices, with their parameters.", devices, OF_THE_CLUSTER),
    unionText("MetaName", "Meta attributes of resources.", Object.keys(RESOURCE_META)),
    unionText("PropertyName", "Properties of the cluster.", Object.keys(CLUSTER_PROPERTIES)),
  ].join("\n\n")}\n`;
}
