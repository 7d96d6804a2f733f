// The first stage: reads the configuration into definitions.

import { childNamed, childrenNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { type Configuration, configurationAt, hasDateRules, variableParts } from "../../../model/cib/configuration.ts";
import { clonePoolOf } from "../../../model/cib/pools.ts";
import { readProperties } from "../../../model/cib/properties.ts";
import { engineOf } from "../../../model/cib/replicas.ts";
import { isOrderedGroup } from "../../../model/cib/resource-settings.ts";
import { type ConfiguredResource, isResource, primitivesOf, readResource } from "../../../model/cib/resources.ts";
import { parseBoolean, sameText } from "../../../model/values/text.ts";
import type { PlanRemark } from "../result.ts";
import { bundleOf } from "./bundle.ts";
import type { Clone, Definition, Definitions, Environment, Group, Primitive, Replica, Shared } from "./definitions.ts";
import { guestConnectionOf } from "./guests.ts";
import { dependsOnTime } from "./operations.ts";
import { type Position, primitiveOf } from "./primitive.ts";
import {
  addressProblems,
  errorIn,
  foreignSetProblems,
  nodeProblems,
  primitiveProblems,
  promotionProblems,
  sizeProblems,
  unknownKind,
} from "./problems.ts";
import { settingsOf, withSinglePrimary } from "./settings.ts";

interface Reading {
  readonly environment: Environment;
  readonly templateIds: readonly (string | undefined)[];
  readonly problems: PlanRemark[];
}

/** What the configuration alone decides. */
type Configured = Omit<Definitions, "cib" | "options" | "nowEpochSeconds" | "configuration" | "ruleInput">;

/** Caches the definitions of each configuration that does not depend on the time. A coordinator plans it many times. */
const timeless = new WeakMap<Configuration, Configured>();

export function define(cib: Element, options: Environment["options"]): Definitions {
  const { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes = 0 } = options;
  const current = configurationAt(cib, { nowEpochSeconds, zoneMinutes });
  const configuration = current.element;
  const ruleInput = { nowEpochSeconds, zoneMinutes, resolve: current.input.resolve };
  const setting = { options, nowEpochSeconds, configuration, ruleInput };

  let configured = timeless.get(current);
  if (configured === undefined) {
    configured = readConfiguration(setting);
    const isTimed = hasDateRules(cib) || configured.primitives.some(({ operations }) => operations.some(dependsOnTime));
    if (!isTimed) timeless.set(current, configured);
  }

  const sections = cib.children.map((child) => (child.name === "configuration" ? configuration : child));
  return { cib: withChildren(cib, sections), ...setting, ...configured };
}

function readConfiguration(setting: Omit<Environment, keyof Configured>): Configured {
  const { configuration } = setting;
  const { nowEpochSeconds, zoneMinutes, resolve } = setting.ruleInput;
  let changesAtEpochSeconds: number | undefined;
  const changesAt = (epochSeconds: number): void => {
    changesAtEpochSeconds = earliest(changesAtEpochSeconds, epochSeconds);
  };
  const watched = { element: configuration, input: { nowEpochSeconds, zoneMinutes, resolve, changesAt } };

  const section = childNamed(configuration, "resources");
  const written = section?.children.filter(isResource) ?? [];
  const configured = written.map((resource) => readResource(watched, resource));
  const properties = readProperties(configuration, watched.input);
  const usesUnfencing = properties.fencingEnabled && flatMap(configured, primitivesOf).some(mentionsUnfencing);

  const isUniform = childNamed(configuration, "op_defaults")?.children.every((set) => variableParts(set).length === 0);

  const shared: Shared = { operations: isUniform === false ? undefined : new Map(), digests: [] };
  const problems: PlanRemark[] = [];
  const reading: Reading = {
    environment: { properties, usesUnfencing, shared, ...setting, ruleInput: watched.input },
    templateIds: childrenNamed(section, "template").map(({ attributes }) => attributes["id"]),
    problems,
  };
  for (const child of section?.children ?? []) {
    if (!isResource(child) && child.name !== "template") problems.push(unknownKind(child));
  }
  problems.push(...nodeProblems(configuration), ...flatMap(configured, foreignSetProblems));

  const defined = configured.map((resource) => definitionOf(reading, resource)).filter((one) => one !== undefined);
  const resources = withGuests(reading, defined);
  const primitives = flatMap(resources, primitivesWithin);
  problems.push(...primitiveProblems(primitives));

  return { properties, usesUnfencing, shared, changesAtEpochSeconds, resources, primitives, problems };
}

/** The primitives of a definition, implicit ones included. */
export function primitivesWithin(definition: Definition): readonly Primitive[] {
  switch (definition.kind) {
    case "primitive":
      return [definition];
    case "group":
      return definition.members;
    case "clone":
      return primitivesWithin(definition.content);
    case "bundle":
      return flatMap(definition.replicas, partsOf).concat(definition.content ?? []);
  }
}

export function partsOf({ address, container, connection }: Replica): Primitive[] {
  return [address, container, connection].filter((part) => part !== undefined);
}

function mentionsUnfencing({ meta }: ConfiguredResource): boolean {
  return sameText(meta.get("provides"), "unfencing") || sameText(meta.get("requires"), "unfencing");
}

function definitionOf(reading: Reading, resource: ConfiguredResource): Definition | undefined {
  const { name } = resource.config;
  if (resource.id === "") {
    const text = `A <${name}> has no id, so it is ignored. Give it an id.`;
    return ignore(reading, errorIn(name, "resource-without-id", text));
  }

  switch (name) {
    case "clone":
      return cloneOf(reading, resource);
    case "bundle": {
      const bundle = bundleOf(reading.environment, resource);
      if (!("kind" in bundle)) return ignore(reading, bundle);
      const replicas = engineOf(bundle.element)?.attributes["replicas"];
      reading.problems.push(...addressProblems(bundle), ...sizeProblems(bundle.id, "replicas", replicas));
      return bundle;
    }
    case "group":
      return groupOf(reading, resource, {});
    default:
      return memberOf(reading, resource, {});
  }
}

function ignore({ problems }: Reading, problem: PlanRemark): undefined {
  problems.push(problem);
  return undefined;
}

function memberOf(reading: Reading, resource: ConfiguredResource, position: Position): Primitive | undefined {
  const { id, config } = resource;
  const { template } = config.attributes;
  if (config.name !== "primitive") return ignore(reading, unknownKind(config));
  if (template !== undefined && !reading.templateIds.includes(template)) {
    const text = `Resource "${id}" is ignored, because its template "${template}" does not exist. Create the template or remove the reference.`;
    return ignore(reading, errorIn(id, "template-unknown", text));
  }
  return primitiveOf(reading.environment, resource, position);
}

function groupOf(reading: Reading, resource: ConfiguredResource, position: Position): Group | undefined {
  const { id, config, meta } = resource;
  const members = resource.children
    .map((member) => memberOf(reading, member, position))
    .filter((one) => one !== undefined);
  if (members.length === 0) {
    return ignore(reading, errorIn(id, "group-empty", `Group "${id}" has no members, so it is ignored.`));
  }

  const ordered = isOrderedGroup(meta);
  const colocated = parseBoolean(meta.get("collocated")) ?? true;
  const settings = settingsOf(reading.environment, meta, position);
  return { kind: "group", id, element: config, meta, settings, members, ordered, colocated };
}

function cloneOf(reading: Reading, resource: ConfiguredResource): Clone | undefined {
  const { id, config, meta, children } = resource;
  const configured = clonePoolOf(resource);
  const position = { cloned: true, promotable: configured.promotable };

  const [inner] = children;
  const content = inner && (inner.config.name === "group" ? groupOf : memberOf)(reading, inner, position);
  if (content === undefined) {
    return ignore(reading, errorIn(id, "clone-empty", `Clone "${id}" has nothing to clone, so it is ignored.`));
  }

  if (position.promotable) reading.problems.push(...promotionProblems(primitivesWithin(content)));
  reading.problems.push(...sizeProblems(id, "clone-max", meta.get("clone-max")));

  const settings = settingsOf(reading.environment, meta, position);
  const pool = withSinglePrimary(configured, resource, reading.environment.configuration);
  return { kind: "clone", id, element: config, meta, settings, content, pool };
}

/** Appends the connections of guest nodes. A cloned machine cannot be one, because its copies would share a name. */
function withGuests({ environment }: Reading, resources: readonly Definition[]): readonly Definition[] {
  const uncloned = resources.filter(({ kind }) => kind === "primitive" || kind === "group");
  const machines = flatMap(uncloned, primitivesWithin).filter(({ meta }) => meta.has("remote-node"));
  if (machines.length === 0) return resources;

  const taken = new Set(resources.flatMap((resource) => [resource, ...primitivesWithin(resource)]).map(({ id }) => id));
  const connections = machines.flatMap((machine) => {
    const connection = guestConnectionOf(environment, machine);
    if (connection === undefined || taken.has(connection.id)) return [];
    taken.add(connection.id);
    return [connection];
  });
  return [...resources, ...connections];
}
