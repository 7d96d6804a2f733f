// Selects the "targets" of a node: the resources for which it runs preflight checks and surveys (../preflight.ts). Also
// reads what the CIB says about them on that node.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { append, given, groupBy, memoize, NONE } from "../../../kernel/objects.ts";
import { REMOTE_AGENT } from "../../agent-names.ts";
import { changingIn } from "../../cib/changing-rules.ts";
import { cachedPerConfiguration, configurationAt } from "../../cib/configuration.ts";
import { idOf } from "../../cib/elements.ts";
import { implyingBundle } from "../../cib/implicit-resources.ts";
import type { Moment } from "../../cib/moment.ts";
import { hasMode, ruleAttributes } from "../../cib/node-attributes.ts";
import { clonePoolOf, type Pool } from "../../cib/pools.ts";
import { propertiesIn } from "../../cib/properties.ts";
import { isUnmanagedBy } from "../../cib/resource-settings.ts";
import { agentOf, type ConfiguredResource, isClone, isDisabled, writtenOperations } from "../../cib/resources.ts";
import { configuredNodes } from "../../cib/sections.ts";
import { locatedResources, prerequisitesOf } from "../../dependencies.ts";
import { historiesOf } from "../../history/entries.ts";
import { traitsOf, traitValues } from "../../plugins/traits.ts";
import { readHistory } from "../../status/history.ts";
import { ruleHolds } from "../../values/rule.ts";
import { INFINITY, parseScore } from "../../values/score.ts";
import { isPromotedRole, parseBoolean, sameText } from "../../values/text.ts";
import { type Definition, definitionOn, primitivesById, type SightedState } from "../preflight.ts";
import { mountPointsOf } from "./suppliers.ts";

/**
 * The state of a resource on a node. `unsettled`: it has failed, or an operation is pending. A resource without a
 * history has no presence.
 */
export type Presence = "stopped" | "running" | "promoted" | "unsettled";

export interface Target extends Definition {
  /** The resource, the node or the cluster is in maintenance, so the agent must not be called. */
  readonly isPaused: boolean;
}

/** The resource itself, then its group and its clone. */
function lineageOf(resource: ConfiguredResource): ConfiguredResource[] {
  return [resource, ...(resource.parent === undefined ? [] : lineageOf(resource.parent))];
}

export function cloneOf(resource: ConfiguredResource): ConfiguredResource | undefined {
  return lineageOf(resource).find(({ config }) => isClone(config));
}

/** The pool of the clone that the resource is in. */
export function poolAround(resource: ConfiguredResource): Pool | undefined {
  const clone = cloneOf(resource);
  return clone && clonePoolOf(clone);
}

export function isPromotable(resource: ConfiguredResource): boolean {
  return poolAround(resource)?.promotable === true;
}

/**
 * False for a member of a clone that is not promotable. Such a clone has an instance everywhere, so it ties no
 * resources to one node.
 */
export function isOnOneNode(resource: ConfiguredResource): boolean {
  return cloneOf(resource) === undefined || isPromotable(resource);
}

/** The states in which only one node may have an instance. */
export function exclusiveStates(resource: ConfiguredResource): readonly SightedState[] {
  const pool = poolAround(resource);
  if (pool === undefined || pool.unique || pool.size === 1) return ["running", "promoted"];
  return !pool.promotable || pool.promotedMax === 1 ? ["promoted"] : [];
}

/**
 * Which bans count. `current`: all. `lasting`: neither those of moves, nor those of rules whose result can change by
 * itself.
 */
type Bans = "current" | "lasting";

/** What the location constraints say about one id on a node. Those on the promoted role neither ban nor allow. */
interface Verdict {
  readonly isBanned: boolean;
  readonly isAllowed: boolean;
  /** It has exclusive constraints, and none of them names the node. */
  readonly isElsewhere: boolean;
  /** It must not be probed there. */
  readonly isUnprobed: boolean;
}

