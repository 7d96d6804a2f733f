// Adds and removes nodes, changes their addresses and the key, and waits for the result. The roster service
// (services/roster/) decides and completes each change, even if this node or the caller goes away.
//
// The roster is the replicated list of nodes, which each member copies into its configuration file.
// docs/internals/roster.md describes the steps of each change.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "../kernel/membership/view.ts";
import { given } from "../kernel/objects.ts";
import { type Intent, memberOnlyText } from "../model/cib/member-only.ts";
import { didYouMean } from "../model/nearest.ts";
import {
  endpointsOf,
  entryOf,
  isSameLinks,
  MAX_NODES,
  mergeLists,
  type NodeEntry,
  type NodeList,
  votesOf,
} from "../model/node-list.ts";
import {
  isUnderWay,
  keyStateOf,
  linksIn,
  outdatedEntries,
  pendingRosterChanges,
  rosterOf,
} from "../model/records/roster.ts";
import { nodeName } from "../model/values/wording.ts";
import { completeLinks, refuseOtherBackend } from "../node/config/addresses.ts";
import type { NodeConfig } from "../node/config/config.ts";
import { keyFingerprint, newKey } from "../node/config/key.ts";
import { listOf } from "../node/config/node-file.ts";
import type { NodeHost } from "../node/node-host.ts";
import { nowMs } from "../os/clock.ts";
import { SystoleError } from "../os/errors.ts";
import { poll } from "../os/poll.ts";
import type { ApiParams, ApiResult } from "../protocol/control/schema.ts";
import type { SettingsStep } from "../protocol/peer/settings.ts";
import { committedVoters } from "../services/controller/voters.ts";
import { strandedNodes, whyUnusable } from "../services/roster/address-changes.ts";
import type { RosterCommand } from "../services/roster/contract.ts";

export interface MembersDeps {
  readonly host: NodeHost;
  readonly config: NodeConfig;
}

/** The timeout of each stage of a change, such as its commit, or the writing of the members' files. */
export const STAGE_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 20;
/** How long the first heartbeats by way of a new address may take, in addition to the detection timeout. */
const VERIFY_TIMEOUT_MS = 4_000;

/** Refusals that do not concern the command itself, so it may be retried. */
const TRANSIENT: ReadonlySet<string> = new Set(["coordinator-changed", "no-coordinator", "busy"]);

export function refused(text: string): SystoleError {
  return new SystoleError("members-refused", text);
}

/**
 * Fails at once if this node's view cannot commit changes (is not `primary`), because waiting cannot help then. A view
 * that is still forming passes.
 */
function refuseWithoutQuorum(deps: MembersDeps): void {
  const { standing } = deps.host;
  if (standing?.established !== true) return;
  if (!standing.primary)
    throw refused(`This node has no quorum now, so nothing was changed. "systole status" says why.`);
}

/**
 * Resolves when the command is committed, with the coordinator's text. Retries after a transient refusal. If the
 * coordinator has changed during an attempt, that attempt may have committed, so a later failure is reported as an
 * unknown outcome.
 */
export async function commit(deps: MembersDeps, who: string, command: RosterCommand): Promise<string | undefined> {
  refuseWithoutQuorum(deps);
  const untilMs = nowMs() + STAGE_TIMEOUT_MS;
  let mayBeDone = false;
  for (;;) {
    const outcome = await deps.host.request({ id: randomUUID(), request: "roster", who, command });
    if (outcome.outcome === "done") return outcome.text;
    mayBeDone ||= outcome.code === "coordinator-changed";
    const isTransient = TRANSIENT.has(outcome.code);
    if (isTransient && nowMs() < untilMs) await sleep(POLL_INTERVAL_MS);
    else if (!mayBeDone) throw refused(outcome.reason);
    else {
      const how = `It completes or rolls back by itself; "systole status" and "systole member list" show which`;
      throw refused(`The members changed during this command, so its outcome is not known. ${how}.`);
    }
  }
}

