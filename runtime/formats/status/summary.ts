// Formats the summary of a status: stack, coordinator, times, counts and options.

import { type Element, element } from "../../kernel/cib/element.ts";
import type { NoQuorumPolicy } from "../../model/cib/properties.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { isTrue } from "../../model/values/text.ts";
import { counted } from "../../model/values/wording.ts";
import type { Node, Observation } from "../../services/scheduler/mod.ts";
import { isOnline } from "./conditions.ts";
import { featureSetOf, nodeLabel } from "./nodes.ts";
import { type List, listOf, remarks } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { countInstances } from "./resources.ts";
import { clockText } from "./results.ts";
import type { View } from "./view.ts";

type SummaryPart = "stack" | "dc" | "times" | "counts" | "options";

/** The software that runs the cluster, and the last change of its configuration. */
export interface Provenance {
  readonly stack: string;
  readonly version: string | undefined;
  readonly isMixed: boolean;
  readonly change: Readonly<Record<"time" | "user" | "client" | "origin", string | undefined>>;
}

/** As the CIB records it. */
export function recordedProvenance({ definitions: { cib, properties }, nodes }: Observation): Provenance {
  const { attributes } = cib;
  return {
    stack: properties.values.get("cluster-infrastructure") ?? "unknown",
    version: properties.values.get("dc-version"),
    isMixed: new Set(nodes.flatMap((node) => featureSetOf(node) ?? [])).size > 1,
    change: {
      time: attributes["cib-last-written"],
      user: attributes["update-user"],
      client: attributes["update-client"],
      origin: attributes["update-origin"],
    },
  };
}

const POLICY_TEXTS: Readonly<Record<NoQuorumPolicy, string>> = {
  freeze: "Freeze resources",
  stop: "Stop ALL resources",
  demote: "Demote promotable resources and stop all other resources",
  ignore: "Ignore",
  fence: "Suicide",
};

/** A partition that has never had quorum does not fence itself. */
function effectivePolicy({ quorate, definitions: { cib, properties } }: Observation): NoQuorumPolicy {
  const hasHadQuorum = quorate || isTrue(cib.attributes["no-quorum-panic"]);
  return properties.noQuorumPolicy === "fence" && !hasHadQuorum ? "stop" : properties.noQuorumPolicy;
}

export const updateLine = (epochSeconds: number): string => `Last updated: ${clockText(epochSeconds)}`;

const coordinatorOf = ({ nodes }: Observation): Node | undefined => nodes.find((node) => node.isCoordinator);

/** The items of the wanted parts. The lack of a coordinator is shown even if "dc" is not wanted. */
function shownParts<Item>(cluster: Observation, wanted: ReadonlySet<string>, items: Record<SummaryPart, Item[]>) {
  const all = ["stack", "dc", "times", "counts", "options"] as const;
  const shown = all.filter((part) => wanted.has(part) || (part === "dc" && coordinatorOf(cluster) === undefined));
  return shown.flatMap((part) => items[part]);
}

export function summarySection(view: View, wanted: ReadonlySet<string>, provenance: Provenance): List[] {
  const { cluster } = view;
  const { properties, nowEpochSeconds } = cluster.definitions;
  const coordinator = coordinatorOf(cluster);
  const { time, user, client, origin } = provenance.change;
  const { total, disabled, blocked } = countInstances(cluster);
  const partition = `${provenance.isMixed ? "MIXED-VERSION " : ""}partition ${cluster.quorate ? "with" : "WITHOUT"} quorum`;
  const author = Object.entries({ by: user, via: client, on: origin }).filter(([, value]) => value !== undefined);

  const lines: Record<SummaryPart, string[]> = {
    stack: [`Stack: ${provenance.stack}`],
    dc: [
      coordinator === undefined
        ? "Current DC: NONE"
        : `Current DC: ${nodeLabel(view, coordinator)} (version ${provenance.version ?? "unknown"}) - ${partition}`,
    ],
    times: [updateLine(nowEpochSeconds), ["Last change: ", time ?? "", ...author.flat()].join(" ")],
    counts: [
      `${counted(cluster.nodes.length, "node")} configured`,
      `${counted(total, "resource instance")} configured${remarks(
        disabled > 0 && `${disabled} DISABLED`,
        blocked > 0 && `${blocked} BLOCKED from further action due to failure`,
      )}`,
    ],
    options: [
      `STONITH of failed nodes ${properties.fencingEnabled ? "enabled" : "disabled"}`,
      `Cluster is ${properties.symmetric ? "symmetric" : "asymmetric"}`,
      `No quorum policy: ${POLICY_TEXTS[effectivePolicy(cluster)]}`,
    ],
  };

  return listOf("Cluster Summary", shownParts(cluster, wanted, lines));
}

