// Proposals to change meta attributes, cluster properties and capacities, one for each option.

import { childrenNamed, type Element } from "../../../../kernel/cib/element.ts";
import { groupBy } from "../../../../kernel/objects.ts";
import { idOf } from "../../../../model/cib/elements.ts";
import { roleLimitIn } from "../../../../model/cib/resource-settings.ts";
import { nodeAttributeEdits, propertyEdits } from "../../../../model/edits/cluster.ts";
import { defaultsTarget, metaTarget } from "../../../../model/edits/meta.ts";
import { deleteOption, type OptionTarget, readOption, setOption } from "../../../../model/edits/options.ts";
import { resourcePlaces, stepTo } from "../../../../model/edits/plan.ts";
import { startEdits, stopEdits } from "../../../../model/edits/resource.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { type Proposal, propose, type RemedySubject } from "./proposal.ts";

/** Meta attributes that can keep a resource off a node, or pin it to another. */
const BLOCKING = ["is-managed", "maintenance", "clone-max", "clone-node-max", "resource-stickiness", "multiple-active"];

/** The meta attributes of a resource or of one of its ancestors. */
interface Layer extends OptionTarget {
  readonly id: string;
}

/** The layers of the resources `ids`: by default, the resource and its ancestors. */
function layersOf({ cib, place }: RemedySubject, ids = [place.element, ...place.parents].map(idOf)): Layer[] {
  return ids.flatMap((id) => {
    const layer = resourcePlaces(cib).get(id);
    return layer === undefined ? [] : { id, ...metaTarget(layer) };
  });
}

function deleteMeta(layer: Layer, option: string): Proposal[] {
  const text = `delete ${option}=${readOption(layer, option)} of ${layer.id}`;
  return propose(deleteOption(layer, option), text, ["resource", "update", layer.id, "--meta", `${option}=`]);
}

export function stop({ cib, id }: RemedySubject): Proposal[] {
  return propose(stopEdits(cib, id), `stop ${id} (target-role)`, ["resource", "stop", id]);
}

function start(cib: Element, layer: Layer): Proposal[] {
  const role = readOption(layer, "target-role");
  if (role !== undefined && roleLimitIn(role) !== "Stopped") return [];
  const started = startEdits(cib, layer.id);
  const edits = "refused" in started ? deleteOption(layer, "target-role") : started;
  return propose(edits, `let ${layer.id} run (target-role)`, ["resource", "start", layer.id]);
}

/** Lifts each meta attribute that stops or pins the resource. An unmanaged member pins it too. */
export function release(subject: RemedySubject): Proposal[] {
  const members = subject.ids.slice(subject.ids.indexOf(subject.id) + 1);
  const lift = (layer: Layer, options: readonly string[]) => options.flatMap((option) => deleteMeta(layer, option));
  return [
    ...layersOf(subject).flatMap((layer) => [...start(subject.cib, layer), ...lift(layer, BLOCKING)]),
    ...layersOf(subject, members).flatMap((layer) => lift(layer, ["is-managed", "maintenance"])),
  ];
}

export function allowPromotion(subject: RemedySubject): Proposal[] {
  return layersOf(subject)
    .filter((layer) => roleLimitIn(readOption(layer, "target-role")) !== undefined)
    .flatMap((layer) => deleteMeta(layer, "target-role"));
}

/** Proposes to raise an option of a clone by one, up to `limit`. Empty unless the layer is a clone. */
function raiseInClone(cib: Element, layer: Layer, option: string, oldName = option, limit = Infinity): Proposal[] {
  const name = readOption(layer, oldName) === undefined ? option : oldName;
  const more = Number(readOption(layer, name) ?? 1) + 1;
  if (!(more <= limit) || (layer.owner?.name !== "clone" && layer.owner?.name !== "master")) return [];
  const command = ["resource", "update", layer.id, "--meta", `${name}=${more}`];
  return propose(setOption(cib, layer, name, `${more}`), `raise ${name} of ${layer.id} to ${more}`, command);
}