/** Whether the condition became true in time. */
export async function waitUntil(condition: () => boolean, timeoutMs = STAGE_TIMEOUT_MS): Promise<boolean> {
  return (await poll(condition, { intervalMs: POLL_INTERVAL_MS, timeoutMs })) === true;
}

export function memberIds({ host }: MembersDeps): NodeId[] {
  return host.standing?.view.members.map(({ id }) => id) ?? [];
}

export function clusterNodes({ host, config }: MembersDeps): NodeList {
  return rosterOf(host.cib)?.nodes ?? listOf(config.nodes);
}

function nodeNamed(deps: MembersDeps, name: string): NodeEntry | undefined {
  return clusterNodes(deps).find((node) => node.name === name);
}

export function existingNode(deps: MembersDeps, name: string, intent: Intent = "replace"): NodeEntry {
  const node = nodeNamed(deps, name);
  if (node !== undefined) return node;

  const refusal = memberOnlyText(deps.host.cib, name, intent);
  if (refusal !== undefined) throw refused(`Nothing was changed: ${refusal}`);

  const names = clusterNodes(deps).map((entry) => entry.name);
  throw refused(
    `There is no node ${name}, so nothing was changed.${didYouMean(name, names)} The nodes: ${names.join(", ")}.`,
  );
}

/** Runs a step on all members. Returns their failures as text, or undefined if all succeeded. */
export async function runOnMembers(deps: MembersDeps, step: SettingsStep): Promise<string | undefined> {
  const failures = (await deps.host.rpc.callAll("settings", { step })).flatMap(({ from, result }) => {
    const { problem } = result ?? { problem: "does not answer. It may be busy" };
    return problem === undefined ? [] : [`${nodeName(deps.config.nodes, from)}: ${problem.replace(/\.$/, "")}.`];
  });
  return failures.length === 0 ? undefined : failures.join(" ");
}

/**
 * Refuses a list of nodes that a member could not write to its file. A list above MAX_NODES passes here, because the
 * coordinator refuses it with a better reason.
 */
async function checkList(deps: MembersDeps, nodes: NodeList): Promise<void> {
  refuseWithoutQuorum(deps);
  if (nodes.length > MAX_NODES) return;
  const problem = await runOnMembers(deps, { what: "nodes", step: "check", nodes });
  if (problem !== undefined) throw refused(`${problem} Nothing was changed.`);
}

/**
 * Waits until every member's file has the changed entry. Returns the list, and the absent nodes that get it when they
 * return.
 */
export async function waitUntilWritten(deps: MembersDeps, entry: NodeId): Promise<ApiResult<"member-remove">> {
  const isOutdated = (id: NodeId) => {
    const roster = rosterOf(deps.host.cib);
    return roster !== undefined && outdatedEntries(roster, id).includes(entry);
  };
  if (!(await waitUntil(() => !memberIds(deps).some(isOutdated))))
    throw refused(`The change is in effect, but not in all files. ${pendingRosterChanges(deps.host.cib).join(" ")}`);
  const nodes = clusterNodes(deps);
  const absent = nodes.filter(({ id }) => id !== entry && !memberIds(deps).includes(id));
  return { nodes: nodes.map(({ name }) => name), absent: absent.map(({ name }) => name) };
}

export function listMembers(deps: MembersDeps): ApiResult<"member-list">["nodes"] {
  const members = memberIds(deps);
  return clusterNodes(deps).map((node) => ({ ...node, votes: votesOf(node), here: members.includes(node.id) }));
}

