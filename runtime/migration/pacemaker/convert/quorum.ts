// Decides how the converted cluster fails over. Where Pacemaker's way has no safe counterpart, the operator must
// choose.

import { FAILOVER_CHOICES } from "../../../client/cluster/failover-choices.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { fenceDevicesOf, isDisabled } from "../../../model/cib/resources.ts";
import { formatStateful, statefulResources, unfencedEdits, unfencedObstacle } from "../../../model/unfenced.ts";
import { WATCHDOG, watchdogUse } from "../../../model/watchdog.ts";
import type { ConfigFile } from "../../../protocol/config-schema.ts";
import type { CorosyncSettings } from "../../import/corosync-settings.ts";
import { blocking, type Choices, difference, type FailoverMode, type MigrationNote, note } from "../types.ts";
import type { Draft } from "./draft.ts";

const ARBITER = "Set up an arbiter (docs/operate/quorum.md), and add --arbiter URL.";

function fencingMode(draft: Draft): FailoverMode {
  if (!draft.properties.fencingEnabled) return "majority";
  const hasPowerDevice = fenceDevicesOf(configurationAt(draft.cib, draft.moment)).some(
    (device) => device.config.attributes["type"] !== WATCHDOG && !isDisabled(device),
  );
  if (hasPowerDevice) return "fence-device";

  const use = watchdogUse(draft.cib, draft.moment);
  if (use === undefined) return "none";
  return use.disk === undefined ? "watchdog" : "watchdog-disk";
}

/** The ways in which the converted cluster can break a tie between two halves. */
interface Ties {
  readonly hasArbiter: boolean;
  readonly isTwoNode: boolean;
  /** Corosync keeps running, with its quorum device. */
  readonly keepsDevice: boolean;
}

function tiesOf({ quorum }: ConfigFile, corosync: CorosyncSettings, { keepsCorosync = false }: Choices): Ties {
  return {
    hasArbiter: quorum?.arbiter !== undefined,
    isTwoNode: quorum?.twoNode === true || (keepsCorosync && corosync.twoNode),
    keepsDevice: keepsCorosync && corosync.hasDevice,
  };
}

const HOW: Readonly<Record<(typeof FAILOVER_CHOICES)[number]["name"], string>> = {
  "A fence device": "add it to Pacemaker first, and set stonith-enabled=true",
  "A watchdog with an arbiter": "--watchdog /dev/watchdog --arbiter URL",
  "The unfenced mode": "--unfenced",
};

function unfencedChoice(): MigrationNote {
  const choices = FAILOVER_CHOICES.map(
    ({ name, consequence }, at) => `(${at + 1}) ${name}: ${HOW[name]}. ${consequence}`,
  );
  const text = `These two nodes have no fencing. Under Systole they fail over only with one of these: ${choices.join(" ")}`;
  return blocking("failover-choice", text);
}

/** Converts a cluster without fencing to the unfenced mode. */
function convertUnfenced(draft: Draft, { force = false }: Choices): void {
  if (draft.properties.fencingEnabled) {
    const text = "This cluster has fencing, which the unfenced mode would disable. Leave out --unfenced.";
    draft.report(blocking("fencing-enabled", text));
    return;
  }
  draft.edit(unfencedEdits(draft.cib, true, { force }));

  const stateful = statefulResources(draft.cib);
  if (stateful.length > 0 && !force) {
    const remedy = `If that does no harm, add --stateless ${stateful.join(",")}. Otherwise use fencing, or accept the risk with --force.`;
    draft.report(blocking("not-stateless", `${formatStateful(stateful)} ${remedy}`));
    return;
  }
  if (stateful.length > 0) draft.report(difference("not-stateless", formatStateful(stateful)));

  const obstacle = unfencedObstacle(draft.cib);
  if (obstacle !== undefined) draft.report(blocking("unfenced-refused", obstacle));
}

/**
 * The blocking finding if one of two nodes could not continue alone; otherwise undefined. An arbiter always suffices,
 * and fencing by watchdogs alone needs one. For the other modes, Corosync's quorum device suffices if it is kept. The
 * two-node mode suffices only with fencing, because in a partition both nodes would have quorum.
 */
