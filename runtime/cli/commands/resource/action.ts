// What `systole resource action` and `reinit` do.

import type { ApiClient } from "../../../client/connection.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { findStatus } from "../../../model/edits/move.ts";
import { findNode, findResource, resourcePlaces } from "../../../model/edits/plan.ts";
import { didYouMean } from "../../../model/nearest.ts";
import type { ResourceStatus } from "../../../model/status/schema.ts";
import { clusterStatus } from "../../../model/status.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { LEVEL_OF_AGENT_REQUESTS } from "../../../node/rpc/agent-requests.ts";
import { EXIT } from "../../../os/errors.ts";
import { MAX_AGENT_REQUEST_MS } from "../../../protocol/peer/agent-requests.ts";
import { askAgent, describeAgent } from "../../agent-requests.ts";
import { askForName } from "../../confirm.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { refuseOlderNodes } from "../../older-nodes.ts";
import { queryCib, type SessionOptions, tell, withClient } from "../../session.ts";

export interface ActionFlags extends SessionOptions {
  readonly node?: string;
  readonly timeout: string;
  readonly yes?: true;
}

/** An action of the agent of one primitive. */
interface Offered {
  readonly resource: string;
  readonly name: string;
  readonly summary: string;
  readonly warning?: string;
}

/** After these, the action may have been carried out in whole or in part. */
const UNKNOWN_OUTCOMES: ReadonlySet<string> = new Set(["timeout", "agent-unknown", "interrupted"]);

export async function listActions(io: CliIo, options: SessionOptions, id: string): Promise<void> {
  const actions = await withClient(io, options, async (client) => offeredBy(client, (await queryCib(client)).cib, id));
  const lines = actions.flatMap(({ resource, name, summary, warning }) => [
    `${resource} ${name}: ${summary}`,
    ...(warning === undefined ? [] : [`  Warning: ${warning}`]),
  ]);
  tell(io, options, { actions }, lines.length === 0 ? `"${id}" offers no actions.` : lines.join("\n"));
}

export async function runAction(io: CliIo, options: ActionFlags, id: string, name: string): Promise<void> {
  const timeoutMs = timeoutOf(options);
  await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const { resource, warning } = chosen(await offeredBy(client, cib, id), id, name);
    const place = findNode(cib, options.node ?? onlyInstance(cib, resource));
    if ("refused" in place) throw refused("not-found", place.refused);
    const node = place.name;
    const what = `"${name}" of "${resource}" on ${node}`;
    if (warning !== undefined && !options.yes) {
      io.err(`Warning: ${warning}\n`);
      await askForName(io, "the node's name", node, `This runs ${what}.`, "nothing was done");
    }
    const outcome = await askAgent(io, client, { resource, node, call: { verb: "action", action: name }, timeoutMs });
    if (outcome.outcome === "done") {
      const summary = outcome.text || `The action ${what} is done.`;
      return tell(io, options, { resource, node, action: name, summary }, summary);
    }
    const { code } = outcome;
    const reason = outcome.reason.replace(/\.?$/, ".");
    if (UNKNOWN_OUTCOMES.has(code)) {
      const text = `It is unknown how far the action ${what} got: ${reason} Check "systole status" before you try again.`;
      throw new CliFailure(code, EXIT.unavailable, text);
    }
    const text = `The action ${what} ${code === "agent-refused" ? "failed" : "was not run"}: ${reason}`;
    throw new CliFailure(code, code === "node-too-old" ? EXIT.unavailable : EXIT.failed, text);
  });
}

/** The node of a resource that can have only one instance. Of a clone, the one that runs may well be the primary, and not the one that is meant. */
function onlyInstance(cib: Element, id: string): string {
  const { nodes, resources } = clusterStatus(cib);
  const isCloned = resourcePlaces(cib)
    .get(id)
    ?.parents.some(({ name }) => name !== "group");
  const active = isCloned ? [] : (findStatus(resources, id)?.activities ?? []).filter(({ role }) => role !== "Stopped");
  const [only, ...others] = nodes.length === 1 ? nodes.map(({ name }) => name) : active.map(({ node }) => node);
  if (only !== undefined && others.length === 0) return only;
  const why = isCloned || only !== undefined ? "has several instances" : "does not run";
  throw new CliFailure("usage", EXIT.usage, `"${id}" ${why}. Name the node with --node.`);
}

function timeoutOf({ timeout }: ActionFlags): number {
  const timeoutMs = parseMilliseconds(timeout);
  if (timeoutMs !== undefined && timeoutMs >= 1 && timeoutMs <= MAX_AGENT_REQUEST_MS) return timeoutMs;
  const text = `"${timeout}" is not a length of time of up to an hour, so nothing was done. Give one such as 5min.`;
  throw new CliFailure("invalid-duration", EXIT.usage, text);
}

/** The actions of a primitive, or of all primitives in a clone or group. Only plugins have any. */
async function offeredBy(client: ApiClient, cib: Element, id: string): Promise<Offered[]> {
  const place = findResource(cib, id);
  if ("refused" in place) throw refused("not-found", place.refused);
  const { node, featureLevel = 1 } = client.hello;
  const old = featureLevel < LEVEL_OF_AGENT_REQUESTS ? [node] : [];
  refuseOlderNodes(old, "run the actions of an agent", "Upgrade and restart the node, or use another one.");
  const offered: Offered[] = [];
  const status = findStatus(clusterStatus(cib).resources, place.element.attributes["id"] ?? id);
  for (const { id: resource, agent } of status === undefined ? [] : withMembers(status)) {
    if (!agent?.startsWith("ocf:systole:")) continue;
    const description = await describeAgent(client, agent);
    if (description === undefined) {
      const text = `${node} cannot load ${agent}, so its actions are unknown. "systole plugin list" shows why.`;
      throw refused("plugin-invalid", text);
    }
    offered.push(...(description.actions ?? []).map((action) => ({ resource, ...action })));
  }
  return offered;
}

function withMembers(resource: ResourceStatus): ResourceStatus[] {
  return [resource, ...resource.members.flatMap(withMembers)];
}

function chosen(offered: readonly Offered[], id: string, name: string): Offered {
  const matching = offered.filter((action) => action.name === name);
  const [first] = matching;
  if (first === undefined) {
    const names = [...new Set(offered.map((action) => action.name))];
    // An action with a warning is destructive.
    const harmless = offered.flatMap((action) => (action.warning === undefined ? [action.name] : []));
    const hint = didYouMean(name, harmless) || (names.length === 0 ? "" : ` It offers ${names.join(", ")}.`);
    throw refused("not-found", `"${id}" offers no action "${name}".${hint}`);
  }
  if (matching.length > 1) {
    const resources = matching.map(({ resource }) => resource).join(", ");
    throw new CliFailure("usage", EXIT.usage, `Several members of "${id}" offer "${name}". Name one: ${resources}.`);
  }
  return first;
}
