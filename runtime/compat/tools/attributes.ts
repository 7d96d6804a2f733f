// crm_attribute, crm_master and attrd_updater: attributes of nodes, promotion scores, cluster properties.
// Source of the options and outputs: the installed agents, and Pacemaker 2.1.5 as observed.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { baseId } from "../../model/cib/resources.ts";
import { configSection, configuredNodes } from "../../model/cib/sections.ts";
import { clusterProperties, nodeAttributeEdits, nodePairs, propertyEdits } from "../../model/edits/cluster.ts";
import { findNode, freshId } from "../../model/edits/plan.ts";
import { markedEdits } from "../../model/records/agent-written.ts";
import { CLUSTER_PROPERTIES } from "../../model/validate/options.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import { type GivenOptions, type OptionNames, readOptions } from "./options.ts";
import {
  EXIT,
  fail,
  missing,
  printLine,
  type Tool,
  type ToolFacts,
  type ToolInvocation,
  type ToolResult,
} from "./tool.ts";

const ATTRIBUTE_OPTIONS: OptionNames = {
  values: {
    name: "n attr-name",
    update: "v attr-value",
    node: "N U uname",
    lifetime: "l",
    type: "t scope",
    set: "s set-name",
    default: "d",
    resource: "r resource-id",
    id: "i attr-id",
  },
  flags: {
    query: "G get-value",
    delete: "D delete-attr",
    quiet: "q Q",
    utilization: "z",
    promotion: "p",
    verbose: "V",
    force: "f",
  },
};

type Scope = "status" | "nodes" | "crm_config";

/** The node attribute of a promotion score: instances of a clone share the name. */
function promotionName(resource: string): string {
  return `master-${baseId(resource)}`;
}

/** The older name of `crm_attribute --promotion`. */
export const crmMaster: Tool = (invocation, facts) => {
  const given = readOptions(invocation.words, ATTRIBUTE_OPTIONS);
  if (typeof given === "string") return fail(EXIT.usage, `crm_master: ${given}`);
  return attribute(invocation, new Map([["promotion", given.get("resource") ?? ""], ...given]), facts);
};

export const crmAttribute: Tool = (invocation, facts) => {
  const given = readOptions(invocation.words, ATTRIBUTE_OPTIONS);
  return typeof given === "string" ? fail(EXIT.usage, `crm_attribute: ${given}`) : attribute(invocation, given, facts);
};

function scopeOf(given: GivenOptions): Scope | undefined {
  const [type, lifetime] = [given.get("type"), given.get("lifetime")];
  if (type === "crm_config" || type === "status" || type === "nodes") return type;
  if (type !== undefined) return undefined;
  if (lifetime === "reboot") return "status";
  if (lifetime === "forever") return "nodes";
  if (given.has("promotion")) return "status";
  return given.has("node") || given.has("utilization") ? "nodes" : "crm_config";
}

function attribute({ name: tool, resource }: ToolInvocation, given: GivenOptions, facts: ToolFacts): ToolResult {
  const scope = scopeOf(given);
  if (scope === undefined)
    return fail(EXIT.usage, `${tool}: Systole has no attributes of type ${given.get("type")} here.`);
  const owner = given.get("promotion") || resource;
  if (given.has("promotion") && owner === undefined)
    return fail(EXIT.error, `${tool}: No resource specified: set OCF_RESOURCE_INSTANCE, or give the resource.`);
  const name = given.has("promotion") ? promotionName(owner ?? "") : given.get("name");
  if (name === undefined || name === "") return fail(EXIT.usage, `${tool}: Give the attribute's name with --name.`);
  const node = findNode(facts.cib, given.get("node") || facts.self);
  if (scope !== "crm_config" && "refused" in node) return fail(EXIT.notFound, `${tool}: ${node.refused}`);
  const place: Place = { scope, name, set: given.get("set"), node: "refused" in node ? facts.self : node.name };
  const kind = given.has("utilization") ? "capacity" : "attribute";
  const value = given.get("update");
  if (value !== undefined) return write(tool, place, value, kind, facts);
  if (given.has("delete")) return write(tool, place, null, kind, facts);
  const found = read(place, kind, facts) ?? given.get("default");
  if (found === undefined) return missing(tool, `${name} is not set`);
  return printLine(given.has("quiet") ? found : `scope=${scope}  name=${name} value=${found}`);
}

interface Place {
  readonly scope: Scope;
  readonly name: string;
  readonly set: string | undefined;
  readonly node: string;
}

/** A transient attribute, including a pending write. */
function transient(facts: ToolFacts, node: string, name: string): string | undefined {
  const pending = node === facts.self ? facts.pending(name) : undefined;
  if (pending !== undefined) return pending ?? undefined;
  const found = findNode(facts.cib, node);
  return "refused" in found ? undefined : transientAttribute(facts.cib, found.id, name);
}

