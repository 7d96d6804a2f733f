// The steps of a recorded incident, from the events and the fencing history. They only illustrate it: no figure depends
// on them.

import { groupBy } from "../../../kernel/objects.ts";
import type { RecordedFault } from "../../../model/records/availability/record.ts";
import type { FencingRecord } from "../../../model/status/schema.ts";
import { OPERATIONS } from "./parts.ts";
import type { HistoryEvent, Step } from "./types.ts";

/** A step may begin this long before a fault is on record, by the clock of another node. */
const SLACK_MS = 500;

export interface StepQuery {
  readonly faults: readonly RecordedFault[];
  readonly resources: ReadonlySet<string>;
  /** Steps that begin later belong to something else. */
  readonly untilEpochMs: number;
}

export class StepFinder {
  readonly #operations: ReadonlyMap<string | undefined, readonly Step[]>;
  readonly #fences: readonly Step[];

  /** `events`: oldest first. */
  constructor(events: readonly HistoryEvent[], fences: readonly FencingRecord[], nowEpochMs: number) {
    this.#operations = groupBy(operationSteps(events, nowEpochMs), ({ resource }) => resource);
    this.#fences = fences.filter(({ action }) => action !== "on").map((fence) => fenceStep(fence, nowEpochMs));
  }

  /**
   * The steps of one incident: the detection of its faults, the fences of its nodes and the operations of its
   * resources. A step counts if it began between the first fault and `untilEpochMs`. A failed step may have begun
   * earlier, because its failure can be that fault.
   */
  of({ faults, resources, untilEpochMs }: StepQuery): Step[] {
    const sinceEpochMs = Math.min(...faults.map(({ epochMs }) => epochMs)) - SLACK_MS;
    const nodes = new Set(faults.map(({ node }) => node));
    const candidates = [
      ...this.#fences.filter(({ node }) => nodes.has(node)),
      ...[...resources].flatMap((resource) => this.#operations.get(resource) ?? []),
    ];

    const isWithin = ({ startEpochMs, durationMs = 0, outcome }: Step): boolean =>
      startEpochMs <= untilEpochMs && startEpochMs + (outcome === "failed" ? durationMs : 0) >= sinceEpochMs;
    return [...faults.flatMap(detectionStep), ...candidates.filter(isWithin)];
  }
}

function detectionStep({ kind, node = "", resource = "", earliestEpochMs, epochMs }: RecordedFault): Step | [] {
  const times = { startEpochMs: earliestEpochMs, durationMs: epochMs - earliestEpochMs };
  const step = { kind: "detection", outcome: "done", node, ...times } as const;
  if (kind === "node-lost") return { ...step, title: `Detect the loss of ${node}` };
  return kind === "blocked" ? { ...step, title: `Detect that ${resource} does not serve`, resource } : [];
}

function fenceStep({ target: node, state, epochMs, durationMs, cause }: FencingRecord, nowEpochMs: number): Step {
  const title = cause?.code === "confirmed" ? `Confirm that ${node} is off` : `Fence ${node}`;
  const tookMs = state === "pending" ? Math.max(0, nowEpochMs - epochMs) : Math.round(durationMs ?? 0);
  return { kind: "fence", title, node, startEpochMs: epochMs, durationMs: tookMs, outcome: state };
}

/**
 * The step of each operation in the events. An operation without a result is pending until its node departs. Its end is
 * then unknown, unless the node was only cut off and has logged the result.
 */
function operationSteps(events: readonly HistoryEvent[], nowEpochMs: number): Step[] {
  const steps: Step[] = [];
  const begun = new Map<string, Step>();
  const departed = new Map<string, Step>();
  for (const { kind: eventKind, code, node, resource, severity, epochMs, durationMs = 0 } of events) {
    if (code === "departed" || code === "remote-lost")
      for (const [title, step] of begun) if (step.node === node && begun.delete(title)) departed.set(title, step);

    const [, operation = "", result] = /^(.*?)(?:-(done|failed))?$/.exec(code) ?? [];
    const [kind, verb] = (eventKind === "operation" && OPERATIONS.get(operation)) || [];
    if (kind === undefined || node === undefined || resource === undefined) continue;
    // Probes have the severity `info`.
    if (kind === "detection" && severity === "info") continue;

    const title = `${verb} ${resource} on ${node}`;
    const startEpochMs =
      result === undefined ? epochMs : (begun.get(title)?.startEpochMs ?? epochMs - Math.round(durationMs));
    const step = { kind, title, node, resource, startEpochMs, outcome: "unknown" } as const;
    const unfinished = departed.get(title);
    departed.delete(title);
    if (result === undefined) {
      if (unfinished !== undefined) steps.push(unfinished);
      begun.set(title, step);
    } else {
      begun.delete(title);
      steps.push({ ...step, durationMs: epochMs - startEpochMs, outcome: result === "done" ? "done" : "failed" });
    }
  }

  const pending = [...begun.values()].map(
    (step): Step => ({ ...step, outcome: "pending", durationMs: Math.max(0, nowEpochMs - step.startEpochMs) }),
  );
  return [...steps, ...departed.values(), ...pending];
}
