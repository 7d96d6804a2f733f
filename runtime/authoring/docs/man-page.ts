// Renders a plugin's man page, with portable macros only.
// Source: man(7), groff_man(7).

import { PERMISSION_MEANINGS } from "../../client/plugins/permission-meanings.ts";
import type { PluginDescription } from "../../plugin-host/contracts.ts";
import { isFlag } from "../../plugin-host/manifests.ts";
import { exampleXml } from "./example-xml.ts";
import { entry, section, text } from "./roff.ts";

/** Named like the pages of OCF agents: `ocf_systole_my-agent`. */
export function manPageName({ reference, name }: PluginDescription): string {
  return (reference === "" ? name : reference).replaceAll(":", "_");
}

export function manPage(plugin: PluginDescription): string {
  const { name, summary, kind, reference, parameters, permissions, timeouts, verbs } = plugin;
  const page = manPageName(plugin);
  const use = exampleXml(plugin);
  const allowed = Object.entries(permissions).flatMap(([permission, patterns]) =>
    entry(permission, PERMISSION_MEANINGS[permission] ?? "", isFlag(permission) ? "" : patterns.join(", ")),
  );

  const lines = [
    '.\\" Written by "systole docs" from the plugin. Change the plugin, then write the page again.',
    `.TH "${text(page.toUpperCase())}" 7 "" "Systole" "Plugins"`,
    ...section("NAME", [`${text(page)} \\- ${text(summary)}`]),
    ...section("DESCRIPTION", [
      text(`${name} is a ${kind} for Systole. It is called ${reference} and can ${verbs.join(", ")}.`),
    ]),
    ...section(
      "PARAMETERS",
      parameters.flatMap((parameter) => {
        const preset = parameter.required
          ? ", required"
          : parameter.default === undefined
            ? ""
            : `, default ${parameter.default || '""'}`;
        return entry(parameter.name, parameter.description, `${parameter.type}${preset}`);
      }),
    ),
    ...section("PERMISSIONS", allowed),
    ...section(
      "TIMEOUTS",
      Object.entries(timeouts).flatMap(([operation, timeout]) => entry(operation, "", timeout)),
    ),
    ...section("EXAMPLE", use.length === 0 ? [] : [".nf", ...use.map(text), ".fi"]),
    ...section("SEE ALSO", [text("systole plugin describe, systole(1)")]),
  ];
  return `${lines.join("\n")}\n`;
}
