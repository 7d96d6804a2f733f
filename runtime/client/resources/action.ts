// Lists and runs the custom actions that agents offer to operators.

import type { Element } from "../../kernel/cib/element.ts";
import { findStatus } from "../../model/edits/move.ts";
import { findAnyNode, findResource, resourcePlaces } from "../../model/edits/plan.ts";
import { didYouMean } from "../../model/nearest.ts";
import { withMembers } from "../../model/status/kinds.ts";
import { clusterStatus } from "../../model/status.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { MAX_AGENT_REQUEST_MS } from "../../protocol/peer/agent-requests.ts";
import { callAgent, describeAgent } from "../agent-requests.ts";
import type { Connection } from "../connection.ts";
import { queryCib, type Session } from "../session.ts";

export interface AgentAction {
  /** The primitive. */
  readonly resource: string;
  readonly name: string;
  readonly summary: string;
  /** Present if the action is destructive. */
  readonly warning?: string;
}

export interface ActionOptions {
  /** Required unless the resource has exactly one instance. */
  readonly node?: string;
  /** Up to an hour: `30s`, `5min`. */
  readonly timeout: string;
  /** Called before a destructive action. False cancels it with `not-confirmed`. */
  readonly confirm?: (action: AgentAction & { readonly node: string }) => boolean | Promise<boolean>;
  readonly signal?: AbortSignal;
}

/** After an error with one of these codes, the action may have been carried out in whole or in part. */
export const UNKNOWN_OUTCOMES: ReadonlySet<string> = new Set(["timeout", "agent-unknown", "interrupted"]);

export async function listActions(connection: Connection, id: string): Promise<AgentAction[]> {
  return offeredBy(connection, (await queryCib(connection)).cib, id);
}

export async function runAction(session: Session, id: string, name: string, options: ActionOptions) {
  const timeoutMs = timeoutOf(options.timeout);
  const { cib } = await queryCib(session);
  const action = findAction(await offeredBy(session, cib, id), id, name);
  const { resource } = action;
  const node = orThrow(findAnyNode(cib, options.node ?? onlyInstance(cib, resource))).name;
  if (action.warning !== undefined && (await options.confirm?.({ ...action, node })) === false)
    throw refused("not-confirmed", "Nothing was done.");

  const call = { verb: "action", action: name } as const;
  const outcome = await callAgent(session, { resource, node, call, timeoutMs }, options.signal);
  const what = `"${name}" of "${resource}" on ${node}`;
  if (outcome.outcome === "done")
    return { resource, node, action: name, summary: outcome.text || `The action ${what} is done.` };

  const { code } = outcome;
  const reason = outcome.reason.replace(/\.?$/, ".");
  if (UNKNOWN_OUTCOMES.has(code)) {
    const text = `It is unknown how far the action ${what} got: ${reason} Check "systole status" before you try again.`;
    throw new SystoleError({ relayed: code }, text, { category: "unavailable" });
  }
  const text = `The action ${what} ${code === "agent-refused" ? "failed" : "was not run"}: ${reason}`;
  throw new SystoleError({ relayed: code }, text, { category: "failed" });
}

/**
 * The node of a resource's only instance. A clone is refused even if only one instance runs: that may well be the
 * primary, whereas the operator may mean a replica.
 */
function onlyInstance(cib: Element, id: string): string {
  const { nodes, resources } = clusterStatus(cib);
  const isCloned = resourcePlaces(cib)
    .get(id)
    ?.parents.some(({ name }) => name !== "group");
  const { activities = [], unprobedOn } = findStatus(resources, id) ?? {};
  const active = isCloned ? [] : activities.filter(({ role }) => role !== "Stopped");
  const [only, ...others] = nodes.length === 1 ? nodes.map(({ name }) => name) : active.map(({ node }) => node);
  if (only !== undefined && others.length === 0) return only;

  const absence = unprobedOn === undefined ? "does not run" : `is not probed on ${unprobedOn} yet`;
  const why = isCloned || only !== undefined ? "has several instances" : absence;
  throw new SystoleError("usage", `"${id}" ${why}. Name the node.`, { data: { option: "node" } });
}

export function timeoutOf(timeout: string): number {
  const timeoutMs = parseMilliseconds(timeout);
  if (timeoutMs !== undefined && timeoutMs >= 1 && timeoutMs <= MAX_AGENT_REQUEST_MS) return timeoutMs;
  const text = `"${timeout}" is not a duration of up to an hour, so nothing was done. Give one such as 5min.`;
  throw new SystoleError("invalid-duration", text);
}

/** The actions of a primitive, or of all primitives in a clone or group. Only plugins have any. */
async function offeredBy(connection: Connection, cib: Element, id: string): Promise<AgentAction[]> {
  const place = orThrow(findResource(cib, id));
  const offered: AgentAction[] = [];
  const status = findStatus(clusterStatus(cib).resources, place.element.attributes["id"] ?? id);
  for (const { id: resource, agent } of status === undefined ? [] : withMembers(status)) {
    if (!agent?.startsWith("ocf:systole:")) continue;
    const description = await describeAgent(connection, agent);
    if (description === undefined) {
      const text = `${connection.hello.node} cannot load ${agent}, so its actions are unknown. "systole plugin list" shows why.`;
      throw refused("plugin-invalid", text);
    }
    offered.push(...(description.actions ?? []).map((action) => ({ resource, ...action })));
  }
  return offered;
}

function findAction(offered: readonly AgentAction[], id: string, name: string): AgentAction {
  const matching = offered.filter((action) => action.name === name);
  const [first] = matching;
  if (first === undefined) {
    const names = [...new Set(offered.map((action) => action.name))];
    // Never suggest a destructive action, which is one with a warning.
    const harmless = offered.flatMap((action) => (action.warning === undefined ? [action.name] : []));
    const hint = didYouMean(name, harmless) || (names.length === 0 ? "" : ` It offers ${names.join(", ")}.`);
    throw refused("not-found", `"${id}" offers no action "${name}".${hint}`);
  }
  if (matching.length > 1) {
    const resources = matching.map(({ resource }) => resource).join(", ");
    throw new SystoleError("usage", `Several members of "${id}" offer "${name}". Name one: ${resources}.`);
  }
  return first;
}
