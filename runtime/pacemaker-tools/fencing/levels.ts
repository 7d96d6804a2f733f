// The edits of `stonith_admin --register-level` and `--deregister-level`. A target is NAME, @PATTERN or
// ATTRIBUTE=VALUE.

import { type Element, element } from "../../kernel/cib/element.ts";
import { configSection } from "../../model/cib/sections.ts";
import { addLevelEdits, refusedDevice, removeLevelEdits, TOPOLOGY } from "../../model/edits/fence-level.ts";
import { type EditResult, freshId, plan, stepTo } from "../../model/edits/plan.ts";
import { levelGap } from "../../services/fence-coverage.ts";

/** The attributes of a <fencing-level> for a pattern or an attribute target; undefined for a node name. */
function selectorOf(target: string): Readonly<Record<string, string>> | undefined {
  const [, attribute, value = ""] = /^([^=]*)=(.*)$/s.exec(target) ?? [];
  if (attribute !== undefined) return { "target-attribute": attribute, "target-value": value };
  return target.startsWith("@") ? { "target-pattern": target.slice(1) } : undefined;
}

function findLevel(cib: Element, wanted: Readonly<Record<string, string>>): Element | undefined {
  return configSection(cib, "fencing-topology")?.children.find(({ attributes }) =>
    Object.entries(wanted).every(([name, value]) => attributes[name] === value),
  );
}

export function registerLevel(cib: Element, target: string, index: string, ids: readonly string[]): EditResult {
  const selector = selectorOf(target);
  if (selector === undefined) {
    const problem = levelGap(cib, target, ids)?.text;
    return problem === undefined ? addLevelEdits(cib, target, index, ids) : { refused: problem, code: "level" };
  }
  const refusal = ids.map((id) => refusedDevice(cib, id)).find((result) => result !== undefined);
  if (refusal !== undefined) return refusal;
  const devices = ids.join(",");
  const summary = `${target} is fenced through ${devices} on level ${index}.`;
  const old = findLevel(cib, { ...selector, index })?.attributes["devices"];
  if (old === devices) return plan([], summary);
  if (old !== undefined)
    return { refused: `${target} has a level ${index} already: ${old}. Deregister it first.`, code: "exists" };
  const level = element("fencing-level", { id: freshId(cib, `level-${index}`), ...selector, index, devices });
  return plan([{ edit: "put", parent: TOPOLOGY, element: level }], summary);
}

export function deregisterLevel(cib: Element, target: string, index: string): EditResult {
  const selector = selectorOf(target);
  if (selector === undefined) return removeLevelEdits(cib, target, index);
  const level = findLevel(cib, { ...selector, index });
  if (level === undefined) return { refused: `${target} has no level ${index}.` };
  return plan([{ edit: "delete", path: [...TOPOLOGY, stepTo(level)] }], `Level ${index} of ${target} is removed.`);
}
