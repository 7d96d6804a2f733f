// `resource update`: changes the parameters, meta attributes and operations of a resource.

import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  sameElement,
  sameElements,
  withChildren,
} from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { writtenOperations } from "../cib/resources.ts";
import { didYouMean } from "../nearest.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { isTrue } from "../values/text.ts";
import { defaultTimeouts } from "./advised-timeouts.ts";
import { metaEdits, metaTarget } from "./meta.ts";
import { changeOperations, type OperationChanges, operationText } from "./operations.ts";
import { deleteOption, parametersOf, readOption, readOptions, setOption } from "./options.ts";
import {
  type EditResult,
  findResource,
  idMaker,
  joinPlans,
  plan,
  planInTurn,
  type Refused,
  type ResourcePlace,
  withCautions,
} from "./plan.ts";

type Pair = readonly [name: string, value: string];

/** An empty value deletes. */
export interface Update {
  readonly params?: readonly Pair[];
  readonly meta?: readonly Pair[];
  /** The interval; "" for no monitor. */
  readonly monitor?: string;
  readonly operations?: OperationChanges;
  /** The timeouts that the agent advises. */
  readonly advised?: Readonly<Record<string, string>>;
  /** Accept unknown meta attributes. */
  readonly anyName?: boolean;
}

export function updateEdits(cib: Element, id: string, update: Update): EditResult {
  const { params = [], meta = [], monitor, operations = {}, anyName = false } = update;
  const hasOperations = monitor !== undefined || Object.values(operations).some((specs) => specs.length > 0);
  const steps: ((now: Element) => EditResult)[] = [
    ...params.map((pair) => (now: Element) => paramEdits(now, id, pair)),
    ...(meta.length === 0 ? [] : [(now: Element) => metaEdits(now, id, meta, anyName)]),
    ...(hasOperations ? [(now: Element) => operationEdits(now, id, update)] : []),
  ];
  const parts = planInTurn(cib, steps, (now, step) => step(now));
  if ("refused" in parts) return parts;

  const done = parts.filter(({ edits }) => edits.length > 0).map(({ summary }) => summary);
  return done.length === 0 ? plan([], `"${id}" already has these settings.`) : joinPlans(parts, done.join(" "));
}

/** Resolves a primitive by its own id, or by that of its clone. */
export function primitiveOf(cib: Element, id: string): ResourcePlace | Refused {
  const place = findResource(cib, id);
  if ("refused" in place || place.element.name === "primitive") return place;
  const members = place.element.children.filter(({ name }) => name === "primitive" || name === "group");
  const [only] = members;
  if (members.length === 1 && only?.name === "primitive") return findResource(cib, only.attributes["id"] ?? "");

  const names = members.map(({ attributes }) => attributes["id"]).join(", ");
  return {
    refused: `"${id}" is a ${place.element.name}: parameters and operations belong to its members. Name one of ${names}.`,
  };
}

function paramEdits(cib: Element, id: string, [name, value]: Pair): EditResult {
  const place = primitiveOf(cib, id);
  if ("refused" in place) return place;
  const own = place.element.attributes["id"] ?? id;
  const optionTarget = parametersOf(place);
  if (value !== "")
    return plan(setOption(cib, optionTarget, name, value), `The parameter ${name} of "${own}" is changed.`);
  if (readOption(optionTarget, name) !== undefined) {
    return plan(deleteOption(optionTarget, name), `The parameter ${name} of "${own}" is deleted.`);
  }
  const hint = didYouMean(name, Object.keys(readOptions(optionTarget)));
  return { refused: `"${own}" has no parameter "${name}", so there is nothing to delete.${hint}` };
}

function operationEdits(cib: Element, id: string, { monitor, operations = {}, advised = {} }: Update): EditResult {
  const place = primitiveOf(cib, id);
  if ("refused" in place) return place;

  const { element: primitive, path, parents } = place;
  const own = primitive.attributes["id"] ?? id;
  const section = childNamed(primitive, "operations") ?? element("operations");
  const shared = section.attributes["id-ref"];
  if (shared !== undefined) {
    return {
      refused: `"${own}" shares the operations "${shared}" with another resource. Change them there.`,
      code: "operation",
    };
  }

  const configuration = childNamed(cib, "configuration");
  const templates = childrenNamed(childNamed(configuration, "resources"), "template");
  const template = templates.find(({ attributes }) => attributes["id"] === primitive.attributes["template"]);
  const { remove = [], set = [], add = [] } = operations;
  const changed = changeOperations(
    monitor === "" ? section.children.filter((one) => !isMonitor(one)) : section.children,
    { remove, set: monitor ? [{ name: "monitor", options: { interval: monitor } }, ...set] : set, add },
    {
      id: own,
      agent: (template ?? primitive).attributes,
      advised,
      isPromotable: parents.some(isPromotable),
      template: writtenOperations(template),
      defaults: defaultTimeouts(configuration),
      fresh: idMaker(cib),
    },
  );
  if ("refused" in changed) return changed;

  const before = section.children;
  const after = changed.operations;
  if (sameElements(before, after)) return plan([], "");

  const texts = (these: readonly Element[], others: readonly Element[]): string =>
    these
      .filter((one) => !others.some((other) => sameElement(one, other)))
      .map(operationText)
      .join("; ");
  const created = texts(after, before);
  const gone = texts(before, after);
  const summary = [
    ...(created !== "" ? [`"${own}" now has: ${created}.`] : []),
    ...(gone !== "" ? [created === "" ? `Removed from "${own}": ${gone}.` : `Before: ${gone}.`] : []),
  ].join(" ");
  const isUnmonitored = before.some(isMonitor) && !after.some(isMonitor) && template === undefined;
  const notes = isUnmonitored ? [`"${own}" has no monitor any more: its failures will not be detected.`] : [];

  const edits: CibEdit[] = [{ edit: "put", parent: path, element: withChildren(section, after) }];
  return withCautions(plan(edits, summary, notes), changed.cautions);
}

function isMonitor({ attributes }: Element): boolean {
  return attributes["name"] === "monitor" && parseIntervalMs(attributes["interval"]) > 0;
}

function isPromotable(parent: Element): boolean {
  return parent.name === "master" || isTrue(readOption(metaTarget({ element: parent, path: [] }), "promotable"));
}
