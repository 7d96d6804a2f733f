// Collects the effective configuration and state of a resource, as `resource show --json` prints it. Timeouts and
// on-fail come from the scheduler.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { valuesOf } from "../../model/cib/attribute-sets.ts";
import { type ContainerOptions, containerOptions } from "../../model/cib/container-options.ts";
import { type ParameterSets, parameterSets } from "../../model/cib/parameter-sets.ts";
import { engineOf, replicaHosts } from "../../model/cib/replicas.ts";
import { baseId, type ConfiguredResource } from "../../model/cib/resources.ts";
import { constraintText, isConstraint } from "../../model/constraint-text.ts";
import { adviceOf } from "../../model/edits/advised-timeouts.ts";
import { type Level, levelsOf } from "../../model/edits/fence-level.ts";
import { findStatus } from "../../model/edits/move.ts";
import { constraintsOn } from "../../model/edits/references.ts";
import { tagsOf } from "../../model/edits/tag.ts";
import { redactPasswordsInValue } from "../../model/embedded-passwords.ts";
import type { ClusterStatus, FailedOperation, Failure, ResourceStatus } from "../../model/status/schema.ts";
import { readResourcePattern } from "../../model/values/pattern.ts";
import type { Definitions } from "../../services/scheduler/mod.ts";
import { operationOf } from "../../services/scheduler/read.ts";

type Values = Readonly<Record<string, string>>;

export interface OperationDetails {
  readonly name: string;
  readonly intervalMs: number;
  readonly role?: string;
  readonly timeoutMs: number;
  /**
   * operation: set explicitly; agent: advised by the agent; default: from the operation defaults; built-in: not
   * configured.
   */
  readonly timeoutFrom: "operation" | "agent" | "default" | "built-in";
  readonly onFail: string;
  /** Its other options and parameters. */
  readonly options: Values;
}

export interface BundleDetails extends ContainerOptions {
  readonly replicas: number;
  /** The addresses of the replicas, in their order. */
  readonly addresses: readonly string[];
}

export interface ResourceConfiguration extends ParameterSets {
  readonly id: string;
  readonly kind: string;
  readonly agent?: string;
  readonly description?: string;
  readonly bundle?: BundleDetails;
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
  readonly definitions: Definitions;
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

/**
 * The constraints that name one of `ids`, or match by a pattern. A pattern is matched against the outermost resource
 * only.
 */
function constraintsOf(cib: Element, ids: readonly string[], outermost: string): ResourceDetails["constraints"] {
  const naming = new Set(ids.flatMap((id) => constraintsOn(cib, id)));
  const matches = (pattern: string | undefined): boolean => {
    const read = pattern === undefined ? undefined : readResourcePattern(pattern);
    return read !== undefined && !("fault" in read) && (read.pattern.match(outermost) === undefined) === read.inverted;
  };
  return (childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [])
    .filter(
      (constraint) =>
        isConstraint(constraint) &&
        (naming.has(constraint.attributes["id"] ?? "") || matches(constraint.attributes["rsc-pattern"])),
    )
    .map((constraint) => ({ id: constraint.attributes["id"] ?? "", text: constraintText(constraint) }));
}

function configurationOf(resource: ConfiguredResource, readings: Readings): ResourceConfiguration {
  const { id, config, meta, children } = resource;
  const { definitions, status } = readings;
  const input = definitions.ruleInput;
  const state = findStatus(status.resources, id);
  return {
    id,
    kind: state?.kind ?? config.name,
    ...given({ agent: state?.agent, description: config.attributes["description"], bundle: bundleDetails(config) }),
    ...parameterSets(config, input),
    meta: Object.fromEntries(
      [...meta].filter(([name]) => name !== "description" && !Object.hasOwn(config.attributes, name)),
    ),
    utilization: Object.fromEntries(valuesOf(config, "utilization", input)),
    operations: config.name === "primitive" ? operationsOf(definitions, id) : [],
    members: children.map((member) => configurationOf(member, readings)),
  };
}

/** Undefined unless the resource is a bundle. */
function bundleDetails(resource: Element): BundleDetails | undefined {
  const engine = engineOf(resource);
  if (engine === undefined) return undefined;

  const written = containerOptions(resource);
  const [command, options] = [written.command, written.options].map((text) => text && redactPasswordsInValue(text));
  const hosts = replicaHosts(resource, engine);
  const addresses = hosts.flatMap(({ ip }) => ip ?? []);
  return { ...written, ...given({ command, options }), replicas: hosts.length, addresses };
}

const SHOWN_SEPARATELY = ["name", "interval", "timeout", "role", "on-fail"];

/**
 * The operations of a primitive, with their effective settings. `implicit`: the operations that are called whether they
 * are configured or not.
 */
export function operationsOf(definitions: Definitions, id: string, implicit = ["start", "stop"]): OperationDetails[] {
  const primitive = definitions.primitives.find((candidate) => candidate.id === id);
  if (primitive === undefined) return [];

  const defaults = childNamed(definitions.configuration, "op_defaults");
  const { class: resourceClass, provider, type } = primitive.agent;
  const configured = primitive.operations.filter(({ name }) => !implicit.includes(name));
  return [...implicit.map((name) => ({ name, intervalMs: 0 })), ...configured].map(({ name, intervalMs }) => {
    const { meta, timeoutMs, onFail, element: written } = operationOf(definitions, primitive, name, intervalMs);
    const options = Object.fromEntries([...meta].filter(([option]) => !SHOWN_SEPARATELY.includes(option)));
    const input = { ...definitions.ruleInput, resourceClass, provider, type, operation: { name, intervalMs } };
    const isSet =
      written?.attributes["timeout"] !== undefined || valuesOf(written, "meta_attributes", input).has("timeout");
    const isAdvised = written?.attributes["timeout"] !== undefined && adviceOf(written) !== undefined;
    const hasDefault = valuesOf(defaults, "meta_attributes", input).has("timeout");
    return {
      name,
      intervalMs,
      ...given({ role: meta.get("role") }),
      timeoutMs,
      timeoutFrom: isAdvised ? "agent" : isSet ? "operation" : hasDefault ? "default" : "built-in",
      onFail,
      options: { ...options, ...Object.fromEntries(valuesOf(written, "instance_attributes", input)) },
    };
  });
}
