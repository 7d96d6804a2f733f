// Answers what a user with ACLs may read and do in one CIB. It judges edits, and also the requests and views that
// Pacemaker's ACLs do not describe.

import { applyEdits, isStatusEdit } from "../../kernel/cib/edits.ts";
import { childNamed, type Element, element, sameAttributes, sameElement } from "../../kernel/cib/element.ts";
import { elementAt, formatPath } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { implicitResource } from "../cib/implicit-resources.ts";
import { baseId } from "../cib/resources.ts";
import { mapChildren } from "../cib/sections.ts";
import { modeEndEdits } from "../edits/cluster.ts";
import { metaTarget } from "../edits/meta.ts";
import { readOption, setOption } from "../edits/options.ts";
import { resourcePlaces } from "../edits/plan.ts";
import { restartedResource } from "../edits/restart.ts";
import { describeSetting, type Lifetime, lifetimesIn, type Setting } from "../records/lifetimes.ts";
import { BLOT } from "../secrets.ts";
import type { ResourceStatus } from "../status/schema.ts";
import { GRAMMAR } from "../validate/grammar.ts";
import { withHiddenParts } from "./hidden.ts";
import { markedPartial } from "./partial.ts";
import { spreadsOption } from "./privileged-options.ts";
import { type Rights, rightsIn } from "./rights.ts";
import type { Rule } from "./rules.ts";
import { spreadsFile, spreadsSecretReference } from "./secret-references.ts";
import { type Denial, deniedWrite, siblingKeys } from "./writes.ts";

/** The elements of the configuration that also occur in the status. */
const ALSO_IN_STATUS: readonly string[] = ["instance_attributes", "nvpair"];
/** The elements whose ids occur in the texts of events. */
const NAMED_IN_TEXTS = /^(primitive|group|clone|master|bundle|template|tag|alert|lrm_resource|rsc_\w+)$/;

/** `denied` completes "USER may not …". */
export type Judgement = { readonly edits: readonly CibEdit[] } | { readonly denied: string };

/**
 * The first mode whose lifetime the change touches, and that the rules do not allow to end. The coordinator ends a
 * standby or a maintenance with its own rights, so a user who adds, changes or removes a lifetime needs the right to
 * end that mode directly.
 */
function deniedLifetime(before: Element, after: Element, rules: readonly Rule[]): Setting | undefined {
  const [old, wanted] = [lifetimesIn(before), lifetimesIn(after)];
  return [...missingIn(old, wanted), ...missingIn(wanted, old)].find((setting) => !mayEnd(after, setting, rules));
}

function missingIn(others: readonly Lifetime[], lifetimes: readonly Lifetime[]): Lifetime[] {
  const keyOf = ({ path: _, ...lifetime }: Lifetime): string => JSON.stringify(lifetime);
  const keys = new Set(others.map(keyOf));
  return lifetimes.filter((lifetime) => !keys.has(keyOf(lifetime)));
}

function mayEnd(cib: Element, setting: Setting, rules: readonly Rule[]): boolean {
  const end = modeEndEdits(cib, setting);
  // The change removes the node.
  if ("refused" in end) return true;

  const ended = applyEdits(cib, end.edits);
  return ended.ok && deniedWrite(cib, ended.cib, rules) === undefined;
}

/**
 * Returns `wanted` with the real secrets. `wanted` is a changed copy of `shown`, which is `real` redacted. Undefined if
 * `wanted` changes or adds an element with a placeholder.
 */
function withSecrets(real: Element, shown: Element, wanted: Element): Element | undefined {
  if (sameElement(shown, wanted)) return real;
  const isUnchanged = sameAttributes(shown, wanted);
  if (!isUnchanged && hasPlaceholder({ ...wanted, children: [] })) return undefined;

  const reals = childrenByKey(real);
  const showns = childrenByKey(shown);
  const children: Element[] = [];
  for (const [key, child] of childrenByKey(wanted)) {
    const before = reals.get(key);
    const redacted = showns.get(key);
    const restored = before && redacted ? withSecrets(before, redacted, child) : child;
    if (restored === undefined || (redacted === undefined && hasPlaceholder(child))) return undefined;
    children.push(restored);
  }

  // The redaction leaves some elements out. They keep their positions.
  for (const [at, [key, child]] of [...reals].entries()) if (!showns.has(key)) children.splice(at, 0, child);
  return { name: wanted.name, attributes: isUnchanged ? real.attributes : wanted.attributes, children };
}

function childrenByKey({ children }: Element): Map<string, Element> {
  const keys = siblingKeys(children);
  return new Map(children.map((child, at) => [keys[at] ?? "", child]));
}

function hasPlaceholder({ attributes, children }: Element): boolean {
  return attributes["value"]?.includes(BLOT) === true || children.some(hasPlaceholder);
}

export class Privileges {
  readonly cib: Element;
  readonly rules: readonly Rule[];
  readonly #rights: Rights;
  #hiddenIds: ReadonlySet<string> | undefined;

