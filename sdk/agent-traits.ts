// Validates what a plugin declares: its traits, and an agent's clone meta attributes, exclusivity, reloadable
// parameters and actions. Shared by the node and the conformance kit.

import type { TObject } from "typebox";
import type { FenceTraits } from "./fence-device.ts";
import { isRecord } from "./json.ts";
import { renamesOf } from "./parameters.ts";
import type { Exclusive, ResourceTraits } from "./resource-agent.ts";

/** An operator action without its function. */
export interface ActionDescription {
  readonly name: string;
  readonly summary: string;
  /** If set, the operator must confirm the action. */
  readonly warning?: string;
}

/** The optional declarations of a resource agent, after validation. resource-agent.ts describes each member. */
export interface AgentTraits {
  readonly cloneMeta?: Readonly<Record<string, string>>;
  readonly exclusive?: Exclusive;
  /** The parameters that change without a restart, with the default applied. Absent if the agent can reload nothing. */
  readonly reloadable?: readonly string[];
  /** Sorted by name. */
  readonly actions?: readonly ActionDescription[];
}

/**
 * Whether the definition has a function at this path, such as `promotion.veto`. A node gets the definition without its
 * functions, so it cannot look at the member itself.
 */
type IsFunction = (path: string) => boolean;

const ACTION_NAME = /^(?=.{1,64}$)[a-z][a-z0-9]*(-[a-z0-9]+)*$/;
const META_NAME = /^[a-z][a-z0-9_-]{0,63}$/;
const MAX_TEXT_LENGTH = 1_000;

export function actionPath(name: string): string {
  return `actions.${name}.run`;
}

function readText(text: unknown, where: string): string {
  if (typeof text !== "string" || text.trim() === "" || /[\r\n]/.test(text) || text.length > MAX_TEXT_LENGTH)
    throw new Error(`${where} must be one line of text, of at most ${MAX_TEXT_LENGTH} characters`);
  return text;
}

function readEntries(members: unknown, where: string): [string, unknown][] {
  if (members === undefined) return [];
  if (!isRecord(members)) throw new Error(`${where} must be an object`);
  return Object.entries(members);
}

