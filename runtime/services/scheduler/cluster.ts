// Stage: unpacks a CIB's configuration and status into the scheduler's working state.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { makeResolver } from "../../model/cib/attribute-sets.ts";
import { type Properties, readProperties } from "../../model/cib/properties.ts";
import { configSection } from "../../model/cib/sections.ts";
import { upgradeCib } from "../../model/upgrade.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { isTrue } from "../../model/values/text.ts";
import { type RecordedCluster, Recorder } from "./explain/recorder.ts";
import type { AssignmentLine, ScheduleOptions } from "./result.ts";
import { recheckBy } from "./state/attributes.ts";
import { Attributes } from "./state/graph-attributes.ts";
import { hasReferences } from "./state/own-references.ts";
import type { Cluster } from "./state/state.ts";
import { findNode } from "./state/tree.ts";
import { unpackNodes, unpackRemoteNodes } from "./unpack/nodes.ts";
import { unpackResources } from "./unpack/resources.ts";
import { unpackStatus } from "./unpack/status.ts";
import { VARIANTS } from "./variants.ts";

/** A partition that never had quorum must not fence: it may be the minority of a running cluster. */
function withQuorumHistory(properties: Properties, cib: Element): Properties {
  const hadQuorum = (leadingInteger(cib.attributes["no-quorum-panic"] ?? "0") ?? 0) !== 0;
  const mayFence = hadQuorum || isTrue(cib.attributes["have-quorum"]);
  return properties.noQuorumPolicy !== "fence" || mayFence ? properties : { ...properties, noQuorumPolicy: "stop" };
}

function wantsUnfencing(resources: Element | undefined): boolean {
  const requestsUnfencing = (pair: Element) => {
    const { name, value } = pair.attributes;
    return (name === "provides" || name === "requires") && value === "unfencing";
  };
  const search = (element: Element): boolean => {
    if (element.name === "meta_attributes") return element.children.some(requestsUnfencing);
    return element.children.some(search);
  };
  return resources !== undefined && search(resources);
}

function makeCluster(cib: Element, options: ScheduleOptions): RecordedCluster {
  const configuration = childNamed(cib, "configuration");
  const resolve = makeResolver(cib);
  const zoneMinutes = options.timeZoneOffsetMinutes ?? 0;
  const now = options.nowEpochSeconds;
  const moments: number[] = [];
  const changesAt = (at: number): void => void moments.push(at);
  const configured = readProperties(configuration, { nowEpochSeconds: now, zoneMinutes, resolve, changesAt });
  const properties = withQuorumHistory(options.skipProbes ? { ...configured, startupProbes: false } : configured, cib);
  const resources = childNamed(configuration, "resources");
  const assignment: AssignmentLine[] = [];
  const resourceDefaults = childNamed(configuration, "rsc_defaults");
  const cluster: RecordedCluster = {
    cib,
    now,
    zoneMinutes,
    md5Hex: options.md5Hex,
    secretsRemoved: options.secretsRemoved ?? false,
    featureSet: cib.attributes["crm_feature_set"],
    variants: VARIANTS,
    properties,
    quorate: isTrue(cib.attributes["have-quorum"]),
    haveFencing: properties.haveWatchdog,
    haveRemoteNodes: false,
    hasReferences: hasReferences(resources),
    unfencing: wantsUnfencing(resources) || wantsUnfencing(resourceDefaults),
    nodes: [],
    sortedNodes: [],
    nodeByName: new Map(),
    nodeById: new Map(),
    coordinator: undefined,
    resources: [],
    resourcesById: new Map(),
    resourcesByHistoryId: new Map(),
    nextSerial: 0,
    templates: new Map(),
    tags: new Map(),
    tickets: new Map(),
    resolve,
    changesAt: (at) => recheckBy(cluster, at),
    resourceDefaults,
    operationDefaults: childNamed(configuration, "op_defaults"),
    actions: [],
    singletons: new Map(),
    nextActionId: 1,
    metaNames: new Map(),
    graphAttributes: new Attributes(),
    orderings: [],
    locations: [],
    parameterChecks: [],
    stopNeeded: [],
    failed: [],
    recheckAt: 0,
    announcedRecheckAt: 0,
    problems: [],
    scores: options.withScores ? assignment : undefined,
    capacities: options.withUtilization ? assignment : undefined,
    explain: options.explain ? new Recorder(() => cluster) : undefined,
    notices: [],
    graphed: [],
    summary: [],
    updateDepth: 0,
    actionChanges: 0,
  };
  for (const moment of moments) recheckBy(cluster, moment);
  return cluster;
}

function unpackTags(cluster: Cluster): void {
  const section = configSection(cluster.cib, "tags");
  for (const tag of section?.children ?? []) {
    const { id } = tag.attributes;
    if (tag.name !== "tag" || id === undefined) continue;
    const members = cluster.tags.get(id) ?? [];
    for (const reference of tag.children) {
      const member = reference.attributes["id"];
      if (reference.name === "obj_ref" && member !== undefined && !members.includes(member)) members.push(member);
    }
    cluster.tags.set(id, members);
  }
}

export function unpackCluster(written: Element, options: ScheduleOptions): RecordedCluster {
  const cib = upgradeCib(written);
  const cluster = makeCluster(cib, options);
  unpackNodes(cluster);
  const section = configSection(cib, "resources");
  const guests = unpackRemoteNodes(cluster, section);
  unpackResources(cluster, section, guests);
  cluster.explain?.initialScores();
  unpackTags(cluster);
  unpackStatus(cluster);
  for (const [name, count] of Object.entries(options.elsewhere ?? {})) {
    const node = findNode(cluster, name);
    if (node !== undefined) node.assignedCount += count;
  }
  if (cluster.properties.fencingEnabled && !cluster.haveFencing && cluster.resources.length > 0) {
    cluster.problems.push({
      severity: "error",
      code: "no-fence-device",
      text: "Fencing is enabled but there is no fence device, so no resource is started. Configure a fence device, or set fencing-enabled=false if nothing is shared between nodes.",
    });
  }
  return cluster;
}

/** The CIB's execution-date attribute: the time at which to evaluate it. */
export function executionDate(cib: Element): number | undefined {
  const text = cib.attributes["execution-date"];
  const value = text === undefined ? undefined : leadingInteger(text);
  return value === 0 ? undefined : value;
}
