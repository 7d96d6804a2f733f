// Incremental validation: checks only the difference from the last valid configuration.
//
// It can only prove a configuration valid. If the changed parts and a few indexes (ids, references, counts) do not
// suffice, the caller falls back to full validation. The indexes describe the last valid configuration, the baseline,
// which can move to a newer or an older version. A `Survey` is the index of one validation pass (structure.ts).

import { changedRange } from "../../kernel/cib/diff.ts";
import { type Element, sameAttributes, sameElements } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { Diagnostics, type Place } from "./diagnostic.ts";
import { checkOptions } from "./options.ts";
import { checkRules } from "./rules.ts";
import { COUNTED } from "./size.ts";
import { type Survey, surveyConfiguration } from "./structure.ts";

/** Sections whose children are checked individually. A change in any other needs full validation. */
const SECTIONS: ReadonlySet<string> = new Set(["crm_config", "nodes", "resources", "constraints"]);
/** Beyond this many changed children, full validation is as fast. */
const MAX_CHANGED = 64;
/** Above this fraction of a limit, full validation decides. */
const NEAR_LIMIT = 0.9;
/** Elements with non-local effects: others take their class or ids from them. */
const NON_LOCAL: ReadonlySet<string> = new Set(["template", "bundle", "fencing-level", "tag", "role", "obj_ref"]);

const ABOVE: Place = { parent: undefined, name: "cib", id: undefined };

/** A child of a section. */
interface Unit {
  readonly section: string;
  readonly element: Element;
}

interface Difference {
  readonly removed: Unit[];
  readonly added: Unit[];
}

export class IncrementalValidator {
  #configuration: Element | undefined;
  /** Element name by id. */
  readonly #ids = new Map<string, string>();
  /** Reference count by id. */
  readonly #references = new Map<string, number>();
  /** Element count by name. */
  readonly #names = new Map<string, number>();
  #elements = 0;
  /** Cached: when the same part changes again, the last addition is the next removal. */
  #lastAdded: { readonly units: readonly Unit[]; readonly survey: Survey } | undefined;

  /** Sets the baseline to a configuration that passed full validation. */
  setBaseline(configuration: Element, survey: Survey): void {
    this.#configuration = configuration;
    this.#ids.clear();
    this.#references.clear();
    this.#names.clear();
    this.#elements = 0;
    this.#count(survey, 1);
  }

  /** True if the configuration is provably valid. It then becomes the baseline. */
  advanceTo(configuration: Element): boolean {
    const known = this.#configuration;
    if (known === undefined) return false;
    if (known === configuration) return true;
    const difference = differenceOf(known, configuration);
    if (difference === undefined) return false;
    if (!isUnchanged(difference) && !this.#apply(difference)) return false;
    this.#configuration = configuration;
    return true;
  }

  #apply(difference: Difference): boolean {
    const removed = this.#knownSurvey(difference.removed) ?? surveyOf(difference.removed);
    const added = surveyOf(difference.added);
    if (removed === undefined || added === undefined || !this.#fits(removed, added)) return false;
    this.#lastAdded = { units: difference.added, survey: added };
    this.#count(removed, -1);
    this.#count(added, 1);
    return true;
  }

  #knownSurvey(units: readonly Unit[]): Survey | undefined {
    const last = this.#lastAdded;
    const isSame =
      last?.units.length === units.length && units.every((unit, at) => unit.element === last.units[at]?.element);
    return isSame ? last.survey : undefined;
  }