/** Proposes to raise an option of a bundle by one, up to `limit`. Empty unless the layer is a bundle. */
function raiseInBundle({ id, owner, path }: Layer, option: string, oldName = option, limit = Infinity): Proposal[] {
  const engine = owner?.children.find(({ attributes }) => attributes["replicas"] !== undefined);
  if (engine === undefined) return [];
  const name = engine.attributes[oldName] === undefined ? option : oldName;
  const more = Number(engine.attributes[name] ?? 0) + 1;
  if (more > limit) return [];

  const text = `raise ${name === "replicas" ? "the replicas" : name} of ${id} to ${more}`;
  return propose([{ edit: "set", path: [...path, stepTo(engine)], attributes: { [name]: `${more}` } }], text);
}

export function moreInstances(subject: RemedySubject): Proposal[] {
  const proposals = layersOf(subject).flatMap((layer) => [
    ...raiseInBundle(layer, "replicas"),
    ...(readOption(layer, "clone-max") === undefined ? [] : raiseInClone(subject.cib, layer, "clone-max")),
    // Anonymous instances cannot share a node.
    ...(isTrue(readOption(layer, "globally-unique")) ? raiseInClone(subject.cib, layer, "clone-node-max") : []),
  ]);
  return proposals.map((proposal) => ({ ...proposal, widens: true }));
}

/**
 * Proposes to allow one promoted instance. Only a limit of 0 is raised: a second primary corrupts the data of most
 * services.
 */
export function firstPromoted(subject: RemedySubject): Proposal[] {
  return layersOf(subject).flatMap((layer) => [
    ...raiseInBundle(layer, "promoted-max", "masters", 1),
    ...raiseInClone(subject.cib, layer, "promoted-max", "master-max", 1),
    ...raiseInClone(subject.cib, layer, "promoted-node-max", "master-node-max", 1),
  ]);
}

export function deleteDefaults({ cib }: RemedySubject): Proposal[] {
  const defaults = defaultsTarget(cib);
  return ["target-role", ...BLOCKING].flatMap((option) => {
    const text = `delete the default ${option}=${readOption(defaults, option)} of all resources`;
    return propose(deleteOption(defaults, option), text, ["defaults", "delete", option]);
  });
}

export function deleteProperties(...names: readonly string[]): (subject: RemedySubject) => Proposal[] {
  return ({ cib }) =>
    names.flatMap((name) =>
      propose(propertyEdits(cib, name, undefined, true), `delete the property ${name}`, ["property", "delete", name]),
    );
}

function utilizationIn(part: Element | undefined): { readonly name: string; readonly amount: number }[] {
  const own = childrenNamed(part, "utilization")
    .flatMap((set) => childrenNamed(set, "nvpair"))
    .map(({ attributes: { name = "", value = "" } }) => ({ name, amount: Number.parseInt(value, 10) || 0 }));
  return [...own, ...(part?.children.flatMap(utilizationIn) ?? [])];
}

/** Raises the node's capacity by what the resource and its neighbours need. */
export function moreCapacity({ cib, node, neighbours }: RemedySubject): Proposal[] {
  const needs = neighbours.flatMap(({ place }) => utilizationIn(place.element));
  return [...groupBy(needs, ({ name }) => name)].flatMap(([name, uses]) => {
    const now = utilizationIn(node.element).find((capacity) => capacity.name === name)?.amount ?? 0;
    const value = String(uses.reduce((sum, { amount }) => sum + amount, now));
    const text = `raise the capacity ${name} of ${node.name} from ${now} to ${value}, if the machine has that much`;
    const edits = nodeAttributeEdits(cib, node.name, name, value, "capacity");
    return propose(edits, text, ["attribute", "set", node.name, name, value, "--utilization"]);
  });
}
