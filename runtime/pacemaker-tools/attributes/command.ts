// Runs the queries, updates and deletions of crm_attribute, crm_master and crm_standby.

import { hostname } from "node:os";
import { formatXml } from "../../formats/xml.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { propertyNames } from "../../model/cib/properties.ts";
import { readOption } from "../../model/edits/options.ts";
import { readPattern } from "../../model/values/pattern.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { findPairs, type Pair, type Place, requireNode, type Scope, targetOf } from "./pairs.ts";
import { readTransient, writeTransient } from "./transient.ts";
import { writeEdits } from "./write.ts";

export interface AttributeCommand {
  readonly scope: Scope;
  /** Default: the local node. */
  readonly node: string | undefined;
  readonly utilization?: boolean;
  readonly name: string | undefined;
  readonly pattern?: string | undefined;
  readonly set?: string | undefined;
  readonly id: string | undefined;
  /** Null deletes, undefined queries. */
  readonly value: string | null | undefined;
  /** The result of a query that finds nothing. */
  readonly fallback?: string | undefined;
  readonly format: "text" | "quiet" | "xml";
}

type Placed = AttributeCommand & Place;
export type Found = Pick<Pair, "name" | "value">;

/** @throws ToolError */
export async function runAttributeCommand(context: ToolContext, command: AttributeCommand): Promise<void> {
  const { value, name, fallback } = command;
  if (value !== undefined) return write(context, await placed(context, command), value);
  const found = await queryAttributes(context, command);
  if (found.length === 0 && fallback !== undefined) found.push({ name: name ?? "", value: fallback });
  // Agents recognise a missing attribute by this text.
  if (found.length === 0) throw new ToolError("noSuchObject", "Error performing operation: No such device or address");
  for (const attribute of found) context.print(formatAttribute(command, attribute));
}

function formatAttribute({ scope, id, format }: AttributeCommand, { name, value }: Found): string {
  if (format === "xml") return `${formatXml(element("attribute", { name, value, scope, id }))}\n`;
  if (format === "quiet") return `${value}\n`;
  return `scope=${scope} ${id === undefined ? "" : `id=${id}`} name=${name} value=${value}\n`;
}

/** Fills in the local node's name if the command needs a node and names none. */
async function placed(context: ToolContext, command: AttributeCommand): Promise<Placed> {
  const { scope, node = "" } = command;
  const needsLocal = (scope === "nodes" || scope === "status") && ["", "auto", "localhost"].includes(node);
  return { ...command, node: needsLocal ? await localName(context) : node };
}

/** The name of the local node. A CIB file can be edited where no node runs; the host name is used then. */
async function localName(context: ToolContext): Promise<string> {
  try {
    return (await context.localNode()).name;
  } catch (error) {
    if (context.cib.isLive || !(error instanceof SystoleError)) throw error;
    return hostname();
  }
}

/**
 * The values that a query prints. It tries a live transient attribute, then an agent's query, then all matching pairs.
 */
export async function queryAttributes(context: ToolContext, given: AttributeCommand): Promise<Found[]> {
  const command = await placed(context, given);
  const { scope, node, name, id } = command;
  const cib = await context.cib.read();

  if (scope === "status" && context.cib.isLive && name !== undefined && id === undefined) {
    const value = readTransient(cib, await context.localNode(), requireNode(cib, node), name);
    return value === undefined ? [] : [{ name, value }];
  }

  if (context.resource !== undefined && name !== undefined && id === undefined) {
    // SAP HANA's agents parse `crm_node --list` by the name of the stack, and find no other nodes unless it is
    // "corosync".
    if (scope === "crm_config" && name === "cluster-infrastructure") return [{ name, value: "corosync" }];
    // An agent expects one value, from whichever set.
    const value = readOption(targetOf(cib, command), name);
    if (value !== undefined) return [{ name, value }];
  }

  const pairs = matchingPairs(cib, command);
  if (pairs.length > 0 || name === undefined || scope !== "crm_config") return pairs;
  // A cluster property may be set under another of its names.
  const aliased = propertyNames(name).flatMap((alias) => matchingPairs(cib, { ...command, name: alias }));
  return aliased.map(({ value }) => ({ name, value }));
}

function matchingPairs(cib: Element, command: Placed): Pair[] {
  return findPairs(targetOf(cib, command), { ...command, matches: nameFilter(command) });
}

function nameFilter({ name, pattern }: AttributeCommand): ((name: string) => boolean) | undefined {
  if (pattern === undefined) return name === undefined ? undefined : (candidate) => candidate === name;
  const compiled = readPattern(pattern);
  if ("fault" in compiled) throw new ToolError("usage", `The pattern "${pattern}" is not valid: ${compiled.fault}`);
  return (candidate) => compiled.match(candidate) !== undefined;
}

async function write(context: ToolContext, command: Placed, value: string | null): Promise<void> {
  const { scope, node, name, pattern, set, id, format } = command;
  if (pattern !== undefined) {
    if (scope !== "status")
      throw new ToolError("usage", "--pattern can update or delete only transient attributes (--lifetime reboot).");
    for (const pair of matchingPairs(await context.cib.read(), command))
      await write(context, { ...command, name: pair.name, pattern: undefined }, value);
    return;
  }

  const isTransient = scope === "status" && context.cib.isLive;
  if (name === undefined && (id === undefined || value === null || isTransient))
    throw new ToolError("usage", "Name the attribute with --name.");
  if (isTransient && name !== undefined) return writeTransient(context, { node, name, value, dampeningMs: 0 });

  const byAgent = context.resource !== undefined && context.cib.isLive;
  let addressed: readonly Pair[] = [];
  await context.cib.change((cib) => {
    const { pairs, ...edits } = writeEdits(cib, { ...command, set, value, byAgent });
    addressed = pairs;
    return edits;
  });
  if (scope === "crm_config" || scope === "nodes")
    context.onWritten?.(scope === "nodes" ? node : undefined, name ?? addressed[0]?.name ?? "");

  if (value !== null || format !== "text") return;
  const kind = scope === "crm_config" || scope === "tickets" ? "option" : "attribute";
  for (const pair of addressed)
    context.print(
      `Deleted ${scope} ${kind}: id=${pair.id}${set === undefined ? "" : ` set=${set}`} name=${pair.name}\n`,
    );
}
