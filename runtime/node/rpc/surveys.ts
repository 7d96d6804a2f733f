// Asks the members about resources that are not configured yet, so that a command can warn before it creates them. A
// survey tells where a resource's data lies on a node, and a preflight check whether the resource could start there.

import type { SurveyCall } from "../../model/records/preflight/targets.ts";
import { nodeName } from "../../model/values/wording.ts";
import { nowMs } from "../../os/clock.ts";
import { resultWithin } from "../../os/deadline.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import { SURVEY_TIMEOUT_MS } from "../../protocol/peer/readiness.ts";
import type { NodeConfig } from "../config/config.ts";
import type { NodeHost } from "../node-host.ts";

/**
 * Runs the surveys one at a time, so that at most one call is left hanging. Those that miss the deadline are omitted,
 * and left to the readiness assessment.
 */
export async function surveyHere(plugins: Pick<PluginHost, "survey">, calls: readonly SurveyCall[]) {
  const endMs = nowMs() + SURVEY_TIMEOUT_MS;
  const surveys = [];
  for (const call of calls) {
    const survey = nowMs() < endMs ? await resultWithin(endMs - nowMs(), plugins.survey(call)) : undefined;
    if (survey !== undefined) surveys.push({ id: call.resource.id, survey });
  }
  return { surveys };
}

/**
 * Surveys on this node first, and asks the peers only if that has a result. Most resources have no data, and then no
 * peer has to start their agents.
 */
export async function collectSurveys(
  { rpc, standing }: NodeHost,
  { nodes }: NodeConfig,
  calls: readonly SurveyCall[],
): Promise<ApiResult<"survey">> {
  const ask = async (id: number) => ({
    node: nodeName(nodes, id),
    surveys: (await rpc.call(id, "survey", { calls }))?.surveys ?? [],
  });
  const local = await ask(rpc.self);
  if (local.surveys.length === 0) return { nodes: [] };

  const members = standing?.view.members ?? [];
  const peers = members.filter(({ id }) => id !== rpc.self);
  return { nodes: [local, ...(await Promise.all(peers.map(({ id }) => ask(id))))] };
}

export async function preflightOn(
  { rpc, standing }: NodeHost,
  { nodes }: NodeConfig,
  { node, ...call }: ApiParams<"preflight">,
): Promise<ApiResult<"preflight">> {
  const member = standing?.view.members.find(({ id }) => nodeName(nodes, id) === node);
  const finding = member && (await rpc.call(member.id, "preflight", call));
  return finding ?? { result: { unknown: "The node is no member, or has not responded." }, paths: [] };
}
