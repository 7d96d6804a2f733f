// The message with which a command that works only on members refuses a remote or guest node.

import type { Element } from "../../kernel/cib/element.ts";
import { commandLine } from "../command-line.ts";
import { sameText } from "../values/text.ts";
import { type RemoteNode, remoteNodes } from "./remote-nodes.ts";

/** What the operator wants to do with the node. */
export type Intent = "remove" | "replace" | "address" | "show";

/** Says what the node is, and names the command for that intent. Undefined unless it is a remote or guest node. */
export function memberOnlyText(cib: Element, name: string, intent: Intent): string | undefined {
  const node = [...remoteNodes(cib).values()].find((remote) => sameText(remote.name, name));
  if (node === undefined) return undefined;

  const kind = node.bundle === undefined ? `${node.kind} node` : `replica of ${node.bundle}`;
  return `${node.name} is a ${kind}, not a member. ${adviceFor(node, intent)}`;
}

function adviceFor({ name, host, bundle }: RemoteNode, intent: Intent): string {
  if (intent === "show") return `To see its state: ${commandLine("remote", "list")}`;
  if (bundle !== undefined) return "Change or delete the bundle.";
  if (intent === "remove") return `To remove it: ${commandLine("remote", "remove", name)}`;
  if (intent === "replace") return `To admit a new machine: ${commandLine("remote", "invite", name)}`;

  const setting = host === undefined ? "--param server" : "--meta remote-addr";
  return `To change its address: ${commandLine("resource", "update", host ?? name)} ${setting}=ADDRESS`;
}
