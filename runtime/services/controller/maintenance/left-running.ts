// Prevents a second start of "leftovers": services that a node has left running when it stopped in maintenance. The
// node is down, but their histories stay in the status. If the status is lost, they are restored from
// `systole-kept-state`.

import { type Element, element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { primitivesIn } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import { ENTRY, historiesOf, lastOperationId, STATUS } from "../../../model/history/entries.ts";
import { type KeptState, keptStateOf } from "../../../model/records/kept-state.ts";
import { attributeEdit } from "../../attributes/edits.ts";
import { keptServicesOf } from "../../footprint.ts";
import { isConnection } from "../../remote/messages.ts";
import { identityIn } from "../../start-records/reported.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import { isActive, isPromoted, isPromotedOn } from "../status/history.ts";
import { type ConfiguredNode, DOWN, INCARNATION } from "../status/node-states.ts";

/** The absent node that still runs what this action would activate. */
export function nodeWithLeftover(
  cib: Element,
  nodes: readonly ConfiguredNode[],
  { primitive, operation }: GraphAction,
): ConfiguredNode | undefined {
  if (primitive === undefined || isConnection(primitive)) return undefined;
  return nodes.find(({ id }) => {
    if (nodeState(cib, `${id}`) === undefined || !keptServicesOf(cib, `${id}`).includes(primitive.id)) return false;
    // A clone may run on every node, but must not get an extra promoted instance.
    return operation === "promote" ? isPromotedOn(cib, `${id}`, primitive.id) : !isCloned(cib, primitive.id);
  });
}

export function formatLeftover(resource: string, node: string): string {
  const remedy = `Start ${node} again, or switch it off and run "systole fence confirm ${node}"`;
  return `${resource} was left running on ${node}, which is offline, so it is not started anywhere else. ${remedy}`;
}

function isCloned(cib: Element, id: string): boolean {
  const holds = (parent: Element): boolean => primitivesIn(parent).some(({ attributes }) => attributes["id"] === id);
  const resources = configSection(cib, "resources")?.children ?? [];
  return resources.some((child) => ["clone", "master"].includes(child.name) && holds(child));
}

type Leftovers = Required<Pick<KeptState, "agents" | "promoted">>;

/** The services that are active by a <node_state>. */
export function leftoversIn(state: Element | undefined): Leftovers {
  const active = historiesOf(state).filter(isActive);
  return { agents: active.map(identityIn), promoted: active.filter(isPromoted).map(idOf) };
}

/** Gives each service the history of a probe that has found it. */
export function keptHistoryEdit(nodeId: string, { agents, promoted }: Leftovers): CibEdit {
  const probe = { operation: "monitor", interval: "0", "call-id": "1", "op-status": `${STATUS.done}` };
  const histories = agents.map((agent) => {
    const result = promoted.includes(agent.id) ? OCF.promoted : OCF.ok;
    const entry = element(ENTRY, { id: lastOperationId(agent.id), ...probe, "rc-code": `${result}` });
    return element("lrm_resource", agent, [entry]);
  });

  const lrm = element("lrm", { id: nodeId }, [element("lrm_resources", {}, histories)]);
  return { edit: "put", parent: nodeStatePath(nodeId), element: lrm };
}

/**
 * Rebuilds the state of each member that has left services running and has not been seen since the cluster started.
 * This is needed only without fencing, where the scheduler would take an unseen member for empty.
 */
export function restoreLeftovers(context: ControllerContext): void {
  const { writer, config, primary } = context;
  if (!primary || propertiesIn(configurationOf(context)).fencingEnabled) return;

  for (const node of config.nodes) {
    const id = `${node.id}`;
    const kept = nodeState(writer.working, id) === undefined ? keptStateOf(writer.working, id) : undefined;
    if (kept?.agents === undefined) continue;

    // If the roles are not recorded, any instance with a promotion score may be promoted.
    const hasScore = (service: string) => kept.attributes.some(([name]) => name === `master-${service}`);
    const { agents, promoted = kept.services.filter(hasScore) } = kept;
    const history = keptHistoryEdit(id, { agents, promoted });

    const attributes = { uname: node.name, ...DOWN, [INCARNATION]: `${kept.incarnation}` };
    const edits: CibEdit[] = [{ edit: "set", path: nodeStatePath(id), attributes }, history];
    const maintenance = kept.isInMaintenance ? attributeEdit(writer.working, id, "maintenance", "true") : undefined;
    // Only for this view: the node may be back in the next one.
    writer.writeForView(edits.concat(maintenance ?? []), undefined);
  }
}
