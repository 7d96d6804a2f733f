// Maintains the list of resources that have never run (model/records/never-run.ts). If the stop of such a resource
// fails, the cause is probably a mistake in its definition, so the resource is blocked and its node is not fenced.
//
// This file takes a resource off the list once it has run, and probes a blocked one again when its definition changes.
// See "Resources that have never run" in services/start-records/README.md.

import { childrenNamed, type Element, element, sameElement } from "../../../kernel/cib/element.ts";
import { groupBy, memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeStates, transientSets } from "../../../model/cib/status-section.ts";
import { entriesOf, historiesOf } from "../../../model/history/entries.ts";
import { PROGRESS } from "../../../model/history/stop-rules.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { configuredServices, delistingEdits, neverRun, signatureOf } from "../../../model/records/never-run.ts";
import {
  type DegradationCause,
  isDegradedBy,
  REPORT_PREFIX,
  readReport,
} from "../../../model/records/resource-report.ts";
import {
  CLUSTER_SECRET,
  clusterRecordEdit,
  NEVER_RUN,
  PLUGIN_LOCK,
  safetyRecords,
} from "../../../model/records/safety-state.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import { cleanUp } from "../cleanup.ts";
import type { ControllerContext } from "../effects.ts";
import { isActive } from "../status/history.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";

/**
 * Resources that have run are taken off the list at this interval, so that many first starts share one change of the
 * configuration. A failed stop or a shutdown does not wait for it.
 */
export const DELISTING_DELAY_MS = 60_000;

/** A resource on one node, where its history says that it may be running. */
interface Copy {
  readonly id: string;
  /**
   * `seen`: an operation has succeeded. `doubtful`: none has, or its node reports that it cannot start. `blocked`: its
   * stop has failed before it was seen running. `stuck`: its stop has failed after that, so the list does not spare its
   * node.
   */
  readonly state: "seen" | "doubtful" | "blocked" | "stuck";
}

/** The watch over one listed resource, until it has run with its present definition. */
interface Trial {
  /** A fingerprint of its agent, parameters and secrets. A new signature begins a new trial. */
  readonly signature: string | undefined;
  /**
   * From when a running copy proves the definition. A resource that ran when it was listed may still have its former
   * settings; by this time, a restart or a monitor has tested the new ones.
   */
  readonly provableMs: number;
  isProven: boolean;
}

export class NewResources {
  readonly #trials = new Map<string, Trial>();
  /** The definition with which each resource was last tried. */
  readonly #tried = new Map<string, Definition>();
  #properties: Element | undefined;
  /** All that the last pass over the record has read. */
  #sources: readonly unknown[] = [];
  deadlineMs: number | undefined;

  clear(): void {
    this.#trials.clear();
    this.#tried.clear();
    this.#sources = [];
    this.deadlineMs = undefined;
  }

  /**
   * Whether to call `reconcile` between plans: the timer is due, or a secret or plugin may have changed, which causes
   * no plan.
   */
  isDue({ writer, nowMs }: ControllerContext, isIdle: boolean): boolean {
    const hasChanged = configSection(writer.working, "crm_config") !== this.#properties;
    return (isIdle && hasChanged) || nowMs >= (this.deadlineMs ?? Number.POSITIVE_INFINITY);
  }

