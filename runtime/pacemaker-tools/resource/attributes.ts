// crm_resource: reads, sets and deletes parameters, meta attributes and utilization.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { valuesOf } from "../../model/cib/attribute-sets.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import {
  type ConfiguredResource,
  hasParameterRules,
  isClone,
  isResource,
  readParameters,
  readResource,
} from "../../model/cib/resources.ts";
import { setOption } from "../../model/edits/options.ts";
import { idMaker, type ResourcePlace, resourcePlaces, stepTo } from "../../model/edits/plan.ts";
import { markedEdits } from "../../model/records/agent-written.ts";
import { momentNow } from "../../os/time-zone.ts";
import { ToolError } from "../exit-codes.ts";
import { parentElement, textElement } from "../output.ts";
import { failure, type Handler, type ResourceCall, type Step } from "./call.ts";

type SetKind = "instance_attributes" | "meta_attributes" | "utilization";

/** The pairs that a command is about. */
interface Selector {
  readonly kind: SetKind;
  readonly name: string;
  readonly setId: string | undefined;
  readonly pairId: string | undefined;
}

function selectorOf({ options }: ResourceCall, name = ""): Selector {
  const chosen = options.last("meta", "utilization");
  const kind = chosen === "meta" ? "meta_attributes" : (chosen ?? "instance_attributes");
  return { kind, name, setId: options.get("set-name"), pairId: options.get("nvpair") };
}

export const get: Handler = async (call) => {
  const cib = await call.context.cib.read();
  const { kind, name } = selectorOf(call, call.options.get("get-parameter"));
  const value = (await effectiveValues(cib, call, kind)).get(name);
  if (value === undefined) call.context.printError(`Attribute '${name}' not found for '${call.resourceId()}'\n`);
  else if (!call.isXml) call.printLines([value]);
  else
    call.printLines(parentElement("list", { name: "attributes", count: "1" }, [textElement("item", { name }, value)]));
};

/** The values that apply to the resource, after templates, inheritance and rules. */
async function effectiveValues(cib: Element, call: ResourceCall, kind: SetKind): Promise<ReadonlyMap<string, string>> {
  const configuration = configurationAt(cib, momentNow());
  const { element: own, parents } = call.place(cib);
  let resource: ConfiguredResource = readResource(configuration, parents[0] ?? own);
  for (const part of [...parents, own].slice(1))
    resource = resource.children.find(({ id }) => id === idOf(part)) ?? resource;
  if (kind === "meta_attributes") return resource.meta;
  if (kind === "utilization") return valuesOf(resource.config, kind, configuration.input);
  if (!hasParameterRules(resource, configuration.input.resolve)) return readParameters(resource, configuration.input);
  // Rules are evaluated for the node that runs the resource.
  const { onlyNodeOf } = await import("./state.ts");
  const nodeAttributes = onlyNodeOf(cib, call.resourceId())?.attributes;
  return readParameters(resource, { ...configuration.input, nodeAttributes });
}

function pairsOf({ element: owner, path }: ResourcePlace, { kind, name, setId, pairId }: Selector) {
  return childrenNamed(owner, kind)
    .filter((set) => idOf(set) === (setId ?? idOf(set)))
    .flatMap((set) =>
      childrenNamed(set, "nvpair")
        .filter((pair) => pair.attributes["name"] === name && idOf(pair) === (pairId ?? idOf(pair)))
        .map((pair): { pair: Element; path: CibPath } => ({ pair, path: [...path, stepTo(set), stepTo(pair)] })),
    );
}

function onlyPair(place: ResourcePlace, selector: Selector) {
  const pairs = pairsOf(place, selector);
  if (pairs.length <= 1) return pairs[0];
  const ids = pairs.map(({ pair }) => idOf(pair)).join(", ");
  throw failure("multiple", `'${selector.name}' is set more than once: ${ids}. Choose one with --nvpair.`);
}

interface Owners {
  readonly places: readonly ResourcePlace[];
  /** Tells the operator that the change goes to another resource than the named one. */
  readonly notes: readonly string[];
}

/** The resource, and the clone whose content it is. */
function withClone(cib: Element, place: ResourcePlace): ResourcePlace[] {
  return [place, ...placesOf(cib, place.parents.slice(-1).filter(isClone))];
}

function placesOf(cib: Element, resources: readonly Element[]): ResourcePlace[] {
  const places = resourcePlaces(cib);
  return resources.flatMap((resource) => places.get(idOf(resource)) ?? []);
}

/**
 * The resources on which to change a meta attribute of `place`. Members that have a value are changed, because it
 * overrides that of their group or clone. A clone and its content count as one service, and a new value goes to the
 * clone.
 */
function ownersOf(cib: Element, place: ResourcePlace, hasValue: (place: ResourcePlace) => boolean): Owners {
  const { element, parents } = place;
  const holders = placesOf(cib, element.children.filter(isResource)).filter(hasValue);
  const parent = parents.at(-1);

  if (isClone(element) && holders.length > 0) {
    const notes = holders.map((holder) => `Using '${idOf(holder.element)}', whose value overrides that of its clone.`);
    return { places: holders, notes };
  }
  if (parent !== undefined && isClone(parent) && !hasValue(place)) {
    return { places: placesOf(cib, [parent]), notes: [`Using '${idOf(parent)}', the clone of '${idOf(element)}'.`] };
  }
  return { places: [...holders, place], notes: [] };
}

/**
 * Applies `step`, in one change, to the named resource and to `others`. Without --force, a meta attribute is changed
 * where it takes effect, which may be the resource's clone or members (`ownersOf`).
 */