/** Adds a node. For an existing node, only updates the votes, if given. */
export async function addMember(
  deps: MembersDeps,
  { who, node }: ApiParams<"member-add">,
  invitation?: string,
): Promise<ApiResult<"member-add">> {
  const ownLinks = deps.config.self.links;
  const links = node.links.map(({ address, port }, link) => ({ address, port: port ?? ownLinks[link]?.port ?? 0 }));
  if (links.length !== ownLinks.length) {
    const text = `The nodes have ${ownLinks.length} addresses each, and ${node.name} would have ${links.length}, so nothing was changed. Give one --address for each link.`;
    throw refused(text);
  }

  const present = clusterNodes(deps);
  const known = nodeNamed(deps, node.name);
  if (known === undefined) {
    const taken = present.find((other) =>
      endpointsOf(other).some((endpoint) => endpointsOf({ links }).includes(endpoint)),
    );
    if (taken !== undefined)
      throw refused(`${taken.name} has this address already, so nothing was changed. Give ${node.name} another one.`);
    // The coordinator chooses the id; any free one does for the check.
    let id = 1;
    while (entryOf(present, id) !== undefined) id += 1;
    await checkList(deps, [...present, { id, ...node, links }]);
  } else if (node.votes !== undefined && node.votes !== votesOf(known)) {
    // The votes must suit the quorum settings in each file, or that node could not start again.
    await checkList(deps, mergeLists([{ ...known, votes: node.votes }], present));
  }

  await commit(deps, who, { command: "add", node: { ...node, links }, ...given({ invitation }) });
  await waitUntil(() => nodeNamed(deps, node.name) !== undefined);
  const added = nodeNamed(deps, node.name);
  if (added === undefined) throw refused(`${node.name} was added, but is not in the list now. See "systole events".`);
  return { id: added.id, ...(await waitUntilWritten(deps, added.id)) };
}

/** Removes a stopped node. */
export async function removeMember(
  deps: MembersDeps,
  { who, node: name }: ApiParams<"member-remove">,
): Promise<ApiResult<"member-remove">> {
  const { host, config } = deps;
  if (name === config.self.name) throw refused(`${name} is this node. Run the command on another one.`);
  const node = existingNode(deps, name, "remove");

  const others = clusterNodes(deps).filter((entry) => entry !== node);
  if (!memberIds(deps).includes(node.id)) await checkList(deps, others);
  await commit(deps, who, { command: "remove", node: name });

  const hasVote = () => committedVoters(host.cib)?.has(node.id) === true;
  const isRemoved = () => nodeNamed(deps, name) === undefined;
  // For a running node, the coordinator may remove only the vote. The node itself must then be stopped first.
  await waitUntil(() => isRemoved() || (memberIds(deps).includes(node.id) && !hasVote()));
  if (isRemoved()) return waitUntilWritten(deps, node.id);

  if (hasVote()) throw refused(`The vote of ${name} still counts. "systole status" may say why. Try again.`);
  await waitUntilWritten(deps, node.id);
  const why = `${name} runs, and without its vote the others would have no quorum. So only its vote was removed`;
  throw refused(`${why}. Run "systole stop" there now, and then this command again.`);
}

/**
 * Changes the addresses of nodes. The new address of an online node must be verified by heartbeats in time, or its
 * change is withdrawn. The change of an offline node stays pending. So does a change that would strand an absent node,
 * which would then know the address of no member. The result lists the `pending` nodes, and the absent ones that they
 * await.
 */
