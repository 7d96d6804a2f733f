// Decides from the configuration alone which resources may run on which remote node. The status is left out, because a
// remote node writes its own.

import type { ClusterNode } from "../../../sdk/mod.ts";
import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { changingIn } from "../../model/cib/changing-rules.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId, primitiveIds } from "../../model/cib/resources.ts";
import { configSection, constraintsOf } from "../../model/cib/sections.ts";
import { clusterNodes, runningInstances } from "../../model/status/instances.ts";
import { INFINITY } from "../../model/values/score.ts";
import { epochMs } from "../../os/clock.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone, momentNow } from "../../os/time-zone.ts";
import type { Cluster, Location } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";

interface Placements {
  readonly cluster: Cluster;
  /** The constraints whose result can change while the configuration stays the same. */
  readonly changing: ReadonlySet<string | undefined>;
  readonly byNode: Map<string, ReadonlySet<string>>;
}

const known = new WeakMap<Element, Placements>();

/** The ids of the primitives that the configuration does not keep off this node. */
export function resourcesAllowedOn(cib: Element, node: string): ReadonlySet<string> {
  const configuration = childNamed(cib, "configuration");
  if (configuration === undefined) return new Set();

  const placements = known.get(configuration) ?? readPlacements(withChildren(cib, [configuration]));
  known.set(configuration, placements);
  const allowed = placements.byNode.get(node) ?? allowedOn(cib, placements, node);
  placements.byNode.set(node, allowed);
  return allowed;
}

/**
 * The nodes that an agent is told of. A remote node on which its resource cannot run is left out: a database would wait
 * for it while it is offline, and ask for its attributes in every monitor.
 */
export function nodesFor(resource: string, cib: Element, quorumState: QuorumState | undefined): ClusterNode[] {
  const moment = momentNow();
  const nodes = clusterNodes(cib, quorumState, moment);
  if (!nodes.some(({ remote }) => remote)) return nodes;

  const running = new Set(runningInstances(cib, resource, quorumState, moment).map(({ node }) => node));
  const concerns = (name: string): boolean => running.has(name) || resourcesAllowedOn(cib, name).has(baseId(resource));
  return nodes.filter(({ name, remote }) => !remote || concerns(name));
}

function readPlacements(cib: Element): Placements {
  const isChanging = changingIn(cib);
  const nowEpochSeconds = Math.floor(epochMs() / 1_000);
  return {
    cluster: readCluster(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone }),
    changing: new Set(
      constraintsOf(cib).flatMap((constraint) => (isChanging(constraint) ? [constraint.attributes["id"]] : [])),
    ),
    byNode: new Map(),
  };
}

function allowedOn(cib: Element, { cluster, changing }: Placements, name: string): ReadonlySet<string> {
  const bundles = configSection(cib, "resources")?.children.filter((child) => child.name === "bundle") ?? [];
  // A replica of a bundle runs only the resource of that bundle.
  const ownBundle = remoteNodes(cib).get(name)?.bundle;
  if (ownBundle !== undefined)
    return new Set(bundles.filter(({ attributes }) => attributes["id"] === ownBundle).flatMap(primitiveIds));

  const node = cluster.nodes.find((candidate) => candidate.name === name);
  if (node === undefined) return new Set();

  const isFixed = ({ origin }: Location) => !changing.has(origin.constraint);
  // A ban counts only if it is permanent and applies to every role.
  const bans = cluster.locations.filter(
    (location) => isFixed(location) && location.role === undefined && location.scores.get(node) === -INFINITY,
  );
  const banned = new Set(bans.flatMap(({ subject }) => subject.rows.flat()));
  // In an asymmetric cluster, a service needs a constraint that allows the node, or may come to allow it.
  const invitations = cluster.locations.filter(
    (location) => !isFixed(location) || (location.scores.get(node) ?? -1) >= 0,
  );
  const invited = new Set(invitations.map(({ subject }) => subject.service));
  // With `resource-discovery=exclusive`, a service is confined to the nodes that such constraints name.
  const exclusive = cluster.locations.filter(({ discovery, subject }) => discovery === "exclusive" && subject.whole);
  const confined = new Set(exclusive.filter(isFixed).map(({ subject }) => subject.service));
  for (const location of exclusive)
    if (!isFixed(location) || location.scores.has(node)) confined.delete(location.subject.service);
  const bundled = new Set(bundles.flatMap(primitiveIds));

  const allowed = cluster.services
    .filter((service) => cluster.definitions.properties.symmetric || invited.has(service))
    .filter((service) => !confined.has(service))
    .flatMap((service) => service.rows.flatMap((row) => row.instances))
    .filter((instance) => !banned.has(instance) && !instance.primitive.isFenceDevice);
  return new Set(allowed.map(({ id }) => baseId(id)).filter((id) => !bundled.has(id)));
}
