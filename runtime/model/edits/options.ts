// Sets and deletes a name-value pair in the attribute sets of an element: meta attributes, node attributes, properties.
// The form of new ids is the one that Pacemaker's tools give, so that theirs and ours find each other's.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { makeResolver, valuesOf } from "../cib/attribute-sets.ts";
import { momentAt } from "../cib/moment.ts";
import { didYouMean } from "../nearest.ts";
import { HOLD } from "../records/cluster-stop.ts";
import type { ValueKind } from "../validate/values.ts";
import { freshId, type Refused, stepTo } from "./plan.ts";

/** Where pairs of one kind stand. */
export interface OptionHome {
  /** The element that owns the sets, and the way to it. */
  readonly owner: Element | undefined;
  readonly path: CibPath;
  /** meta_attributes, instance_attributes, cluster_property_set. */
  readonly set: string;
  /** Id of the set that is made when there is none. */
  readonly newSetId: string;
}

interface FoundPair {
  readonly path: CibPath;
  readonly value: string | undefined;
}

/** Sets that apply always: those with a rule hold only at times, those with id-ref belong to somebody else. */
function plainSets(home: OptionHome): readonly Element[] {
  return childrenNamed(home.owner, home.set).filter(
    (set) => set.attributes["id-ref"] === undefined && !set.children.some((child) => child.name === "rule"),
  );
}

function findPairs(home: OptionHome, name: string): FoundPair[] {
  return plainSets(home).flatMap((set) =>
    childrenNamed(set, "nvpair")
      .filter((pair) => pair.attributes["name"] === name)
      .map((pair) => ({ path: [...home.path, stepTo(set), stepTo(pair)], value: pair.attributes["value"] })),
  );
}

/** The value that stands there now. */
export function readOption(home: OptionHome, name: string): string | undefined {
  return plainValues(home).get(name);
}

/** All pairs that stand there, by name; of several with one name, that which has precedence. */
export function readOptions(home: OptionHome): Record<string, string> {
  return Object.fromEntries(plainValues(home));
}

function plainValues(home: OptionHome): Map<string, string> {
  // Plain sets have no rules, so the time does not matter.
  const input = { ...momentAt(0), resolve: (part: Element) => part };
  return valuesOf(element("sets", {}, plainSets(home)), home.set, input);
}

/** Sets it: where it stands already, otherwise in the first set, otherwise in a new one. Empty when it has that value. */
export function setOption(cib: Element, home: OptionHome, name: string, value: string): CibEdit[] {
  const found = findPairs(home, name);
  if (found.length > 0) {
    return found
      .filter((pair) => pair.value !== value)
      .map((pair) => ({ edit: "set", path: pair.path, attributes: { value } }));
  }
  // What people set must not go when the cluster starts again.
  const set = plainSets(home).find(({ attributes }) => attributes["id"] !== HOLD);
  const setId = set?.attributes["id"] ?? freshId(cib, home.newSetId);
  const pair = element("nvpair", { id: freshId(cib, `${setId}-${name}`), name, value });
  if (set !== undefined) return [{ edit: "put", parent: [...home.path, stepTo(set)], element: pair }];
  return [{ edit: "put", parent: home.path, element: element(home.set, { id: setId }, [pair]) }];
}

/** A note for each set with a rule or a reference that has one of these names too: commands do not edit such sets, and they may win. */
export function competingSets(cib: Element, home: OptionHome, names: readonly string[]): string[] {
  const resolve = makeResolver(cib);
  return childrenNamed(home.owner, home.set).flatMap((written) => {
    const set = resolve(written);
    const isPlain = plainSets(home).includes(written);
    const pairs = childrenNamed(set, "nvpair").filter(({ attributes }) => !isPlain || attributes["name"] === undefined);
    const name = pairs.map((pair) => resolve(pair)?.attributes["name"] ?? "").find((one) => names.includes(one));
    if (name === undefined) return [];
    return [
      `The set "${set?.attributes["id"]}" also sets ${name}, under a rule or by id-ref, and may take precedence. Change it in the CIB ("systole cib query", "systole cib apply").`,
    ];
  });
}

/** Deletes it wherever it stands. Empty when it stands nowhere. */
export function deleteOption(home: OptionHome, name: string): CibEdit[] {
  return findPairs(home, name).map((pair) => ({ edit: "delete", path: pair.path }));
}

/** Why an option cannot have that value; one that nobody knows is refused unless `anyName`. */
export function refusedOption(
  kinds: Readonly<Record<string, ValueKind>>,
  what: string,
  [name, value]: readonly [name: string, value: string],
  anyName: boolean,
): Refused | undefined {
  const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
  if (kind === undefined) {
    if (anyName || name.startsWith("systole-")) return undefined;
    const hint = didYouMean(name, Object.keys(kinds));
    return { refused: `Nothing knows the ${what} "${name}".${hint} With --force it is set all the same.` };
  }
  if (kind.accepts(value)) return undefined;
  const hint = kind.words === undefined ? "" : didYouMean(value, kind.words);
  return { refused: `${name}="${value}" is not ${kind.wanted}.${hint}` };
}
