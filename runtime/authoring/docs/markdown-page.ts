// Renders a plugin's documentation as Markdown.

import { PERMISSION_MEANINGS } from "../../client/plugins/permission-meanings.ts";
import { printable } from "../../os/terminal.ts";
import type { PluginDescription } from "../../plugin-host/contracts.ts";
import { isFlag } from "../../plugin-host/manifests.ts";
import { exampleXml } from "./example-xml.ts";

function cell(text: string): string {
  return printable(text).replace(/[\\|<*_`]/g, "\\$&");
}

/** Inline code. An empty value, or one with a backtick, is shown as plain text. */
function code(text: string): string {
  return text === "" || text.includes("`") ? cell(text) : `\`${printable(text).replaceAll("|", "\\|")}\``;
}

function table(heading: string, columns: readonly string[], rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return [];
  const lines = [columns, columns.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`);
  return ["", `## ${heading}`, "", ...lines];
}

export function markdownPage(plugin: PluginDescription): string {
  const { name, summary, kind, reference, parameters, permissions, timeouts, verbs } = plugin;
  const use = exampleXml(plugin);
  const allowed = Object.entries(permissions).flatMap(([permission, patterns]) =>
    patterns.map((pattern) => [
      code(permission),
      isFlag(permission) ? "" : code(pattern),
      PERMISSION_MEANINGS[permission] ?? "",
    ]),
  );

  const lines = [
    `# ${name}`,
    "",
    '<!-- Written by "systole docs" from the plugin. Change the plugin, then write the page again. -->',
    "",
    cell(summary),
    "",
    `This is a ${kind} for Systole. It is called ${code(reference)} and can ${verbs.map(code).join(", ")}.`,
    ...(use.length === 0 ? [] : ["", "```xml", ...use, "```"]),
    ...table(
      "Parameters",
      ["name", "type", "default", "what it is"],
      parameters.map((parameter) => [
        code(parameter.name),
        cell(parameter.type),
        parameter.required ? "required" : parameter.default === undefined ? "" : code(parameter.default),
        cell(parameter.description),
      ]),
    ),
    ...table("What it may do", ["permission", "what", ""], allowed),
    ...(allowed.some(([, pattern]) => pattern?.includes("{")) ? ["", "`{name}` stands for a parameter."] : []),
    ...table(
      "Suggested timeouts",
      ["operation", "timeout"],
      Object.entries(timeouts).map(([operation, timeout]) => [code(operation), cell(timeout)]),
    ),
  ];
  return `${lines.join("\n")}\n`;
}
