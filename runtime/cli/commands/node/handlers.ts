// What the commands about nodes and the cluster do.

import { randomUUID } from "node:crypto";
import type { ApiClient } from "../../../client/connection.ts";
import { readStatus } from "../../../client/read-status.ts";
import { editNodeState, withTransientAttribute } from "../../../compat/simulate/status-edit.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { foundingCib } from "../../../kernel/cib/version.ts";
import {
  maintenanceEdits,
  nodeAttributeEdits,
  nodePairs,
  onlineEdits,
  standbyEdits,
} from "../../../model/edits/cluster.ts";
import { findAnyNode, findNode } from "../../../model/edits/plan.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { EXIT } from "../../../os/errors.ts";
import { askForName } from "../../confirm.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { firstReleaseMembers, refuseOlderNodes } from "../../older-nodes.ts";
import { printOne, printPairs } from "../../render/pairs.ts";
import { type ChangeOptions, queryCib, requestAndTell, type SessionOptions, tell, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";
import { QUERY_TIMEOUT_MS } from "../../timeouts.ts";
import type { Goal } from "../../wait/goal.ts";
import { whoAsks } from "../../who-asks.ts";
import { leftRunning } from "../cluster/left-running.ts";
import { warnWithoutStickiness } from "../cluster/stickiness.ts";
import { refuseIfVetoed, type VetoOptions } from "../resource/veto.ts";
import { checkQuorumLoss } from "./quorum-loss.ts";

function nodeMeant(client: ApiClient, node: string | undefined): string {
  return node ?? client.hello.node;
}

/** Empties a node. */
export async function standby(io: CliIo, options: ChangeOptions, node: string | undefined): Promise<void> {
  const vacated = (cib: Element, client: ApiClient): Goal | undefined => {
    const found = findAnyNode(cib, nodeMeant(client, node));
    return "refused" in found ? undefined : { kind: "vacated", node: found.name };
  };
  await changeAndTell(io, options, (cib, client) => standbyEdits(cib, nodeMeant(client, node)), undefined, vacated);
}

/** Gives a node back. */
export async function online(io: CliIo, options: ChangeOptions, node: string | undefined): Promise<void> {
  await changeAndTell(io, options, (cib, client) => onlineEdits(cib, nodeMeant(client, node)));
}

/** Maintenance, of a node or of all. */
export async function maintenance(
  io: CliIo,
  options: ChangeOptions & { readonly node?: string },
  state: string,
): Promise<void> {
  if (state !== "on" && state !== "off") {
    throw new CliFailure("usage", EXIT.usage, `Maintenance is "on" or "off", not "${state}", so nothing was changed.`);
  }
  await changeAndTell(io, options, (cib) => maintenanceEdits(cib, state === "on", options.node));
}

/** How a node stops. */
export interface StopNodeFlags extends SessionOptions, VetoOptions {
  readonly wait: boolean;
  readonly keepServices?: true;
  readonly force?: true;
}

/** A transient attribute goes when the node comes back: then its services are managed again. */
async function leaveServicesAlone(io: CliIo, client: ApiClient, isForced: boolean): Promise<void> {
  const old = (await firstReleaseMembers(client)).filter((name) => name === client.hello.node);
  refuseOlderNodes(
    old,
    "end while its services run on",
    'Use "systole stop": the services then move to other nodes first.',
  );
  await checkQuorumLoss(io, client, isForced);
  await warnWithoutStickiness(io, client);
  const about = {
    request: "attribute",
    node: client.hello.node,
    name: "maintenance",
    value: "true",
    dampeningMs: 0,
  } as const;
  const outcome = await client.call("request", { request: { ...about, id: randomUUID(), who: whoAsks(io) } });
  if (outcome.outcome === "refused") throw refused(outcome.code, `The node runs on as before: ${outcome.reason}`);
}

/** The CIB as it will be when the node has asked to leave. */
function withShutdown(cib: Element, node: string): Element {
  const since = `${Math.floor(Date.now() / 1000)}`;
  return editNodeState(cib, node, (state) => withTransientAttribute(state, "shutdown", since));
}

/** Stops the node that answers. */
export async function stopNode(io: CliIo, options: StopNodeFlags): Promise<void> {
  await withClient(io, options, async (client) => {
    const { node } = client.hello;
    if (options.keepServices) await leaveServicesAlone(io, client, options.force === true);
    // A node that cannot even show its CIB must still be stoppable.
    const cib = (await queryCib(client).catch(() => undefined))?.cib;
    if (cib !== undefined && !options.keepServices)
      await refuseIfVetoed(io, options, client, cib, withShutdown(cib, node));
    const kept = (cib && leftRunning(cib))?.find((left) => left.node === node)?.resources ?? [];
    await client.call("shutdown", { who: whoAsks(io) }, { timeoutMs: QUERY_TIMEOUT_MS });
    const keeps = `${kept.join(", ")} ${kept.length === 1 ? "keeps" : "keep"} running, unmanaged`;
    const stopping = `${node} is stopping${kept.length === 0 ? "" : `; ${keeps}`}.`;
    if (!options.wait) return tell(io, options, { node, stopped: false }, stopping);
    const first = options.keepServices ? "its services run on" : "its resources move away first";
    const isPlain = options.keepServices || kept.length === 0;
    if (!options.json) io.err(`${isPlain ? `${node} is stopping: ${first}.` : stopping}\n`);
    // The scheduler is large.
    const { awaitGoal } = await import("../../wait/await-goal.ts");
    const before = cib ?? foundingCib();
    const goal = { kind: "shut-down", node, otherwise: `The request to stop ${node} stays in force.` } as const;
    const stopped = await awaitGoal(io, options, client, { before, changed: before }, goal);
    tell(io, options, { node, stopped: true }, stopped);
  });
}

/** Prints attributes of a node, permanent and transient ones, or its capacities. */
export async function getAttributes(
  io: CliIo,
  options: SessionOptions & { readonly utilization?: true },
  nodeName: string,
  name: string | undefined,
): Promise<void> {
  if (options.utilization) {
    const { cib } = await withClient(io, options, queryCib);
    const node = findNode(cib, nodeName);
    if ("refused" in node) throw refused("not-found", node.refused);
    const pairs = nodePairs(node, "capacity");
    if (name !== undefined) return printOne(io, options, pairs, name, `The capacity "${name}" of ${nodeName}`);
    return printPairs(io, options, pairs, `${nodeName} has no capacities.`);
  }
  const { nodes } = await withClient(io, options, (client) => readStatus(client));
  const wanted = nodeName.toLowerCase();
  const node = nodes.find((one) => one.name.toLowerCase() === wanted || one.id === nodeName);
  if (node === undefined) {
    const hint = didYouMean(
      nodeName,
      nodes.map((one) => one.name),
    );
    throw refused(
      "not-found",
      `There is no node "${nodeName}".${hint === "" ? ` The nodes are ${nodes.map((one) => one.name).join(", ")}.` : hint}`,
    );
  }
  if (name !== undefined) printOne(io, options, node.attributes, name, `The attribute "${name}" of ${node.name}`);
  else printPairs(io, options, node.attributes, `${node.name} has no attributes.`);
}

/** Sets (or, with undefined, deletes) an attribute of a node. */
export async function setAttribute(
  io: CliIo,
  options: ChangeOptions & { readonly transient?: true; readonly dampening?: string; readonly utilization?: true },
  nodeName: string,
  name: string,
  value: string | undefined,
): Promise<void> {
  if (!options.transient) {
    if (options.dampening !== undefined) {
      throw new CliFailure(
        "usage",
        EXIT.usage,
        "--dampening is about transient attributes. Add --transient, or leave it out.",
      );
    }
    const kind = options.utilization ? "capacity" : "attribute";
    return changeAndTell(io, options, (cib) => nodeAttributeEdits(cib, nodeName, name, value, kind));
  }
  if (options.plan) {
    const text =
      "A transient attribute is no change of the configuration, so --plan cannot show it. Nothing was changed.";
    throw new CliFailure("usage", EXIT.usage, text);
  }
  if (options.utilization) {
    throw new CliFailure(
      "usage",
      EXIT.usage,
      "A capacity is always permanent. Leave out --transient or --utilization.",
    );
  }
  const dampeningMs = options.dampening === undefined ? 0 : parseMilliseconds(options.dampening);
  if (dampeningMs === undefined || dampeningMs < 0) {
    throw new CliFailure(
      "usage",
      EXIT.usage,
      `"${options.dampening}" is not a length of time, so nothing was changed. Give one such as 5s.`,
    );
  }
  await requestAndTell(io, options, (cib) => {
    const node = findNode(cib, nodeName);
    if ("refused" in node) throw refused("not-found", node.refused);
    return [{ request: "attribute", node: node.name, name, value: value ?? null, dampeningMs }];
  });
}

interface FenceFlags extends SessionOptions {
  readonly yes?: true;
}

/** Fences a node, after asking a person. */
export async function fence(
  io: CliIo,
  options: FenceFlags & { readonly action: "off" | "reboot" | "on" },
  nodeName: string,
): Promise<void> {
  const node = await configuredNode(io, options, nodeName);
  const effect = options.action === "on" ? "is switched on" : "loses power at once, with everything that runs there";
  if (!options.yes) await askForName(io, "the node's name", node, `${node} ${effect}.`, `${node} was not fenced`);
  await requestAndTell(io, options, () => [{ request: "fence", node, action: options.action }]);
}

/** Takes a person's word that a node is off. */
export async function confirmFence(io: CliIo, options: FenceFlags, nodeName: string): Promise<void> {
  const node = await configuredNode(io, options, nodeName);
  const warning = `If ${node} still has power, its resources will run twice and data is lost.`;
  if (!options.yes) await askForName(io, "the node's name", node, warning, "nothing was confirmed");
  await requestAndTell(io, options, () => [{ request: "fence-confirm", node }]);
}

async function configuredNode(io: CliIo, options: SessionOptions, name: string): Promise<string> {
  return withClient(io, options, async (client) => {
    // A new cluster has no node in its CIB before it has had quorum: then it is the configuration files that say who belongs to it.
    const { cib, nodes } = await client.call("status", {}, { timeoutMs: QUERY_TIMEOUT_MS });
    const listed = nodes.find((one) => one.name === name);
    const node = findNode(cib, name);
    if ("refused" in node && listed === undefined) throw refused("not-found", node.refused);
    return "refused" in node ? name : node.name;
  });
}
