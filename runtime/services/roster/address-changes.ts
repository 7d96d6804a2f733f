// Changes of a node's addresses, as pure functions from one roster (the replicated node list) to the next.
//
// New addresses are first pending: all nodes use them beside the old addresses. They take effect only when every
// member has received datagrams by way of them, so a wrong address cuts no node off. The old addresses stay in use
// until every node has rewritten its configuration file. A link is one of the networks between the nodes, and a route
// is a pair of source and destination addresses. See "A change of address" in docs/internals/roster.md.

import type { NodeId } from "../../kernel/membership/view.ts";
import { endpointsOf, entryOf, isSameLinks, type NodeList, transportAddress } from "../../model/node-list.ts";
import { linksIn, type NodeLinks, outdatedEntries, type Roster } from "../../model/records/roster.ts";
import { nodeName } from "../../model/values/wording.ts";
import type { NodeFiles, Refusal, RosterCommand } from "./contract.ts";
import { commanded } from "./node-changes.ts";

/** What each member has reported: the nodes in its file, and the routes on which it receives datagrams. */
type Reports = ReadonlyMap<NodeId, Pick<NodeFiles, "nodes" | "routes">>;

/** Makes the requested addresses pending. A request for a node's present addresses withdraws its pending change. */
export function requestAddresses(
  roster: Roster,
  { nodes }: Extract<RosterCommand, { command: "address" }>,
  reports: Reports,
): Roster | Refusal {
  let pending = roster.pendingLinks ?? [];
  for (const { name, links } of nodes) {
    const node = roster.nodes.find((entry) => entry.name === name);
    if (node === undefined) return { refused: `There is no node ${name}.` };
    if (isSameLinks(links, linksIn(pending, node.id) ?? node.links)) continue;

    const others = pending.filter((change) => change.node !== node.id);
    const obstacle = whyUnusable({ ...roster, pendingLinks: others }, { node: node.id, links });
    if (obstacle !== undefined) return { refused: obstacle };

    // Ignore a file that has the wanted addresses already, as after a recovery or a restore that has lost this change.
    const isRepeated = (file: NodeList) =>
      linksIn(roster.formerLinks, node.id) === undefined &&
      isSameLinks(entryOf(file, node.id)?.links ?? [], links) &&
      !isSameLinks(links, node.links);
    const affected = new Map([...reports].filter(([, report]) => !isRepeated(report.nodes)));
    if (isBetweenAddresses(roster, node.id, affected))
      return { refused: `The last change of the address of ${name} has to complete first. See "systole status".` };
    pending = isSameLinks(links, node.links) ? others : [...others, { node: node.id, links }];
  }
  return pending === roster.pendingLinks || pending.length + (roster.pendingLinks?.length ?? 0) === 0
    ? roster
    : { ...roster, pendingLinks: pending };
}

/**
 * Why a node cannot have these addresses, if so. A receiver identifies the sender and the link by the source address,
 * so no two nodes or links may share an address, not even during a change.
 */
export function whyUnusable(roster: Roster, { node, links }: NodeLinks): string | undefined {
  const present = entryOf(roster.nodes, node)?.links ?? [];
  if (links.length !== present.length)
    return `The nodes have ${present.length} addresses each. Give one for each link.`;

  const wanted = endpointsOf({ links });
  const own = endpointsOf({ links: present });
  if (
    wanted.some((endpoint, link) =>
      [wanted, own].some((list) => list.some((other, at) => other === endpoint && at !== link)),
    )
  )
    return "One address and port cannot serve two links.";

  const used = [...roster.nodes.map(({ id, links }) => ({ node: id, links })), ...(roster.pendingLinks ?? [])];
  const owner = used.find(
    (other) => other.node !== node && endpointsOf(other).some((endpoint) => wanted.includes(endpoint)),
  );
  return owner && `${nodeName(roster.nodes, owner.node)} has this address already.`;
}

