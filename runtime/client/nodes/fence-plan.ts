// Predicts what follows if an operator fences a node.

import { type Effect, isOutage, type Remark } from "../../advice/forecast/types.ts";
import { problemLine } from "../../advice/problem.ts";
import { findAnyNode } from "../../model/edits/plan.ts";
import { leftRunningText, named } from "../../model/status/format.ts";
import { orThrow } from "../../os/errors.ts";
import type { Harm } from "../change/approval.ts";
import type { Connection } from "../connection.ts";
import { whatIf } from "../diagnostics/what-if.ts";
import { readStatus } from "../read-status.ts";
import { queryCib, queryReport } from "../session.ts";
import { departureDangers, quorumInputOf } from "./departure.ts";

export interface FencePlan {
  readonly node: string;
  /** The loss of quorum or fencing, a fence that cannot work, and the services that stay down. */
  readonly risks: readonly Remark[];
  readonly warnings: readonly string[];
  readonly effects: readonly Effect[];
  readonly harms: readonly Harm[];
}

/** Judges the fence devices by their configuration: reading a device that hangs takes a minute. */
export async function planFence(connection: Connection, name: string): Promise<FencePlan> {
  const node = orThrow(findAnyNode((await queryCib(connection)).cib, name)).name;
  const {
    state,
    leftRunning,
    unfenceable,
    connection: link,
  } = (await readStatus(connection)).nodes.find((entry) => entry.name === node) ?? {};
  // A node that is down or not connected has no loss to predict. Only remote and guest nodes have a `link`.
  if (state === "offline" || state === "unclean" || (link !== undefined && state === "pending")) {
    const risks =
      unfenceable === undefined ? [] : [{ code: "unfenceable", text: `${node} cannot be fenced. ${unfenceable}` }];
    const condition = leftRunning === undefined ? `${state} already` : leftRunningText(leftRunning);
    return {
      node,
      risks,
      warnings: [`${node} is ${state === "pending" ? "not connected" : condition}.`],
      effects: [],
      harms: [],
    };
  }

  const { losses } = await whatIf(connection, { node, readDevices: false });
  const input = await quorumInputOf(connection, await queryReport(connection));
  const dangers = input === undefined ? [] : departureDangers(input, node);
  const risks = losses.flatMap(({ quorum, fencing, effects }) => [
    ...dangers.map((danger) => ({ code: danger.code, text: problemLine(danger) })),
    ...(quorum.code === "kept" || dangers.length > 0 ? [] : [{ code: "quorum-lost", text: quorum.text }]),
    ...(fencing.code === "ready" || fencing.code === "no-quorum" ? [] : [{ code: "unfenceable", text: fencing.text }]),
    ...outages(effects),
  ]);

  const effects = losses.flatMap((loss) => loss.effects);
  const harms = [
    ...risks.map(({ code, text }) => ({ key: code, text })),
    ...effects.map(({ resource, kind, text }) => ({ key: `${kind} ${resource}`, text: `${resource} ${text}` })),
  ];
  return { node, risks, warnings: losses.flatMap(({ warnings }) => warnings.map(({ text }) => text)), effects, harms };
}

function outages(effects: readonly Effect[]): Remark[] {
  const ids = effects.filter(isOutage).map(({ resource }) => resource);
  return ids.length === 0 ? [] : [{ code: "not-running", text: `Not recovered: ${named(ids)}.` }];
}
