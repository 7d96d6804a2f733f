// Keeps the values that agents have written (agent-written.ts) when a section is replaced. They describe the present
// state of a service, such as "this replica is current", and an older one could get the wrong replica promoted.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { elementAt, stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { isWritable, OPTION_SETS } from "../as-code/state.ts";
import { isAgentName, isAgentWritten } from "./agent-written.ts";
import type { KeptState } from "./safety-state.ts";

interface Value {
  readonly pair: Element;
  /** The path of the pair's set. */
  readonly path: CibPath;
  readonly ownerKey: string;
}

interface Values {
  /** By owner, kind of set and name. The id is no part of the key, because an agent's first write changes it. */
  readonly pairs: ReadonlyMap<string, Value>;
  /**
   * The path of each owner, by `ownerKey`. Paths can differ between CIBs, because a resource may have moved into a
   * group.
   */
  readonly owners: ReadonlyMap<string, CibPath>;
}

function valuesOf(cib: Element): Values {
  const pairs = new Map<string, Value>();
  const owners = new Map<string, CibPath>();
  const visit = (owner: Element, path: CibPath): void => {
    const ownerKey = `${owner.name} ${owner.attributes["id"] ?? ""}`;
    owners.set(ownerKey, path);
    for (const child of owner.children) {
      const below = [...path, stepOf(child)];
      if (!OPTION_SETS.has(child.name)) visit(child, below);
      else if (isWritable(child)) {
        for (const pair of child.children.filter(({ name }) => name === "nvpair")) {
          const key = `${ownerKey} ${child.name} ${pair.attributes["name"]}`;
          if (!pairs.has(key)) pairs.set(key, { pair, path: below, ownerKey });
        }
      }
    }
  };
  const configuration = childNamed(cib, "configuration");
  if (configuration !== undefined) visit(configuration, [stepOf(configuration)]);
  return { pairs, owners };
}

const textOf = (value: Value | undefined): string | undefined => value?.pair.attributes["value"];
const pathOf = ({ path, pair }: Value): CibPath => [...path, stepOf(pair)];

function isOfAgent(value: Value | undefined): boolean {
  return value !== undefined && (isAgentWritten(value.pair) || isAgentName(value.pair.attributes["name"] ?? ""));
}

/**
 * Returns `wanted` with the agents' values of `running`. `base` is the CIB from which `wanted` was made, if known. A
 * value that the operator has changed since `base` is not replaced.
 */
export function keepAgentValues(wanted: Element, running: Element, base: Element | undefined): KeptState {
  const runningValues = valuesOf(running);
  const wantedValues = valuesOf(wanted);
  const original = base && valuesOf(base);
  const kept: string[] = [];
  let cib = wanted;
  for (const key of new Set([...runningValues.pairs.keys(), ...(original?.pairs.keys() ?? [])])) {
    const present = runningValues.pairs.get(key);
    const given = wantedValues.pairs.get(key);
    const known = present ?? given;
    if (known === undefined || !isOfAgent(known)) continue;
    // The operator has edited this value.
    if (original !== undefined && textOf(original.pairs.get(key)) !== textOf(given)) continue;
    const owner = wantedValues.owners.get(known.ownerKey);
    // Skip the value if its owner is deleted, or if `wanted` has it already.
    if (owner === undefined || (present && given && textOf(present) === textOf(given) && isOfAgent(given))) continue;
    const set = given?.path ?? [...owner, ...known.path.slice(-1)];
    const edited = applyEdits(cib, restoringEdits(cib, set, present, given));
    if (edited.ok) cib = edited.cib;
    if (textOf(present) !== textOf(given)) kept.push(known.pair.attributes["name"] ?? "");
  }
  return { cib, kept };
}

/** Without the values that well-known agents write, and without empty sets. */
export function withoutAgentNames(parent: Element): Element {
  const children = parent.children
    .filter(({ name, attributes }) => name !== "nvpair" || !isAgentName(attributes["name"] ?? ""))
    .map(withoutAgentNames)
    .filter((child) => !OPTION_SETS.has(child.name) || child.children.length > 0 || "id-ref" in child.attributes);
  return withChildren(parent, children);
}

/**
 * The edits that replace `given`, the pair in the new CIB, with `present`, the pair in the running CIB. Either may be
 * absent. `set` is the path of the attribute set in the new CIB.
 */
function restoringEdits(cib: Element, set: CibPath, present: Value | undefined, given: Value | undefined): CibEdit[] {
  const isRenamed = given?.pair.attributes["id"] !== present?.pair.attributes["id"];
  const removal: CibEdit[] = given !== undefined && isRenamed ? [{ edit: "delete", path: pathOf(given) }] : [];
  if (present === undefined) return removal;
  const creation: CibEdit[] = elementAt(cib, set) === undefined ? [{ edit: "set", path: set, attributes: {} }] : [];
  return [...removal, ...creation, { edit: "put", parent: set, element: present.pair }];
}
