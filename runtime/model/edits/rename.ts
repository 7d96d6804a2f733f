// `resource rename`: changes the id of a resource and every reference to it. It refuses a resource if state that a
// change of the configuration cannot move is stored under its id, such as an agent's shared record.

import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { idOf, subtree } from "../cib/elements.ts";
import { implicitResource } from "../cib/implicit-resources.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { configSection, constraintsOf, mapChildren, RESOURCE_ATTRIBUTES } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { isAgentName, isAgentWritten, PROMOTION_SCORE } from "../records/agent-written.ts";
import { holdOf } from "../records/cluster-stop.ts";
import { movedBindingEdits } from "../records/data-bindings.ts";
import { isDrbdFence } from "../records/drbd/fences.ts";
import { movedProofEdits } from "../records/proofs.ts";
import { recordProperty, sharedRecord } from "../records/shared-record.ts";
import { PACEMAKER_SECRET } from "../secrets.ts";
import { readResourcePattern } from "../values/pattern.ts";
import { refusedId } from "./new-elements.ts";
import { type EditResult, findResource, plan, type Refused, type ResourcePlace, withCautions } from "./plan.ts";

/** Each function maps an old name to the new name, and any other name to itself. */
interface Mapping {
  readonly id: (id: string) => string;
  /** The node of a replica is named after its bundle. */
  readonly node: (name: string) => string;
}

/**
 * True for a primitive or a bundle, whose id identifies what runs on the nodes. The id of a group or a clone is only a
 * name.
 */
export function runsUnderId({ name }: Element): boolean {
  return name === "primitive" || name === "bundle";
}

export function renameResourceEdits(cib: Element, id: string, to: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const from = idOf(place.element);
  if (from === to) return plan([], `"${from}" has this name already.`);
  const refusal = refusedId(cib, to) ?? refusedRename(cib, place, to);
  if (refusal !== undefined) return refusal;

  const implied = (one: string) => (implicitResource(cib, one)?.bundle === from ? to + one.slice(from.length) : one);
  const next = renamed(configurationOf(cib), { id: (one) => (one === from ? to : implied(one)), node: implied });
  // The results of drills (records/proofs.ts) rest on the primitives, so they survive the rename of a group or clone.
  const records = runsUnderId(place.element) ? movedBindingEdits(cib, from, to) : movedProofEdits(cib, from, to);

  const edits = [{ edit: "replace-configuration", element: next } as const, ...records];
  return withCautions(plan(edits, `"${from}" is renamed to "${to}".`), mentionWarnings(next, from));
}

function renamed(part: Element, mapping: Mapping, parent = ""): Element {
  const own = withAttributes(part, references(part, mapping, parent));
  return mapChildren(part.name === "rsc_location" ? renamedMove(own, part) : own, (child) =>
    renamed(child, mapping, part.name),
  );
}

/** The attributes of one element that name resources, with their new values. */
function references({ name, attributes }: Element, mapping: Mapping, parent: string): Record<string, string> {
  const mapped = (keys: readonly string[], map = mapping.id): Record<string, string> =>
    Object.fromEntries(
      Object.entries(attributes).flatMap(([key, value]) => (keys.includes(key) ? [[key, map(value)]] : [])),
    );
  const score = (text: string) => text.replace(SCORE_NAME, (_, id: string) => `${PROMOTION_SCORE}${mapping.id(id)}`);

  if (/^(primitive|group|clone|master|bundle|resource_ref|obj_ref)$/.test(name)) return mapped(["id"]);
  if (name.startsWith("rsc_")) return { ...mapped(RESOURCE_ATTRIBUTES), ...mapped(["node"], mapping.node) };
  if (name === "fencing-level") return mapped(["devices"], (list) => list.replace(/[^\s,]+/g, mapping.id));
  if (name === "acl_permission")
    return { ...mapped(["reference"]), ...mapped(["xpath"], (xpath) => xpath.replace(ID_IN_XPATH, mapping.id)) };
  if (name === "nvpair" && parent === "meta_attributes" && attributes["name"] === "container") return mapped(["value"]);
  return name === "nvpair" ? mapped(["name"], score) : mapped(["attribute", "score-attribute"], score);
}

const SCORE_NAME = new RegExp(`^${PROMOTION_SCORE}([^:]+)`);
const ID_IN_XPATH = new RegExp(`(?<=@(?:id|${RESOURCE_ATTRIBUTES.join("|")})\\s*!?=\\s*['"])[^'"]+`, "g");

/**
 * Renames the constraint of a `resource move`. Its id contains the id of the resource, and `resource clear` finds it by
 * that.
 */
function renamedMove(next: Element, before: Element): Element {
  const [kind] = /^cli-(?:prefer|ban|handover)-/.exec(idOf(before)) ?? [];
  if (kind === undefined) return next;

  const [from, to] = [`${kind}${before.attributes["rsc"]}`, `${kind}${next.attributes["rsc"]}`];
  const withPrefix = (part: Element): Element => {
    const own = idOf(part).startsWith(from) ? withAttributes(part, { id: to + idOf(part).slice(from.length) }) : part;
    return mapChildren(own, withPrefix);
  };
  return withPrefix(next);
}

