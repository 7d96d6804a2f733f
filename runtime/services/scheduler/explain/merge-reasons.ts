// Merges reasons that apply to several nodes: "n2 and n3 are offline".

import { groupBy } from "../../../kernel/objects.ts";
import { listed } from "../../../model/values/wording.ts";
import type { Reason } from "../result.ts";
import { type Mention, phraseOf } from "./reasons/phrase.ts";
import type { NodeReport } from "./remedies/searches.ts";
import type { InstanceReport } from "./report.ts";

/** How a sentence names its nodes: by their names, or by a pronoun. */
type Form = (mention: Mention) => string;

const PRONOUN: Form = ({ pronoun }) => pronoun;

/** The element that a reason about a node cites at its end. */
function citedBy(reason: Reason): string | undefined {
  const last = phraseOf(reason).at(-1);
  return reason.node !== undefined && last !== undefined && "element" in last ? last.element : undefined;
}

/** A reason's text with its node in another form, and without the final citation. */
function pattern(reason: Reason, form = PRONOUN): string {
  const parts = phraseOf(reason).slice(0, citedBy(reason) === undefined ? undefined : -1);
  return parts.map((part) => ("node" in part && part.node === reason.node ? form(part) : part.text)).join("");
}

/** One sentence for reasons with the same pattern. */
function commonText(first: Reason, reasons: readonly Reason[], form: Form): string {
  if (reasons.every(({ text }) => text === first.text)) return first.text;

  const ids = [...new Set(reasons.flatMap((reason) => citedBy(reason) ?? []))];
  return `${pattern(first, form)}${ids.length === 0 ? "" : ` (${ids.join(", ")})`}`;
}

export function mergedReasons(reasons: readonly Reason[]): Reason[] {
  const groups = groupBy(reasons, (reason) => (reason.because ? reason : `${reason.code} ${pattern(reason)}`));
  return [...groups.values()].flatMap((group) => {
    const list = group.filter((reason) => reason === group.find(({ text }) => text === reason.text));
    const [first] = list;
    if (first === undefined || list.length === 1) return list;
    const names = listed(list.flatMap(({ node }) => node ?? []));
    return { ...first, text: commonText(first, list, ({ plural }) => plural(names)) };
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
    const reasons = list.flatMap((each) => each.excluded ?? []);
    return [{ names, node, text: node.excluded && commonText(node.excluded, reasons, PRONOUN) }];
  });
}