export async function changeAddresses(
  deps: MembersDeps,
  { who, nodes: requests }: ApiParams<"member-address">,
): Promise<ApiResult<"member-address">> {
  const { host, config } = deps;
  const before = requests.map(({ name }) => existingNode(deps, name, "address"));
  const wanted = requests.map((request) => {
    const node = existingNode(deps, request.name, "address");
    return { ...node, links: completeLinks(request, node.links) };
  });
  await checkAddresses(deps, wanted);

  const request = (nodes: NodeList) =>
    commit(deps, who, { command: "address", nodes: nodes.map(({ name, links }) => ({ name, links })) });
  const isDone = ({ id, links }: NodeEntry) =>
    isSameLinks(entryOf(clusterNodes(deps), id)?.links ?? [], links) &&
    linksIn(rosterOf(host.cib)?.pendingLinks, id) === undefined;
  await request(wanted);

  const members = memberIds(deps);
  const online = wanted.filter(({ id }) => members.includes(id));
  const roster = rosterOf(host.cib);
  const onlineIds = online.map(({ id }) => id);
  const stranded = roster ? strandedNodes(roster, onlineIds, members) : [];
  const isVerified = () => stranded.length > 0 || online.every(isDone);
  if (!(await waitUntil(isVerified, VERIFY_TIMEOUT_MS + config.detectionTimeoutMs))) {
    // Repeating the request returns the reason why it is pending. Requesting the old addresses withdraws it.
    const cause = await request(wanted);
    const failed = before.filter((node) => !wanted.some((entry) => entry.id === node.id && isDone(entry)));
    await request(failed);
    const kept = `The address of ${failed.map(({ name }) => name).join(", ")} stays as it was`;
    if (failed.length > 0)
      throw refused(
        `${cause || "The new address was not verified in time."} ${kept}. Check the routes and the firewall.`,
      );
  }

  for (const { id } of wanted.filter(isDone)) await waitUntilWritten(deps, id);
  const pending = wanted.filter((node) => !isDone(node));
  const absent = clusterNodes(deps).filter(({ id }) => !members.includes(id));
  const awaited = absent.filter(({ id }) => pending.length > 0 && entryOf([...pending, ...stranded], id));
  const names = (nodes: NodeList) => nodes.map(({ name }) => name);
  return { nodes: names(clusterNodes(deps)), absent: names(absent), pending: names(pending), awaited: names(awaited) };
}

/** Refuses the addresses that are known to be wrong without sending a packet to them. */
async function checkAddresses(deps: MembersDeps, wanted: NodeList): Promise<void> {
  refuseOtherBackend(deps.config);
  refuseWithoutQuorum(deps);
  const twice = wanted.find((node) => entryOf(wanted, node.id) !== node);
  if (twice !== undefined) throw refused(`${twice.name} is named twice, so nothing was changed.`);

  const roster = rosterOf(deps.host.cib);
  const pendingLinks = wanted.map(({ id, links }) => ({ node: id, links }));
  const unusable =
    roster && pendingLinks.map((change) => whyUnusable({ ...roster, pendingLinks }, change)).find(Boolean);
  if (unusable !== undefined) throw refused(`${unusable} Nothing was changed.`);

  const problem = await runOnMembers(deps, { what: "addresses", nodes: mergeLists(wanted, clusterNodes(deps)) });
  if (problem !== undefined) throw refused(`${problem} Nothing was changed.`);
}

/** Rotates the cluster key. With a fingerprint, each node must already have the new key file beside the current one. */
export async function changeKey(
  deps: MembersDeps,
  { who, fingerprint: providedFingerprint }: ApiParams<"key-change">,
): Promise<ApiResult<"key-change">> {
  const { host } = deps;
  const generated = newKey();
  const fingerprint = providedFingerprint ?? keyFingerprint(generated);
  const key = providedFingerprint === undefined ? Buffer.from(generated).toString("hex") : undefined;

  const before = keyStateOf(host.cib);
  await commit(deps, who, { command: "change-key", fingerprint, generated: key !== undefined });
  await waitUntil(() => isUnderWay(before.change) || keyStateOf(host.cib) !== before);

  // Every member must accept the new key before it is used. If one fails to, the change is dropped.
  const problem = await runOnMembers(deps, { what: "key", step: "learn", fingerprint, ...given({ key }) });
  if (problem !== undefined) await commit(deps, who, { command: "drop-key", fingerprint });
  await waitUntil(() => !isUnderWay(keyStateOf(host.cib).change));

  const { change } = keyStateOf(host.cib);
  if (change?.fingerprint !== fingerprint)
    throw refused(`Another key change has followed this one. "systole events" shows how each has ended.`);
  if (change.phase === "done") return { fingerprint, nodes: clusterNodes(deps).map(({ name }) => name) };
  if (change.phase !== "dropped") throw refused(pendingRosterChanges(host.cib).join(" "));
  throw refused(`${problem ?? "A node left before it had the new key."} The old key is still in use.`);
}
