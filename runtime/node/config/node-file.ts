// Formats and edits the text of a node's configuration file. Edits preserve the rest of the text, because operators
// maintain this file too.

import { parse } from "@humanwhocodes/momoa";
import { assert } from "../../kernel/assert.ts";
import { given } from "../../kernel/objects.ts";
import type { QuorumRules } from "../../kernel/quorum/types.ts";
import { type NodeList, votesOf } from "../../model/node-list.ts";
import type { ArbiterSetting } from "../../plugin-host/contracts.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import { type ConfiguredNode, parseConfigFile } from "./config.ts";

/** JSON on one line, with spaces as in a hand-written file. */
function inlineJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inlineJson).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}: ${inlineJson(member)}`);
  return members.length === 0 ? "{}" : `{ ${members.join(", ")} }`;
}

/** The text of a new file: one line for each defined key and for each node. */
export function formatNodeFile(content: object): string {
  const lines = Object.entries(content)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => {
      const text = key === "nodes" && Array.isArray(value) ? formatList(value, "  ") : inlineJson(value);
      return `  ${JSON.stringify(key)}: ${text}`;
    });
  return `{\n${lines.join(",\n")}\n}\n`;
}

/** Replaces the existing node list. */
export function withNodes(text: string, nodes: NodeList): string {
  return replaced(text, "nodes", (indent) => formatList(nodes.map(inFileOrder), indent));
}

/** Replaces the node list. Metrics that were served at an address of the local node follow it. */
export function withNodesAndMetrics(text: string, file: string, nodes: NodeList): string {
  const { node, metrics, nodes: before } = parseConfigFile(text, file);
  const linksIn = (list: NodeList) => list.find(({ name }) => name === node)?.links ?? [];
  const address = linksIn(nodes)[linksIn(before).findIndex((link) => link.address === metrics?.address)]?.address;

  const written = withNodes(text, nodes);
  if (address === undefined || address === metrics?.address) return written;
  return replaced(written, "metrics", () => inlineJson({ ...metrics, address }));
}

/** Sets `quorum` to the keys that mean these rules. */
export function withQuorum(text: string, rules: QuorumRules, arbiter: ArbiterSetting | undefined): string {
  const { mode, expectedVotes, waitForAll, acceptLoss } = rules;
  const section = given({
    twoNode: mode === "fence" || undefined,
    autoTieBreaker: mode === "lowest-id" || undefined,
    arbiter: mode === "arbiter" ? arbiter : undefined,
    expectedVotes,
    waitForAll,
    acceptLoss: acceptLoss || undefined,
  });
  return replaced(text, "quorum", () => inlineJson(section));
}

/** Deletes `quorum.expectedVotes` if it is so high that these nodes could never have quorum. */
export function withReachableVotes(text: string, file: string, nodes: NodeList): string {
  const { expectedVotes = 0, ...section } = parseConfigFile(text, file).quorum ?? {};
  const votes = nodes.reduce((sum, node) => sum + votesOf(node), 0);
  // A majority needs more than half of the expected votes. With `twoNode`, all expected votes must exist.
  const isReachable = section.twoNode ? expectedVotes <= votes : expectedVotes < 2 * votes;
  return isReachable ? text : replaced(text, "quorum", () => inlineJson(section));
}

/** Replaces the name of the local node. */
export function withNode(text: string, name: string): string {
  return replaced(text, "node", () => JSON.stringify(name));
}

/** Replaces the value of a top-level key. A key that the file lacks is added at its end. */
function replaced(text: string, key: keyof ConfigFile, valueText: (indent: string) => string): string {
  const { body } = parse(text, { ranges: true });
  const members = body.type === "Object" ? body.members : [];
  const member = members.find(({ name }) => (name.type === "String" ? name.value : name.name) === key);
  const range = (member ?? members.at(-1))?.value.range;
  assert(range !== undefined, "an empty configuration is refused before");

  const lineStart = text.lastIndexOf("\n", range[0]) + 1;
  const indent = /^\s*/.exec(text.slice(lineStart))?.[0] ?? "";
  const head = member === undefined ? `${text.slice(0, range[1])},\n${indent}"${key}": ` : text.slice(0, range[0]);
  return `${head}${valueText(indent)}${text.slice(range[1])}`;
}

/** Converts to the form in the file, without defaults. */
export function listOf(nodes: readonly ConfiguredNode[]): NodeList {
  return nodes.map((node) => inFileOrder({ ...node, votes: node.votes === 1 ? undefined : node.votes }));
}

function formatList(nodes: readonly unknown[], indent: string): string {
  const lines = nodes.map((node) => `${indent}  ${inlineJson(node)}`);
  return `[\n${lines.join(",\n")}\n${indent}]`;
}

/** Puts the keys in the order of the file. */
function inFileOrder({ id, name, votes, links }: Omit<ConfiguredNode, "votes"> & { votes?: number | undefined }) {
  return { id, name, ...given({ votes }), links: links.map(({ address, port }) => ({ address, port })) };
}