  /**
   * Examines each listed resource. Call it before each plan, and when it is due.
   *
   * A resource leaves the list once all its copies are healthy under its present definition, or once it is deleted and
   * stopped. A resource whose failed stop has blocked it is cleaned up when its definition changes, so that the
   * correction is tried. Neither is decided while an operation or a probe of the resource is outstanding.
   */
  reconcile(context: ControllerContext, { all }: PendingOperations): void {
    if (context.primary) this.#listWrongSecrets(context);

    const cib = context.writer.working;
    const listed = neverRun(cib);
    this.#properties = configSection(cib, "crm_config");
    if (listed.size === 0) {
      this.clear();
      return;
    }

    const [services, shared] = [configuredServices(cib), sharedDefinitions(cib)];
    const sources = [listed, services, context.primary, ...shared, ...nodeStates(cib), ...all];
    const isSame = sources.length === this.#sources.length && sources.every((part, at) => part === this.#sources[at]);
    if (isSame && this.deadlineMs !== undefined && context.nowMs < this.deadlineMs) return;
    this.#sources = sources;

    const nodeIds = nodeStates(cib).map(idOf);
    const copies = groupBy(nodeStates(cib).flatMap(copiesOn), ({ id }) => id);
    const underWay = [
      ...all.map(({ operation }) => operation.resource),
      ...nodeIds.flatMap((id) => unobservedOn(cib, id)),
    ];
    const busyIds = new Set(underWay.map(({ id }) => baseId(id)));

    for (const known of [this.#trials, this.#tried])
      for (const id of known.keys()) if (!listed.has(id)) known.delete(id);

    const obsolete = new Set<string>();
    let isUrgent = nodeIds.some((id) => Number(transientAttribute(cib, id, "shutdown")) > 0);
    for (const id of listed) {
      const states = new Set(copies.get(id)?.map(({ state }) => state));
      const service = services.get(id);
      const trial = this.#trialOf(id, service && signatureOf(cib, service), states.has("seen"), context.nowMs);
      const isIdleResource = !busyIds.has(id);
      const isStopped = isIdleResource && states.size === 0;

      // A failure of the first attempt on another node is still that of a new resource.
      const isHealthy = isIdleResource && states.size === 1 && states.has("seen");
      trial.isProven ||= isHealthy && context.nowMs >= trial.provableMs;
      if (isStopped || isHealthy) this.#tried.delete(id);

      if (trial.isProven || (isStopped && service === undefined)) {
        obsolete.add(id);
        isUrgent ||= states.has("blocked");
      } else {
        const isBlocked = isIdleResource && states.has("blocked") && !states.has("stuck");
        this.#probeIfCorrected(id, { resource: service?.resource, shared }, isBlocked, context);
      }
    }
    this.#delist(obsolete, isUrgent, context);
  }

  /**
   * Lists a resource again if its node reports a wrong secret. A secret in a file changes without a change of the
   * configuration, so only that node notices.
   */
  #listWrongSecrets({ writer }: ControllerContext): void {
    for (const id of nodeStates(writer.working).flatMap((state) => reporting("wrong-secret", state))) {
      this.#trials.delete(id);
      if (configuredServices(writer.working).has(id) && !neverRun(writer.working).has(id))
        writer.write([clusterRecordEdit(writer.working, NEVER_RUN.name + id, id)]);
    }
  }

  #trialOf(id: string, signature: string | undefined, isRunning: boolean, nowMs: number): Trial {
    const known = this.#trials.get(id);
    if (known !== undefined && (signature ?? known.signature) === known.signature) return known;

    const trial = { signature, provableMs: isRunning ? nowMs + DELISTING_DELAY_MS : nowMs, isProven: false };
    this.#trials.set(id, trial);
    return trial;
  }

  #probeIfCorrected(id: string, definition: Definition, isBlocked: boolean, context: ControllerContext): void {
    const tried = this.#tried.get(id);
    if (tried !== undefined && (!isBlocked || isSameDefinition(tried, definition))) return;

    this.#tried.set(id, definition);
    if (tried !== undefined) cleanUp({ resource: id }, context);
  }

  #delist(ids: ReadonlySet<string>, isUrgent: boolean, { writer, primary, nowMs }: ControllerContext): void {
    const isDue = isUrgent || nowMs >= (this.deadlineMs ?? Number.POSITIVE_INFINITY);
    if (isDue && primary) writer.write(delistingEdits(writer.working, ids));

    // The timer runs as long as anything is listed, because no plan follows when an agent withdraws its report.
    if (isDue || this.deadlineMs === undefined) this.deadlineMs = nowMs + DELISTING_DELAY_MS;
  }
}

/** The resources whose monitor on this node reports them as degraded by this cause. */
function reporting(cause: DegradationCause, state: Element): string[] {
  const pairs = transientSets(state).flatMap(({ children }) => children);
  return pairs.flatMap(({ attributes: { name, value } }) =>
    name?.startsWith(REPORT_PREFIX) && isDegradedBy(readReport(value), cause) ? name.slice(REPORT_PREFIX.length) : [],
  );
}

const copiesOn = memoize((state: Element): Copy[] => {
  const unstartable = new Set(reporting("unstartable", state));

  return historiesOf(state)
    .filter(isActive)
    .map((history) => {
      const id = baseId(idOf(history));
      return { id, state: unstartable.has(id) ? "doubtful" : stateOf(history) };
    });
});

function stateOf(history: Element): Copy["state"] {
  const entries = entriesOf(history);
  const last = entries.at(-1);
  if (last?.operation === "stop") return PROGRESS in last.element.attributes ? "blocked" : "stuck";

  const telling = entries.filter((entry) => entry === last || entry.intervalMs > 0);
  return telling.some((entry) => verdictOf(entry, true) === "succeeded") ? "seen" : "doubtful";
}

/** What a correction may change. */
interface Definition {
  /** Undefined if it is deleted. */
  readonly resource: Element | undefined;
  /** The templates, and the records of secrets and plugins. */
  readonly shared: readonly Element[];
}

function sharedDefinitions(cib: Element): Element[] {
  const records = safetyRecords(cib).filter(({ kind }) => kind === CLUSTER_SECRET || kind === PLUGIN_LOCK);
  return [...childrenNamed(configSection(cib, "resources"), "template"), ...records.map(({ pair }) => pair)];
}

function isSameDefinition(left: Definition, right: Definition): boolean {
  const asElement = ({ resource, shared }: Definition) => element("definition", {}, shared.concat(resource ?? []));
  return sameElement(asElement(left), asElement(right));
}