const constraintsById = memoize((located: ReturnType<typeof locatedResources>) => {
  const constraints = new Map<string, Element[]>();
  for (const { constraint, ids } of located) for (const id of ids) append(constraints, id, constraint);
  return constraints;
});

/**
 * Returns the verdict of the location constraints for an id on the node. It reads only the constraints of the ids that
 * are asked for, because a remote node runs few of all resources.
 */
function locationsOn(cib: Element, node: string, moment: Moment, bans: Bans): (id: string) => Verdict {
  const isChanging = changingIn(cib);
  const { input } = configurationAt(cib, moment);
  const attributes = ruleAttributes(cib, moment, node);
  const constraints = constraintsById(locatedResources(cib));

  const effectOf = memoize((constraint: Element) => {
    const reference = childNamed(constraint, "rule");
    const rule = reference && input.resolve(reference);
    const { node: named, score = "0", role = "" } = { ...constraint.attributes, ...rule?.attributes };
    const isBan = (parseScore(score) ?? 0) <= -INFINITY;
    const isTemporary =
      bans === "lasting" && (idOf(constraint).startsWith("cli-") ? isBan : isChanging(rule ?? constraint));
    const holds =
      rule === undefined
        ? sameText(named, attributes.get("#uname"))
        : ruleHolds(rule, { ...input, ...moment, nodeAttributes: attributes });

    // A temporary ban is ignored, and a temporary preference counts as holding.
    const applies = isTemporary ? !isBan : holds;
    const discovery = constraint.attributes["resource-discovery"]?.toLowerCase();
    return { applies, isBan, discovery, isForPromotion: isPromotedRole(role) };
  });

  return (id) => {
    const effects = constraints.get(id)?.map(effectOf) ?? [];
    const placing = effects.filter(({ applies, isForPromotion }) => applies && !isForPromotion);
    const exclusive = effects.filter(({ discovery }) => discovery === "exclusive");
    return {
      isBanned: placing.some(({ isBan }) => isBan),
      isAllowed: placing.some(({ isBan }) => !isBan),
      isElsewhere: exclusive.length > 0 && !exclusive.some(({ applies }) => applies),
      isUnprobed: effects.some(({ applies, discovery }) => applies && discovery === "never"),
    };
  };
}

/** Tests resources against the location constraints for the node. */
function allowedOn(cib: Element, node: string, moment: Moment, bans: Bans): (resource: ConfiguredResource) => boolean {
  const { symmetric } = propertiesIn(configurationAt(cib, moment));
  const verdictOn = locationsOn(cib, node, moment, bans);

  return (resource) => {
    const verdicts = lineageOf(resource).map(({ id }) => verdictOn(id));
    if (verdicts.some(({ isBanned }) => isBanned) || verdicts.at(-1)?.isElsewhere === true) return false;
    return symmetric || verdicts.some(({ isAllowed }) => isAllowed);
  };
}

/** The primitives by the id of their parent, or by their own if they have none. */
const familiesIn = cachedPerConfiguration((configuration) =>
  groupBy(primitivesById(configuration).values(), ({ id, parent }) => parent?.id ?? id),
);

/**
 * Returns a test of whether a primitive may run on the node: by its own location constraints, and by those of its group
 * and of the resources that it must run with.
 */
export function runnableOn(cib: Element, node: string, moment: Moment, bans: Bans) {
  const configuration = configurationAt(cib, moment);
  const primitives = primitivesById(configuration);
  const families = familiesIn(configuration);
  const isAllowed = allowedOn(cib, node, moment, bans);
  const hasBan = memoize((family: readonly ConfiguredResource[]) => !family.every(isAllowed));
  const isBanned = (id: string) => hasBan(families.get(primitives.get(id)?.parent?.id ?? id) ?? NONE);
  const hasAnyBan = [...families.values()].some(hasBan);

  return ({ id }: ConfiguredResource): boolean =>
    !hasAnyBan || ![id, ...prerequisitesOf(cib, id, "anchors")].some(isBanned);
}