  constructor(cib: Element, rules: readonly Rule[]) {
    this.cib = cib;
    this.rules = rules;
    this.#rights = rightsIn(cib, rules);
  }

  get readsSomething(): boolean {
    return this.#rights.view() !== undefined;
  }

  /**
   * Whether the user may read everything. Any deny rule makes this false: a rule that matches nothing now may match an
   * earlier version in the history.
   */
  get readsAll(): boolean {
    return this.#rights.inherited !== undefined && this.readsSomething && !this.hasDenial;
  }

  get hasDenial(): boolean {
    return this.rules.some(({ kind }) => kind === "deny");
  }

  /** Something of the present CIB is hidden. */
  get isPartial(): boolean {
    return !this.#rights.isAllReadable;
  }

  /**
   * Whether the user gets secrets unredacted. That holds for a user who may define a resource: such a user can run
   * programs as root, so a redaction would protect nothing.
   */
  get readsSecrets(): boolean {
    const defines = (rights: Rights): boolean =>
      /^(resources|group|clone|master|bundle|primitive|template)$/.test(rights.element.name) &&
      (rights.access === "write" || (!rights.isUniform && rights.children.some(defines)));
    const resources = this.#rights.child("configuration")?.child("resources");
    return this.writesAll || (resources !== undefined && defines(resources));
  }

  get writesAll(): boolean {
    return this.readsAll && this.#rights.isAllWritable;
  }