function read({ scope, name, node }: Place, kind: "attribute" | "capacity", facts: ToolFacts): string | undefined {
  if (scope === "status") return transient(facts, node, name);
  if (scope === "crm_config") return clusterProperties(facts.cib)[name];
  const found = findNode(facts.cib, node);
  return "refused" in found ? undefined : nodePairs(found, kind)[name];
}

function write(
  tool: string,
  place: Place,
  value: string | null,
  kind: "attribute" | "capacity",
  facts: ToolFacts,
): ToolResult {
  const { scope, name, node } = place;
  const now = read(place, kind, facts);
  if ((now ?? null) === value) return { code: EXIT.ok };
  if (scope === "status") return { code: EXIT.ok, effect: { kind: "attribute", node, name, value, dampeningMs: 0 } };
  const wanted = value ?? undefined;
  const result =
    scope === "nodes"
      ? nodeAttributeEdits(facts.cib, node, name, wanted, kind)
      : place.set !== undefined && now === undefined && value !== null
        ? { edits: [newProperty(facts.cib, place.set, name, value)] }
        : propertyEdits(facts.cib, name, wanted, true);
  if ("refused" in result) return fail(EXIT.error, `${tool}: ${result.refused}`);
  const why = value === null ? `delete ${name}` : `set ${name}`;
  // The cluster's options and records are never marked as agent-written.
  const isOption = name.startsWith("systole-") || (scope === "crm_config" && Object.hasOwn(CLUSTER_PROPERTIES, name));
  const edits = isOption ? result.edits : markedEdits(facts.cib, result.edits);
  return { code: EXIT.ok, effect: { kind: "change", edits, why } };
}

/** Agents keep their properties in a named set, apart from the operator's. */
function newProperty(cib: Element, set: string, name: string, value: string): CibEdit {
  const config = configSection(cib, "crm_config");
  const isThere = childNamed(config, "cluster_property_set", set) !== undefined;
  const setId = isThere ? set : freshId(cib, set);
  const path: CibPath = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: setId },
    { name: "nvpair", id: freshId(cib, `${setId}-${name}`) },
  ];
  return { edit: "set", path, attributes: { name, value } };
}

const UPDATER_OPTIONS: OptionNames = {
  values: { name: "n", update: "v U", both: "B update-both", node: "N", delay: "d", set: "S s", lifetime: "l" },
  flags: {
    delete: "D",
    query: "Q",
    all: "A",
    private: "p",
    quiet: "q",
    refresh: "R",
    verbose: "V",
    "update-delay": "Y",
  },
};

/** Transient attributes, with dampening. Private attributes are stored like all others. */
export const attrdUpdater: Tool = ({ name: tool, words: args }, facts) => {
  const given = readOptions(args, UPDATER_OPTIONS);
  if (typeof given === "string") return fail(EXIT.usage, `${tool}: ${given}`);
  if (given.has("refresh")) return { code: EXIT.ok };
  const name = given.get("name");
  if (name === undefined || name === "") return fail(EXIT.usage, `${tool}: Give the attribute's name with --name.`);
  const found = findNode(facts.cib, given.get("node") || facts.self);
  if ("refused" in found) return fail(EXIT.notFound, `${tool}: ${found.refused}`);
  if (given.has("query")) return query(tool, name, given.has("all") ? undefined : found.name, facts);
  const value = given.has("delete") ? null : (given.get("both") ?? given.get("update"));
  if (value === undefined)
    return given.has("update-delay") ? { code: EXIT.ok } : fail(EXIT.usage, `${tool}: Give a value with --update.`);
  const dampeningMs = parseIntervalMs(given.get("delay"));
  if ((transient(facts, found.name, name) ?? null) === value) return { code: EXIT.ok };
  return { code: EXIT.ok, effect: { kind: "attribute", node: found.name, name, value, dampeningMs } };
};

/** Fails if no node has the attribute, and prints an empty value if only others do. Agents evaluate the line as shell code. */
function query(tool: string, name: string, node: string | undefined, facts: ToolFacts): ToolResult {
  const values = configuredNodes(facts.cib).flatMap(({ attributes }) => {
    const host = attributes["uname"] ?? "";
    const value = transient(facts, host, name);
    return value === undefined ? [] : [{ host, value }];
  });
  if (values.length === 0) return missing(tool, `no node has ${name}`);
  const wanted =
    node === undefined ? values : [{ host: node, value: values.find(({ host }) => host === node)?.value ?? "" }];
  return printLine(wanted.map(({ host, value }) => `name="${name}" host="${host}" value="${value}"`).join("\n"));
}
