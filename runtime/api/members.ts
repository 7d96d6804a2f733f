// Adds nodes to the running cluster, takes them out of it, and changes its key. Each member changes its own files; nobody stops meanwhile.

import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { nowMs } from "../host/clock.ts";
import type { NodeConfig } from "../host/config.ts";
import { SystoleError } from "../host/errors.ts";
import { keyFingerprint, newKey } from "../host/key.ts";
import type { NodeHost } from "../host/node-host.ts";
import type { SettingsStep } from "../host/schema/settings.ts";
import type { Unwilling } from "../host/settings/exchange.ts";
import { listOf, listText } from "../host/settings/node-file.ts";
import { childNamed, type Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/members.ts";
import type { CibEdit } from "../kernel/messages.ts";
import { didYouMean } from "../model/nearest.ts";
import type { NodeList } from "../model/node-list.ts";
import { nodeState, nodeStatePath } from "../services/attributes/edits.ts";
import { activeResources } from "../services/controller/history.ts";
import { DOWN, isDown, listedNode } from "../services/controller/node-states.ts";
import { committedArbiter, committedVoters } from "../services/controller/voters.ts";
import type { ApiParams, ApiResult } from "./schema.ts";

/** What it works with. */
export interface MembersParts {
  readonly host: NodeHost;
  readonly config: NodeConfig;
}

type Listed = NodeList[number];

/** How long a change waits for another one to end. */
const TURN_PATIENCE_MS = 20_000;
const TURN_AGAIN_MS = 100;

const NODES = [{ name: "configuration" }, { name: "nodes" }];

function refused(text: string): SystoleError {
  return new SystoleError("members-refused", text);
}

/** Only a part of the cluster that may act changes who belongs to it. */
export function refuseAlone({ host }: MembersParts): void {
  if (host.standing?.primary === true && host.standing.established) return;
  throw refused(`This node has no quorum now, so nothing was changed. "systole status" says why.`);
}

function unwillingText({ config }: MembersParts, unwilling: readonly Unwilling[]): string {
  const nameOf = (id: number) => config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
  return unwilling.map(({ id, problem }) => `${nameOf(id)}: ${problem.replace(/\.$/, "")}.`).join(" ");
}

/** Has all members take a step. Throws who did not; `follows` says what that means. */
async function everywhere(parts: MembersParts, step: SettingsStep, follows: string): Promise<void> {
  const unwilling = await parts.host.exchanges.settings.everywhere(step);
  if (unwilling.length > 0) throw refused(`${unwillingText(parts, unwilling)} ${follows}`);
}

/** One change at a time: of two lists that were made at once, each would lack what the other one adds. */
async function alone<Result>(parts: MembersParts, work: () => Promise<Result>): Promise<Result> {
  refuseAlone(parts);
  const { settings } = parts.host.exchanges;
  const change = randomUUID();
  const untilMs = nowMs() + TURN_PATIENCE_MS;
  try {
    for (;;) {
      const busy = await settings.inTurn({ what: "turn", step: "begin", change });
      if (busy === undefined) return await work();
      if (nowMs() > untilMs)
        throw refused(`${unwillingText(parts, [busy])} Nothing was changed. Try again in a minute.`);
      await pause(TURN_AGAIN_MS);
    }
  } finally {
    void settings.everywhere({ what: "turn", step: "end", change });
  }
}

/** Has all members take this list. `between`: what is done when all could take it, and none has. */
async function spread(parts: MembersParts, nodes: NodeList, between?: () => Promise<void>): Promise<void> {
  await everywhere(parts, { what: "nodes", step: "check", nodes }, "Nothing was changed.");
  await between?.();
  const again = "The other nodes have the new list. Mend this, and run the same command again.";
  await everywhere(parts, { what: "nodes", step: "take", nodes }, again);
}

async function changeCib({ host }: MembersParts, edits: readonly CibEdit[], who: string, why: string): Promise<void> {
  const outcome = await host.change({ id: randomUUID(), edits, who, why });
  if (outcome.outcome !== "done") throw refused(`The list of nodes has changed, but not the status: ${outcome.reason}`);
}

/** Those that have the list of before: they are not here. */
function absentNodes({ host, config }: MembersParts, but: number): string[] {
  const members = new Set(host.standing?.view.members.map(({ id }) => id));
  return config.nodes.filter(({ id }) => id !== but && !members.has(id)).map(({ name }) => name);
}

/** A number that no other node has had: what is known of one must never be taken for another's. */
function freeId({ nodes }: NodeConfig, cib: Element, name: string): number {
  const own = listedNode(cib, name)?.id;
  if (own !== undefined && !nodes.some(({ id }) => id === own)) return own;
  const listed = childNamed(childNamed(cib, "configuration"), "nodes")?.children ?? [];
  // The vote of a node that was removed may still count.
  const voters = committedVoters(cib)?.keys() ?? [];
  const known = [
    ...nodes.map(({ id }) => id),
    ...voters,
    ...listed.map(({ attributes }) => Number(attributes["id"]) || 0),
  ];
  return Math.max(...known) + 1;
}

/** All nodes, and whether they are here. */
export function listMembers({ host, config }: MembersParts): ApiResult<"member-list">["nodes"] {
  const members = new Set(host.standing?.view.members.map(({ id }) => id));
  return config.nodes.map(({ id, name, votes, links }) => ({ id, name, votes, links, here: members.has(id) }));
}

/** Adds a node. The same again changes nothing, and mends what was left undone. */
export function addMember(parts: MembersParts, wish: ApiParams<"member-add">): Promise<ApiResult<"member-add">> {
  return alone(parts, () => add(parts, wish));
}

function refuseTwoNode({ config }: MembersParts, wish: string): void {
  if (!config.quorum.twoNode) return;
  const how = `Take it out of both configuration files, restart the nodes one after the other, and ${wish} then`;
  throw refused(`This cluster has "quorum.twoNode", which is for exactly two nodes. Nothing was changed. ${how}.`);
}

async function add(parts: MembersParts, { who, node }: ApiParams<"member-add">): Promise<ApiResult<"member-add">> {
  const { host, config } = parts;
  const present = listOf(config.nodes);
  if (!present.some(({ name }) => name === node.name)) refuseTwoNode(parts, `add ${node.name}`);
  const same = present.find(({ name }) => name === node.name);
  const place = {
    id: node.id ?? same?.id ?? freeId(config, host.cib, node.name),
    name: node.name,
    links: node.links.map(({ address, port }, link) => ({ address, port: port ?? config.self.links[link]?.port ?? 0 })),
  };
  if (same !== undefined && listText([{ ...place, ...given({ votes: same.votes }) }], "") !== listText([same], ""))
    throw refused(`There is a node ${node.name} already, with another id or address. Nothing was changed.`);
  const added: Listed = { ...place, ...given({ votes: node.votes ?? same?.votes }) };
  const nodes = [...present.filter((each) => each !== same), added];
  // Before the others know of it: a node that nobody has ever seen could run something, and would be fenced.
  await spread(parts, nodes, async () => {
    if (nodeState(host.cib, `${added.id}`) !== undefined) return;
    const path = nodeStatePath(`${added.id}`);
    const known: CibEdit = { edit: "set", path, attributes: { uname: added.name, ...DOWN } };
    await changeCib(parts, [known], who, `${added.name} is added to the cluster`);
  });
  return { id: added.id, nodes: nodes.map(({ name }) => name), absent: absentNodes(parts, added.id) };
}

/** Whether the others would have no quorum if this node stopped now. */
function isNeeded({ host, config }: MembersParts, id: number): boolean {
  const votes = committedVoters(host.cib) ?? new Map(config.nodes.map((node) => [node.id, node.votes]));
  const sum = (ids: Iterable<number>) => [...ids].reduce((all, each) => all + (votes.get(each) ?? 0), 0);
  const others = host.standing?.view.members.map((member) => member.id).filter((each) => each !== id) ?? [];
  return (votes.get(id) ?? 0) > 0 && sum(others) * 2 <= Math.max(sum(votes.keys()), config.quorum.expectedVotes ?? 0);
}

/** Resolves when the cluster counts without it. */
async function takeVote(parts: MembersParts, id: number): Promise<void> {
  const { host, config } = parts;
  await spread(
    parts,
    listOf(config.nodes).map((node) => (node.id === id ? { ...node, votes: 0 } : node)),
  );
  const untilMs = nowMs() + TURN_PATIENCE_MS;
  while (committedVoters(host.cib)?.has(id) !== false) {
    if (nowMs() > untilMs)
      throw refused(`The vote of node ${id} still counts. "systole status" may say why. Try again.`);
    await pause(TURN_AGAIN_MS);
  }
}

/** Takes out a node that has stopped. */
export function removeMember(
  parts: MembersParts,
  wish: ApiParams<"member-remove">,
): Promise<ApiResult<"member-remove">> {
  return alone(parts, () => remove(parts, wish));
}

async function remove(
  parts: MembersParts,
  { who, node }: ApiParams<"member-remove">,
): Promise<ApiResult<"member-remove">> {
  const { host, config } = parts;
  const present = listOf(config.nodes);
  const gone = present.find(({ name }) => name === node);
  if (gone === undefined) {
    const names = present.map(({ name }) => name);
    throw refused(
      `There is no node ${node}, so nothing was changed.${didYouMean(node, names)} The nodes: ${names.join(", ")}.`,
    );
  }
  refuseTwoNode(parts, `remove ${node}`);
  if (gone.id === config.self.id) throw refused(`${node} is this node. Run the command on another one.`);
  const state = nodeState(host.cib, `${gone.id}`);
  if (host.standing?.view.members.some(({ id }) => id === gone.id) === true) {
    if (!isNeeded(parts, gone.id))
      throw refused(`${node} runs, so nothing was changed. Run "systole stop" there first.`);
    await takeVote(parts, gone.id);
    const why = `${node} runs, and without its vote the others would have no quorum. So its vote does not count any more`;
    throw refused(`${why}. Run "systole stop" there now, and then this command again.`);
  }
  if (state !== undefined && !isDown(state)) {
    const how = `Make sure that it is off, and run "systole fence confirm ${node}"`;
    throw refused(`${node} is lost, and services may still run there, so nothing was changed. ${how}.`);
  }
  const left = activeResources(host.cib, `${gone.id}`);
  if (left.length > 0) {
    const how = `Start ${node} and stop it without --keep-services. If it cannot come back, run "systole fence ${node}"`;
    throw refused(`${node} has stopped, but ${left.join(", ")} may run on there, so nothing was changed. ${how}.`);
  }
  if (committedArbiter(host.cib) !== undefined && isNeeded(parts, gone.id)) {
    const why = `Without ${node} the others have quorum only by the arbiter, and then votes cannot change. So nothing was changed`;
    const how = `Start ${node}, run this command, and then stop it. If it is lost for good, set up another machine as ${node}`;
    throw refused(`${why}. ${how}.`);
  }
  const nodes = present.filter(({ id }) => id !== gone.id);
  await spread(parts, nodes);
  const listed = childNamed(childNamed(host.cib, "configuration"), "nodes");
  const edits: CibEdit[] = [];
  if (childNamed(listed, "node", `${gone.id}`) !== undefined)
    edits.push({ edit: "delete", path: [...NODES, { name: "node", id: `${gone.id}` }] });
  if (nodeState(host.cib, `${gone.id}`) !== undefined)
    edits.push({ edit: "delete", path: nodeStatePath(`${gone.id}`) });
  if (edits.length > 0) await changeCib(parts, edits, who, `${node} is taken out of the cluster`);
  return { nodes: nodes.map(({ name }) => name), absent: absentNodes(parts, gone.id) };
}

/** Gives all nodes another key. `own`: each has its file already, beside the present one. */
export function changeKey(parts: MembersParts, wish: ApiParams<"key-change">): Promise<ApiResult<"key-change">> {
  return alone(parts, () => change(parts, wish));
}

/** Who is away would keep the old key. */
function refuseAbsent(parts: MembersParts, follows: string): void {
  const absent = absentNodes(parts, 0);
  if (absent.length === 0) return;
  const how = "Start them, or take them out of the cluster (systole member remove)";
  throw refused(`${absent.join(", ")} would keep the old key and stay outside. ${how}. ${follows}`);
}

async function change(
  parts: MembersParts,
  { fingerprint: own }: ApiParams<"key-change">,
): Promise<ApiResult<"key-change">> {
  const { config, host } = parts;
  refuseAbsent(parts, "Nothing was changed.");
  const key = own === undefined ? newKey() : undefined;
  const fingerprint = own ?? (key === undefined ? "" : keyFingerprint(key));
  const sent = given({ key: key && Buffer.from(key).toString("hex") });
  try {
    await everywhere(parts, { what: "key", step: "learn", fingerprint, ...sent }, "The old key still counts.");
  } catch (error) {
    if (key !== undefined) await host.exchanges.settings.everywhere({ what: "key", step: "drop", fingerprint });
    throw error;
  }
  const both = `Both keys count for now. Mend this, and run "systole key change --fingerprint ${fingerprint}".`;
  for (const step of ["use", "forget"] as const) {
    refuseAbsent(parts, both);
    await everywhere(parts, { what: "key", step, fingerprint }, both);
  }
  return { fingerprint, nodes: config.nodes.map(({ name }) => name) };
}
