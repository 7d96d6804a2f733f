// Warnings about nodes that have restarted without a clean stop, and wait for their fence.

import type { Element } from "../../kernel/cib/element.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { momentNow } from "../../os/time-zone.ts";
import { activeResources } from "../../services/controller/status/history.ts";
import { BOOT, INCARNATION, isDown } from "../../services/controller/status/node-states.ts";
import { someNames } from "../what-if/wording.ts";

/** The nodes that have reported a later incarnation than the one that is recorded as lost. */
export function restartedNodes(cib: Element): string[] {
  if (!propertiesOf(cib, momentNow()).fencingEnabled) return [];

  return nodeStates(cib)
    .filter((state) => state.attributes["in_ccm"] === "false" && !isDown(state))
    .filter(({ attributes }) => Number.parseInt(attributes[BOOT] ?? "", 10) > Number(attributes[INCARNATION]))
    .flatMap(({ attributes }) => attributes["uname"] ?? []);
}

/** Such a node cannot be probed, so it holds up every start. It cannot leave either. */
export function awaitedFenceDangers(cib: Element, leaving: { readonly id: number; readonly name: string }): string[] {
  const restarted = restartedNodes(cib);
  const remedy = 'Run "systole status" to see what holds up the fence.';
  if (restarted.includes(leaving.name))
    return [`${leaving.name} has restarted without a clean stop, so its stop waits until it is fenced. ${remedy}`];

  if (restarted.length === 0 || activeResources(cib, `${leaving.id}`).length === 0) return [];
  return [
    `A service that stops on ${leaving.name} cannot start elsewhere before the fence of ${someNames(restarted)}, which is due after a restart without a clean stop. ${remedy}`,
  ];
}
