// Validates references: constraints to resources, id-refs, templates, fence devices and nodes.

import { element as newElement } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { didYouMean } from "../nearest.ts";
import { wasRemoved } from "../records/roster.ts";
import type { Diagnostics } from "./diagnostic.ts";
import { RESOURCE_ELEMENTS } from "./grammar.ts";
import { type Found, type FoundReference, foundNamed, type Survey } from "./structure.ts";

/** Checks the references that the survey collected, and the lists and names that the grammar does not cover. */
export function checkReferences(survey: Survey, problems: Diagnostics): void {
  const candidates = memoize((targets: readonly string[]) => idsNamed(survey, targets));
  const hint = ({ value, targets }: FoundReference) => (problems.full ? "" : didYouMean(value, candidates(targets)));

  for (const reference of survey.references) {
    const target = survey.byId.get(reference.value);
    if (target !== undefined && reference.targets.includes(target.place.name)) {
      checkCloneMember(reference, target, problems);
      continue;
    }
    if (target === undefined && implicitOfBundle(reference.value, survey)) continue;
    const { attribute, value } = reference;
    const wanted = wantedText(reference.targets);
    const text =
      target === undefined
        ? `${attribute}="${value}" is a dangling reference: there is no ${wanted} with this id.${hint(reference)} Correct the name, or delete what refers to it.`
        : `${attribute}="${value}" names a <${target.place.name}>, but a ${wanted} is expected. Correct the name.`;
    const code = target === undefined ? "dangling-reference" : "misdirected-reference";
    problems.add("error", code, reference.place, text);
  }
  checkFencingLevels(survey, problems);
  checkNodeNames(survey, problems);
  checkTags(survey, problems);
}

/**
 * Warns of a constraint that names a member of a clone. It is no error: Pacemaker accepts such a constraint, and
 * earlier releases have written it.
 */
function checkCloneMember({ place, value }: FoundReference, target: Found, problems: Diagnostics): void {
  if (!RESOURCE_ELEMENTS.some((name) => name === target.place.name)) return;
  for (let above = target.parent?.place; above !== undefined; above = above.parent) {
    if (above.name !== "clone" && above.name !== "master") continue;
    const text = `${value} is inside ${above.id}. Use ${above.id}. This constraint applies to the whole clone, or is ignored if it names a group or the clone is globally unique.`;
    problems.add("warning", "clone-member", place, text);
  }
}

function wantedText(targets: readonly string[]): string {
  return targets.includes("primitive") ? "resource" : `<${targets.join("> or <")}>`;
}

function idsNamed(survey: Survey, names: readonly string[]): string[] {
  return foundNamed(survey, ...names).flatMap(({ element }) => element.attributes["id"] ?? []);
}

/** Bundles create implicit resources: BUNDLE-docker-0, BUNDLE-ip-10.0.0.1, BUNDLE-0. */
function implicitOfBundle(value: string, survey: Survey): boolean {
  for (let end = value.lastIndexOf("-"); end > 0; end = value.lastIndexOf("-", end - 1)) {
    if (survey.byId.get(value.slice(0, end))?.place.name === "bundle") return true;
  }
  return false;
}

/** The class of a primitive, its template's where it has one. */
export function classOf(primitive: Found, survey: Survey): string | undefined {
  const template = primitive.element.attributes["template"];
  if (template === undefined) return primitive.element.attributes["class"];
  return survey.byId.get(template)?.element.attributes["class"];
}

function checkFencingLevels(survey: Survey, problems: Diagnostics): void {
  const seen = new Set<string>();
  const devices = (): string[] =>
    foundNamed(survey, "primitive")
      .filter((primitive) => classOf(primitive, survey) === "stonith")
      .flatMap((primitive) => primitive.element.attributes["id"] ?? []);

  for (const level of foundNamed(survey, "fencing-level")) {
    const attributes = level.element.attributes;
    for (const device of (attributes["devices"] ?? "").split(",")) {
      if (device === "") continue;
      const target = survey.byId.get(device);
      if (target === undefined) {
        const text = `The fence device "${device}" does not exist.${didYouMean(device, devices())} A level with a missing device can never succeed.`;
        problems.add("error", "dangling-reference", level.place, text);
      } else if (target.place.name !== "primitive" || classOf(target, survey) !== "stonith") {
        const text = `"${device}" is not a fence device: only a <primitive> of class stonith is one.`;
        problems.add("error", "not-a-fence-device", level.place, text);
      }
    }

    const key = ["target", "target-pattern", "target-attribute", "target-value", "index"]
      .map((name) => attributes[name] ?? "")
      .join("\n");
    if (seen.has(key)) {
      const text =
        "Another level has the same target and index, so the two are one level: all of their devices must fence the node. If one of them is enough, give this level another index.";
      problems.add("warning", "duplicate-level", level.place, text);
    }
    seen.add(key);
  }
}

function checkNodeNames(survey: Survey, problems: Diagnostics): void {
  const names = knownNodeNames(survey);
  if (names.size === 0) return;

  const cib = newElement(
    "cib",
    {},
    foundNamed(survey, "configuration").map((found) => found.element),
  );
  const places: readonly (readonly [string, string])[] = [
    ["rsc_location", "node"],
    ["fencing-level", "target"],
  ];
  for (const [element, attribute] of places) {
    for (const found of foundNamed(survey, element)) {
      const node = found.element.attributes[attribute];
      if (node === undefined || names.has(node.toLowerCase())) continue;
      // The node of a replica.
      if (survey.byId.get(/^(.+)-\d+$/.exec(node)?.[1] ?? "")?.element.name === "bundle") continue;

      const text = wasRemoved(cib, node)
        ? `The node "${node}" was removed from the cluster, so this has no effect. Remove it, or name another node.`
        : `There is no node "${node}" (yet), so this has no effect.${didYouMean(node, [...names])}`;
      problems.add("warning", "unknown-node", found.place, text);
    }
  }
}

/** Names and ids of nodes, and of resources that are connections to remote and guest nodes; in lower case. */
export function knownNodeNames(survey: Survey): Set<string> {
  const attributesOf = (name: string) => foundNamed(survey, name).map(({ element }) => element.attributes);
  const names = [
    ...attributesOf("node").flatMap(({ uname, id }) => [uname, id]),
    ...attributesOf("primitive").flatMap(({ type, id }) => (type === "remote" ? [id] : [])),
    ...attributesOf("nvpair").flatMap(({ name, value }) => (name === "remote-node" ? [value] : [])),
  ];
  return new Set(names.map((name = "") => name.toLowerCase()));
}

function checkTags(survey: Survey, problems: Diagnostics): void {
  const nodes = new Set(idsNamed(survey, ["node"]));
  for (const found of foundNamed(survey, "obj_ref")) {
    const id = found.element.attributes["id"];
    if (id === undefined || survey.byId.has(id) || nodes.has(id)) continue;
    const text = `The tag names "${id}", which does not exist.${didYouMean(id, idsNamed(survey, RESOURCE_ELEMENTS))}`;
    problems.add("warning", "unknown-tagged", found.place, text);
  }
}
