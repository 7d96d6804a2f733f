// Caches the configured resources and their parsed histories for the status. Clients poll, and few of thousands of
// resources change in between, so the cache is keyed by element.

import { childNamed, childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { valuesOf } from "../cib/attribute-sets.ts";
import { type Configuration, variableParts } from "../cib/configuration.ts";
import { poolOf } from "../cib/pools.ts";
import { failureTimeoutMsOf, isManaged, migrationThresholdOf } from "../cib/resource-settings.ts";
import {
  agentOf,
  baseId,
  type ConfiguredResource,
  isDisabled,
  isResource,
  primitivesOf,
  readResource,
  writtenOperations,
} from "../cib/resources.ts";
import { eachInSteps, type Steps } from "../steps.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { type HistoryContext, type ResourceOnNode, readHistory } from "./history.ts";
import { isKeptUnpromoted, stoppedStatus, topOf } from "./resources.ts";
import type { ResourceStatus } from "./schema.ts";

interface Primitive extends Pick<HistoryContext, "promotable" | "failureTimeoutMs" | "onFail"> {
  readonly id: string;
  readonly agent: string;
  readonly isDisabled: boolean;
  readonly migrationThreshold: number;
  readonly isManaged: boolean;
  /** False inside a bundle, and in a clone without instances. */
  readonly isProbed: boolean;
  /** It is promotable, and no option keeps all its instances unpromoted. */
  readonly wantsPromotion: boolean;
}

export type ReadingContext = Pick<HistoryContext, "epochMs" | "fencing" | "cib" | "hasLeft" | "nodeState">;

interface CachedResource {
  /** The defaults and templates that it was read with. */
  readonly inherited: readonly Element[] | undefined;
  readonly stopped: ResourceStatus;
  readonly primitives: readonly Primitive[];
}

interface CachedHistory {
  readonly history: ResourceOnNode;
  readonly promotable: boolean;
}

const known = new WeakMap<Configuration, Configured>();
const resourceCache = new WeakMap<Element, CachedResource>();
/** Only histories without failures are cached: a failure's meaning depends on the time and on fencing. */
const historyCache = new WeakMap<Element, CachedHistory | "stopped">();

/** The `on-fail` that is configured for an operation, in lower case. */
export function failurePolicyOf(
  { config }: ConfiguredResource,
  name: string,
  { element, input }: Configuration,
  intervalMs = 0,
) {
  const written = writtenOperations(config).find(
    ({ attributes }) =>
      attributes["name"] === name && (intervalMs === 0 || parseIntervalMs(attributes["interval"]) === intervalMs),
  );
  const { class: resourceClass, provider, type } = config.attributes;
  const subject = { resourceClass, provider, type, operation: { name, intervalMs } };
  const policyIn = (owner: Element | undefined) =>
    owner && valuesOf(owner, "meta_attributes", { ...input, ...subject }).get("on-fail");

  const policy = written?.attributes["on-fail"] ?? policyIn(written) ?? policyIn(childNamed(element, "op_defaults"));
  return policy?.toLowerCase();
}

function stopPolicyOf(resource: ConfiguredResource, configuration: Configuration): string | undefined {
  const policy = failurePolicyOf(resource, "stop", configuration);
  // These two do not apply to a stop.
  return policy === "stop" || policy === "demote" ? undefined : policy;
}

function primitiveOf(resource: ConfiguredResource, configuration: Configuration): Primitive {
  const { id, meta } = resource;
  const top = topOf(resource);
  const { promotable = false, size } = poolOf(top) ?? {};
  return {
    id,
    agent: agentOf(resource),
    isDisabled: isDisabled(resource),
    promotable,
    failureTimeoutMs: failureTimeoutMsOf(meta),
    migrationThreshold: migrationThresholdOf(meta),
    onFail: stopPolicyOf(resource, configuration),
    isManaged: isManaged(meta),
    isProbed: top.config.name !== "bundle" && size !== 0,
    wantsPromotion: promotable && !isKeptUnpromoted(resource),
  };
}

/**
 * Reads a top-level resource, or reuses the last reading if neither it nor `inherited` has changed. `inherited`: the
 * defaults and templates. It is undefined if they have rules or references, and then nothing is reused.
 */
function cachedResource(
  element: Element,
  inherited: readonly Element[] | undefined,
  configuration: Configuration,
): CachedResource {
  const before = resourceCache.get(element);
  if (before?.inherited !== undefined && inherited !== undefined && sameElements(before.inherited, inherited))
    return before;
  const resource = readResource(configuration, element);
  const primitives = primitivesOf(resource).map((primitive) => primitiveOf(primitive, configuration));
  const cached = { inherited, stopped: stoppedStatus(resource), primitives };
  if (variableParts(element).length === 0) resourceCache.set(element, cached);
  return cached;
}

/** The resources of one configuration, as the status needs them. */
export class Configured {
  readonly primitives = new Map<string, Primitive>();
  /** The resource tree with everything stopped. */
  readonly tree: ResourceStatus[] = [];
  /** The number of fence devices. */
  devices = 0;

  static *of(configuration: Configuration): Steps<Configured> {
    const before = known.get(configuration);
    if (before !== undefined) return before;
    const configured = new Configured();
    const resources = childNamed(configuration.element, "resources");
    const defaults = ["rsc_defaults", "op_defaults"].flatMap((name) => childrenNamed(configuration.element, name));
    const shared = [...defaults, ...childrenNamed(resources, "template")];
    const inherited = shared.every((element) => variableParts(element).length === 0) ? shared : undefined;
    yield* eachInSteps(resources?.children ?? [], (element) => {
      if (isResource(element)) configured.#add(cachedResource(element, inherited, configuration));
    });
    known.set(configuration, configured);
    return configured;
  }

  #add({ stopped, primitives }: CachedResource): void {
    this.tree.push(stopped);
    for (const primitive of primitives) {
      const { id, agent } = primitive;
      this.primitives.set(id, primitive);
      if (agent.startsWith("stonith:")) this.devices += 1;
    }
  }

  /** Reads one <lrm_resource>. Undefined if the resource is simply stopped there, as most are. */
  history(element: Element, node: string, context: ReadingContext): ResourceOnNode | undefined {
    const before = historyCache.get(element);
    if (before === "stopped") return undefined;
    const base = before?.history.base ?? baseId(element.attributes["id"] ?? "");
    const { promotable = false, failureTimeoutMs = 0, onFail } = this.primitives.get(base) ?? {};
    if (before?.history.node === node && before.promotable === promotable) return before.history;
    const history = readHistory(element, node, { promotable, failureTimeoutMs, onFail, ...context });
    if (history.hasFailures || history.activity.unknown) return history;
    const { role, pending } = history.activity;
    const isStopped = role === "Stopped" && pending === undefined;
    historyCache.set(element, isStopped ? "stopped" : { history, promotable });
    return isStopped ? undefined : history;
  }
}