function readCloneMeta(cloneMeta: unknown): AgentTraits["cloneMeta"] {
  const entries = readEntries(cloneMeta, "cloneMeta").map(([name, value]) => {
    if (!META_NAME.test(name)) throw new Error(`cloneMeta.${name} is not the name of a meta attribute`);
    if (typeof value !== "string" || value === "")
      throw new Error(`cloneMeta.${name} must be a string, such as "true"`);
    return [name, value] as const;
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function readExclusive(exclusive: unknown, parameters: TObject): Exclusive | undefined {
  if (exclusive === undefined) return undefined;
  if (!isRecord(exclusive)) throw new Error("exclusive must be an object with a reason");
  const reason = readText(exclusive["reason"], "exclusive.reason");
  const unless = readEntries(exclusive["unless"], "exclusive.unless").map(([name, values]) => {
    if (!Object.hasOwn(parameters.properties, name))
      throw new Error(`exclusive.unless.${name} is not the name of a parameter`);
    if (!Array.isArray(values) || !values.every((value) => typeof value === "string"))
      throw new Error(`exclusive.unless.${name} must be a list of strings`);
    return [name, values] as const;
  });
  return unless.length === 0 ? { reason } : { reason, unless: Object.fromEntries(unless) };
}

function readReloadable(reloadable: unknown, parameters: TObject, hasReload: boolean): AgentTraits["reloadable"] {
  const names = Object.keys(parameters.properties);
  if (reloadable === undefined) return hasReload ? names : undefined;
  if (!Array.isArray(reloadable)) throw new Error("reloadable must be a list of parameter names");

  const unknown = reloadable.findIndex((name) => !names.includes(name));
  if (unknown >= 0) throw new Error(`reloadable has ${JSON.stringify(reloadable[unknown])}, which is not a parameter`);
  return names.filter((name) => reloadable.includes(name));
}

/** The parameters whose change needs a restart, under all their names. Undefined if any change does. */
export function restartParameters(agent: {
  readonly parameters: TObject;
  readonly reloadable?: readonly string[] | undefined;
}): string[] | undefined {
  const { parameters, reloadable } = agent;
  if (reloadable === undefined) return undefined;

  const renames = renamesOf(parameters);
  const names = [...Object.keys(parameters.properties), ...renames.keys()];
  return names.filter((name) => !reloadable.includes(renames.get(name) ?? name));
}

function readActions(actions: unknown, isFunction: IsFunction): AgentTraits["actions"] {
  const read = readEntries(actions, "actions").map(([name, action]): ActionDescription => {
    if (!ACTION_NAME.test(name))
      throw new Error(`actions.${name} must be named in lower-case letters, digits and single hyphens`);
    if (!isRecord(action) || !isFunction(actionPath(name))) throw new Error(`${actionPath(name)} must be a function`);
    const summary = readText(action["summary"], `actions.${name}.summary`);
    if (action["warning"] === undefined) return { name, summary };
    return { name, summary, warning: readText(action["warning"], `actions.${name}.warning`) };
  });
  return read.length === 0 ? undefined : read.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Validates the optional declarations of an agent. Throws an Error whose message is a clause for the caller's message.
 */
export function readAgentTraits(
  spec: Readonly<Record<string, unknown>>,
  parameters: TObject,
  isFunction: IsFunction,
): AgentTraits {
  const { promotion } = spec;
  for (const name of ["veto", "vetoStop"]) {
    if (isRecord(promotion) && promotion[name] !== undefined && !isFunction(`promotion.${name}`))
      throw new Error(`promotion.${name} must be a function`);
  }

  const cloneMeta = readCloneMeta(spec["cloneMeta"]);
  const exclusive = readExclusive(spec["exclusive"], parameters);
  const reloadable = readReloadable(spec["reloadable"], parameters, isFunction("reload"));
  const actions = readActions(spec["actions"], isFunction);
  return {
    ...(cloneMeta && { cloneMeta }),
    ...(exclusive && { exclusive }),
    ...(reloadable && { reloadable }),
    ...(actions && { actions }),
  };
}

export type Traits = ResourceTraits & FenceTraits;

/** The type of a trait's value. `parameter`: the name of one of the plugin's parameters. A list: the allowed values. */
type TraitType = "parameter" | "duration" | "text" | readonly unknown[];

const DURATION = /^\d{1,6}(ms|s|m|min)$/;
const FLAG = [true, false];
const TRAIT_TYPES: Readonly<Record<string, Readonly<Record<string, TraitType>>>> = {
  "resource-agent": {
    stateless: FLAG,
    passive: FLAG,
    singlePrimary: FLAG,
    supplies: ["address", "device", "mount", "service"],
    addressParameter: "parameter",
    interfaceParameter: "parameter",
    diskParameter: "parameter",
    mountParameter: "parameter",
    unitParameter: "parameter",
    packagedUnits: "text",
    containerParameter: "parameter",
    pingParameter: "parameter",
    siteDefaultsParameter: "parameter",
  } satisfies Record<keyof ResourceTraits, TraitType>,
  "fence-device": {
    switchTime: "duration",
    failsWith: ["nothing", "power", "host", "zone"],
  } satisfies Record<keyof FenceTraits, TraitType>,
};

/**
 * Validates the `traits` of a plugin, and throws like `readAgentTraits`. Omits unknown traits, because they may be
 * those of a later release.
 */
export function readTraits(kind: string, declared: unknown, { properties }: TObject): Traits | undefined {
  const types = new Map(Object.entries(TRAIT_TYPES[kind] ?? {}));
  const known = readEntries(declared, "traits").filter(([name]) => types.has(name));

  // A trait must not name a secret parameter, because the value of that parameter appears in messages.
  const isPublic = (name: unknown): boolean =>
    Object.entries(properties).some(([key, schema]) => key === name && Reflect.get(schema, "systole") !== "secret");
  for (const [name, value] of known) {
    const type = types.get(name);
    if (type === "parameter" && !isPublic(value))
      throw new Error(`traits.${name} must be the name of a parameter that is not secret`);
    if (type === "text") readText(value, `traits.${name}`);
    if (type === "duration" && !(typeof value === "string" && DURATION.test(value)))
      throw new Error(`traits.${name} must be a duration such as "30s"`);
    if (Array.isArray(type) && !type.includes(value)) throw new Error(`traits.${name} must be ${type.join(" or ")}`);
  }

  const traits: Traits = Object.fromEntries(known);
  if (traits.supplies === "mount" && traits.mountParameter === undefined)
    throw new Error("traits.mountParameter must be set, because the agent supplies a mount");
  return known.length === 0 ? undefined : traits;
}