  /** Whether the user may read the attributes of <cib> and of all nodes, without which no status can be derived. */
  get readsMembership(): boolean {
    const lists = [this.#rights.child("configuration")?.child("nodes"), this.#rights.child("status")];
    const nodes = lists.flatMap((list) => (list === undefined ? [] : [list, ...list.children]));
    const needed = nodes.filter(({ element: { name } }) => name !== "tickets");
    return [this.#rights, ...needed].every(({ access }) => access !== "deny");
  }

  /**
   * Whether the user may write the status section. It changes at any time, and no request can be tied to its version.
   * So the rules must allow all of it, whatever it holds.
   */
  get writesStatus(): boolean {
    // A rule cannot match within the status if it names only the root, or an element that only the configuration has.
    const isOutside = ({ paths }: Rule): boolean =>
      paths?.every(
        (steps) =>
          (steps.length === 1 && steps[0]?.name === "cib") ||
          steps.some(({ name }) => Object.hasOwn(GRAMMAR, name) && !ALSO_IN_STATUS.includes(name)),
      ) === true;
    const isGranted = this.#rights.child("status")?.access === "write";
    return (
      isGranted && this.rules.every((rule) => rule.kind === "write" || rule.shows !== undefined || isOutside(rule))
    );
  }

  /** The readable part of this CIB, or of another version of it. */
  view(cib = this.cib): Element {
    return (cib === this.cib ? this.#rights : rightsIn(cib, this.rules)).view() ?? element("cib");
  }

  /** The view for a client. It is marked if it is partial, because the client cannot plan with it then. */
  markedView(cib: Element): Element {
    return this.isPartial ? markedPartial(this.view(cib)) : this.view(cib);
  }

  /** Whether the user can read the resource and its history. */
  sees(resource: string): boolean {
    // A tag's role (tag-role.ts) shows only the name and the state of a fence device. `inherited` is undefined then.
    return this.#resource(resource)?.inherited !== undefined && !this.mentionsHidden(baseId(resource));
  }

  /**
   * True for a group, clone or bundle that the user may not read. It stays in the view, with its id alone, if it
   * encloses something readable.
   */
  seesOnlyMembers({ id, kind }: Pick<ResourceStatus, "id" | "kind">): boolean {
    return kind !== "primitive" && this.#resource(id) === undefined;
  }

  /** Whether the user may start and stop the resource. */
  operates(resource: string): boolean {
    const place = resourcePlaces(this.cib).get(baseId(resource));
    if (place === undefined || !this.sees(resource)) return false;

    const target = metaTarget(place);
    const role = readOption(target, "target-role") === "Stopped" ? "Started" : "Stopped";
    const edited = applyEdits(this.cib, setOption(this.cib, target, "target-role", role));
    return edited.ok && deniedWrite(this.cib, edited.cib, this.rules) === undefined;
  }

  /** Whether the user may change all of the resource's definition. */
  defines(resource: string): boolean {
    return this.#resource(resource)?.isAllWritable === true;
  }

  mentionsHidden(text: string): boolean {
    this.#hiddenIds ??= new Set(hiddenIds(this.#rights));
    return mentions(text, this.#hiddenIds).length > 0;
  }

  /**
   * Takes edits that were made for the user's view. Returns the edits that have the same effect on the whole CIB, or a
   * denial. `redacted`: the <configuration> from which the view was made, if the user may not read secrets.
   */
  judge(edits: readonly CibEdit[], redacted?: Element): Judgement {
    const ofStatus = edits.filter(isStatusEdit);
    const others = edits.filter((edit) => !isStatusEdit(edit));
    if (ofStatus.length > 0 && !this.writesStatus && !this.#areOwnRestarts(ofStatus))
      return { denied: "change the status section" };

    const whole = this.#forWholeCib(others, redacted);
    if ("denied" in whole) return whole;
    const edited = applyEdits(this.cib, whole.edits);
    if (!edited.ok) return { denied: "make this change, which does not fit the configuration" };

    const denial = deniedWrite(this.cib, edited.cib, this.rules);
    if (denial !== undefined) return judgementOf(denial);

    const mode = deniedLifetime(this.cib, edited.cib, this.rules);
    if (mode !== undefined)
      return { denied: `change the lifetime of ${describeSetting(mode)}: that needs the right to end it` };

    // The refusal names no element, because the setting may be hidden from the user.
    const setting = this.writesAll ? undefined : spreadSetting(this.cib, edited.cib);
    if (setting !== undefined)
      return { denied: `add ${setting}, or change one or what receives it: that needs write access to the whole CIB` };
    return { edits: [...whole.edits, ...ofStatus] };
  }

  /** Translates edits of a partial or redacted view into edits of the whole CIB. */
  #forWholeCib(edits: readonly CibEdit[], redacted: Element | undefined): Judgement {
    if (edits.length === 0 || (redacted === undefined && !this.isPartial)) return { edits };

    const shown = mapChildren(this.cib, (child) => (child.name === "configuration" ? (redacted ?? child) : child));
    const rights = rightsIn(shown, this.rules);
    const wanted = applyEdits(rights.view() ?? element("cib"), edits);
    const merged = wanted.ok ? withHiddenParts(rights, wanted.cib) : undefined;
    if (merged === undefined) return { denied: "change what it cannot read" };

    // Check the rights against the redacted CIB. Against the real CIB, a correctly guessed secret would pass as no
    // change, which would confirm the guess.
    const denial = deniedWrite(shown, merged, this.rules);
    if (denial !== undefined) return judgementOf(denial);
    const whole = withSecrets(this.cib, shown, merged);
    const configuration = childNamed(whole, "configuration");
    if (whole === undefined || configuration === undefined)
      return { denied: "write a placeholder in place of a secret" };

    const direct = applyEdits(this.cib, edits);
    if (direct.ok && sameElement(direct.cib, whole)) return { edits };
    const ofRoot = edits.filter((edit) => edit.edit === "set" && edit.path.length === 0);
    return { edits: [...ofRoot, { edit: "replace-configuration", element: configuration }] };
  }

  /**
   * Whether these status edits only request restarts of resources that the user operates. A restart is a mark in the
   * status, and does no more than a stop and a start.
   */
  #areOwnRestarts(edits: readonly CibEdit[]): boolean {
    const resources = edits.map((edit) =>
      edit.edit === "set" && elementAt(this.cib, edit.path) !== undefined ? restartedResource(edit) : undefined,
    );
    return [...new Set(resources)].every((resource) => resource !== undefined && this.operates(resource));
  }

  /** The rights on a resource's element. Undefined unless the user may read it. */
  #resource(id: string): Rights | undefined {
    const path = resourcePlaces(this.cib).get(implicitResource(this.cib, id)?.bundle ?? baseId(id))?.path;
    const found = path?.reduce<Rights | undefined>((parent, step) => parent?.child(step.name, step.id), this.#rights);
    return found?.access === "deny" ? undefined : found;
  }
}

/** The `names` that occur in the text. */
export function mentions(text: string, names: ReadonlySet<string>): string[] {
  // An operation key is the id followed by `_monitor_0`, and a sentence may end after an id.
  const withPrefixes = (word: string): string[] => [
    word,
    ...[...word.matchAll(/[_.]/g)].map(({ index }) => word.slice(0, index)),
  ];
  const words = text.split(/[^\p{L}\p{N}_.-]+/u).flatMap(withPrefixes);
  return words.filter((word) => names.has(word));
}

function spreadSetting(before: Element, after: Element): string | undefined {
  if (spreadsSecretReference(before, after)) return "a secret reference";
  if (spreadsFile(before, after)) return "a file or credential";
  if (spreadsOption("compare-paths", before, after)) return "a path to compare (compare-paths)";
  return spreadsOption("remote-grants", before, after) ? "a grant for an agent (remote-grants)" : undefined;
}

function judgementOf({ action, path }: Denial): Judgement {
  return { denied: `${action} ${formatPath(path)}` };
}

/** The ids that no text may show to the user. A denied element's id is visible if it encloses something readable. */
function hiddenIds(rights: Rights): string[] {
  if (rights.isUniform && rights.access !== "deny") return [];

  const { name, attributes } = rights.element;
  const isHidden = NAMED_IN_TEXTS.test(name) && rights.view() === undefined;
  const own = isHidden && attributes["id"] !== undefined ? [baseId(attributes["id"])] : [];
  return [...own, ...rights.children.flatMap(hiddenIds)];
}
