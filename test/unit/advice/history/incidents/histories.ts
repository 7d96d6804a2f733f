// A written history: n2 is lost with the resource web, and n1 is the coordinator.

import type { HistoryEvent } from "../../../../../runtime/advice/history/incidents/types.ts";
import { element } from "../../../../../runtime/kernel/cib/element.ts";
import type { ClusterStatus } from "../../../../../runtime/model/status/schema.ts";
import { clusterStatus } from "../../../../../runtime/model/status.ts";

/** When n2 was last heard. */
export const START_EPOCH_MS = Date.UTC(2024, 11, 19, 22, 3, 13);

export function at(afterMs: number, kindAndCode: string, more: Partial<HistoryEvent> = {}): HistoryEvent {
  const [kind = "", code = ""] = kindAndCode.split(" ");
  return { epochMs: START_EPOCH_MS + afterMs, kind, code, text: code, severity: "info", recordedBy: ["n1"], ...more };
}

const lost = { node: "n2", severity: "warning" } as const;

export const LOSS = [
  at(1_000, "view departed", {
    ...lost,
    durationMs: 1_000,
    text: "n2 is no longer a member (silent, 1000 ms after its last message)",
  }),
  at(1_000, "view view"),
  at(1_005, "standing primary", { node: "n1" }),
  at(1_005, "recovery resources-down", { ...lost, resource: "web" }),
  at(1_010, "fence fence-begins", lost),
];

export const RECOVERY = [
  at(1_600, "fence fenced", { node: "n2", durationMs: 590 }),
  at(1_600, "operation start", { node: "n3", resource: "web" }),
  at(1_900, "operation start-done", { node: "n3", resource: "web", durationMs: 298 }),
  at(1_910, "recovery recovery-ended"),
];

export function statusWith(
  afterMs: number,
  now: { isUnclean?: boolean; isDisabled?: boolean; runsOn?: string },
): ClusterStatus {
  const { isUnclean = false, isDisabled: disabled = false, runsOn } = now;
  const empty = clusterStatus(element("cib"), undefined);
  const flags = { standby: false, maintenance: false, coordinator: false, local: false };
  const state = isUnclean ? "unclean" : "online";
  const activities =
    runsOn === undefined ? [] : [{ node: runsOn, role: "Started", failed: false, blocked: false } as const];
  const web = { id: "web", disabled, managed: true, maintenance: false, orphan: false, failed: false, activities };
  return {
    ...empty,
    epochMs: START_EPOCH_MS + afterMs,
    quorum: { ...empty.quorum, quorate: true },
    nodes: [{ id: "2", name: "n2", kind: "member", state, ...flags, running: 0, attributes: {} }],
    resources: [{ ...web, kind: "primitive", members: [] }],
  };
}
