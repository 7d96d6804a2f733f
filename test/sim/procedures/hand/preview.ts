// The preview of a change as a client computes it, in the terms of the calls that it predicts.

import { planChange } from "../../../../runtime/client/change/plan.ts";
import { findingsOf } from "../../../../runtime/client/change/resumption.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { baseId } from "../../../../runtime/model/cib/resources.ts";
import { UNRECORDED_MONITOR } from "../../../../runtime/services/calls.ts";
import { activeResources } from "../../../../runtime/services/controller/status/history.ts";
import type { RequestOutcome } from "../../../../runtime/services/messages.ts";
import type { PlannedAction } from "../../../../runtime/services/scheduler/mod.ts";
import { FENCE_DEVICE } from "../../configuration.ts";
import { Violation } from "../site.ts";
import type { HandCluster } from "./cluster.ts";

export interface Preview {
  /** Each is "VERB SERVICE NODE", or "fence NODE". */
  readonly calls: readonly string[];
  readonly doubles: readonly string[];
  readonly gaps: readonly string[];
}

/** `isProbing`: false for the last release, which plans from the recorded state. */
export async function previewOf(cluster: HandCluster, edits: readonly CibEdit[], isProbing: boolean): Promise<Preview> {
  const before = cluster.cib();
  const edited = applyEdits(before, edits);
  if (!edited.ok) throw new Violation("refused", edited.reason);

  const change = { before, after: edited.cib };
  const findings = isProbing
    ? await findingsOf(change, async (node, { resource, timeoutMs }) => probe(cluster, node, resource, timeoutMs))
    : undefined;
  const { cib = edited.cib, doubles = [], gaps = [] } = findings ?? {};

  const { actions, alreadyPlanned } = planChange(before, cib);
  const all = [...actions, ...alreadyPlanned].filter(({ blocked, subject }) => !blocked && subject !== FENCE_DEVICE);
  cluster.world.note("op", `preview: ${JSON.stringify({ all, doubles, gaps })}`);
  return { calls: all.flatMap((action) => callsOf(action, cib)), doubles, gaps };
}

let probes = 0;

function probe(cluster: HandCluster, name: string, resource: string, timeoutMs: number): RequestOutcome {
  const node = cluster.running.find((one) => one.name === name);
  const answers: RequestOutcome[] = [];
  probes += 1;

  const id = `probe-${probes}`;
  const request = { id, resource, verb: "monitor", meta: { [UNRECORDED_MONITOR]: "true" }, timeoutMs } as const;
  cluster.world.operators.expectAnswer(id, (outcome) => answers.push(outcome));
  node?.life?.input({ type: "agent-request", request });
  if (node !== undefined && answers.length === 0) cluster.wait(timeoutMs, () => answers.length > 0);
  return answers[0] ?? { outcome: "refused", code: "timeout", reason: "" };
}

/** `cib`: the one that was planned for. */
function callsOf({ kind, subject, detail, nodes }: PlannedAction, cib: Element): string[] {
  const service = baseId(subject);
  const call = (verb: string, on: readonly string[]) => on.map((node) => `${verb} ${service} ${node}`);
  const runsOn = (node: string) => activeResources(cib, node.slice(1)).includes(service);

  if (kind === "fence") return [`fence ${subject}`];
  if (kind === "start" || kind === "stop") return call(kind, nodes);
  if (kind === "promote" && detail.startsWith("Stopped")) return call("start", nodes);
  if (kind !== "move" && kind !== "restart" && kind !== "recover") return [];

  const target = detail.split(" ").findLast((word) => nodes.includes(word));
  const sources = nodes.filter((node) => node !== target || runsOn(node));
  return [...call("stop", sources), `start ${service} ${target}`];
}
