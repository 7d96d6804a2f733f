// Warns that a disconnected remote node will be fenced when the cluster starts (`startup-fencing`). The status is lost
// when all members exit, so a remote node is fenced afterwards unless a member can connect to it, or its clean stop is
// recorded.

import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { isConnected, isSeen, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import type { NodeStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { momentNow } from "../../os/time-zone.ts";
import { recordedFootprint } from "../../services/footprint.ts";
import type { CibPair } from "../change/types.ts";

/** The warnings for the stop of the last member. */
export function restartDangers(cib: Element): string[] {
  return exposedNodes(cib).map(
    (node) =>
      `${node.name} is not connected, and its state is forgotten when the last member stops. ${formatOutlook(node)}`,
  );
}

/** The warnings for the end of the cluster's maintenance. Only nodes that may be disconnected on purpose count. */
export function unseenDangers({ before, after }: CibPair): string[] {
  const moment = momentNow();
  if (!propertiesOf(before, moment).maintenance || propertiesOf(after, moment).maintenance) return [];

  return exposedNodes(after)
    .filter((node) => !isSeen(after, node.name) && (node.maintenance || node.standby || isDisabled(node)))
    .map((node) => `The state of ${node.name} has been unknown since the cluster started. ${formatOutlook(node)}`);
}

/** The disconnected remote nodes to which startup-fencing applies. */
function exposedNodes(cib: Element): NodeStatus[] {
  const { fencingEnabled, startupFencing } = propertiesOf(cib, momentNow());
  if (!fencingEnabled || !startupFencing || isPartialView(cib)) return [];

  const isRecorded = (name: string) => recordedFootprint(cib, name).runs !== "anything";
  const names = [...remoteKeyRecords(cib).keys()].filter(
    (name) => remoteNodes(cib).get(name)?.kind === "remote" && !isConnected(cib, name) && !isRecorded(name),
  );
  return names.length === 0 ? [] : clusterStatus(cib).nodes.filter(({ name }) => names.includes(name));
}

function isDisabled({ connection }: NodeStatus): boolean {
  return connection?.state === "disabled";
}

function formatOutlook({ name }: NodeStatus): string {
  return `It will be fenced unless a member can connect: its daemon must run, and its connection must be enabled ("systole resource start ${name}").`;
}
