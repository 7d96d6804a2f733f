// Reloads the running instances of a resource, one after the other. Each node says whether its agent or unit can.

import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findStatus, hostOf } from "../../model/edits/move.ts";
import { findAnyNode, findResource } from "../../model/edits/plan.ts";
import { withMembers } from "../../model/status/kinds.ts";
import { clusterStatus } from "../../model/status.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { callAgent } from "../agent-requests.ts";
import type { Binder } from "../binding/binder.ts";
import { unmanagedIn } from "../change/deferred-restarts.ts";
import { queryCib, type Session } from "../session.ts";
import { timeoutOf, UNKNOWN_OUTCOMES } from "./action.ts";

export interface ReloadOptions {
  /** Only the instances on this node. */
  readonly node?: string;
  /** For each instance, up to an hour. Default: `2min`. */
  readonly timeout?: string;
  readonly signal?: AbortSignal;
}

export interface Instance {
  readonly resource: string;
  readonly node: string;
}

interface Refusal extends Instance {
  readonly code: string;
  readonly reason: string;
}

interface Progress {
  readonly reloaded: Instance[];
  /** What the agents have said of their reloads. */
  readonly messages: (Instance & { readonly text: string })[];
  readonly unsupported: Refusal[];
  readonly failures: Refusal[];
  readonly untried: Instance[];
}

/**
 * Resolves when every running instance that has a reload has done it. After a failed reload the others are left alone,
 * because they probably have the same files. An instance that is unmanaged or out of reach holds up no other.
 */
export async function reloadResource(session: Session, id: string, options: ReloadOptions = {}) {
  const timeoutMs = timeoutOf(options.timeout ?? "2min");
  const { cib } = await queryCib(session);
  const { instances, stopped } = instancesOf(cib, id, options.node);

  const progress: Progress = { reloaded: [], messages: [], unsupported: [], failures: [], untried: [] };
  for (const instance of instances) {
    if (progress.failures.some(hasReachedAgent)) {
      progress.untried.push(instance);
      continue;
    }

    const request = { ...instance, call: { verb: "reload" }, timeoutMs } as const;
    const outcome = unmanagedRefusal(cib, instance) ?? (await callAgent(session, request, options.signal));
    if (outcome.outcome === "done") {
      progress.reloaded.push(instance);
      if (outcome.text !== "") progress.messages.push({ ...instance, text: outcome.text });
    } else {
      const refusal = { ...instance, code: outcome.code, reason: outcome.reason };
      (refusal.code === "reload-unsupported" ? progress.unsupported : progress.failures).push(refusal);
    }
  }

  requireSuccess(id, progress, stopped);
  const notes = stopped.map((resource) => `${resource} does not run.`);
  return { reloaded: progress.reloaded, summary: [successText(progress), ...notes].join(" ") };
}

export const reloadOperations = ({ checked, text, signal, options }: Binder) => ({
  reload: checked(reloadResource, "reload(id, options)", text, options({ node: text, timeout: text, signal })),
});

/** The running instances in start order, and in `stopped` the primitives that run nowhere. */
function instancesOf(cib: Element, id: string, nodeName: string | undefined) {
  const { element } = orThrow(findResource(cib, id));
  const only = nodeName === undefined ? undefined : orThrow(findAnyNode(cib, nodeName)).name;
  const status = clusterStatus(cib);
  const found = findStatus(status.resources, element.attributes["id"] ?? id);
  const services = (found === undefined ? [] : withMembers(found)).filter(
    ({ kind, agent }) => kind === "primitive" && !agent?.startsWith("stonith:"),
  );
  if (services.length === 0) throw refused("reload-unsupported", `Not reloaded: "${id}" has no reload.`);

  const all = services.flatMap(({ id: primitive, activities }) =>
    activities.flatMap(({ role, node, instance = primitive }) =>
      role === "Stopped" ? [] : { resource: instance, node },
    ),
  );
  const instances = all.filter(({ node }) => only === undefined || node === only || hostOf(status, node) === only);
  if (instances.length === 0) {
    const where = only === undefined ? "" : ` on ${only}`;
    throw refused("stopped", `Not reloaded: "${id}" does not run${where}. It reads its files at its next start.`);
  }

  const stopped = services
    .map((service) => service.id)
    .filter((service) => !all.some(({ resource }) => baseId(resource) === service));
  return { instances, stopped };
}

function unmanagedRefusal(cib: Element, { resource, node }: Instance) {
  const found = unmanagedIn(cib, (entry) => baseId(entry) === baseId(resource)).find((entry) => entry.node === node);
  if (found === undefined) return undefined;

  const reason = `${found.cause}. Reload it by hand, or again ${found.when}.`;
  return { outcome: "refused", code: "unmanaged", reason } as const;
}

function hasReachedAgent({ code }: Refusal): boolean {
  return code === "agent-refused" || UNKNOWN_OUTCOMES.has(code);
}

/**
 * Throws if any reload has failed, or none has happened. The error leads with a failure that has reached the agent, if
 * there is one. Instances without a reload are no error as long as another has reloaded.
 */
function requireSuccess(id: string, progress: Progress, stopped: readonly string[]): void {
  const { reloaded, unsupported, failures, untried } = progress;
  const worst = failures.find(hasReachedAgent) ?? failures[0];
  if (worst !== undefined) {
    const details = [
      ...failures.filter((failure) => failure !== worst).map(failureText),
      ...(reloaded.length > 0 ? [successText(progress)] : []),
      ...(untried.length > 0 ? [`Not tried: ${listOf(untried)}.`] : []),
    ];
    const isUnavailable = UNKNOWN_OUTCOMES.has(worst.code);
    const code = worst.code === "agent-refused" ? "reload-failed" : { relayed: worst.code };
    throw new SystoleError(code, failureText(worst), { category: isUnavailable ? "unavailable" : "failed", details });
  }
  if (reloaded.length > 0) return;

  if (stopped.length > 0)
    throw refused("stopped", `Not reloaded: what runs of "${id}" has no reload. Stopped: ${stopped.join(", ")}.`);
  const reasons = [...new Set(unsupported.map(({ reason }) => reason.replace(/\.?$/, ".")))].join(" ");
  throw refused("reload-unsupported", `Not reloaded: ${reasons} To restart it: systole resource restart ${id}`);
}

function failureText({ resource, node, code, reason }: Refusal): string {
  if (code === "agent-refused") return `${resource} on ${node} failed to reload: ${reason}`;
  if (UNKNOWN_OUTCOMES.has(code)) return `It is unknown whether ${resource} on ${node} has reloaded: ${reason}`;
  return `${resource} on ${node} was not reloaded: ${reason}`;
}

function successText({ reloaded, messages }: Progress): string {
  const notes = [...groupBy(messages, ({ text }) => text)].map(([text, instances]) =>
    instances.length === reloaded.length ? text : `${listOf(instances)}: ${text}`,
  );
  return [`Reloaded ${listOf(reloaded)}.`, ...notes].join(" ");
}

function listOf(instances: readonly Instance[]): string {
  return instances.map(({ resource, node }) => `${resource} on ${node}`).join(", ");
}