function isNodeInMaintenance(cib: Element, node: string, moment: Moment): boolean {
  const { maintenance } = propertiesIn(configurationAt(cib, moment));
  return maintenance || hasMode(ruleAttributes(cib, moment, node), "maintenance");
}

/** Returns a test of whether a primitive is in maintenance on the node. */
export function pausedOn(cib: Element, node: string, moment: Moment): (resource: ConfiguredResource) => boolean {
  const isNodePaused = isNodeInMaintenance(cib, node, moment);
  return ({ meta }) => isNodePaused || isUnmanagedBy(meta, "maintenance");
}

function isService(resource: ConfiguredResource): boolean {
  return resource.config.attributes["class"] !== "stonith" && agentOf(resource) !== REMOTE_AGENT;
}

/**
 * Returns a test of whether the node may ask a primitive's agent if the service runs there. That includes disabled and
 * banned primitives. It excludes the parts of a bundle, whose agents need what only an operation supplies.
 */
export function discoverableOn(cib: Element, node: string, moment: Moment): (resource: ConfiguredResource) => boolean {
  const verdictOn = locationsOn(cib, node, moment, "current");

  return (resource) =>
    isService(resource) &&
    lineageOf(resource).every(({ id, config }) => {
      const { isUnprobed, isElsewhere } = verdictOn(id);
      return config.name !== "bundle" && !isUnprobed && !isElsewhere;
    });
}

/**
 * The enabled primitives that the location constraints allow on the node, by id. Not fence devices or connections, and
 * nothing that runs in a container.
 */
export function targetsOn(cib: Element, node: string, moment: Moment): Map<string, Target> {
  const targetOf = targetReader(cib, node, moment);
  const targets = new Map<string, Target>();
  for (const [id, resource] of primitivesById(configurationAt(cib, moment))) {
    const target = isDisabled(resource) ? undefined : targetOf(resource);
    if (target !== undefined) targets.set(id, target);
  }
  return targets;
}

/** One target, even if it is disabled. */
export function targetOn(cib: Element, id: string, node: string, moment: Moment): Target | undefined {
  const resource = primitivesById(configurationAt(cib, moment)).get(id);
  return resource && targetReader(cib, node, moment)(resource);
}

function targetReader(cib: Element, node: string, moment: Moment) {
  const isAllowed = allowedOn(cib, node, moment, "current");
  const isPaused = pausedOn(cib, node, moment);

  return (resource: ConfiguredResource): Target | undefined => {
    const isContent = resource.parent?.config.name === "bundle" && implyingBundle(resource) === undefined;
    if (!isService(resource) || !isAllowed(resource) || isContent) return undefined;
    return { ...definitionOn(cib, resource, node, moment), isPaused: isPaused(resource) };
  };
}

/** Reads a history without its configuration: every role is told apart, and no failure expires. */
const HISTORY_CONTEXT = { promotable: true, failureTimeoutMs: 0, epochMs: 0, fencing: true };
/** If the instances of a unique clone differ, the presence that is later in this list counts. */
const PRECEDENCE: readonly Presence[] = ["stopped", "unsettled", "running", "promoted"];
export const presenceOf = memoize(readPresence);

function readPresence(history: Element): readonly [id: string, Presence] {
  const { base, activity } = readHistory(history, "", HISTORY_CONTEXT);
  if (activity.pending !== undefined || (activity.failed && activity.role !== "Stopped")) return [base, "unsettled"];
  if (activity.role === "Stopped") return [base, "stopped"];
  return [base, activity.role === "Promoted" ? "promoted" : "running"];
}

/** The presence of each primitive in a <node_state>, by id. */
export function presencesIn(nodeState: Element | undefined): Map<string, Presence> {
  const presences = new Map<string, Presence>();
  for (const history of historiesOf(nodeState)) {
    const [id, presence] = presenceOf(history);
    if (PRECEDENCE.indexOf(presence) >= PRECEDENCE.indexOf(presences.get(id) ?? "stopped")) presences.set(id, presence);
  }
  return presences;
}