/** True if a member may depend on addresses of this node other than the roster's. */
function isBetweenAddresses(roster: Roster, id: NodeId, reports: Reports): boolean {
  const links = entryOf(roster.nodes, id)?.links ?? [];
  const addresses = links.map(transportAddress);
  return [...reports.values()].some(({ nodes, routes = [] }) => {
    const heard = routes.filter(({ node }) => node === id);
    const isHeardElsewhere = heard.length > 0 && !heard.some(({ from }) => addresses.includes(from));
    return isHeardElsewhere || !isSameLinks(entryOf(nodes, id)?.links ?? links, links);
  });
}

/** The next step of the changes under way. Returns the same object if there is none. */
export function followRoutes(roster: Roster, reports: Reports): Roster {
  const { pendingLinks = [], formerLinks = [] } = roster;
  const present = pendingLinks.filter(({ node }) => reports.has(node));
  // Try all pending changes together, then each alone. Nodes that move to another address family reach each other only
  // if they change together.
  const verified = [present, ...present.map((change) => [change])].find(
    (changes) => changes.length > 0 && obstaclesOf(roster, changes, reports).length === 0,
  );
  if (verified !== undefined) return verified.reduce(withLinks, roster);

  const needed = formerLinks.filter(
    ({ node }) =>
      roster.outdated.some(({ entries }) => entries.includes(node)) || isBetweenAddresses(roster, node, reports),
  );
  return needed.length === formerLinks.length ? roster : { ...roster, formerLinks: needed };
}

function withLinks(roster: Roster, { node, links }: NodeLinks): Roster {
  const isOther = (change: NodeLinks) => change.node !== node;
  const former = { node, links: entryOf(roster.nodes, node)?.links ?? links };
  const next = {
    ...roster,
    version: roster.version + 1,
    nodes: roster.nodes.map((entry) => (entry.id === node ? { ...entry, links } : entry)),
    pendingLinks: (roster.pendingLinks ?? []).filter(isOther),
    formerLinks: [...(roster.formerLinks ?? []).filter(isOther), former],
  };
  return commanded(next, node);
}

/** Why the pending addresses are not in effect yet. */
export function formatPending(roster: Roster, reports: Reports): string {
  const present = (roster.pendingLinks ?? []).filter(({ node }) => reports.has(node));
  return obstaclesOf(roster, present, reports).slice(0, 4).join(" ");
}

function obstaclesOf(roster: Roster, changes: readonly NodeLinks[], reports: Reports): string[] {
  const moving = changes.map(({ node }) => node);
  const stranded = strandedNodes(roster, moving, [...reports.keys()]);
  return [
    ...stranded.map(({ name }) => `${name} is offline, and would not find the cluster again.`),
    ...silentRoutes(roster, changes, reports),
  ];
}

/** The absent nodes that would know the address of no member, if these nodes changed theirs. */
export function strandedNodes(roster: Roster, moving: readonly NodeId[], members: readonly NodeId[]): NodeList {
  const staying = members.filter((id) => !moving.includes(id));
  return roster.nodes.filter(
    ({ id }) =>
      !members.includes(id) &&
      !roster.unstarted.includes(id) &&
      staying.every((member) => outdatedEntries(roster, id).includes(member)),
  );
}

/**
 * Describes each route that does not work yet. A changed link has to carry datagrams between all members, both ways.
 */
function silentRoutes(roster: Roster, changes: readonly NodeLinks[], reports: Reports): string[] {
  const members = roster.nodes
    .filter(({ id }) => reports.has(id))
    .map(({ id, name, links }) => {
      const before = links.map(transportAddress);
      return { id, name, before, after: linksIn(changes, id)?.map(transportAddress) ?? before };
    });

  return members.flatMap((receiver) =>
    members.flatMap((sender) =>
      receiver.after.flatMap((at, link) => {
        const from = sender.after[link];
        if (sender === receiver || (at === receiver.before[link] && from === sender.before[link])) return [];
        const isHeard = reports.get(receiver.id)?.routes?.some((route) => route.at === at && route.from === from);
        return isHeard ? [] : [`${receiver.name} at ${at} receives nothing from ${sender.name} at ${from}.`];
      }),
    ),
  );
}
