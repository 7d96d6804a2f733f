// Collects the effective configuration and state of a resource, as `resource show --json` prints it. Timeouts and on-fail come from the scheduler.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { valuesOf } from "../../model/cib/attribute-sets.ts";
import { type ParameterSets, parameterSets } from "../../model/cib/parameter-sets.ts";
import { baseId, type ConfiguredResource } from "../../model/cib/resources.ts";
import { constraintText, isConstraint } from "../../model/constraint-text.ts";
import { adviceOf } from "../../model/edits/advised-timeouts.ts";
import { type Level, levelsOf } from "../../model/edits/fence-level.ts";
import { findStatus } from "../../model/edits/move.ts";
import { constraintsOn } from "../../model/edits/references.ts";
import { tagsOf } from "../../model/edits/tag.ts";
import type { ClusterStatus, FailedOperation, Failure, ResourceStatus } from "../../model/status/schema.ts";
import { readResourcePattern } from "../../model/values/pattern.ts";
import { onFailOf, operationConfig, operationMeta } from "../../services/scheduler/action/operation-meta.ts";
import { ruleInput } from "../../services/scheduler/state/attributes.ts";
import { type Cluster, OnFail } from "../../services/scheduler/state/state.ts";

type Values = Readonly<Record<string, string>>;

export interface OperationDetails {
  readonly name: string;
  readonly intervalMs: number;
  readonly role?: string;
  readonly timeoutMs: number;
  /** operation: set explicitly; agent: advised by the agent; default: from the operation defaults; built-in: not configured. */
  readonly timeoutFrom: "operation" | "agent" | "default" | "built-in";
  readonly onFail: string;
  /** Its other options and parameters. */
  readonly options: Values;
}

export interface ResourceConfiguration extends ParameterSets {
  readonly id: string;
  readonly kind: string;
  readonly agent?: string;
  readonly description?: string;
  /** Includes inherited values and defaults. */
  readonly meta: Values;
  readonly utilization: Values;
  readonly operations: readonly OperationDetails[];
  readonly members: readonly ResourceConfiguration[];
}

export interface ResourceDetails extends ResourceConfiguration {
  /** The group and the clone around it, innermost first. */
  readonly parents: readonly string[];
  readonly tags: readonly string[];
  readonly constraints: readonly { readonly id: string; readonly text: string }[];
  readonly fenceLevels: readonly Level[];
  readonly state?: ResourceStatus;
  readonly failures: readonly Failure[];
  readonly failedOperations: readonly FailedOperation[];
}

/** Three views of the same CIB. */
export interface Readings {
  readonly cib: Element;
  readonly cluster: Cluster;
  readonly status: ClusterStatus;
}

export function withMembers(resource: ConfiguredResource): ConfiguredResource[] {
  return [resource, ...resource.children.flatMap(withMembers)];
}

export function resourceDetails(resource: ConfiguredResource, readings: Readings): ResourceDetails {
  const { cib, status } = readings;
  const parents: string[] = [];
  for (let above = resource.parent; above !== undefined; above = above.parent) parents.push(above.id);
  const own = withMembers(resource).map(({ id }) => id);
  const related = [...own, ...parents];
  const tags = [...tagsOf(cib)].flatMap(([tag, ids]) => (ids.some((id) => related.includes(id)) ? [tag] : []));
  const isOwn = (failure: { readonly resource: string }): boolean => own.includes(baseId(failure.resource));
  return {
    ...configurationOf(resource, readings),
    parents,
    tags,
    constraints: constraintsOf(cib, [...related, ...tags], parents.at(-1) ?? resource.id),
    fenceLevels: levelsOf(cib).filter(({ devices }) => devices.some((device) => own.includes(device))),
    ...given({ state: findStatus(status.resources, resource.id) }),
    failures: status.failures.filter(isOwn),
    failedOperations: status.failedOperations.filter(isOwn),
  };
}