  /** Whether the change stays clear of the size limits, adds no duplicate id, and leaves no dangling reference. */
  #fits(removed: Survey, added: Survey): boolean {
    if (this.#elements + added.elements > CIB_LIMITS.elements * NEAR_LIMIT) return false;
    for (const limit of ["resources", "constraints"] as const) {
      let count = 0;
      for (const name of COUNTED[limit]) count += (this.#names.get(name) ?? 0) + (added.byName.get(name)?.length ?? 0);
      if (count > CIB_LIMITS[limit] * NEAR_LIMIT) return false;
    }
    const isTaken = (id: string): boolean => this.#ids.has(id) && !removed.byId.has(id);
    for (const id of added.byId.keys()) if (isTaken(id)) return false;

    // An id that disappears must lose all its references too.
    const gone = countsOf(removed);
    for (const [id, found] of removed.byId) {
      const again = added.byId.get(id);
      if (again?.place.name === found.place.name) continue;
      if ((this.#references.get(id) ?? 0) > (gone.get(id) ?? 0)) return false;
    }
    return added.references.every(({ value, targets }) => {
      const here = added.byId.get(value)?.place.name;
      const name = here ?? (removed.byId.has(value) ? undefined : this.#ids.get(value));
      return name !== undefined && targets.includes(name);
    });
  }

  #count(survey: Survey, sign: 1 | -1): void {
    this.#elements += sign * survey.elements;
    for (const [name, found] of survey.byName) {
      this.#names.set(name, (this.#names.get(name) ?? 0) + sign * found.length);
    }
    for (const [id, found] of survey.byId) {
      if (sign > 0) this.#ids.set(id, found.place.name);
      else this.#ids.delete(id);
    }
    for (const [id, count] of countsOf(survey)) {
      const left = (this.#references.get(id) ?? 0) + sign * count;
      if (left === 0) this.#references.delete(id);
      else this.#references.set(id, left);
    }
  }
}

/** Reference counts by id, including the devices of fencing levels. */
function countsOf(survey: Survey): Map<string, number> {
  const counts = new Map<string, number>();
  const count = (id: string): void => void counts.set(id, (counts.get(id) ?? 0) + 1);
  for (const { value } of survey.references) count(value);
  for (const level of survey.byName.get("fencing-level") ?? []) {
    for (const device of (level.element.attributes["devices"] ?? "").split(",")) count(device);
  }
  return counts;
}

/** Undefined if the change cannot be checked incrementally. */
function differenceOf(known: Element, configuration: Element): Difference | undefined {
  const sections = configuration.children;
  if (!sameAttributes(known, configuration) || known.children.length !== sections.length) return undefined;
  const difference: Difference = { removed: [], added: [] };
  for (let at = 0; at < sections.length; at += 1) {
    const before = known.children[at];
    const after = sections[at];
    if (before === after) continue;
    if (before === undefined || after === undefined || before.name !== after.name) return undefined;
    if (!SECTIONS.has(after.name) || !sameAttributes(before, after)) return undefined;
    addDifference(after.name, before.children, after.children, difference);
    if (difference.removed.length + difference.added.length > MAX_CHANGED) return undefined;
  }
  return isLocal(difference) ? difference : undefined;
}

function addDifference(
  section: string,
  before: readonly Element[],
  after: readonly Element[],
  difference: Difference,
): void {
  const { start, endBefore, endAfter } = changedRange(before, after);
  const old = before.slice(start, endBefore);
  const fresh = after.slice(start, endAfter);
  const only = old[0];
  const instead = fresh[0];
  if (old.length === 1 && fresh.length === 1 && only !== undefined && instead !== undefined) {
    const [less, more] = withoutCommonPairs(only, instead);
    difference.removed.push({ section, element: less });
    difference.added.push({ section, element: more });
    return;
  }

  const oldSet = new Set(old);
  const freshSet = new Set(fresh);
  for (const element of old) if (!freshSet.has(element)) difference.removed.push({ section, element });
  for (const element of fresh) if (!oldSet.has(element)) difference.added.push({ section, element });
}

/** Reduces a changed property set to its changed pairs: each is checked independently, and a set may be long. */
function withoutCommonPairs(before: Element, after: Element): readonly [Element, Element] {
  if (before.name !== "cluster_property_set" || after.name !== before.name || !sameAttributes(before, after)) {
    return [before, after];
  }
  const known = new Set(before.children);
  const fresh = new Set(after.children);
  const gone = before.children.filter((child) => !fresh.has(child));
  const added = after.children.filter((child) => !known.has(child));
  const arePairs = [...gone, ...added].every(({ name }) => name === "nvpair");
  if (!arePairs || gone.length === 0 || added.length === 0) return [before, after];
  return [
    { ...before, children: gone },
    { ...after, children: added },
  ];
}

/**
 * Whether the removed and the added elements are equal. Elements read back from the log are equal, but not identical.
 */
function isUnchanged({ removed, added }: Difference): boolean {
  const elements = (units: readonly Unit[]): Element[] => units.map(({ element }) => element);
  return (
    removed.every(({ section }, at) => section === added[at]?.section) &&
    sameElements(elements(removed), elements(added))
  );
}

/** True if the change has only local effects. A node's contents may change, but not its identity. */
function isLocal({ removed, added }: Difference): boolean {
  const identity = (units: readonly Unit[]): string =>
    JSON.stringify(
      units
        .filter(({ section }) => section === "nodes")
        .map(({ element: { attributes } }) => [attributes["id"], attributes["uname"], attributes["type"]].join("\n"))
        .sort(),
    );
  return (
    identity(removed) === identity(added) && ![...removed, ...added].some(({ element }) => hasNonLocalEffect(element))
  );
}

function hasNonLocalEffect(element: Element): boolean {
  if (NON_LOCAL.has(element.name) || element.attributes["class"] === "stonith") return true;
  // Its operations must be checked together with its template's.
  if (element.name === "primitive" && element.attributes["template"] !== undefined) return true;
  return element.children.some(hasNonLocalEffect);
}

/** Validates these section children in isolation; undefined if one has an error. */
function surveyOf(units: readonly Unit[]): Survey | undefined {
  const problems = new Diagnostics("errors");
  const sections = [...SECTIONS].map((name) => ({
    name,
    attributes: {},
    children: units.filter(({ section }) => section === name).map(({ element }) => element),
  }));
  const survey = surveyConfiguration({ name: "configuration", attributes: {}, children: sections }, ABOVE, problems);
  checkRules(survey, problems);
  checkOptions(survey, problems);
  const isGood = !survey.tooLarge && problems.list().length === 0;
  return isGood ? survey : undefined;
}
