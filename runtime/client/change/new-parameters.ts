// Tries new parameters with the agent's preflight check, before a service is stopped for them or fails with them.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { agentOf, type ConfiguredResource, isDisabled } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { traitsOf } from "../../model/plugins/traits.ts";
import { qualified } from "../../model/records/preflight/suppliers.ts";
import { hasStartParameters, identityOf, presencesIn, startMeta } from "../../model/records/preflight/targets.ts";
import { definitionOn, preflightOf, primitivesById } from "../../model/records/preflight.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";
import { differingPrimitives } from "./data-warnings.ts";
import type { CibPair } from "./types.ts";

/** Few resources are checked, because the checks run one after the other while the operator waits. */
const MAX_RESOURCES = 8;

/** A preflight check to run: the resource with its new parameters, and the node to run the check on. */
interface Trial {
  readonly resource: ConfiguredResource;
  readonly node: string;
  /** All that the resource depends on runs on the node. */
  readonly isBesideSuppliers?: boolean;
}

interface Host {
  readonly name: string;
  readonly presences: ReturnType<typeof presencesIn>;
}

/** The primitives that are new, or get other parameters. */
function redefinedIn({ before, after }: CibPair, moment: Moment): ConfiguredResource[] {
  const present = primitivesById(configurationAt(before, moment));

  return differingPrimitives(after, before).filter((resource) => {
    const former = present.get(resource.id);
    if (former === undefined) return true;

    return allNodes(before).some(({ name }) => {
      const definitions = [definitionOn(before, former, name, moment), definitionOn(after, resource, name, moment)];
      const [old, next] = definitions.map(({ parameters }) => JSON.stringify([...parameters]));
      return old !== next;
    });
  });
}

/**
 * Chooses a node for the check of each resource: `observedHost`, or else `readyStandby`. A resource is skipped if it
 * has neither, or if its start operation has parameters of its own, which a preflight does not get.
 */
function trialsOf({ before, after }: CibPair, redefined: readonly ConfiguredResource[], moment: Moment): Trial[] {
  const hosts = allNodes(before).map(({ name }) => ({ name, presences: presencesIn(findNodeState(before, name)) }));

  return redefined.flatMap((resource) => {
    if (hasStartParameters(resource)) return [];

    const observed = observedHost(after, resource, hosts, redefined);
    const host = observed ?? readyStandby(before, resource, hosts, moment);
    return host === undefined ? [] : { resource, node: host.name, isBesideSuppliers: observed !== undefined };
  });
}

/**
 * The node on which to try a passive resource, which only observes other services: a node that runs all those services.
 * Undefined if the change redefines one of them too.
 */
function observedHost(
  cib: Element,
  resource: ConfiguredResource,
  hosts: readonly Host[],
  redefined: readonly ConfiguredResource[],
): Host | undefined {
  if (!traitsOf(agentOf(resource), cib).passive || isDisabled(resource)) return undefined;

  const observed = [...prerequisitesOf(cib, resource.id)];
  if (observed.length === 0 || redefined.some(({ id }) => observed.includes(id))) return undefined;
  return hosts.find(({ presences }) => observed.every((id) => presences.get(id) === "running"));
}

/**
 * A standby node of a running service that passes the preflight check with the present parameters, so that a failure
 * there is due to the new parameters.
 */
function readyStandby(cib: Element, { id }: ConfiguredResource, hosts: readonly Host[], moment: Moment) {
  if (!hosts.some(({ presences }) => presences.get(id) === "running")) return undefined;
  return hosts.find(
    ({ name, presences }) => presences.get(id) === "stopped" && preflightOf(cib, id, name, moment).state === "ready",
  );
}

/** Runs the preflight check on the trial's node. `without` names a parameter to leave out. */
async function findingOf(
  connection: Connection,
  cib: Element,
  { resource, node }: Trial,
  moment: Moment,
  without = "",
) {
  const definition = definitionOn(cib, resource, node, moment);
  const parameters = Object.fromEntries([...definition.parameters].filter(([name]) => name !== without));
  const params = { node, resource: identityOf(definition), parameters, meta: startMeta(cib, resource, node) };

  // This is only advice, so a refusal must not fail the change: the user may not be allowed to run agents.
  return await connection.call("preflight", params, { timeoutMs: CHECKUP_TIMEOUT_MS }).catch((error: unknown) => {
    if (error instanceof SystoleError) return undefined;
    throw error;
  });
}

/** Why the resource would fail to start. Undefined if it would start, or if the check cannot tell. */
async function failureOf(connection: Connection, cib: Element, trial: Trial, moment: Moment) {
  const finding = await findingOf(connection, cib, trial, moment);
  if (finding === undefined) return undefined;

  const { resource, node, isBesideSuppliers } = trial;
  const primitives = primitivesById(configurationAt(cib, moment));
  const suppliers = [...prerequisitesOf(cib, resource.id)].flatMap((id) => primitives.get(id) ?? []);
  // Suppliers are the resources that this one depends on. On a standby they do not run, so a failure does not count if
  // one of them could supply what is missing, such as a file system (`qualified`).
  const absent = isBesideSuppliers ? [] : suppliers.map((supplier) => definitionOn(cib, supplier, node, moment));
  const { state, reason } = qualified(finding, absent);
  return state === "not-ready" ? reason : undefined;
}

/** Whether a virtual IP is in no subnet of any node. Without an interface, its agent looks for the subnet. */
async function isForeign(connection: Connection, cib: Element, resource: ConfiguredResource, moment: Moment) {
  const { interfaceParameter } = traitsOf(agentOf(resource), cib);
  if (interfaceParameter === undefined) return false;

  let isAnswered = false;
  for (const { name: node } of allNodes(cib)) {
    const { result } = (await findingOf(connection, cib, { resource, node }, moment, interfaceParameter)) ?? {};
    if (result === undefined) continue;
    if (result === "ready" || !("notReady" in result) || result.cause !== "address") return false;
    isAnswered = true;
  }
  return isAnswered;
}

export async function unusableParameters(connection: Connection, change: CibPair): Promise<Problem[]> {
  const moment = momentNow();
  const redefined = redefinedIn(change, moment);
  const warnings: Problem[] = [];
  for (const trial of trialsOf(change, redefined, moment).slice(0, MAX_RESOURCES)) {
    const reason = await failureOf(connection, change.after, trial, moment);
    if (reason === undefined) continue;

    const text = `With the new parameters, ${trial.resource.id} would fail to start on ${trial.node}: ${reason}`;
    warnings.push(problem("parameters-unusable", text, trial.resource.id));
  }

  const isAddress = (resource: ConfiguredResource) => traitsOf(agentOf(resource), change.after).supplies === "address";
  for (const resource of redefined.filter(isAddress).slice(0, MAX_RESOURCES)) {
    if (!(await isForeign(connection, change.after, resource, moment))) continue;

    const text = `The address of ${resource.id} is in no subnet of the nodes. Check it for a typo: clients reach it only if it is routed to the nodes.`;
    warnings.push(problem("foreign-subnet", text, resource.id));
  }
  return warnings;
}