/** The warning below the summary. */
export function managementWarning({ definitions: { properties } }: Observation): string[] {
  const warning = "*** Resource management is DISABLED ***";
  if (properties.maintenance)
    return ["", `              ${warning}`, "  The cluster will not attempt to start, stop or recover services"];
  return properties.stopAll ? ["", `    ${warning}`, "  The cluster will keep all resources stopped"] : [];
}

export function summaryElements({ cluster }: View, wanted: ReadonlySet<string>, provenance: Provenance): Element[] {
  const { properties, nowEpochSeconds } = cluster.definitions;
  const coordinator = coordinatorOf(cluster);
  const { time = "", user = "", client = "", origin = "" } = provenance.change;
  const { total, disabled, blocked } = countInstances(cluster);
  const policy = effectivePolicy(cluster);
  const present = coordinator && {
    version: provenance.version ?? "",
    name: coordinator.name,
    id: coordinator.id,
    with_quorum: `${cluster.quorate}`,
    mixed_version: `${provenance.isMixed}`,
  };

  const elements: Record<SummaryPart, Element[]> = {
    stack: [element("stack", { type: provenance.stack })],
    dc: [element("current_dc", { present: `${present !== undefined}`, ...present })],
    times: [
      element("last_update", { time: clockText(nowEpochSeconds) }),
      element("last_change", { time, user, client, origin }),
    ],
    counts: [
      element("nodes_configured", { number: `${cluster.nodes.length}` }),
      element("resources_configured", { number: `${total}`, disabled: `${disabled}`, blocked: `${blocked}` }),
    ],
    options: [
      element("cluster_options", {
        "stonith-enabled": `${properties.fencingEnabled}`,
        "symmetric-cluster": `${properties.symmetric}`,
        "no-quorum-policy": policy === "fence" ? "suicide" : policy,
        "maintenance-mode": `${properties.maintenance}`,
        "stop-all-resources": `${properties.stopAll}`,
        "stonith-timeout-ms": `${parseIntervalMs(properties.fencingTimeout)}`,
        "priority-fencing-delay-ms": `${properties.priorityFencingMs}`,
      }),
    ],
  };

  return parentOf("summary", {}, shownParts(cluster, wanted, elements));
}

/** The line for Nagios. */
export function simpleStatus(cluster: Observation): string {
  const online = cluster.nodes.filter(isOnline);
  const offline = cluster.nodes.flatMap((node) => (isOnline(node) ? [] : [`offline node: ${node.name}`])).join(" ");
  const warnings = [...(coordinatorOf(cluster) === undefined ? ["No DC"] : []), ...(offline === "" ? [] : [offline])];
  if (warnings.length > 0) return `CLUSTER WARN: ${warnings.join(", ")}`;
  const isIdle = (node: Node): boolean => node.standby !== undefined || node.presence === "pending";
  const standby = online.filter(isIdle).length;
  const maintenance = online.filter((node) => node.maintenance && !isIdle(node)).length;
  const parts = [
    `${counted(online.length - standby - maintenance, "node")} online`,
    ...(standby > 0 ? [counted(standby, "standby node")] : []),
    ...(maintenance > 0 ? [counted(maintenance, "maintenance node")] : []),
    `${counted(countInstances(cluster).total, "resource instance")} configured`,
  ];
  return `CLUSTER OK: ${parts.join(", ")}`;
}
