// crm_node: node names, membership and quorum, and the removal of a node.

import { removeMember } from "../../client/members.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { memberOnlyText } from "../../model/cib/member-only.ts";
import { NODES } from "../../model/cib/sections.ts";
import { nodeStatePath } from "../../model/cib/status-section.ts";
import { findAnyNode, plan } from "../../model/edits/plan.ts";
import { sameText } from "../../model/values/text.ts";
import type { LocalNode, ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool } from "../tool.ts";

const COMMANDS = ["name", "cluster-id", "list", "partition", "quorum", "name-for-id", "remove"] as const;
type Query = Exclude<(typeof COMMANDS)[number], "remove">;

export const tool = defineTool({
  summary: "Shows the names, ids and membership of nodes, and removes a node from the cluster.",
  options: {
    name: { aliases: "n", help: "Show the name of this node" },
    "cluster-id": { aliases: "i", help: "Show the id of this node" },
    list: { aliases: "l", help: "List all nodes, each as a member or as lost" },
    partition: { aliases: "p", help: "Show the members of this partition" },
    quorum: { aliases: "q", help: "Show 1 if this partition has quorum, otherwise 0" },
    "name-for-id": { aliases: "N", value: "ID", help: "Show the name of the node with this id" },
    remove: { aliases: "R", value: "NODE", help: 'Remove a stopped node permanently, like "systole member remove"' },
    force: { aliases: "f", help: "Confirm --remove" },
    quiet: { aliases: "Q", help: "No effect, as in Pacemaker" },
    corosync: { aliases: "C", help: "No effect, as in Pacemaker" },
  },
  placement: (options) => (options.last(...COMMANDS) === "remove" ? "process" : "node"),
  run: async (options, context) => {
    const command = options.last(...COMMANDS);
    if (command === undefined) throw new ToolError("usage", `Give one of --${COMMANDS.join(", --")}.`);
    const value = options.get(command) ?? "";
    if (command !== "remove") context.print(`${answer(command, value, await context.localNode())}\n`);
    else if (options.has("force")) await remove(context, value);
    else throw new ToolError("usage", `This removes ${value} and its vote from the cluster. Confirm it with --force.`);
  },
});

function answer(query: Query, wantedId: string, { name: self, nodes, quorate }: LocalNode): string {
  switch (query) {
    case "name":
      return self;
    case "cluster-id":
      return `${nodes.find(({ name }) => name === self)?.id ?? ""}`;
    case "list":
      return nodes.map(({ id, name, member }) => `${id} ${name} ${member ? "member" : "lost"}`).join("\n");
    case "partition":
      return nodes.map(({ name, member }) => (member ? `${name} ` : "")).join("");
    case "quorum":
      return quorate ? "1" : "0";
    case "name-for-id": {
      const name = wantedId === "0" ? self : nodes.find(({ id }) => `${id}` === wantedId)?.name;
      if (name === undefined) throw new ToolError("noHost", "The cluster has no such node.");
      return name;
    }
  }
}

/** A node that is only in the CIB, such as a former remote node, is deleted there. */
async function remove(context: ToolContext, wanted: string): Promise<void> {
  if (!context.cib.isLive) throw new ToolError("usage", "--remove works on the running cluster, not on a file.");
  const { nodes } = await context.localNode();
  const member = nodes.find(({ name }) => sameText(name, wanted)) ?? nodes.find(({ id }) => `${id}` === wanted);
  if (member?.member) throw new ToolError("unsafe", `${member.name} is online. Run "systole stop" there first.`);
  if (member !== undefined) return void (await removeMember(await context.process().session(), member.name));

  const cib = await context.cib.read();
  const refusal = memberOnlyText(cib, wanted, "remove");
  if (refusal !== undefined) throw new ToolError("unsafe", refusal);

  const node = findAnyNode(cib, wanted);
  // pcs calls this for each remote node that it deletes, whether the CIB lists it or not.
  if ("refused" in node) return context.printError(`crm_node: Nothing to remove. ${node.refused}\n`);
  const edits: CibEdit[] = [
    { edit: "delete", path: [...NODES, { name: "node", id: node.id }] },
    { edit: "delete", path: nodeStatePath(node.id) },
  ];
  await context.cib.change(() => plan(edits, `remove the node ${node.name}`));
}
