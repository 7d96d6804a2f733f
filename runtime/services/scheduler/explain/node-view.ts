// The view from one node: which resources it runs, gains, loses, could run and cannot run.

import { formatScore } from "../../../model/values/score.ts";
import { sameText } from "../../../model/values/text.ts";
import type { InstanceExplanation } from "../result.ts";

/** Lists of instance ids. */
export interface NodeView {
  readonly node: string;
  readonly runs: readonly string[];
  readonly comes: readonly string[];
  /** Moving away or stopping. */
  readonly leaves: readonly string[];
  /** Allowed here, but assigned elsewhere or nowhere. */
  readonly could: readonly { readonly resource: string; readonly score: number }[];
  readonly cannot: readonly string[];
}

export function nodeView(name: string, all: readonly InstanceExplanation[]): NodeView {
  const is = (node: string | undefined) => sameText(node, name);
  const here = all.filter((one) => one.activeOn.some(is));
  const wanted = all.filter((one) => is(one.node));

  // The node gets as many copies of this clone as it may, so the other copies are not listed.
  const full = ({ room }: InstanceExplanation) =>
    room !== undefined && wanted.filter((one) => one.room?.of === room.of).length >= room.most;
  const away = all.filter((one) => !here.includes(one) && !wanted.includes(one) && !full(one));
  const entryForNode = (one: InstanceExplanation) => one.nodes.find(({ node }) => is(node));
  const isAllowedHere = (one: InstanceExplanation) =>
    (entryForNode(one)?.score ?? -1) >= 0 && !/^node-/.test(entryForNode(one)?.excluded?.code ?? "");
  const ids = (list: readonly InstanceExplanation[]) =>
    list.map(({ resource, role }) => (role === "Promoted" ? `${resource} (promoted)` : resource));
  return {
    node: all.flatMap(({ nodes }) => nodes).find(({ node }) => is(node))?.node ?? name,
    runs: ids(here.filter((one) => wanted.includes(one))),
    comes: ids(wanted.filter((one) => !here.includes(one))),
    leaves: ids(here.filter((one) => !wanted.includes(one))),
    could: away.filter(isAllowedHere).map((one) => ({ resource: one.resource, score: entryForNode(one)?.score ?? 0 })),
    cannot: ids(away.filter((one) => !isAllowedHere(one))),
  };
}

export function nodeViewTexts({ node, runs, comes, leaves, could, cannot }: NodeView): string[] {
  const lists = {
    runs,
    "is to run": comes,
    "is to lose": leaves,
    "could also run": could.map(({ resource, score }) => `${resource} (score ${formatScore(score)})`),
    "cannot run": cannot,
  };
  const lines = Object.entries(lists).flatMap(([verb, ids]) => (ids.length ? `${node} ${verb} ${ids.join(", ")}` : []));
  return lines.length === 0 ? [`${node} runs nothing, and there is nothing that it could run`] : lines;
}
