// What the plugin commands do: ask the node, and describe a plugin in words.

import type { ApiClient } from "../../../client/connection.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { isPluginKind, referenceOf } from "../../../model/plugin-kinds.ts";
import type { DropIn } from "../../../model/status/schema.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { refused } from "../../failure.ts";
import { columns, line, type RenderOptions, span, wrap } from "../../render/text.ts";
import { DESCRIBE_TIMEOUT_MS } from "../../timeouts.ts";
import { findDropIn, listDropIns, nameOfDropIn } from "./drop-in.ts";

/** An OCF agent or fence agent that others have installed. */
const INSTALLED = /^(ocf:(?!systole:)[^:]+:[^:]+|(stonith:)?fence_[\w-]+)$/;

/** A plugin as the node describes it. */
export type Plugin = ApiResult<"plugin-list">["plugins"][number];

/** The plugin of that name. One that could not be loaded is known by its file only, and its kind is not known. */
export async function findPlugin(client: ApiClient, name: string, kind: string | undefined): Promise<Plugin> {
  if (INSTALLED.test(name)) {
    const [agent] = (await client.call("plugin-describe", { name }, { timeoutMs: DESCRIBE_TIMEOUT_MS })).plugins;
    // A fence agent that is refused is there, and its description says why.
    if (agent !== undefined && agent.problem?.code !== "not-installed") return agent;
    throw refused("not-found", agent?.problem?.text ?? `There is no agent "${name}".`);
  }
  const { plugins } = await client.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const bare = name.replace(/^(ocf|stonith):systole:|^systole:/, "");
  const usable = plugins.filter(
    (plugin) =>
      plugin.kind !== "unknown" &&
      (plugin.name === name || plugin.reference === name) &&
      (kind === undefined || plugin.kind === kind),
  );
  const unknown = plugins.filter(
    (plugin) => plugin.kind === "unknown" && [name, bare].some((one) => isFileOf(plugin, one)),
  );
  const same = usable.length > 0 ? usable : unknown;
  const [first] = same;
  if (first === undefined) {
    const dropIn = await findDropIn(client, bare, kind);
    if (dropIn !== undefined) throw refused("plugin-approval", dropIn.text);
    const hint = didYouMean(name, [...new Set(plugins.map((plugin) => plugin.name))]);
    const of = kind === undefined ? "" : ` of kind "${kind}"`;
    const next = hint === "" ? ' "systole plugin list" names all.' : hint;
    throw refused("not-found", `There is no plugin "${name}"${of}.${next}`);
  }
  if (same.length > 1) {
    const kinds = same.map((plugin) => plugin.kind).join(" and ");
    throw refused("ambiguous", `There are several plugins "${name}": ${kinds}. Say which with --kind.`);
  }
  return first;
}

function isFileOf(plugin: Plugin, name: string): boolean {
  return plugin.name === name || plugin.file === name || plugin.file.endsWith(`/${name}`);
}

/** A row of the list. A drop-in has the form of a plugin that cannot be used. */
type Listed = Omit<Plugin, "origin"> & { readonly origin: Plugin["origin"] | "drop-in" };

/** The plugins of the node, and then its drop-ins that the cluster does not run. */
export async function listPlugins(client: ApiClient): Promise<readonly Listed[]> {
  const { plugins } = await client.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const dropIns = (await listDropIns(client)).filter(({ state }) => state !== "approved");
  return [...plugins, ...dropIns.map(asListed)];
}

function asListed(dropIn: DropIn): Listed {
  const { file, kind, summary = "", state, text } = dropIn;
  const name = nameOfDropIn(dropIn);
  return {
    ...(isPluginKind(kind) ? { kind, reference: referenceOf(kind, name) } : { kind: "unknown", reference: "" }),
    name,
    summary,
    file,
    origin: "drop-in",
    trust: "sandboxed",
    problem: { code: `drop-in-${state}`, text },
    verbs: [],
    parameters: [],
    permissions: {},
    timeouts: {},
  };
}

/** What the list points out. */
const OUTSIDE: ReadonlySet<Plugin["trust"]> = new Set(["not sandboxed", "full trust"]);

/** Where the plugin's code runs. */
function placeOf({ kind, trust, origin }: Plugin): string {
  if (kind === "transport" || trust === "in-process, trusted") return "inside the node, with all its rights";
  if (trust === "sandboxed") return "in the sandbox";
  if (origin === "installed") return "as a program, with all rights of the node";
  return `in a process of its own, ${trust === "full trust" ? "with all rights of the node" : "outside the sandbox"}`;
}

/** One line a plugin. */
export function listText(plugins: readonly Listed[], options: RenderOptions): string[] {
  if (plugins.length === 0) return ["This node has no plugins."];
  const rows = plugins.map((plugin) => [
    span(plugin.name, plugin.problem === undefined ? "bold" : "bad"),
    span(plugin.kind, "dim"),
    plugin.problem === undefined
      ? span(OUTSIDE.has(plugin.trust) ? `${plugin.summary} (${plugin.trust})` : plugin.summary)
      : span(`${doubt(plugin)}: ${plugin.problem.text}`, plugin.origin === "drop-in" ? "warn" : "bad"),
  ]);
  return columns(rows, "  ", options);
}

/** Something is wrong: nothing of it runs, or an older version than the cluster has agreed on. */
function doubt(plugin: Listed): string {
  if (plugin.origin === "drop-in") return "drop-in";
  return isUsable(plugin) ? "an older version runs" : "cannot be used";
}

function isUsable(plugin: Listed): boolean {
  return plugin.problem === undefined || plugin.verbs.length > 0;
}

/** The plugin in words. */
export function describeText(
  plugin: Plugin,
  options: RenderOptions,
  from = `${plugin.file} (${plugin.origin})`,
): string[] {
  if (plugin.problem !== undefined && !isUsable(plugin)) return unusableText(plugin, plugin.problem.text, options);
  const permissions = Object.entries(plugin.permissions).map(([name, values]) => [name, values.join(", ")] as const);
  return [
    line([span(plugin.name, "bold"), span(`  ${plugin.kind}`, "dim")], options),
    ...wrap(plugin.summary, "", options),
    ...(plugin.problem === undefined ? [] : wrap(`An older version runs: ${plugin.problem.text}`, "", options, "bad")),
    "",
    ...columns(
      [
        [span("in the CIB"), span(plugin.reference)],
        [span("from"), span(from)],
        [span("can"), span(plugin.verbs.join(", "))],
        [span("trust"), span(plugin.trust)],
        [span("runs"), span(placeOf(plugin))],
      ],
      "  ",
      options,
    ),
    ...parameterLines(plugin.parameters, options),
    ...pairLines("Permissions", permissions, options),
    ...pairLines("Timeouts", Object.entries(plugin.timeouts), options),
    ...pairLines("Meta attributes that its clones need", Object.entries(plugin.cloneMeta ?? {}), options),
    ...exclusiveLines(plugin.exclusive, options),
    ...actionLines(plugin.actions ?? [], options),
  ];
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

/** What it takes and may do is not known: only what is wrong with it, and the remedy that the text ends with. */
function unusableText(plugin: Plugin, problem: string, options: RenderOptions): string[] {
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
