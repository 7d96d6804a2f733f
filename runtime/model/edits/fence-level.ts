// `fence level`: edits the fencing topology. Levels are tried in order, and all devices of a level must succeed.

import { type Element, element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { POSITIVE } from "../validate/values.ts";
import { type EditResult, findAnyNode, freshId, plan, type Refused, resourcePlaces, stepTo } from "./plan.ts";

export const TOPOLOGY: CibPath = [{ name: "configuration" }, { name: "fencing-topology" }];

export interface Level {
  readonly id: string;
  /** A node name, or a description of the matching nodes. */
  readonly target: string;
  readonly level: number;
  readonly devices: readonly string[];
}

/** All levels, sorted by target and number. */
export function levelsOf(cib: Element): Level[] {
  const levels = (configSection(cib, "fencing-topology")?.children ?? []).map((one) => {
    const { id = "", target, index, devices = "" } = one.attributes;
    const { "target-pattern": pattern, "target-attribute": attribute, "target-value": value } = one.attributes;
    const others = pattern === undefined ? `nodes with ${attribute}=${value}` : `nodes matching ${pattern}`;
    return { id, target: target ?? others, level: Number(index), devices: devices.split(",").map((id) => id.trim()) };
  });
  return levels.sort((a, b) => (a.target === b.target ? a.level - b.level : a.target < b.target ? -1 : 1));
}

/** The error if `id` is not a fence device. */
export function refusedDevice(cib: Element, id: string): Refused | undefined {
  const places = resourcePlaces(cib);
  const found = places.get(id);
  if (found?.isFenceDevice) return undefined;

  const devices = [...places].flatMap(([name, { isFenceDevice }]) => (isFenceDevice ? name : []));
  const list = devices.length === 0 ? " None is configured." : ` The fence devices are ${devices.join(", ")}.`;
  const problem = found === undefined ? `There is no fence device "${id}".` : `"${id}" is not a fence device.`;
  return { refused: `${problem}${didYouMean(id, devices) || list}` };
}

export function addLevelEdits(cib: Element, nodeName: string, level: string, devices: readonly string[]): EditResult {
  const node = findAnyNode(cib, nodeName);
  if ("refused" in node) return node;
  if (!POSITIVE.accepts(level)) return { refused: `A level is ${POSITIVE.wanted}, not "${level}".`, code: "level" };
  for (const device of devices) {
    const refusal = refusedDevice(cib, device);
    if (refusal !== undefined) return refusal;
  }
  const wanted = [...new Set(devices)].join(",");
  const old = levelOf(cib, node.name, level);
  const text = `${node.name} is fenced through ${wanted.replaceAll(",", " and ")} on level ${Number(level)}`;
  if (old?.attributes["devices"] === wanted) return plan([], `${text} already.`);
  if (old !== undefined) {
    const next = `systole fence level remove ${node.name} ${Number(level)}`;
    return {
      refused: `${node.name} has a level ${Number(level)} already: ${old.attributes["devices"]}. Remove it first: ${next}`,
      code: "exists",
    };
  }
  const id = freshId(cib, `${node.name}-level-${Number(level)}`);
  const created = element("fencing-level", { id, target: node.name, index: `${Number(level)}`, devices: wanted });
  return plan([{ edit: "put", parent: TOPOLOGY, element: created }], `${text} now.`);
}

export function removeLevelEdits(cib: Element, nodeName: string, level: string): EditResult {
  const node = findAnyNode(cib, nodeName);
  const name = "refused" in node ? nodeName : node.name;
  const found = levelOf(cib, name, level);
  if (found !== undefined) {
    return plan(
      [{ edit: "delete", path: [...TOPOLOGY, stepTo(found)] }],
      `Level ${Number(level)} of ${name} is removed.`,
    );
  }
  if ("refused" in node) return node;
  const own = levelsOf(cib).filter(({ target }) => target === name);
  const list = own.length === 0 ? "It has none." : `It has ${own.map((one) => one.level).join(", ")}.`;
  return { refused: `${name} has no level ${level}. ${list}` };
}

function levelOf(cib: Element, node: string, level: string): Element | undefined {
  const levels = configSection(cib, "fencing-topology")?.children ?? [];
  return levels.find(
    ({ attributes }) =>
      attributes["target"]?.toLowerCase() === node.toLowerCase() && Number(attributes["index"]) === Number(level),
  );
}
