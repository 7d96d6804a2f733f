// Formats the output of `systole plugin list` and `plugin describe`.

import type { ListedPlugin, Plugin } from "../../../client/plugins/catalogue.ts";
import { columns, line, type RenderOptions, span, wrap } from "../../render/text.ts";

/** Trust levels that the list highlights. */
const UNSANDBOXED: ReadonlySet<Plugin["trust"]> = new Set(["not sandboxed", "full trust"]);

function formatIsolation({ kind, trust, origin }: Plugin): string {
  if (kind === "transport" || trust === "in-process, trusted") return "inside the node, with all its rights";
  if (trust === "sandboxed") return "in the sandbox";
  if (origin === "installed") return "as a program, with all rights of the node";
  return `in a process of its own, ${trust === "full trust" ? "with all rights of the node" : "outside the sandbox"}`;
}

export function listLines(plugins: readonly ListedPlugin[], options: RenderOptions): string[] {
  if (plugins.length === 0) return ["This node has no plugins."];
  const rows = plugins.map((plugin) => [
    span(plugin.name, plugin.problem === undefined ? "bold" : "bad"),
    span(plugin.kind, "dim"),
    plugin.problem === undefined
      ? span(UNSANDBOXED.has(plugin.trust) ? `${plugin.summary} (${plugin.trust})` : plugin.summary)
      : span(`${problemLabel(plugin)}: ${plugin.problem.text}`, plugin.origin === "drop-in" ? "warn" : "bad"),
  ]);
  return columns(rows, "  ", options);
}

function problemLabel(plugin: ListedPlugin): string {
  if (plugin.origin === "drop-in") return "drop-in";
  return isUsable(plugin) ? "an older version runs" : "cannot be used";
}

/** A plugin with a problem is still usable if an older version runs, which then supplies its verbs. */
function isUsable(plugin: ListedPlugin): boolean {
  return plugin.problem === undefined || plugin.verbs.length > 0;
}

export function descriptionLines(
  plugin: Plugin,
  options: RenderOptions,
  from = `${plugin.file} (${plugin.origin})`,
): string[] {
  if (plugin.problem !== undefined && !isUsable(plugin)) return unusableLines(plugin, plugin.problem.text, options);

  const permissions = Object.entries(plugin.permissions).map(([name, values]) => [name, values.join(", ")] as const);
  return [
    line([span(plugin.name, "bold"), span(`  ${plugin.kind}`, "dim")], options),
    ...wrap(plugin.summary, "", options),
    ...(plugin.problem === undefined ? [] : wrap(`An older version runs: ${plugin.problem.text}`, "", options, "bad")),
    ...(plugin.warnings ?? []).flatMap((warning) => wrap(`Warning: ${warning}`, "", options, "warn")),
    "",
    ...columns(
      [
        [span("in the CIB"), span(plugin.reference)],
        [span("from"), span(from)],
        [span("can"), span(plugin.verbs.join(", "))],
        [span("trust"), span(plugin.trust)],
        [span("runs"), span(formatIsolation(plugin))],
      ],
      "  ",
      options,
    ),
    ...parameterLines(plugin.parameters, options),
    ...reloadableLines(plugin.reloadable ?? [], options),
    ...pairLines("Permissions", permissions, options),
    ...pairLines("Timeouts", Object.entries(plugin.timeouts), options),
    ...pairLines("Meta attributes that its clones need", Object.entries(plugin.cloneMeta ?? {}), options),
    ...traitLines(plugin.traits, options),
    ...exclusiveLines(plugin.exclusive, options),
    ...actionLines(plugin.actions ?? [], options),
  ];
}

export function traitLines(traits: Plugin["traits"], options: RenderOptions): string[] {
  const pairs = Object.entries(traits ?? {}).map(([name, value]) => [name, `${value}`] as const);
  const risk = "It declares that it keeps no data, so the unfenced mode may run it on several nodes at once.";
  return [...pairLines("Traits", pairs, options), ...(traits?.stateless ? wrap(risk, "", options, "warn") : [])];
}

function reloadableLines(names: readonly string[], options: RenderOptions): string[] {
  return names.length === 0 ? [] : ["", ...wrap(`These change without a restart: ${names.join(", ")}.`, "", options)];
}

function exclusiveLines(exclusive: Plugin["exclusive"], options: RenderOptions): string[] {
  if (exclusive === undefined) return [];
  const exceptions = Object.entries(exclusive.unless ?? {}).map(([name, values]) => `${name} is ${values.join(", ")}`);
  const unless = exceptions.length === 0 ? "" : `, unless ${exceptions.join(", or ")}`;
  return ["", ...wrap(`It cannot be cloned${unless}: ${exclusive.reason}`, "", options)];
}

function actionLines(actions: NonNullable<Plugin["actions"]>, options: RenderOptions): string[] {
  if (actions.length === 0) return [];
  const lines = actions.flatMap(({ name, summary, warning }) => [
    `  ${name}`,
    ...wrap(summary, "    ", options),
    ...(warning === undefined ? [] : wrap(warning, "    ", options, "warn")),
  ]);
  return ["", line([span("Actions", "bold")], options), ...lines];
}

/** Describes a plugin that cannot be used. Its parameters and permissions are unknown. */
function unusableLines(plugin: Plugin, problem: string, options: RenderOptions): string[] {
  const reference = plugin.reference === "" ? [] : [[span("in the CIB"), span(plugin.reference)]];
  return [
    line([span(plugin.name, "bold"), span(`  ${plugin.kind}`, "dim")], options),
    ...wrap(`Cannot be used: ${problem}`, "", options, "bad"),
    "",
    ...columns([...reference, [span("from"), span(`${plugin.file} (${plugin.origin})`)]], "  ", options),
  ];
}

function parameterLines(parameters: Plugin["parameters"], options: RenderOptions): string[] {
  if (parameters.length === 0) return ["", "It takes no parameters."];
  const rows = parameters.map((parameter) => {
    const need = parameter.required
      ? "required"
      : parameter.default === undefined
        ? ""
        : `default ${parameter.default || '""'}`;
    return [span(`  ${parameter.name}`), span(parameter.type, "dim"), span(need), span(parameter.description)];
  });
  return ["", line([span("Parameters", "bold")], options), ...columns(rows, "  ", options)];
}

function pairLines(title: string, pairs: readonly (readonly [string, string])[], options: RenderOptions): string[] {
  const rows = pairs.map(([name, value]) => [span(`  ${name}`), span(value)]);
  return rows.length === 0 ? [] : ["", line([span(title, "bold")], options), ...columns(rows, "  ", options)];
}
