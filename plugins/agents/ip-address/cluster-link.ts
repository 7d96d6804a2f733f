// Recognizes the node's own address, given as `address` by mistake: its removal would cut the node off, and get it fenced.
//
// That the agent did not add an address proves nothing: it may be taken over from another cluster manager, and then has to be stopped. The proof is
// a UDP socket of the cluster on it. The node says so in an attribute, for the others must not start that address either.

import type { Attributes, Cluster, ReadFiles, Run } from "systole/sdk";
import { type Address, spelledOut } from "./addresses.ts";
import { tryRun } from "./interface.ts";

/** What the agent needs for this. Files are read by the node's process, so `self` is the node. */
export const LINK_PERMISSIONS = {
  run: "ss -Hlunp",
  read: "/proc/self/stat",
  attribute: "own-address-{resource}",
} as const;

interface Around {
  readonly attributes: Attributes;
  readonly cluster: Cluster;
  readonly fs: ReadFiles;
  readonly run: Run;
  readonly node: string;
  readonly resource: string;
}

/** Addresses that were added here, or examined already: `ss` reads the open files of all processes. */
const floating = new Set<string>();

export function noteFloating(addresses: readonly Address[]): void {
  for (const { local } of addresses) floating.add(local);
}

/** Those of the addresses that Systole or Corosync talks to the other nodes from. None where that cannot be seen. */
export async function clusterLinksAmong(
  { attributes, fs, resource, run }: Around,
  present: readonly Address[],
): Promise<readonly Address[]> {
  if (present.every(({ local }) => floating.has(local))) return [];
  const [shown, stat] = await Promise.all([
    tryRun(run, "ss", ["-Hlunp"]),
    fs.readText(LINK_PERMISSIONS.read).catch(() => undefined),
  ]);
  const owners = [`,pid=${stat?.split(" ")[0]},`, '("corosync",'];
  const bound = ("stdout" in shown ? shown.stdout.split("\n") : [])
    .filter((line) => owners.some((owner) => line.includes(owner)))
    .map((line) => spelledOut(/\s\[?([0-9a-f.:]+)\]?(%\S+)?:\d+\s/.exec(line)?.[1] ?? ""));
  const links = present.filter(({ local }) => bound.includes(spelledOut(local)));
  noteFloating(present.filter((address) => !links.includes(address)));
  const value = links.map(({ local }) => spelledOut(local)).join(" ");
  // A stop must not fail for this.
  if (value !== "") await attributes.set(`own-address-${resource}`, value).catch(() => undefined);
  return links;
}

export function linkWarning({ local }: Address, node: string): string {
  return `${local} is the own address of node ${node}: the cluster communicates through it. It is neither removed nor moved. Set the parameter address to a free one.`;
}

/** Why the addresses must not start here: another node has found one of them to be its own. */
export async function linkOfOtherNode(
  { attributes, cluster, node, resource }: Around,
  addresses: readonly Address[],
): Promise<string | undefined> {
  const others = (await cluster.nodes()).filter(({ name }) => name !== node);
  const warnings = others.map(async ({ name }) => {
    const own = (await attributes.get(`own-address-${resource}`, name).catch(() => undefined))?.split(" ");
    const link = addresses.find(({ local }) => own?.includes(spelledOut(local)));
    return link && linkWarning(link, name);
  });
  return (await Promise.all(warnings)).find((warning) => warning !== undefined);
}