/**
 * The meta attributes of a start, as far as they are known without a plan. OCF agents validate those of their clone.
 */
export function startMeta(cib: Element, resource: ConfiguredResource, node: string): Record<string, string> {
  const written = [...resource.meta].filter(([name]) => !Object.hasOwn(resource.config.attributes, name));
  const meta = Object.fromEntries(written.map(([name, value]) => [name.replaceAll("-", "_"), value]));
  const pool = poolAround(resource);
  if (pool === undefined) return { ...meta, on_node: node };

  const { promoted_max = meta["master_max"] ?? "1", promoted_node_max = meta["master_node_max"] ?? "1" } = meta;
  const ofPromotion = { promoted_max, promoted_node_max, master_max: promoted_max, master_node_max: promoted_node_max };
  return {
    clone_max: `${configuredNodes(cib).length}`,
    clone_node_max: "1",
    ...meta,
    ...(pool.promotable && ofPromotion),
    clone: "0",
    globally_unique: `${pool.unique}`,
    notify: `${pool.notify}`,
    on_node: node,
  };
}

/** Whether the start has parameters of its own, which a preflight does not get. */
export function hasStartParameters({ config }: ConfiguredResource): boolean {
  return writtenOperations(config).some(
    (operation) =>
      operation.attributes["name"] === "start" && childNamed(operation, "instance_attributes") !== undefined,
  );
}

export function identityOf({ resource }: Definition) {
  const { class: agentClass = "", provider, type = "" } = resource.config.attributes;
  return { id: resource.id, class: agentClass, type, ...given({ provider }) };
}

/**
 * Whether a resource's data must be available on another node after a failover. That is not so for a stateless
 * resource, nor for the instances of an anonymous clone or a bundle: each has its own data, and none takes over from
 * another.
 */
export function hasMovingData(resource: ConfiguredResource, cib: Element): boolean {
  const isStateless = parseBoolean(resource.meta.get("stateless")) ?? traitsOf(agentOf(resource), cib).stateless;
  if (isStateless || resource.parent?.config.name === "bundle") return false;

  const pool = poolAround(resource);
  return pool === undefined || pool.promotable || pool.unique || pool.size === 1;
}

/** Whether a survey may find data of the resource that has to move. Only plugins and file systems declare any. */
export function mayDeclareData(resource: ConfiguredResource, cib: Element): boolean {
  const agent = agentOf(resource);
  const declares = agent.startsWith("ocf:systole:") || traitsOf(agent, cib).supplies === "mount";
  return declares && hasMovingData(resource, cib);
}

/**
 * The arguments for surveying a resource, or undefined if there is nothing to survey. A file system resource of any
 * agent is surveyed by its traits.
 */
export function surveyCall(definition: Definition, cib: Element) {
  const { resource, parameters, traits } = definition;
  const [directory] = mountPointsOf(definition);
  if (!directory && !mayDeclareData(resource, cib)) return undefined;

  const isReadOnly = parameters.get("options")?.split(",").includes("ro");
  const [device] = isReadOnly ? [] : traitValues(traits, "diskParameter", parameters);
  return {
    resource: identityOf(definition),
    parameters: Object.fromEntries(parameters),
    isCloned: cloneOf(resource) !== undefined,
    ...(directory ? { mount: { directory, ...given({ device }) } } : {}),
  };
}
export type SurveyCall = NonNullable<ReturnType<typeof surveyCall>>;

/** The absolute paths in a meta attribute that holds a comma-separated list. */
export function declaredPaths({ meta }: ConfiguredResource, name: string): string[] {
  const paths = meta.get(name)?.split(",") ?? [];
  return paths.map((path) => path.trim()).filter((path) => path.startsWith("/"));
}
