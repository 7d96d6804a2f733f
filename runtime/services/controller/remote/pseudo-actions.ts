// Records the two pseudo actions that change the state of a remote node. A pseudo action calls no agent. One stands for
// the fence of a guest, which the stop of its virtual machine or container has done. The other notes which remote nodes
// are in maintenance.

import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { nodeStatePath } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { isUnseen, remoteState } from "../../remote/node-state.ts";
import type { GraphAction } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { fenceActionOf } from "../fencing/fence-order.ts";
import { recordFence } from "./absence.ts";

export function changesStatus(action: GraphAction, cib: Element): boolean {
  return isNewFence(action, cib) || maintenanceEdits(action, cib).length > 0;
}

export function recordPseudoAction(action: GraphAction, context: ControllerContext): void {
  const { writer } = context;
  writer.write(maintenanceEdits(action, writer.working));
  if (!isNewFence(action, writer.working)) return;

  const node = action.node ?? "";
  recordFence(node, context);
  const text = `${node} is off, because its container, virtual machine or host has been stopped or fenced`;
  context.report({ kind: "fence", code: "fenced", text, severity: "info", node });
}

function isNewFence(action: GraphAction, cib: Element): boolean {
  if (action.operation !== "stonith" || fenceActionOf(action) === "on") return false;

  const state = remoteState(cib, action.node ?? "");
  return state !== undefined && (state.attributes["node_fenced"] === "0" || historiesOf(state).length > 0);
}

function maintenanceEdits({ maintenance = [] }: GraphAction, cib: Element): CibEdit[] {
  return maintenance.flatMap(({ id, attributes }): CibEdit[] => {
    const state = remoteState(cib, id);
    if (state === undefined || isUnseen(state)) return [];

    const differs = Object.entries(attributes).some(([name, value]) => state.attributes[name] !== value);
    return differs ? [{ edit: "set", path: nodeStatePath(id), attributes }] : [];
  });
}
