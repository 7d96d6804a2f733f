// Completes names from the running cluster: resources, nodes, agents and their parameters. An unreachable node yields
// no names and no error. A module that only one kind of name needs is imported on demand.

import type { Agent } from "../../client/agents.ts";
import type { Connection } from "../../client/connection.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configSection, constraintsOf } from "../../model/cib/sections.ts";
import { OPERATION_NAMES } from "../../model/edits/operation-syntax.ts";
import { allNodes, resourcePlaces } from "../../model/edits/plan.ts";
import { reportOf } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { type SessionOptions, withClient } from "../session.ts";
import type { CompletionContext } from "./types.ts";

/** The longest acceptable delay of a completion. */
const COMPLETION_TIMEOUT_MS = 2_000;
const VERB_WITH_NODES = /^(prefers|avoids|never-on|only-on)$/;

const knownOptions = () => import("../../model/validate/options.ts");

/** The possible values of an argument or option. `what` is its placeholder in the help. */
export async function namesFor(
  io: CliIo,
  options: SessionOptions,
  what: string,
  at: CompletionContext,
): Promise<readonly string[]> {
  // The id of a new object is the user's choice.
  if (at.command.endsWith(" create") && at.args.length === 0 && !what.includes("=")) return [];

  if (what === "name" && at.command.startsWith("property"))
    return Object.keys((await knownOptions()).CLUSTER_PROPERTIES);
  if (what === "name" && at.command.startsWith("defaults")) {
    const { OPERATION_META, RESOURCE_META } = await knownOptions();
    return Object.keys(at.given.includes("--operations") ? OPERATION_META : RESOURCE_META);
  }
  if (what === "meta") return Object.keys((await knownOptions()).RESOURCE_META).map((name) => `${name}=`);
  if (what === "value" && at.command === "property set")
    return (await knownOptions()).CLUSTER_PROPERTIES[at.args[0] ?? ""]?.words ?? [];
  if (what === "origin" && at.command === "new")
    return (await import("../../authoring/project/templates.ts"))
      .bundledNames(at.args[0] ?? "")
      .map((name) => `systole:${name}`);
  if (what === "operation...") return OPERATION_NAMES;
  if (what === "on|off") return ["on", "off"];
  // In the sentence of a constraint, the verb follows the resource.
  if (what === "words" && at.args.length === (at.args[0] === "promoted" ? 2 : 1))
    return (await import("../../model/constraint-text.ts")).VERBS;

  if (at.hasHost) return [];
  try {
    return await withClient(io, options, (client) => queryNames(client, what, at));
  } catch (error) {
    if (reportOf(error) !== undefined) return [];
    throw error;
  }
}

async function queryNames(client: Connection, what: string, at: CompletionContext): Promise<readonly string[]> {
  if (what === "agent" || what === "type" || what === "plugin") {
    const { plugins } = await client.call("plugin-list", {}, { timeoutMs: COMPLETION_TIMEOUT_MS });
    const kind = { agent: "resource-agent", type: "fence-device", plugin: undefined }[what];
    return plugins.filter((plugin) => kind === undefined || plugin.kind === kind).map(({ name }) => name);
  }

  const { element: cib } = await client.call("cib-query", {}, { timeoutMs: COMPLETION_TIMEOUT_MS });
  if (what === "name=value") return await pairNames(client, cib, at);

  const resources = [...resourcePlaces(cib)];
  switch (what) {
    case "resource":
      return resources.map(([id]) => id);
    case "device":
      return resources.flatMap(([id, { isFenceDevice }]) => (isFenceDevice ? [id] : []));
    case "group":
      return resources.flatMap(([id, { element }]) => (element.name === "group" ? [id] : []));
    case "member":
      return resources.flatMap(([id, { parents }]) => (parents.at(-1)?.name === "group" ? [id] : []));
    case "node":
      return nodesOf(cib);
    case "id":
      return constraintsOf(cib).flatMap(({ attributes }) => attributes["id"] ?? []);
    case "tag":
      return [...(await import("../../model/edits/tag.ts")).tagsOf(cib).keys()];
    case "ticket":
      return (await import("../../model/edits/ticket.ts")).ticketsOf(cib).map(({ name }) => name);
    case "alert":
      return (configSection(cib, "alerts")?.children ?? []).flatMap(({ attributes }) => attributes["id"] ?? []);
    case "words":
      return at.args.some((word) => VERB_WITH_NODES.test(word))
        ? nodesOf(cib)
        : [...resources.map(([id]) => id), "promoted"];
    default:
      return [];
  }
}

function nodesOf(cib: Element): string[] {
  return allNodes(cib).map(({ name }) => name);
}

/** `name=` for each parameter that is not given yet. */
async function pairNames(client: Connection, cib: Element, at: CompletionContext): Promise<string[]> {
  const agent = await agentInContext(client, cib, at);
  const names = (agent?.parameters ?? []).map(({ name }) => `${name}=`);
  return names.filter((name) => !at.given.some((pair) => pair.startsWith(name)));
}

async function agentInContext(
  client: Connection,
  cib: Element,
  { command, args }: CompletionContext,
): Promise<Agent | undefined> {
  const { findAgent, findAgentOf, findDevice } = await import("../../client/agents.ts");
  const { primitiveOf } = await import("../../model/edits/update.ts");
  const [id = "", word] = args;
  const isDevice = command.startsWith("fence-device");
  if (command.endsWith(" create")) {
    if (word === undefined) return undefined;
    return isDevice ? await findDevice(client, word, true) : await findAgent(client, word, true);
  }
  const place = primitiveOf(cib, id);
  return "refused" in place ? undefined : await findAgentOf(client, place.element);
}
