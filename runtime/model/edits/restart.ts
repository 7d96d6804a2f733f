// `resource restart`: what is recorded of its start counts no longer. So the cluster starts it anew where it is, with what depends on it,
// in one plan: nobody has to come back to start it again. The time stands in the configuration, so that the history knows who asked and why.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { baseId, primitivesIn } from "../cib/resources.ts";
import { metaHome } from "./meta.ts";
import { setOption } from "./options.ts";
import { type EditResult, findResource, plan, stepTo } from "./plan.ts";

/** Stands in the place of a digest of parameters, and is none. */
export const RESTART_ASKED = "restart-asked";

/** The meta attribute with the time of the last restart that was asked for. No plan depends on it. */
const RESTARTED = "systole-restarted";

/** Restarts a resource where it runs. `moment`: now, in words. */
export function restartEdits(cib: Element, id: string, moment: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const ids = new Set(primitivesIn(place.element).map(({ attributes }) => attributes["id"] ?? ""));
  const edits: CibEdit[] = [];
  for (const state of childrenNamed(childNamed(cib, "status"), "node_state")) {
    const lrm = childNamed(state, "lrm");
    const list = childNamed(lrm, "lrm_resources");
    if (lrm === undefined || list === undefined) continue;
    for (const resource of list.children) {
      if (!ids.has(baseId(resource.attributes["id"] ?? "")) || !hasStarted(resource)) continue;
      const path: CibPath = [{ name: "status" }, ...[state, lrm, list, resource].map(stepTo)];
      for (const operation of resource.children.filter(isRecordOfStart)) {
        const attributes = { "op-digest": RESTART_ASKED, "op-restart-digest": null, "op-secure-digest": null };
        edits.push({ edit: "set", path: [...path, stepTo(operation)], attributes });
      }
    }
  }
  if (edits.length > 0) {
    return plan([...edits, ...setOption(cib, metaHome(place), RESTARTED, moment)], `"${id}" will be restarted.`);
  }
  return {
    refused: `"${id}" does not run, so it cannot be restarted. "systole resource why ${id}" says why.`,
    code: "stopped",
  };
}

/** Whether a restart that was asked for has still to begin. */
export function isRestartDue(cib: Element, ids: ReadonlySet<string>): boolean {
  return childrenNamed(childNamed(cib, "status"), "node_state").some((state) =>
    (childNamed(childNamed(state, "lrm"), "lrm_resources")?.children ?? []).some(
      (resource) =>
        ids.has(baseId(resource.attributes["id"] ?? "")) &&
        resource.children.some(({ attributes }) => attributes["op-digest"] === RESTART_ASKED),
    ),
  );
}

/** What was done last, or was found by a look, left it running. */
function hasStarted(resource: Element): boolean {
  return resource.children.some((operation) => {
    const { operation: task = "", "rc-code": code } = operation.attributes;
    return isRecordOfStart(operation) && task !== "stop" && (code === "0" || code === "8");
  });
}

function isRecordOfStart({ attributes }: Element): boolean {
  return attributes["interval"] === "0" && !(attributes["id"] ?? "").includes("_last_failure_");
}