/** A pattern is matched against the outermost resource only. */
function constraintsOf(cib: Element, ids: readonly string[], outermost: string): ResourceDetails["constraints"] {
  const naming = new Set(ids.flatMap((id) => constraintsOn(cib, id)));
  const matches = (pattern: string | undefined): boolean => {
    const read = pattern === undefined ? undefined : readResourcePattern(pattern);
    return read !== undefined && !("fault" in read) && (read.pattern.match(outermost) === undefined) === read.inverted;
  };
  return (childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [])
    .filter(
      (one) => isConstraint(one) && (naming.has(one.attributes["id"] ?? "") || matches(one.attributes["rsc-pattern"])),
    )
    .map((one) => ({ id: one.attributes["id"] ?? "", text: constraintText(one) }));
}

function configurationOf(resource: ConfiguredResource, readings: Readings): ResourceConfiguration {
  const { id, config, meta, children } = resource;
  const { cluster, status } = readings;
  const input = ruleInput(cluster);
  const state = findStatus(status.resources, id);
  return {
    id,
    kind: state?.kind ?? config.name,
    ...given({ agent: state?.agent, description: config.attributes["description"] }),
    ...parameterSets(config, input),
    meta: Object.fromEntries(
      [...meta].filter(([name]) => name !== "description" && !Object.hasOwn(config.attributes, name)),
    ),
    utilization: Object.fromEntries(valuesOf(config, "utilization", input)),
    operations: config.name === "primitive" ? operationsOf(cluster, id) : [],
    members: children.map((member) => configurationOf(member, readings)),
  };
}

const ON_FAIL: Readonly<Record<OnFail, string>> = {
  [OnFail.Ignore]: "ignore",
  [OnFail.Demote]: "demote",
  [OnFail.Restart]: "restart",
  [OnFail.ResetRemote]: "reset-remote",
  [OnFail.RestartContainer]: "restart-container",
  [OnFail.Ban]: "migrate",
  [OnFail.Block]: "block",
  [OnFail.Stop]: "stop",
  [OnFail.Standby]: "standby",
  [OnFail.Fence]: "fence",
};

/** Of a primitive. `implicit`: the operations that are called whether they are configured or not. */
export function operationsOf(cluster: Cluster, id: string, implicit = ["start", "stop"]): OperationDetails[] {
  const resource = cluster.resourcesById.get(id)?.[0] ?? cluster.resourcesById.get(`${id}:0`)?.[0];
  if (resource === undefined) return [];
  const configured = resource.operations.filter(({ name = "" }) => !implicit.includes(name));
  const all = [...implicit.map((name) => ({ name, intervalMs: 0 })), ...configured];
  return all.map(({ name = "", intervalMs }) => {
    const config = operationConfig(resource, name, intervalMs);
    const effective = Object.fromEntries(operationMeta(cluster, resource, undefined, name, intervalMs, config));
    const { name: _name, interval: _interval, timeout, role, "on-fail": onFail, ...options } = effective;
    const { resourceClass, provider, type } = resource;
    const input = ruleInput(cluster, { resourceClass, provider, type, operation: name, intervalMs });
    const written = config?.element;
    const isSet =
      written?.attributes["timeout"] !== undefined || valuesOf(written, "meta_attributes", input).has("timeout");
    const isAdvised = written?.attributes["timeout"] !== undefined && adviceOf(written) !== undefined;
    const hasDefault = valuesOf(cluster.operationDefaults, "meta_attributes", input).has("timeout");
    return {
      name,
      intervalMs,
      ...given({ role }),
      timeoutMs: Number(timeout),
      timeoutFrom: isAdvised ? "agent" : isSet ? "operation" : hasDefault ? "default" : "built-in",
      onFail: ON_FAIL[onFailOf(cluster, resource, name, intervalMs, onFail)],
      options: { ...options, ...Object.fromEntries(valuesOf(written, "instance_attributes", input)) },
    };
  });
}
