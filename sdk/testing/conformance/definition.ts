// Static checks of a plugin definition.

import { readAgentTraits, readTraits } from "../../agent-traits.ts";
import { placeholders } from "../../grants/matcher.ts";
import { unknownMembers } from "../../members.ts";
import { renamesOf } from "../../parameters.ts";
import { API_VERSION, type Plugin } from "../../plugin.ts";
import { type PluginFunction, Violation } from "./finding.ts";
import { type AnySpec, messageOf } from "./harness.ts";

const NAME = /^[a-z][a-z0-9]*(-[a-z0-9]+)*$/;
const DURATION = /^\d+(\.\d+)?\s*(ms|s|sec|m|min|h)?$/;
/** Built-in placeholders. */
const BUILT_IN = ["node", "resource", "self", "peers", "recipient"];

/** A node accepts only whole numbers here. */
const WHOLE_DURATION = /^\d+\s*(ms|s|sec|m|min|h)?$/;

function deviceProblems(spec: AnySpec): string[] {
  const times = ["settleTime", "minOffTime"].flatMap((name) => {
    const value: unknown = Reflect.get(spec, name) ?? "0";
    const isDuration = typeof value === "string" && WHOLE_DURATION.test(value);
    return isDuration ? [] : [`\`${name}\` is ${JSON.stringify(value)}, not a duration such as "2s" or "1500ms"`];
  });
  const bmcs: unknown = Reflect.get(spec, "bmcParameter");
  const isKnown = bmcs === undefined || Object.keys(spec.parameters.properties).some((name) => name === bmcs);
  return isKnown ? times : [...times, `\`bmcParameter\` is ${JSON.stringify(bmcs)}, which is not a parameter`];
}

function traitProblems(kind: string, spec: AnySpec): string[] {
  const memberAt = (path: string): unknown =>
    path.split(".").reduce<unknown>((owner, name) => Reflect.get(Object(owner), name), spec);
  try {
    if (kind === "resource-agent") readAgentTraits({ ...spec }, spec.parameters, (path) => isFunction(memberAt(path)));

    const declared: unknown = Reflect.get(spec, "traits");
    const known = readTraits(kind, declared, spec.parameters) ?? {};
    const unknown = Object.keys(declared ?? {}).filter((name) => !Object.hasOwn(known, name));
    return unknown.map((name) => `\`traits.${name}\` is not a trait of this kind of plugin`);
  } catch (error) {
    return [messageOf(error)];
  }
}

function problemsOf(
  plugin: Plugin<string, AnySpec>,
  kind: string,
  functions: Readonly<Record<string, unknown>>,
): string[] {
  const { spec } = plugin;
  const summary: unknown = Reflect.get(spec, "summary");
  const timeouts: unknown = Reflect.get(spec, "timeouts") ?? {};
  const known = [...Object.keys(spec.parameters.properties), ...renamesOf(spec.parameters).keys(), ...BUILT_IN];
  const lines = Object.values(spec.permissions ?? {}).flatMap((patterns) => (Array.isArray(patterns) ? patterns : []));

  return [
    ...(plugin.kind === kind && plugin.api === API_VERSION
      ? []
      : [`it is a ${plugin.kind} of version ${plugin.api}, not a ${kind} of version ${API_VERSION}`]),
    ...(NAME.test(spec.name)
      ? []
      : [`the name "${spec.name}" has more than lower-case letters, digits and single hyphens`]),
    ...(typeof summary === "string" && /^[^\n]+$/.test(summary) ? [] : ["`summary` is not one line of text"]),
    ...Object.entries(functions).flatMap(([name, work]) =>
      typeof work === "function" ? [] : [`\`${name}\` is missing`],
    ),
    ...Object.entries(Object(timeouts)).flatMap(([name, value]) =>
      typeof value === "string" && DURATION.test(value)
        ? []
        : [`\`timeouts.${name}\` is ${JSON.stringify(value)}, not a duration such as "20s"`],
    ),
    ...(kind === "fence-device" ? deviceProblems(spec) : []),
    ...traitProblems(kind, spec),
    ...lines
      .map(String)
      .flatMap(placeholders)
      .filter((name) => !known.includes(name))
      .map((name) => `\`permissions\` has {${name}}, which is not a parameter`),
  ];
}

/** Throws Violation for an invalid definition. */
export function checkDefinition(
  plugin: Plugin<string, AnySpec>,
  kind: string,
  functions: Readonly<Record<string, PluginFunction | undefined>>,
): void {
  const [problem] = problemsOf(plugin, kind, functions);
  const work = Object.values(functions).find((member) => typeof member === "function");
  const unknown = unknownMembers(kind, plugin.spec).join(" ");
  // A missing member may be a misspelled one.
  if (problem !== undefined) throw new Violation("is-well-defined", unknown ? `${problem}. ${unknown}` : problem, work);
  if (unknown !== "") throw new Violation("knows-its-members", unknown);
}

/** Throws Violation if only one of `promote` and `demote` exists. */
export function checkPromotion(promotion: unknown): void {
  if (typeof promotion !== "object" || promotion === null) return;
  for (const name of ["promote", "demote"]) {
    if (typeof Reflect.get(promotion, name) === "function") continue;
    const other: unknown = Reflect.get(promotion, name === "promote" ? "demote" : "promote");
    throw new Violation(
      "promotion-is-whole",
      `\`promotion\` has no \`${name}\``,
      isFunction(other) ? other : undefined,
    );
  }
}

function isFunction(value: unknown): value is PluginFunction {
  return typeof value === "function";
}
