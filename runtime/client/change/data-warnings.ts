// Warns if a resource keeps data on one node that the other nodes would lack after a failover. It covers the resources
// that a change creates, or whose parameters it changes.

import type { Problem } from "../../advice/problem.ts";
import { faultProblem } from "../../advice/table.ts";
import { type Element, sameElement } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import {
  agentOf,
  isDisabled,
  isResource,
  primitivesOf,
  readParameters,
  readResource,
} from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { traitsOf } from "../../model/plugins/traits.ts";
import { recordedBindings } from "../../model/records/data-bindings.ts";
import { isPromotable, presencesIn, surveyCall } from "../../model/records/preflight/targets.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";
import type { CibPair } from "./types.ts";

/** How many resources are checked. The cluster's continual assessment covers the rest later. */
const MAX_RESOURCES = 100;

/** The primitives of those outermost resources of `cib` that are missing or different in `other`. */
export function differingPrimitives(cib: Element, other: Element) {
  const others = new Map(configSection(other, "resources")?.children.map((top) => [idOf(top), top]));
  const tops = (configSection(cib, "resources")?.children ?? []).filter((top) => {
    const counterpart = others.get(idOf(top));
    return isResource(top) && (counterpart === undefined || !sameElement(top, counterpart));
  });

  const configuration = configurationAt(cib, momentNow());
  return tops.flatMap((top) => primitivesOf(readResource(configuration, top)));
}

/**
 * For each differing primitive that may have local data, the request that asks its agent which local paths it uses (a
 * survey).
 */
function differingCalls(cib: Element, other: Element) {
  const configuration = configurationAt(cib, momentNow());
  return differingPrimitives(cib, other).flatMap((resource) => {
    const parameters = readParameters(resource, configuration.input);
    const call = surveyCall({ resource, parameters, traits: traitsOf(agentOf(resource), cib) }, cib);
    return call === undefined || isPromotable(resource) ? [] : { resource, call };
  });
}

export async function dataWarnings(connection: Connection, { before, after }: CibPair): Promise<Problem[]> {
  const names = allNodes(after).map(({ name }) => name);
  const known = new Set(differingCalls(before, after).map(({ call }) => JSON.stringify(call)));
  const changed = differingCalls(after, before)
    .filter(({ call }) => !known.has(JSON.stringify(call)))
    .slice(0, MAX_RESOURCES);
  if (changed.length === 0 || names.length < 2) return [];

  // This is only advice, so a refusal must not fail the change: the user may not be allowed to run agents.
  const params = { calls: changed.map(({ call }) => call) };
  const { nodes } = await connection
    .call("survey", params, { timeoutMs: CHECKUP_TIMEOUT_MS })
    .catch((error: unknown) => {
      if (error instanceof SystoleError) return { nodes: [] };
      throw error;
    });
  if (nodes.length === 0) return [];

  // Imported on demand, because the module's schemas are slow to load.
  const { LocalData } = await import("../../model/records/preflight/local-data.ts");
  const surveysOn = new Map(nodes.map(({ node, surveys }) => [node, surveys]));
  const data = new LocalData(
    after,
    momentNow(),
    (id, node) => surveysOn.get(node)?.find((entry) => entry.id === id)?.survey,
  );
  const members = nodes.map(({ node }) => ({ node, presences: presencesIn(findNodeState(after, node)) }));

  return changed.flatMap(({ resource }) => {
    // Take the data's node to be where the resource or its prerequisites run: only a node that has the resource's file
    // systems mounted can resolve its paths.
    const anchors = [resource.id, ...prerequisitesOf(after, resource.id, "anchors")];
    const allowed = members.filter(({ node }) => data.mayRun(resource, node));
    const active = anchors.flatMap((id) => allowed.filter(({ presences }) => presences.get(id) === "running"));
    const home = recordedBindings(before).get(resource.id)?.node;
    const source = active[0] ?? allowed.find(({ node }) => node === (home ?? node));
    const risk = source && data.worstRisk(resource, source.node, names);

    // Warn only if a command fixes the problem. A disabled resource need not be tied to its mount yet: resources are
    // created disabled so that their constraints can follow.
    return risk?.command === undefined || (risk.code === "mount-not-tied" && isDisabled(resource))
      ? []
      : faultProblem(risk);
  });
}
