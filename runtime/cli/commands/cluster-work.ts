// `cluster stop` and `cluster start`: everything down in its order, and up again where it was.

import type { ApiClient } from "../../api/client.ts";
import { readStatus } from "../../api/read-status.ts";
import { EXIT } from "../../host/errors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { findNode } from "../../model/edits/plan.ts";
import { endNodesEdits, holdEdits, releaseEdits } from "../../model/edits/standstill.ts";
import { holdOf, nodesBefore, ranBefore } from "../../model/standstill.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { askForName } from "../confirm.ts";
import { CliFailure, refused } from "../failure.ts";
import type { CliIo } from "../io.ts";
import { firstReleaseMembers, refuseOlderNodes } from "../older-nodes.ts";
import { authorOf, type ChangeOptions, change, preview, queryCib, tell, withClient } from "../session.ts";
import { isActive, isManaged } from "./resource-create.ts";
import { awaitRunning, awaitStopped } from "./run-wait.ts";

const STATUS_TIMEOUT_MS = 10_000;
const LOOK_EVERY_MS = 500;
/** Nothing runs any more, so the nodes have only to say goodbye. */
const END_TIMEOUT_MS = 2 * 60_000;

/** What the command was asked. */
export interface StopFlags extends ChangeOptions {
  readonly keepNodes?: true;
  readonly startAgain?: true;
  readonly force?: true;
}

/** What the command was asked. */
export interface StartFlags extends ChangeOptions {
  readonly without?: string;
  readonly wait: boolean;
}

/** Stops all services, then all nodes. */
export async function stopCluster(io: CliIo, options: StopFlags): Promise<void> {
  const { keepNodes = false, startAgain = false } = options;
  if (keepNodes && startAgain) {
    const text =
      "With --keep-nodes no node comes back, so --start-again would start nothing. Leave out one of the two.";
    throw new CliFailure("usage", EXIT.usage, `${text} Nothing was changed.`);
  }
  await withClient(io, options, async (client) => {
    const make = (cib: Element) => holdEdits(cib, startAgain);
    if (options.plan) return preview(io, options, client, make);
    refuseOlderNodes(await firstReleaseMembers(client), "stop the whole cluster", "Upgrade all nodes first.");
    const running = (await statusOf(client)).resources.filter((one) => isActive(one) && !isFenceDevice(one));
    refuseUnmanaged(running, options);
    const { cluster, node } = client.hello;
    const effect = `${running.length} services of the cluster ${cluster} stop${keepNodes ? "" : ", and all nodes end"}.`;
    if (!options.yes) await askForName(io, "the cluster's name", cluster, effect, "nothing was stopped");
    // Who has typed the name has agreed to everything that follows.
    const agreed = { ...options, yes: true } as const;
    const held = await change(client, authorOf(io, agreed), make);
    if (!options.json) io.out(`${held.summary}\n`);
    const ids = running.filter(isManaged).map(({ id }) => id);
    const otherwise = 'the nodes run on. "systole cluster start" starts everything again';
    if (ids.length > 0) await awaitStopped(io, options, client, ids, otherwise);
    const stopped = ids.length === 0 ? "No service runs." : "All services are stopped.";
    const back = startAgain
      ? "The services start by themselves when all nodes are back."
      : 'When the nodes are back, "systole cluster start" starts the services where they were.';
    if (keepNodes) {
      const next = 'They start again with "systole cluster start".';
      return tell(io, options, { services: ids, nodes: [] }, `${stopped} ${next}`);
    }
    if (!options.json) io.out(`${stopped} Now the nodes end.\n`);
    const nodes = await endNodes(client, agreed, io);
    const text = `${node} has ended, and all other nodes end as well. You can switch the machines off. ${back}`;
    tell(io, options, { services: ids, nodes }, text);
  });
}

async function statusOf(client: ApiClient): Promise<ClusterStatus> {
  return await readStatus(client, STATUS_TIMEOUT_MS);
}

function isFenceDevice({ agent = "" }: ResourceStatus): boolean {
  return agent.startsWith("stonith:");
}

/** What nobody may stop would lose its power while it runs. */
function refuseUnmanaged(running: readonly ResourceStatus[], { force }: StopFlags): void {
  const left = running.filter((one) => !isManaged(one)).map(({ id }) => id);
  if (left.length === 0 || force) return;
  const text = `Not managed, so the cluster cannot stop it: ${left.join(", ")}. Nothing was stopped. End the maintenance first ("systole status" names the command), or add --force: then it runs on.`;
  throw refused("unmanaged", text);
}

/** Ends all nodes; returns when the one that answers has gone. Their names. */
async function endNodes(client: ApiClient, options: StopFlags, io: CliIo): Promise<readonly string[]> {
  const { nodes } = await statusOf(client);
  await change(client, authorOf(io, options), endNodesEdits);
  const late = new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), END_TIMEOUT_MS).unref());
  if ((await Promise.race([client.closed, late])) === undefined) {
    const text = 'All services are stopped, but this node has not ended yet. "systole status" shows what it waits for.';
    throw new CliFailure("still-stopping", EXIT.unavailable, text);
  }
  return nodes.filter(({ state }) => state === "online").map(({ name }) => name);
}

/** Starts all services where they were, as soon as the nodes are back. */
export async function startCluster(io: CliIo, options: StartFlags): Promise<void> {
  await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const spared = without(cib, options);
    const make = (now: Element) => releaseEdits(now, [...spared]);
    if (options.plan) return preview(io, options, client, make);
    const resources = ranBefore(cib);
    if (holdOf(cib) !== undefined) await awaitNodes(io, options, client, spared);
    const done = await change(client, authorOf(io, options), make);
    if (!done.changed || !options.wait || resources.length === 0) return tell(io, options, done, done.summary);
    if (!options.json) io.out(`${done.summary}\n`);
    const runs = await awaitRunning(io, options, client, resources, "The services may start");
    tell(io, options, { ...done, runs }, runs);
  });
}

/** The nodes that nobody waits for. */
function without(cib: Element, { without: names = "" }: StartFlags): ReadonlySet<string> {
  const wanted = names.split(",").flatMap((name) => name.trim() || []);
  return new Set(
    wanted.map((name) => {
      const node = findNode(cib, name);
      if ("refused" in node) throw refused("not-found", `${node.refused} Nothing was started.`);
      return node.id;
    }),
  );
}

async function awaitNodes(
  io: CliIo,
  options: StartFlags,
  client: ApiClient,
  spared: ReadonlySet<string>,
): Promise<void> {
  let told = "";
  for (;;) {
    const status = await statusOf(client);
    const { cib } = await queryCib(client);
    const wanted = nodesBefore(cib).filter((id) => !spared.has(id));
    const missing = status.nodes.filter(({ id, state }) => wanted.includes(id) && state !== "online");
    const names = missing.map(({ name }) => name);
    if (names.length === 0) return;
    const all = [...status.nodes.filter(({ id }) => spared.has(id)), ...missing].map(({ name }) => name).join(",");
    const text = `Waiting for ${names.join(", ")}. Start ${names.length === 1 ? "this node" : "these nodes"}, or go on without: systole cluster start --without ${all}`;
    if (text !== told && !options.json) io.err(`${text}\n`);
    told = text;
    if (io.interrupted().aborted) {
      throw new CliFailure(
        "nodes-missing",
        EXIT.unavailable,
        `Nothing was started: ${names.join(", ")} ${names.length === 1 ? "is" : "are"} not here.`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}
