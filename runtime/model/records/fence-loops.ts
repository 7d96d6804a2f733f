// Records which resource has got which node fenced. After two such fences in a row, the resource is not started there
// until an operator cleans it up. The record is a cluster property, because a fence erases the node's failures.

import * as Type from "typebox";
import { Check } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { tryParseJson } from "../values/text.ts";
import { clusterRecordEdit, FENCED_FOR, safetyRecords } from "./safety-state.ts";

export const FENCES_IN_A_LOOP = 2;

const schema = Type.Array(
  Type.Object({
    /** A primitive, without an instance number. */
    resource: Type.String(),
    node: Type.String(),
    /** The incarnations that were fenced, so that the retry of a fence counts once. */
    incarnations: Type.Array(Type.Number()),
  }),
);
export type FenceSeries = Type.Static<typeof schema>[number];

const seriesIn = memoize((records: ReturnType<typeof safetyRecords>): readonly FenceSeries[] => {
  const parsed = tryParseJson(records.find(({ kind }) => kind === FENCED_FOR)?.pair.attributes["value"] ?? "[]");
  return Check(schema, parsed) ? parsed : [];
});

export function fenceSeries(cib: Element): readonly FenceSeries[] {
  return seriesIn(safetyRecords(cib));
}

export function isLoop({ incarnations }: FenceSeries): boolean {
  return incarnations.length >= FENCES_IN_A_LOOP;
}

/** Completes "web …". */
export function loopText(node: string): string {
  return `has got ${node} fenced twice in a row, so it is not started there until a cleanup`;
}

/** Counts a fence of this incarnation of the node. */
export function countFenceEdits(cib: Element, resource: string, node: string, incarnation: number): CibEdit[] {
  const series = fenceSeries(cib).find((one) => one.resource === resource && one.node === node);
  if (series !== undefined && (isLoop(series) || series.incarnations.includes(incarnation))) return [];

  const counted = { resource, node, incarnations: [...(series?.incarnations ?? []), incarnation] };
  return [recordEdit(cib, [...fenceSeries(cib).filter((one) => one !== series), counted])];
}

export function endSeriesEdits(cib: Element, hasEnded: (series: FenceSeries) => boolean): CibEdit[] {
  const rest = fenceSeries(cib).filter((series) => !hasEnded(series));
  return rest.length === fenceSeries(cib).length ? [] : [recordEdit(cib, rest)];
}

function recordEdit(cib: Element, series: readonly FenceSeries[]): CibEdit {
  return clusterRecordEdit(cib, FENCED_FOR.name, series.length === 0 ? undefined : JSON.stringify(series));
}