function changeOwners(
  call: ResourceCall,
  selector: Selector,
  verb: "set" | "delete",
  step: (cib: Element, owner: ResourcePlace) => Step,
  others: readonly string[] = [],
): Promise<void> {
  const force = call.options.has("force");
  const allSteps = (cib: Element) => {
    const lines: string[] = [];
    const places = [call.place(cib), ...others.flatMap((id) => resourcePlaces(cib).get(id) ?? [])];
    const owners = places.flatMap((place) => {
      if (force || selector.kind !== "meta_attributes") return [place];
      const { places: found, notes } = ownersOf(cib, place, (owner) => pairsOf(owner, selector).length > 0);
      lines.push(...notes);
      return verb === "set" && (selector.setId ?? selector.pairId) !== undefined ? found.slice(-1) : found;
    });

    const steps = [...new Set(owners)].map((owner) => step(cib, owner));
    lines.push(...steps.flatMap((part) => part.lines));
    return {
      edits: steps.flatMap(({ edits }) => edits),
      lines,
      summary: `${verb} ${selector.name} of ${call.resourceId()}`,
    };
  };

  return call.change(allSteps, { force });
}

export const set: Handler = async (call) => {
  const { options, context } = call;
  const selector = selectorOf(call, options.get("set-parameter"));
  const value = options.get("parameter-value") ?? "";
  if (value === "") throw new ToolError("usage", "--set-parameter needs a value. Give it with -v.");
  const follows = options.has("recursive") && selector.kind === "meta_attributes";
  const dependents = follows ? (await import("./constraints.ts")).dependentsOf(await context.cib.read(), call) : [];
  const step = (cib: Element, owner: ResourcePlace): Step => {
    if (selector.kind === "instance_attributes" && !options.has("force")) refuseMetaName(cib, owner, selector.name);
    const found = setPair(cib, owner, selector, value);
    return context.resource === undefined ? found : { ...found, edits: agentEdits(cib, owner, selector, value, found) };
  };
  return changeOwners(call, selector, "set", step, dependents);
};

/** A parameter with the name of a meta attribute is nearly always a forgotten --meta. */
function refuseMetaName(cib: Element, place: ResourcePlace, name: string): void {
  for (const owner of withClone(cib, place)) {
    const [found] = pairsOf(owner, { kind: "meta_attributes", name, setId: undefined, pairId: undefined });
    if (found === undefined) continue;
    const problem = `'${name}' is a meta attribute of '${idOf(owner.element)}' (id=${idOf(found.pair)}).`;
    throw failure("multiple", `${problem} Add --meta to change it, or --force to set a parameter of that name.`);
  }
}

function setPair(cib: Element, owner: ResourcePlace, selector: Selector, value: string): Step {
  const { kind, name, pairId } = selector;
  const resource = idOf(owner.element);
  const line = (id: string, set: string | undefined): string =>
    `Set '${resource}' option: id=${id}${set === undefined ? "" : ` set=${set}`} name=${name} value=${value}`;
  const found = onlyPair(owner, selector);
  if (found !== undefined) {
    const isSame = found.pair.attributes["value"] === value;
    const edits: CibEdit[] = isSame ? [] : [{ edit: "set", path: found.path, attributes: { value } }];
    return { edits, lines: [line(idOf(found.pair), selector.setId)] };
  }
  const fresh = idMaker(cib);
  const wanted = selector.setId ?? `${resource}-${kind}`;
  const exists = childrenNamed(owner.element, kind).some((set) => idOf(set) === wanted);
  const setId = exists || selector.setId !== undefined ? wanted : fresh(wanted);
  // A pair of another name must not be overwritten.
  if (pairId !== undefined && fresh(pairId) !== pairId)
    throw failure("exists", `The id '${pairId}' is taken or invalid.`);
  const pair = element("nvpair", { id: pairId ?? fresh(`${setId}-${name}`), name, value });
  const edit: CibEdit = exists
    ? { edit: "put", parent: [...owner.path, { name: kind, id: setId }], element: pair }
    : { edit: "put", parent: owner.path, element: element(kind, { id: setId }, [pair]) };
  return { edits: [edit], lines: [line(idOf(pair), setId)] };
}

/**
 * Marks an agent's write as such (model/records/agent-written.ts), so that applying a configuration file keeps it. It
 * marks utilization, which agents measure, and new parameters. A parameter that the operator has configured stays
 * unmarked: it belongs in the configuration file, because a new cluster needs it.
 */
function agentEdits(cib: Element, owner: ResourcePlace, selector: Selector, value: string, { edits }: Step) {
  const { kind, name, setId, pairId } = selector;
  const isNew = pairsOf(owner, selector).length === 0;
  if (pairId !== undefined || kind === "meta_attributes" || (kind === "instance_attributes" && !isNew)) return edits;
  // Add a new pair to an existing set. A second set would count as drift from the configuration file.
  const target = { owner: owner.element, path: owner.path, set: kind, newSetId: `${idOf(owner.element)}-${kind}` };
  return markedEdits(cib, isNew && setId === undefined ? setOption(cib, target, name, value) : edits);
}

export const remove: Handler = (call) => {
  const selector = selectorOf(call, call.options.get("delete-parameter"));
  const set = selector.setId === undefined ? "" : ` set=${selector.setId}`;
  return changeOwners(call, selector, "delete", (_, owner) => {
    const found = onlyPair(owner, selector);
    if (found === undefined) return { edits: [], lines: [] };
    const line = `Deleted '${idOf(owner.element)}' option: id=${idOf(found.pair)}${set} name=${selector.name}`;
    return { edits: [{ edit: "delete", path: found.path }], lines: [line] };
  });
};
