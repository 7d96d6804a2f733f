// The options that crm_attribute shares with crm_master and crm_standby.

import { baseId } from "../../model/cib/resources.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import type { Options } from "../options.ts";
import type { CommonOption, Placement } from "../tool.ts";
import type { AttributeCommand } from "./command.ts";
import { SCOPES, type Scope } from "./pairs.ts";

export const SHARED_OPTIONS = {
  query: { aliases: "G get-value", help: "Show the value (the default)" },
  update: { aliases: "v attr-value", value: "VALUE", help: "Set the value; value++ and value+=N add to it" },
  delete: { aliases: "D delete-attr", help: "Delete the attribute" },
  node: { aliases: "N U uname node-uname", value: "NODE", help: "The node (default: this one)" },
  lifetime: { aliases: "l", value: "LIFETIME", help: "reboot for a transient attribute, forever for a permanent one" },
  id: { aliases: "i attr-id", value: "ID", help: "The id of the nvpair" },
  quiet: { aliases: "q Q", help: "Print only the value" },
  force: { aliases: "f", help: "Accepted; there is nothing to confirm" },
} as const;

export type SharedOption = keyof typeof SHARED_OPTIONS | CommonOption;
/** The options of any tool that has at least these. */
type Given<Name extends string> = Pick<Options<Name>, "has" | "get" | "last" | "positional">;

/** @throws ToolError */
export function sharedParts(
  options: Given<SharedOption>,
  context: ToolContext,
): Pick<AttributeCommand, "node" | "id" | "value" | "format"> {
  refuseStrayArguments(options, context);
  const values = { query: undefined, update: options.get("update"), delete: null };
  return {
    node: options.get("node"),
    id: options.get("id") || undefined,
    value: values[options.last("query", "update", "delete") ?? "query"],
    format: options.get("output-as") === "xml" ? "xml" : options.has("quiet") ? "quiet" : "text",
  };
}

/**
 * Refuses positional arguments, which suggest a value with spaces that lacks its quotes. Calls from agents are exempt:
 * they have always been accepted, and a failure could stop the agent's service.
 */
export function refuseStrayArguments({ positional }: Given<never>, { resource }: ToolContext): void {
  const stray = positional.find((word) => word !== "");
  if (resource === undefined && stray !== undefined)
    throw new ToolError("usage", `Unexpected argument "${stray}". Put a value with spaces in quotes.`);
}

/** Parses a type or a lifetime. */
export function parseScope(text: string): Scope | undefined {
  const word = text.toLowerCase();
  return word === "reboot" ? "status" : word === "forever" ? "nodes" : SCOPES.find((scope) => scope === word);
}

/** @throws ToolError */
export function requireScope(text: string): Scope {
  const scope = parseScope(text);
  if (scope !== undefined) return scope;
  throw new ToolError(
    "protocol",
    `"${text}" is neither a type (${SCOPES.join(", ")}) nor a lifetime (reboot, forever).`,
  );
}

/** Queries and transient attributes run inside the node. A change of the configuration does so only for an agent. */
export function placementOf(options: Given<SharedOption>, type = options.get("lifetime") ?? "forever"): Placement {
  const isQuery = (options.last("query", "update", "delete") ?? "query") === "query";
  return isQuery || parseScope(type) === "status" ? "node" : "node-for-agents";
}

/** The node attribute of a promotion score. The instances of a clone share it. @throws ToolError */
export function promotionName(given: string | undefined, { resource }: ToolContext): string {
  const owner = given || resource;
  if (!owner) throw new ToolError("usage", "No resource specified. Only its agent may leave it out.");
  return `master-${resource === undefined ? owner : baseId(owner)}`;
}
