// Adds and removes nodes and changes the key, and waits for the result. The roster service (services/roster/) decides and completes each change, even if this
// node or the caller goes away.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "../kernel/membership/view.ts";
import { given } from "../kernel/objects.ts";
import { didYouMean } from "../model/nearest.ts";
import { endpointsOf, entryOf, MAX_NODES, type NodeEntry, type NodeList, votesOf } from "../model/node-list.ts";
import { isUnderWay, keyStateOf, outdatedEntries, pendingRosterChanges, rosterOf } from "../model/records/roster.ts";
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
import { LEVEL_OF_ROSTER, type RosterCommand } from "../services/roster/contract.ts";
import { olderRelease } from "../services/roster/coordinator.ts";

export interface MembersParts {
  readonly host: NodeHost;
  readonly config: NodeConfig;
}

/** For each stage of a change: its commit, and the members' files. */
const STAGE_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 20;

/** Refusals that do not concern the command itself, so it may be retried. */
const TRANSIENT: ReadonlySet<string> = new Set(["coordinator-changed", "no-coordinator", "busy"]);

function refused(text: string): SystoleError {
  return new SystoleError("members-refused", text);
}

/** Fails fast where waiting cannot help. A coordinator of an older release would not even respond. */
function refuseUnready(parts: MembersParts): void {
  const { standing } = parts.host;
  if (standing?.established !== true) return;
  if (!standing.primary)
    throw refused(`This node has no quorum now, so nothing was changed. "systole status" says why.`);
  const older = standing.view.members.filter(({ featureLevel }) => featureLevel < LEVEL_OF_ROSTER);
  if (older.length > 0)
    throw refused(`${olderRelease(older.map(({ id }) => nameOf(parts, id))).refused} Nothing was changed.`);
}

