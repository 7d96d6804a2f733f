// The members that may own a remote or guest node. A connection runs nothing on its member, so standby and maintenance
// only make that member the last choice.
//
// `closureTerms` are the bans of unavailable nodes.

import { membersAmong, remoteNodeOf } from "../observe/queries.ts";
import type { Instance, Link, Node } from "../observe/state.ts";
import { type Board, closureTerms, nodeOf } from "./board.ts";
import type { Term } from "./placement.ts";
import { add, allowedNodes, ban, type Sheet, scoreOn, sheetOf } from "./terms.ts";

/** If the instance is a connection: its remote or guest node, and the link to that. */
export function linkOf({ cluster }: Board, instance: Instance): [Node, Link] | undefined {
  const remote = remoteNodeOf(cluster.nodes, instance);
  const link = remote && cluster.links.get(remote);
  return remote && link && [remote, link];
}

/**
 * Adds bans of members to a connection's sheet, by their states and by whether they reach the node. Returns the members
 * that could own the node if they reached it.
 */
export function restrictOwners(board: Board, sheet: Sheet, [remote, link]: [Node, Link]): Node[] {
  const { nodes, distrusted } = board.cluster;
  const { connection, host, unreachedBy = [] } = link;

  // Adds a ban only if it leaves a node.
  const avoid = (term: Term): void => {
    if (allowedNodes(sheet).some((node) => scoreOn(term, node) >= 0)) add(sheet, term);
  };

  // A guest on a member shares the standby or maintenance of that member.
  const isIndependentOfHost = host === undefined || nodeOf(board, host)?.kind === "remote";
  const isAdvice = ({ why }: Term) =>
    isIndependentOfHost && why.kind === "unavailable" && (why.state === "standby" || why.state === "maintenance");
  for (const term of closureTerms(board)) if (!isAdvice(term)) add(sheet, term);

  const constraints = sheet.terms.filter(({ why }) => isIndependentOfHost || why.kind !== "host");
  const possible = allowedNodes(sheetOf(nodes, constraints));

  // The members that do not reach the node are banned if it has a working owner. Otherwise they are only avoided,
  // because a node without an owner would be fenced before anybody has tried again.
  const unreached = ban(membersAmong(nodes), { kind: "unreached", remote }, ({ id }) =>
    unreachedBy.includes(Number(id)),
  );
  const isOwned = connection.active.some(
    ({ node }) => node.presence === "online" && !distrusted.has(node) && scoreOn(unreached, node) === 0,
  );

  // A node whose services were left running is fenced only after a failed attempt. So it waits until a member reaches
  // it.
  const wasLeftRunning = !host && connection.active.length === 0 && (remote.maintenance || link.isOwnerInMaintenance);
  if (isOwned || wasLeftRunning) add(sheet, unreached);
  else avoid(unreached);

  for (const term of closureTerms(board).filter(isAdvice)) avoid(term);
  return possible;
}