function refusedRename(cib: Element, place: ResourcePlace, to: string): Refused | undefined {
  const from = idOf(place.element);
  const reason =
    (runsUnderId(place.element) ? keyedState(cib, place.element, to) : undefined) ??
    keyedConstraint(cib, place, to) ??
    (holdOf(cib) && `The cluster is stopped. Run "${commandLine("cluster", "start")}" first.`);
  return reason === undefined ? undefined : { refused: `"${from}" was not renamed. ${reason}`, code: "protected" };
}

/** Why the service would lose state under another id, or inherit that of another. */
function keyedState(cib: Element, resource: Element, to: string): string | undefined {
  const from = idOf(resource);
  const parts = subtree(resource);
  // An empty record holds no state.
  if (sharedRecord(cib, from))
    return `Its agent keeps a shared record under this id (${recordProperty(from)}), without which it could use outdated data. Rename its group or clone instead.`;
  if (sharedRecord(cib, to))
    return `It would inherit the shared record of a deleted resource (${recordProperty(to)}). Choose another name.`;
  if (remoteNodes(cib).get(from)?.kind === "remote")
    return "Its id is the name of a remote node. Remove the node, and add it under the new name.";
  if (parts.some(({ attributes }) => attributes["value"] === PACEMAKER_SECRET) && resource.name === "primitive")
    return `Each node keeps its cibsecret values under this id. Store them with "systole secret set" first.`;
  if (parts.some(({ attributes }) => attributes["source-dir-root"] !== undefined))
    return "The directories of its replicas below source-dir-root are named after it, so they would start without their data.";

  const written = ["crm_config", "nodes"]
    .flatMap((section) => subtree(configSection(cib, section)))
    .find((pair) => {
      const { name = "" } = pair.attributes;
      return (isAgentWritten(pair) || isAgentName(name)) && !SCORE_NAME.test(name) && mentions(name, from);
    });
  return written && `An agent keeps state under this id (${written.attributes["name"]}), and would lose it.`;
}

/** Why a constraint prevents the rename, if one does. */
function keyedConstraint(cib: Element, { element, parents }: ResourcePlace, to: string): string | undefined {
  const from = idOf(element);
  const fence = constraintsOf(cib).find((one) => isDrbdFence(one) && one.attributes["rsc"] === from);
  if (fence !== undefined) return `DRBD has fenced a peer under this id (${idOf(fence)}). Wait until it is in sync.`;

  // A pattern is matched against the outermost resource only.
  const pattern = parents.length > 0 ? undefined : constraintsOf(cib).find((one) => tellsApart(one, from, to));
  return (
    pattern &&
    `The constraint ${idOf(pattern)} selects resources by a pattern, and would treat "${to}" differently. Change the constraint first.`
  );
}

/** Whether a constraint's `rsc-pattern` treats the two ids differently. */
function tellsApart(constraint: Element, from: string, to: string): boolean {
  const source = constraint.attributes["rsc-pattern"];
  const read = source === undefined ? undefined : readResourcePattern(source);
  if (read === undefined || "fault" in read) return false;

  const [old, next] = [from, to].map((id) => read.pattern.match(id));
  const usesSubmatches = subtree(constraint).some(({ attributes }) => /%\d/.test(Object.values(attributes).join()));
  return usesSubmatches ? JSON.stringify(old) !== JSON.stringify(next) : (old === undefined) !== (next === undefined);
}

/** Whether the id is a part of the text that no letter or digit adjoins. */
function mentions(text: string, id: string): boolean {
  const words = (one: string): string => ` ${one.replace(/[^\p{L}\p{N}]/gu, " ")} `;
  return text.includes(id) && words(text).includes(words(id));
}

/**
 * Warns of each place that still mentions the old id. No agent declares that a parameter names a resource, so such a
 * value is left to the operator.
 */
function mentionWarnings(configuration: Element, from: string): string[] {
  const places = subtree(configuration).flatMap((owner) => {
    const { xpath = "", attribute = "" } = owner.attributes;
    const pairs = owner.children.flatMap(({ children }) => children).filter(({ name }) => name === "nvpair");
    return [
      ...(mentions(xpath, from) ? [`the ACL permission ${idOf(owner)}`] : []),
      ...(mentions(attribute, from) ? [`the expression ${idOf(owner)}`] : []),
      ...pairs
        .filter(
          ({ attributes: { name = "", value = "" } }) =>
            !name.startsWith("systole-") && value.split(/[\s,]+/).includes(from),
        )
        .map(({ attributes }) => `${attributes["name"]} of ${idOf(owner) || owner.name}`),
    ];
  });
  if (places.length === 0) return [];
  return [`Warning: "${from}" is left as it is in ${places.join(", ")}. Change it there if it means the resource.`];
}
