// `resource restart`: invalidates the digest of the recorded start. The scheduler then restarts the resource and its
// dependents in place, in one transition, so the client need not stay to start it again. A timestamp in the
// configuration records author and reason in the history.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { idOf } from "../cib/elements.ts";
import { implicitResource } from "../cib/implicit-resources.ts";
import { OCF } from "../cib/ocf-codes.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { baseId, primitiveIds } from "../cib/resources.ts";
import { historyPlaces, nodeStates } from "../cib/status-section.ts";
import { ENTRY, historiesOf, recordedResult } from "../history/entries.ts";
import { metaTarget } from "./meta.ts";
import { setOption } from "./options.ts";
import { type EditResult, findResource, plan, stepTo } from "./plan.ts";

/** Replaces the parameter digest, and never matches one. */
export const RESTART_REQUESTED = "restart-asked";

/** The attributes that a request sets in the history entry of the start. null deletes an attribute. */
const MARK: Readonly<Record<string, string | null>> = {
  "op-digest": RESTART_REQUESTED,
  "op-restart-digest": null,
  "op-secure-digest": null,
};

/** The meta attribute with the time of the last restart request. The scheduler ignores it. */
const RESTARTED = "systole-restarted";

/** `moment`: the current time, as text. `node` limits the restart to what runs there. */
export function restartEdits(cib: Element, id: string, moment: string, node?: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const { element } = place;
  const ids = new Set(element.name === "bundle" ? [id] : primitiveIds(element));
  // The node may be a replica, and then only its container is meant.
  const container = element.name === "bundle" && node !== undefined ? remoteNodes(cib).get(node)?.host : undefined;
  const edits: CibEdit[] = [];
  for (const { nodeName, history, path } of historyPlaces(cib)) {
    const isMeant = node === undefined || nodeName === node || idOf(history) === container;
    if (!isMeant || !ids.has(ownerOf(cib, history)) || !hasStarted(history)) continue;
    for (const operation of recordsOfStart(history)) {
      edits.push({ edit: "set", path: [...path, stepTo(operation)], attributes: MARK });
    }
  }

  const where = node === undefined ? "" : ` on ${node}`;
  if (edits.length > 0) {
    const stamp = setOption(cib, metaTarget(place), RESTARTED, moment);
    return plan([...edits, ...stamp], `"${id}" will be restarted${where}.`);
  }
  return {
    refused: `"${id}" does not run${where}, so it cannot be restarted. "systole resource why ${id}" says why.`,
    code: "stopped",
  };
}

/** The resource that an edit restarts, if the edit is exactly the mark that `restartEdits` writes. */
export function restartedResource({ path, attributes }: Extract<CibEdit, { edit: "set" }>): string | undefined {
  const [resource, operation] = path.slice(-2);
  const isMark = Object.keys({ ...MARK, ...attributes }).every((name) => attributes[name] === MARK[name]);
  return isMark && resource?.name === "lrm_resource" && operation?.name === ENTRY ? resource.id : undefined;
}

/** The times of the last restart requests for a resource and its members. Every request changes them. */
export function restartRequests({ name, attributes, children }: Element): string[] {
  if (name === "nvpair") return attributes["name"] === RESTARTED ? [attributes["value"] ?? ""] : [];
  return children.flatMap(restartRequests);
}

/** True while a requested restart has not begun. */
export function isRestartDue(cib: Element, ids: ReadonlySet<string>): boolean {
  return nodeStates(cib).some((state) =>
    historiesOf(state).some(
      (resource) =>
        ids.has(ownerOf(cib, resource)) &&
        recordsOfStart(resource).some(({ attributes }) => attributes["op-digest"] === RESTART_REQUESTED),
    ),
  );
}

/** The resource to which a restart of this history belongs: its primitive, or the bundle of a container. */
function ownerOf(cib: Element, { attributes: { id = "" } }: Element): string {
  const implicit = implicitResource(cib, id);
  return implicit?.kind === "container" ? implicit.bundle : baseId(id);
}

/** True if the last operation or probe left the resource running. */
function hasStarted(resource: Element): boolean {
  return recordsOfStart(resource).some((operation) => {
    const code = recordedResult(operation);
    return operation.attributes["operation"] !== "stop" && (code === OCF.ok || code === OCF.promoted);
  });
}

/**
 * The entries of a history that tell how the resource was started. The entries of a live migration outlast every later
 * stop and start, so they count only until the next operation.
 */
function recordsOfStart({ children }: Element): Element[] {
  const entries = children.filter(
    (entry) => entry.attributes["interval"] === "0" && !idOf(entry).includes("_last_failure_"),
  );
  const isPastMigration = ({ attributes: { operation, "call-id": callId } }: Element): boolean =>
    operation?.startsWith("migrate_") === true &&
    entries.some(({ attributes }) => Number(attributes["call-id"]) > Number(callId));
  return entries.filter((entry) => !isPastMigration(entry));
}