/** Resolves when the command is committed. */
export async function commit(parts: MembersParts, who: string, command: RosterCommand): Promise<void> {
  refuseUnready(parts);
  const untilMs = nowMs() + STAGE_TIMEOUT_MS;
  let mayBeDone = false;
  for (;;) {
    const outcome = await parts.host.request({ id: randomUUID(), request: "roster", who, command });
    if (outcome.outcome === "done") return;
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
async function becomes(condition: () => boolean): Promise<boolean> {
  return (await poll(condition, { intervalMs: POLL_INTERVAL_MS, timeoutMs: STAGE_TIMEOUT_MS })) === true;
}

function nameOf({ config }: MembersParts, id: NodeId): string {
  return config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}

function memberIds({ host }: MembersParts): NodeId[] {
  return host.standing?.view.members.map(({ id }) => id) ?? [];
}

export function clusterNodes({ host, config }: MembersParts): NodeList {
  return rosterOf(host.cib)?.nodes ?? listOf(config.nodes);
}

function nodeNamed(parts: MembersParts, name: string): NodeEntry | undefined {
  return clusterNodes(parts).find((node) => node.name === name);
}

/** Runs a step on all members. Returns their failures as text, or undefined if all succeeded. */
async function askMembers(parts: MembersParts, step: SettingsStep): Promise<string | undefined> {
  const failures = (await parts.host.rpc.callAll("settings", { step })).flatMap(({ from, result }) => {
    const { problem } = result ?? { problem: "does not answer. It is busy, or runs an earlier release" };
    return problem === undefined ? [] : [`${nameOf(parts, from)}: ${problem.replace(/\.$/, "")}.`];
  });
  return failures.length === 0 ? undefined : failures.join(" ");
}

/** Refuses a list that a member could not write to its file. If the cluster is full, the coordinator gives the better reason. */
async function checkList(parts: MembersParts, nodes: NodeList): Promise<void> {
  refuseUnready(parts);
  if (nodes.length > (parts.config.quorum.twoNode ? 2 : MAX_NODES)) return;
  const problem = await askMembers(parts, { what: "nodes", step: "check", nodes });
  if (problem !== undefined) throw refused(`${problem} Nothing was changed.`);
}

/** Waits until every member's file has the changed entry. Returns the list, and the absent nodes that get it when they return. */
async function untilWritten(parts: MembersParts, entry: NodeId): Promise<ApiResult<"member-remove">> {
  const isOutdated = (id: NodeId) => {
    const roster = rosterOf(parts.host.cib);
    return roster !== undefined && outdatedEntries(roster, id).includes(entry);
  };
  if (!(await becomes(() => !memberIds(parts).some(isOutdated))))
    throw refused(`The change is in effect, but not in all files. ${pendingRosterChanges(parts.host.cib).join(" ")}`);
  const nodes = clusterNodes(parts);
  const absent = nodes.filter(({ id }) => id !== entry && !memberIds(parts).includes(id));
  return { nodes: nodes.map(({ name }) => name), absent: absent.map(({ name }) => name) };
}

export function listMembers(parts: MembersParts): ApiResult<"member-list">["nodes"] {
  const members = memberIds(parts);
  return clusterNodes(parts).map((node) => ({ ...node, votes: votesOf(node), here: members.includes(node.id) }));
}

/** Adds a node. For an existing node, only updates the votes, if given. */
export async function addMember(
  parts: MembersParts,
  { who, node }: ApiParams<"member-add">,
  invitation?: string,
): Promise<ApiResult<"member-add">> {
  const ownLinks = parts.config.self.links;
  const links = node.links.map(({ address, port }, link) => ({ address, port: port ?? ownLinks[link]?.port ?? 0 }));
  if (links.length !== ownLinks.length) {
    const text = `The nodes have ${ownLinks.length} addresses each, and ${node.name} would have ${links.length}, so nothing was changed. Give one --address for each link.`;
    throw refused(text);
  }
  const present = clusterNodes(parts);
  if (nodeNamed(parts, node.name) === undefined) {
    const taken = present.find((other) => endpointsOf(other).some((one) => endpointsOf({ links }).includes(one)));
    if (taken !== undefined)
      throw refused(`${taken.name} has this address already, so nothing was changed. Give ${node.name} another one.`);
    // The coordinator chooses the id; any free one does for the check.
    let id = 1;
    while (entryOf(present, id) !== undefined) id += 1;
    await checkList(parts, [...present, { id, ...node, links }]);
  }
  await commit(parts, who, { command: "add", node: { ...node, links }, ...given({ invitation }) });
  await becomes(() => nodeNamed(parts, node.name) !== undefined);
  const added = nodeNamed(parts, node.name);
  if (added === undefined) throw refused(`${node.name} was added, but is not in the list now. See "systole events".`);
  return { id: added.id, ...(await untilWritten(parts, added.id)) };
}

/** Removes a stopped node. */
export async function removeMember(
  parts: MembersParts,
  { who, node: name }: ApiParams<"member-remove">,
): Promise<ApiResult<"member-remove">> {
  const { host, config } = parts;
  if (name === config.self.name) throw refused(`${name} is this node. Run the command on another one.`);
  const node = nodeNamed(parts, name);
  if (node === undefined) {
    const names = clusterNodes(parts).map((one) => one.name);
    throw refused(
      `There is no node ${name}, so nothing was changed.${didYouMean(name, names)} The nodes: ${names.join(", ")}.`,
    );
  }
  const others = clusterNodes(parts).filter((one) => one !== node);
  if (!memberIds(parts).includes(node.id)) await checkList(parts, others);
  await commit(parts, who, { command: "remove", node: name });
  const hasVote = () => committedVoters(host.cib)?.has(node.id) === true;
  const isRemoved = () => nodeNamed(parts, name) === undefined;
  await becomes(() => isRemoved() || (memberIds(parts).includes(node.id) && !hasVote()));
  if (isRemoved()) return untilWritten(parts, node.id);
  if (hasVote()) throw refused(`The vote of ${name} still counts. "systole status" may say why. Try again.`);
  await untilWritten(parts, node.id);
  const why = `${name} runs, and without its vote the others would have no quorum. So its vote does not count any more`;
  throw refused(`${why}. Run "systole stop" there now, and then this command again.`);
}

/** Rotates the cluster key. With a fingerprint, each node must already have the new key file beside the current one. */
export async function changeKey(
  parts: MembersParts,
  { who, fingerprint: brought }: ApiParams<"key-change">,
): Promise<ApiResult<"key-change">> {
  const { host } = parts;
  const generated = newKey();
  const fingerprint = brought ?? keyFingerprint(generated);
  const key = brought === undefined ? Buffer.from(generated).toString("hex") : undefined;
  const before = keyStateOf(host.cib);
  await commit(parts, who, { command: "change-key", fingerprint, generated: key !== undefined });
  await becomes(() => isUnderWay(before.change) || keyStateOf(host.cib) !== before);
  const problem = await askMembers(parts, { what: "key", step: "learn", fingerprint, ...given({ key }) });
  if (problem !== undefined) await commit(parts, who, { command: "drop-key", fingerprint });
  await becomes(() => !isUnderWay(keyStateOf(host.cib).change));
  const { change } = keyStateOf(host.cib);
  if (change?.fingerprint !== fingerprint)
    throw refused(`Another key change has followed this one. "systole events" shows how each has ended.`);
  if (change.phase === "done") return { fingerprint, nodes: clusterNodes(parts).map(({ name }) => name) };
  if (change.phase !== "dropped") throw refused(pendingRosterChanges(host.cib).join(" "));
  throw refused(`${problem ?? "A node left before it had the new key."} The old key still counts.`);
}