function pairObstacle(mode: FailoverMode, ties: Ties, corosync: CorosyncSettings) {
  if (ties.hasArbiter) return undefined;
  if (mode === "watchdog") {
    const text = `Two nodes that are fenced only by their watchdogs need an arbiter: neither two_node, a tie breaker nor a quorum device replaces it. ${ARBITER}`;
    return blocking("arbiter-needed", text);
  }
  if (ties.keepsDevice) return undefined;
  if (mode === "majority") return unfencedChoice();
  if (ties.isTwoNode) return undefined;

  const lack = corosync.hasDevice ? "without Corosync's quorum device" : "by itself";
  const text = `One of two nodes has no quorum ${lack}, so nothing would fail over. ${ARBITER} Or add --two-node: the node that fences the other continues.`;
  return blocking("quorum-choice", text);
}

/**
 * Converts no-quorum-policy=ignore in a cluster of two nodes to two-node mode. Before Corosync had `two_node`, such
 * clusters ignored the loss of quorum instead.
 */
function withIgnoredQuorum(draft: Draft, nodeFile: ConfigFile, mode: FailoverMode, choices: Choices): ConfigFile {
  if (nodeFile.nodes.length !== 2 || draft.properties.noQuorumPolicy !== "ignore" || mode === "majority")
    return nodeFile;

  if (watchdogUse(draft.cib, draft.moment) !== undefined) {
    draft.setProperty("no-quorum-policy", "stop");
    draft.report(difference("no-quorum-policy", "no-quorum-policy becomes stop, which watchdog fencing needs."));
  }
  if (nodeFile.quorum?.arbiter !== undefined || nodeFile.quorum?.twoNode || choices.keepsCorosync) return nodeFile;

  const text = `"twoNode" takes the place of no-quorum-policy=ignore. After a start of the cluster, one node waits for the other.`;
  draft.report(difference("two-node", text));
  return { ...nodeFile, quorum: { twoNode: true } };
}

function checkWatchdog(draft: Draft, ties: Ties, mode: FailoverMode): void {
  const use = watchdogUse(draft.cib, draft.moment);
  if (mode === "fence-device" && use !== undefined && use.disk === undefined && ties.isTwoNode) {
    const text = `With two_node, the watchdogs cannot stand in for a fence device that fails. ${ARBITER}`;
    draft.report(difference("watchdog-unusable", text));
  }
  if (use?.objection !== undefined)
    draft.report(blocking("watchdog-unusable", `${use.objection.cause} ${use.objection.fix}`));
  if (use !== undefined && ties.keepsDevice) {
    const text = `Watchdog fencing does not work with a quorum device. Remove that from Corosync. ${ARBITER}`;
    draft.report(blocking("watchdog-unusable", text));
  }
}

export function convertQuorum(
  draft: Draft,
  imported: ConfigFile,
  corosync: CorosyncSettings,
  choices: Choices,
): { readonly mode: FailoverMode; readonly nodeFile: ConfigFile } {
  if (choices.unfenced) {
    convertUnfenced(draft, choices);
    return { mode: "unfenced", nodeFile: imported };
  }

  const mode = fencingMode(draft);
  if (mode === "none") {
    const text = "Fencing is enabled, but no fence device runs. Add one, or add --watchdog DEVICE.";
    draft.report(blocking("no-fence-device", text));
    return { mode, nodeFile: imported };
  }

  const nodeFile = withIgnoredQuorum(draft, imported, mode, choices);
  const ties = tiesOf(nodeFile, corosync, choices);
  checkWatchdog(draft, ties, mode);
  const obstacle = nodeFile.nodes.length === 2 ? pairObstacle(mode, ties, corosync) : undefined;
  if (obstacle !== undefined) {
    draft.report(obstacle);
    return { mode: "none", nodeFile };
  }

  if (corosync.hasDevice && ties.hasArbiter) draft.report(note("arbiter", "The arbiter replaces the quorum device."));
  else if (corosync.hasDevice && !ties.keepsDevice && !ties.isTwoNode) {
    const text = `The quorum device is no longer asked, so half of the nodes have no quorum. ${ARBITER}`;
    draft.report(difference("quorum-device", text));
  }
  return { mode, nodeFile };
}
