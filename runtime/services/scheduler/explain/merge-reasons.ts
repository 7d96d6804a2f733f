// Merges reasons that apply to several nodes: "n2 and n3 are offline".

import type { Reason } from "../result.ts";
import type { InstanceReport, NodeReport } from "./report.ts";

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

/** Pluralises the predicate; undefined if the node is not the subject. */
function inPlural(text: string): string | undefined {
  const [, verb = "", rest = ""] = new RegExp(`^${NODE} (is|was|has) (.*)$`, "s").exec(text) ?? [];
  if (verb === "") return undefined;
  const more = rest
    .replace(/ or is /, " or are ")
    .replace(/, and has /, ", and have ")
    .replace(/^a remote or guest node, /, "remote or guest nodes, ");
  return `${PLURAL[verb]} ${more}`;
}

function filled(text: string, reasons: readonly Reason[]): string {
  const names = joined(reasons.flatMap(({ node }) => node ?? []));
  const plural = inPlural(text);
  return `${plural === undefined ? text : `${NODE} ${plural}`}${idsOf(reasons)}`.replaceAll(NODE, names);
}

function idsOf(reasons: readonly Reason[]): string {
  const ids = [...new Set(reasons.flatMap((reason) => ownId(reason) ?? []))];
  return ids.length === 0 ? "" : ` (${ids.join(", ")})`;
}

/** The element id at the end of a reason's text. */
function ownId({ text, element }: Reason): string | undefined {
  return element !== undefined && text.endsWith(` (${element})`) ? element : undefined;
}

function joined(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names[names.length - 1]}`;
}

export function mergedReasons(reasons: readonly Reason[]): Reason[] {
  const groups = new Map<string, Reason[]>();
  for (const reason of reasons) {
    const key = reason.because === undefined ? `${reason.code} ${pattern(reason)}` : `${groups.size} ${reason.text}`;
    const list = groups.get(key);
    if (list === undefined) groups.set(key, [reason]);
    else if (!list.some((one) => one.text === reason.text)) list.push(reason);
  }
  return [...groups.values()].flatMap((list) => {
    const [first] = list;
    if (first === undefined || list.length === 1) return list;
    return [
      {
        ...first,
        text: filled(pattern(first), list),
      },
    ];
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
  const groups = new Map<string, NodeReport[]>();
  for (const node of nodes) {
    const { excluded, changes } = node;
    if (excluded === undefined && changes.length === 0) continue;
    const found = changes.some(({ change }) => change !== undefined);
    const key = found || excluded === undefined ? node.node : `${pattern(excluded)} ${JSON.stringify(changes)}`;
    groups.set(key, [...(groups.get(key) ?? []), node]);
  }
  return [...groups.values()].flatMap((list): NodeGroup[] => {
    const [node] = list;
    if (node === undefined) return [];
    const names = list.map((each) => each.node);
    const { excluded } = node;
    if (excluded === undefined || list.length === 1) return [{ names, node, text: excluded?.text }];
    const text = pattern(excluded);
    const plural = inPlural(text);
    const whole = `${plural === undefined ? text : `they ${plural}`}${idsOf(list.flatMap((each) => each.excluded ?? []))}`;
    return [{ names, node, text: whole.replaceAll(`on ${NODE}`, "there").replaceAll(NODE, "them") }];
  });
}
