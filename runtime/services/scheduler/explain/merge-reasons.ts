// Merges reasons that apply to several nodes: "n2 and n3 are offline".

import { groupBy } from "../../../kernel/objects.ts";
import { listed } from "../../../model/values/wording.ts";
import type { Reason } from "../result.ts";
import type { NodeReport } from "./remedies/searches.ts";
import type { InstanceReport } from "./report.ts";

const NODE = "\u0001";

const PLURAL: Readonly<Record<string, string>> = { is: "are", was: "were", has: "have" };

/** A reason's text with a placeholder for the node name. */
function pattern(reason: Reason): string {
  const { text, node } = reason;
  if (node === undefined) return text;
  const name = node.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
  const id = ownId(reason);
  const sentence = id === undefined ? text : text.slice(0, -` (${id})`.length);
  return sentence.replace(new RegExp(`(?<![\\w.-])${name}(?![\\w-])`, "g"), NODE);
}

/**
 * One sentence for reasons with the same pattern. If it begins with the node, it gets a plural `subject`.
 * This inflects the sentences of `reasons/`, and reads no fact from them.
 */
function commonText(first: Reason, reasons: readonly Reason[], subject: string): string {
  const text = pattern(first);
  const [, verb, rest = ""] = new RegExp(`^${NODE} (is|was|has) (.*)$`, "s").exec(text) ?? [];
  const plural = rest
    .replace(/, and has /, ", and have ")
    .replace(/^a remote or guest node, /, "remote or guest nodes, ");
  const sentence = verb === undefined ? text : `${subject} ${PLURAL[verb]} ${plural}`;

  const ids = [...new Set(reasons.flatMap((reason) => ownId(reason) ?? []))];
  return ids.length === 0 ? sentence : `${sentence} (${ids.join(", ")})`;
}

/** The element id at the end of a reason's text. */
function ownId({ text, element }: Reason): string | undefined {
  return element !== undefined && text.endsWith(` (${element})`) ? element : undefined;
}

export function mergedReasons(reasons: readonly Reason[]): Reason[] {
  const groups = groupBy(reasons, (reason) => (reason.because ? reason : `${reason.code} ${pattern(reason)}`));
  return [...groups.values()].flatMap((group) => {
    const list = group.filter((reason) => reason === group.find(({ text }) => text === reason.text));
    const [first] = list;
    if (first === undefined || list.length === 1) return list;
    const names = listed(list.flatMap(({ node }) => node ?? []));
    return { ...first, text: commonText(first, list, NODE).replaceAll(NODE, names) };
  });
}

/** Nodes with the same explanation. The chosen node has no text. */
export interface NodeGroup {
  readonly names: readonly string[];
  /** The first node, as a representative. */
  readonly node: NodeReport;
  readonly text: string | undefined;
}

/** The rejected nodes, grouped by explanation. */
export function explainedNodes({ nodes }: InstanceReport): NodeGroup[] {
  const told = nodes.filter(({ excluded, changes }) => excluded !== undefined || changes.length > 0);
  const groups = groupBy(told, ({ node, excluded, changes }) =>
    excluded && changes.every(({ change }) => !change) ? `${pattern(excluded)} ${JSON.stringify(changes)}` : node,
  );
  return [...groups.values()].flatMap((list): NodeGroup[] => {
    const [node] = list;
    if (node === undefined) return [];
    const names = list.map((each) => each.node);
    const { excluded } = node;
    if (excluded === undefined || list.length === 1) return [{ names, node, text: excluded?.text }];
    const reasons = list.flatMap((each) => each.excluded ?? []);
    const whole = commonText(excluded, reasons, "they");
    return [{ names, node, text: whole.replaceAll(`on ${NODE}`, "there").replaceAll(NODE, "them") }];
  });
}
