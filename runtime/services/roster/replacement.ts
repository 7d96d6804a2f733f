// Hands a node's name, id and vote to a new machine. The machines of a node are numbered by generation, and the other
// nodes refuse every machine but the latest.

import { isSameLinks } from "../../model/node-list.ts";
import { MAX_GENERATION, type Roster, replacementOf } from "../../model/records/roster.ts";
import { whyUnusable } from "./address-changes.ts";
import type { Refusal, RosterCommand } from "./contract.ts";
import { type ClusterFacts, commanded, whyNotDown } from "./node-changes.ts";

/**
 * Raises the node's generation, which shuts the old machine out. The node then counts as down until the new machine
 * starts, even after a restart of all nodes. The join of the new machine calls this again with its addresses, which
 * shuts out any other machine that has used the same token.
 */
export function replaceNode(
  roster: Roster,
  command: Extract<RosterCommand, { command: "replace" }>,
  { cib, members }: ClusterFacts,
): Roster | Refusal {
  const node = roster.nodes.find(({ name }) => name === command.node);
  if (node === undefined) return { refused: `There is no node ${command.node}.` };
  const { id, name } = node;
  const isUnstarted = roster.unstarted.includes(id);
  if (command.invitation !== undefined && !isUnstarted)
    return { refused: `${name} has been replaced already, so this token is used up.` };
  if (members.includes(id)) return { refused: `${name} runs. Run "systole stop" there first.` };

  const { links = node.links } = command;
  const obstacle = whyNotDown(cib, node) ?? whyUnusable(roster, { node: id, links });
  if (obstacle !== undefined) return { refused: obstacle };
  const before = replacementOf(roster, id);
  const generation = (before?.generation ?? 0) + 1;
  if (generation > MAX_GENERATION) return { refused: `${name} was replaced too often. Remove it, and add it again.` };

  const isOther = (entry: { readonly node: number }) => entry.node !== id;
  const oldLinks = isUnstarted && before !== undefined ? before.links : node.links;
  const next = {
    ...roster,
    version: roster.version + 1,
    nodes: roster.nodes.map((entry) => (entry === node ? { ...node, links } : entry)),
    unstarted: isUnstarted ? roster.unstarted : [...roster.unstarted, id],
    outdated: roster.outdated.filter(isOther),
    pendingLinks: (roster.pendingLinks ?? []).filter(isOther),
    formerLinks: (roster.formerLinks ?? []).filter(isOther),
    replaced: [...(roster.replaced ?? []).filter(isOther), { node: id, generation, links: oldLinks }],
  };
  return isSameLinks(links, node.links) ? next : commanded(next, id);
}
