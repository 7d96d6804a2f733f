// Keeps the former definition of the containers that a halted rollout has not replaced yet. A rollout is the gradual
// restart of a changed bundle's replicas. Without the former definition, such a container would get the new image when
// it fails or moves, although that image has halted the rollout.
//
// A record in the configuration names, for each replica, the change that has replaced its definition. The definition
// itself comes from the history, because its options may contain secrets.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { reverted } from "../../../kernel/cib/history.ts";
import type { LogSnapshot } from "../../../kernel/messages.ts";
import { memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { isRestartDue } from "../../../model/edits/restart.ts";
import { entriesOf, historiesOf, recordedResult } from "../../../model/history/entries.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import type { Rollout } from "../../../model/records/rollouts.ts";
import {
  clusterRecordEdit,
  FORMER_CONTAINERS,
  recordNamed,
  safetyRecords,
} from "../../../model/records/safety-state.ts";
import type { Plan } from "../../messages.ts";
import type { Primitive } from "../../scheduler/mod.ts";
import { changeOf, define } from "../../scheduler/read.ts";
import type { TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";

/** A container as it was defined before a change. */
interface FormerContainer {
  readonly change: number;
  readonly container: Primitive;
}

/** The plan's graph, in which these containers start with their former parameters. Also updates the records. */
export function withFormerContainers({ graph, rollouts = [] }: Plan, context: ControllerContext): TransitionGraph {
  const { writer } = context;
  const records = safetyRecords(writer.working).filter(({ kind }) => kind === FORMER_CONTAINERS);
  const bundles = new Map<string, Rollout | undefined>();
  for (const { name } of records) bundles.set(name.slice(FORMER_CONTAINERS.name.length), undefined);
  for (const rollout of rollouts) bundles.set(rollout.bundle, rollout);
  if (bundles.size === 0) return graph;

  const containers = [...bundles].flatMap(([id, rollout]) => {
    const name = FORMER_CONTAINERS.name + id;
    const recorded = recordNamed(writer.working, name)?.pair.attributes["value"];
    const formers = formerContainersOf(id, recorded?.split(" ").map(Number) ?? [], rollout, context);
    const value = formers.some(Boolean) ? formers.map((former) => former?.change ?? 0).join(" ") : undefined;
    if (context.primary && value !== recorded) writer.write([clusterRecordEdit(writer.working, name, value)]);
    return formers.flatMap((former) => former?.container ?? []);
  });

  const synapses = graph.synapses.map((synapse) => {
    const { action } = synapse;
    const former = action.operation === "start" && containers.find(({ id }) => id === action.primitive?.id);
    if (!former) return synapse;

    const meta = Object.entries(action.attributes).filter(([name]) => /^crm_/i.test(name));
    return { ...synapse, action: { ...action, attributes: Object.fromEntries([...meta, ...former.parameters]) } };
  });
  return { ...graph, synapses };
}

/**
 * The former definition of each replica that needs one, by its index. `recorded` has the change numbers, or 0.
 *
 * No replica needs one while the rollout advances, or if the bundle is to stop or restart. Otherwise a replica needs
 * one if it is recorded or waits for its turn, unless it has failed to start or runs with the present definition. It
 * gets the newest earlier definition that is recorded for it, or with which it runs.
 */
function formerContainersOf(
  id: string,
  recorded: readonly number[],
  rollout: Rollout | undefined,
  context: ControllerContext,
) {
  const cib = context.writer.working;
  const present = readBundle(cib, id, context);
  const log = context.config.storedLog?.();
  // A single replica has no rollout.
  if (present === undefined || log === undefined || present.replicas.length < 2) return [];

  const ids = new Set([id, ...present.replicas.map(({ container }) => container.id)]);
  if (rollout?.advances || present.settings.roleLimit === "Stopped" || isRestartDue(cib, ids)) return [];

  const histories = nodeStates(cib)
    .flatMap(historiesOf)
    .filter((history) => ids.has(idOf(history)));
  return present.replicas.map(({ container, ip, connection }, index): FormerContainer | undefined => {
    if (!recorded[index] && !rollout?.waiting?.includes(container.id)) return undefined;

    const latest = histories
      .filter((history) => idOf(history) === container.id)
      .flatMap((history) => entriesOf(history).findLast(({ intervalMs }) => intervalMs === 0) ?? []);
    const start = latest.find(({ operation, element }) => operation !== "stop" && recordedResult(element) === 0);
    const runsAs = (primitive: Primitive): boolean =>
      start !== undefined && changeOf(present.definitions, primitive, ANY_NODE, start.element) === "none";

    // If the former definition does not start, the change may be its repair.
    const hasFailed = latest.some((entry) => entry.operation === "start" && verdictOf(entry, true) === "failed");
    if (hasFailed || runsAs(container)) return undefined;

    for (const [change, document] of earlierVersions(log, id)) {
      const former = readBundle(document, id, context)?.replicas[index];
      if (former === undefined || (change !== recorded[index] && !runsAs(former.container))) continue;

      // The connection uses the present address and port, so it could not reach a container with other ones.
      const isReachable =
        former.ip === ip && former.connection?.parameters.get("port") === connection?.parameters.get("port");
      return isReachable ? { change, container: former.container } : undefined;
    }
    return undefined;
  });
}

/** The parameters of a container have no rules, so any node serves to compare them. */
const ANY_NODE = { name: "", attributes: new Map<string, string>() };

function readBundle(cib: Element, id: string, { config, epochMs }: ControllerContext) {
  const { md5Hex, timeZoneOffsetMinutes } = config;
  const definitions = define(cib, { nowEpochSeconds: Math.floor(epochMs / 1000), md5Hex, timeZoneOffsetMinutes });
  const bundle = definitions.resources.find((resource) => resource.id === id);
  return bundle?.kind === "bundle" ? { ...bundle, definitions } : undefined;
}

/** The cache of `earlierVersions`, by stored CIB and bundle. */
const knownVersions = memoize((_: Element) => new Map<string, ReadonlyMap<number, Element>>());

/** The document before each change of a bundle, by the number of that change. Newest first. */
function earlierVersions({ cib, history }: LogSnapshot, id: string): ReadonlyMap<number, Element> {
  const known = knownVersions(cib).get(id);
  if (known !== undefined) return known;

  const bundleIn = (document: Element) => childNamed(configSection(document, "resources"), "bundle", id);
  const versions = new Map<number, Element>();
  let after = cib;
  for (const change of history.toReversed()) {
    const before = reverted(after, change);
    if (before === undefined) break;
    if (bundleIn(before) !== bundleIn(after)) versions.set(change.number, before);
    after = before;
  }

  knownVersions(cib).set(id, versions);
  return versions;
}
