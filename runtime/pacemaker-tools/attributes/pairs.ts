// Finds and edits the nvpairs that crm_attribute addresses, as they are written: rules are not evaluated. New ids are
// those of Pacemaker's tools.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { elementAt } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { nodeStatePath } from "../../model/cib/status-section.ts";
import type { OptionTarget } from "../../model/edits/options.ts";
import { type AnyNode, findAnyNode, freshId, nodeEntryEdits, stepTo } from "../../model/edits/plan.ts";
import { isAgentWritten } from "../../model/records/agent-written.ts";
import { ToolError } from "../exit-codes.ts";

export const SCOPES = ["crm_config", "rsc_defaults", "op_defaults", "nodes", "status", "tickets"] as const;
export type Scope = (typeof SCOPES)[number];

export interface Place {
  readonly scope: Scope;
  /** For the scopes `nodes` and `status`. */
  readonly node: string;
  readonly utilization?: boolean;
}

/** Undefined matches everything. */
export interface PairFilter {
  readonly matches?: ((name: string) => boolean) | undefined;
  readonly set?: string | undefined;
  readonly id?: string | undefined;
}

export interface Pair {
  readonly path: CibPath;
  readonly set: Element;
  readonly id: string;
  readonly name: string;
  readonly value: string;
}

/** @throws ToolError if the CIB has no such node */
export function requireNode(cib: Element, name: string): AnyNode {
  const node = findAnyNode(cib, name);
  if ("refused" in node) throw new ToolError("noSuchObject", `The cluster has no node ${name}.`);
  return node;
}

/** The element and the kind of attribute set that a scope names, with the id that a new set would get. */
export function targetOf(cib: Element, { scope, node, utilization }: Place): OptionTarget {
  const at = (path: CibPath, set: string, newSetId: string) => ({ owner: elementAt(cib, path), path, set, newSetId });
  const section = [{ name: "configuration" }, { name: scope }];
  if (scope === "crm_config") return at(section, "cluster_property_set", "cib-bootstrap-options");
  if (scope === "rsc_defaults" || scope === "op_defaults") return at(section, "meta_attributes", `${scope}-options`);
  if (scope === "tickets") return at([{ name: "status" }, { name: scope }], "instance_attributes", "status-tickets");
  const { id } = requireNode(cib, node);
  if (scope === "status")
    return at([...nodeStatePath(id), { name: "transient_attributes", id }], "instance_attributes", `status-${id}`);
  const path = [...section, { name: "node", id }];
  if (utilization) return at(path, "utilization", `nodes-${id}-utilization`);
  return at(path, "instance_attributes", `nodes-${id}`);
}

/** The pairs that match the filter, in document order. */
export function findPairs(target: OptionTarget, filter: PairFilter): Pair[] {
  const sets = childrenNamed(target.owner, target.set).filter(
    ({ attributes }) => filter.set === undefined || attributes["id"] === filter.set,
  );
  return sets.flatMap((set) =>
    childrenNamed(set, "nvpair").flatMap((pair) => {
      const { id, name, value = "" } = pair.attributes;
      if (id === undefined || name === undefined || filter.matches?.(name) === false) return [];
      // A pair that an agent has written has a prefix on its id (model/records/agent-written.ts). It also matches
      // without.
      const hasId =
        filter.id === undefined || id === filter.id || (isAgentWritten(pair) && id.endsWith(`-${filter.id}`));
      return hasId ? [{ path: [...target.path, stepTo(set), stepTo(pair)], set, id, name, value }] : [];
    }),
  );
}

export interface NewPair {
  readonly name: string;
  readonly value: string;
  readonly set: string | undefined;
  readonly id: string | undefined;
}

/** Creates the set if necessary. @throws ToolError if an id that the caller has chosen is taken */
export function addPair(cib: Element, target: OptionTarget, { name, value, set, id }: NewPair): CibEdit {
  const unused = (chosen: string | undefined, otherwise: string): string => {
    const fresh = freshId(cib, chosen ?? otherwise);
    if (chosen === undefined || fresh === chosen) return fresh;
    throw new ToolError("invalidConfiguration", `The id "${chosen}" is taken or not valid. Nothing was changed.`);
  };
  const existing = childrenNamed(target.owner, target.set).find(
    ({ attributes }) => attributes["id"] === (set ?? target.newSetId),
  );
  const setId = existing?.attributes["id"] ?? unused(set, target.newSetId);
  const path = [
    ...target.path,
    { name: target.set, id: setId },
    { name: "nvpair", id: unused(id, `${setId}-${name}`) },
  ];
  return { edit: "set", path, attributes: { name, value } };
}

export function addNodeEntry(cib: Element, { scope, node }: Place): CibEdit[] {
  return scope === "nodes" ? nodeEntryEdits(requireNode(cib, node)) : [];
}
