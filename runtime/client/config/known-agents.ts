// Looks up the metadata of the agents and fence devices that a configuration uses.

import type { Element } from "../../kernel/cib/element.ts";
import { type AgentAttributes, parseAgentName, parseFenceAgentName, shortName } from "../../model/agent-names.ts";
import type { Agents, KnownAgent } from "../../model/as-code/build.ts";
import type { Part } from "../../model/as-code/document.ts";
import { withPasswordTypes } from "../../model/as-code/kept-secrets.ts";
import { findAgent, findDevice } from "../agents.ts";
import type { Connection } from "../connection.ts";
import type { Plugin } from "../plugins/catalogue.ts";

export function agentsOfParts(parts: readonly Part[]): AgentAttributes[] {
  return parts.flatMap((part) => {
    if (part.kind === "element") return agentsOfParts(part.children);
    if (part.kind === "alert") return [];
    if ("members" in part) return agentsOfParts(part.members);
    return [part.kind === "resource" ? parseAgentName(part.agent) : parseFenceAgentName(part.agent)];
  });
}

export function agentsBelow(element: Element): AgentAttributes[] {
  const { class: kind, provider, type } = element.attributes;
  const own = kind === undefined || type === undefined ? [] : [{ class: kind, type, ...(provider && { provider }) }];
  return [...own, ...element.children.flatMap(agentsBelow)];
}

const keyOf = ({ class: kind, provider, type }: AgentAttributes): string => `${kind}:${provider}:${type}`;

/**
 * Queries each agent once. `candidates` are plugins about to be installed, which take precedence over installed ones.
 */
export async function knownAgents(
  connection: Connection,
  used: readonly AgentAttributes[],
  candidates: readonly Plugin[] = [],
): Promise<Agents> {
  const known = new Map<string, KnownAgent>();
  for (const attributes of used) {
    const name = shortName(attributes);
    if (name === undefined || known.has(keyOf(attributes))) continue;
    const isDevice = attributes["class"] === "stonith";
    // `true` is `force`: an agent that is not installed is no error.
    const agent = await (isDevice ? findDevice : findAgent)(connection, name, true, candidates);
    const { parameters } = agent;
    known.set(keyOf(attributes), { ...agent, ...(parameters && { parameters: withPasswordTypes(parameters) }) });
  }
  return (attributes) => known.get(keyOf(attributes)) ?? { timeouts: {} };
}
