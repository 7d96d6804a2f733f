// Keeps the data bindings (model/records/data-bindings.ts) current, and holds back a move to a node that may lack the
// service's data, until that node has listed its own.
//
// A node lists the data of a service a moment after its first start. So that a crash in that moment frees nothing, a
// new service gets its record with the result of the start, and loses it again if it proves to have no local data.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { FEATURES } from "../../../kernel/release.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { transientSets } from "../../../model/cib/status-section.ts";
import { bindingEdit, type DataBinding, recordedBindings } from "../../../model/records/data-bindings.ts";
import { neverRun } from "../../../model/records/never-run.ts";
import {
  BindingRule,
  bindingIdOf,
  isAccepted,
  onlineStates,
  type Verdict,
} from "../../../model/records/preflight/binding-rule.ts";
import { PREFLIGHT_ATTRIBUTE } from "../../../model/records/preflight.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { isHealthyOn } from "../status/history.ts";

/**
 * How long a move waits for the list of its target. A node's checks yield to its operations for up to 10 s. Afterwards,
 * the target counts as lacking the data if that is known to be local.
 */
export const LISTING_WAIT_MS = 30_000;
/** Each record costs a change of the configuration, so of many new services only some get one before their survey. */
const MAX_UNSURVEYED = 100;

/** A start or migration, in the present plan, of a service that has a record. */
interface Arrival {
  readonly target: string;
  /** From when on it has waited. */
  sinceMs?: number | undefined;
}

export class DataBindings {
  /** The instances that have had a result since the last call. */
  readonly #changed = new Set<string>();
  readonly #astray = new Set<string>();
  #arrivals = new Map<string, Arrival>();
  /** The services whose arrival waits. */
  #held: ReadonlySet<string> = new Set();
  /** All that the last full pass has read, apart from the histories. */
  #sources: readonly unknown[] = [];
  deadlineMs: number | undefined;

  clear(): void {
    this.#changed.clear();
    this.#astray.clear();
    this.#arrivals = new Map();
    this.#held = new Set();
    this.#sources = [];
    this.deadlineMs = undefined;
  }

  resultOf(instance: string): void {
    this.#changed.add(instance);
  }

  /** Call it before each plan, and when the cluster is idle. It requests a plan if the bans have changed. */
  reconcile(context: ControllerContext, isSettled: boolean): void {
    const { writer, nowMs } = context;
    const cib = writer.working;
    const moment = momentOf(context);
    const sources = [context.primary, context.featureLevel, childNamed(cib, "configuration"), ...surveysIn(cib)];
    const isSame = sources.length === this.#sources.length && sources.every((part, at) => part === this.#sources[at]);
    this.#sources = sources;

    const ids = new Set([...this.#changed].flatMap((instance) => bindingIdOf(cib, instance, moment) ?? []));
    this.#changed.clear();
    const isDue = nowMs >= (this.deadlineMs ?? Number.POSITIVE_INFINITY);
    for (const id of [...(isSettled ? this.#astray : []), ...(isDue ? this.#held : [])]) ids.add(id);
    if (isSame && ids.size === 0) return;

    const rule = new BindingRule(cib, moment);
    if (!isSame) for (const id of [...recordedBindings(cib).keys(), ...rule.surveyed()]) ids.add(id);
    if (context.primary) this.#record(ids, rule, context, isSettled);
    this.#hold(rule, context);
  }

  #record(ids: ReadonlySet<string>, rule: BindingRule, context: ControllerContext, isSettled: boolean): void {
    const { writer, nowMs, featureLevel, config } = context;
    const bindsData = featureLevel >= FEATURES.dataBindings;
    const cib = writer.working;
    const recorded = recordedBindings(cib);
    const hasRoom = [...recorded.values()].filter(({ data }) => data === undefined).length < MAX_UNSURVEYED;
    const edits: CibEdit[] = [];
    let changed: string | undefined;

    for (const id of ids) {
      const previous = recorded.get(id);
      if (previous === undefined ? !bindsData : previous.deleted !== undefined) continue;

      const { target, sinceMs = nowMs } = this.#arrivals.get(id) ?? {};
      const verdict = rule.verdictOn(id, {
        isSettled,
        overdue: nowMs >= sinceMs + LISTING_WAIT_MS ? target : undefined,
      });
      if (verdict?.isAstray) this.#astray.add(id);
      else this.#astray.delete(id);

      const isNew = config.hasSurveys === true && neverRun(cib).has(baseId(id));
      const binding = verdict && neededBinding(verdict, previous, isNew && (hasRoom || previous !== undefined));
      if (JSON.stringify(binding) === JSON.stringify(previous)) continue;
      edits.push(bindingEdit(cib, id, binding));
      if (`${binding?.lacking ?? ""}` !== `${previous?.lacking ?? ""}`) changed = id;
    }

    writer.write(edits);
    if (changed !== undefined && writer.working !== cib) context.replan(`the data of ${changed} was located`);
  }

  /** Notes where the plan brings the services that have a record. */
  planned({ synapses }: TransitionGraph, context: ControllerContext): void {
    const cib = context.writer.working;
    const earlier = this.#arrivals;
    this.#arrivals = new Map();
    for (const { action } of recordedBindings(cib).size === 0 ? [] : synapses) {
      const { operation, node: target } = action;
      const id = operation === "start" || operation === "migrate_from" ? recordOf(action, cib) : undefined;
      if (id === undefined || target === undefined || target === recordedBindings(cib).get(id)?.node) continue;

      const known = earlier.get(id);
      this.#arrivals.set(id, known?.target === target ? known : { target });
    }
    this.#hold(this.#arrivals.size === 0 ? undefined : new BindingRule(cib, momentOf(context)), context);
  }

  #hold(rule: BindingRule | undefined, { writer, nowMs, primary }: ControllerContext): void {
    const held = new Set<string>();
    this.deadlineMs = undefined;
    for (const [id, arrival] of this.#arrivals) {
      const { target } = arrival;
      const verdict = recordedBindings(writer.working).has(id) ? rule?.verdictOn(id) : undefined;
      if (verdict === undefined || isAccepted(verdict.binding, target) || verdict.binding.node === target) continue;

      // Without a primary view, the record cannot follow the surveys.
      if (!primary && verdict.binding.lacking.includes(target)) held.add(id);
      if (!verdict.unchecked.includes(target)) continue;

      arrival.sinceMs ??= nowMs;
      const endMs = arrival.sinceMs + LISTING_WAIT_MS;
      if (nowMs < endMs || verdict.binding.data !== undefined) held.add(id);
      if (nowMs < endMs) this.deadlineMs = Math.min(endMs, this.deadlineMs ?? endMs);
    }
    this.#held = held;
  }

  /**
   * Whether an action waits for the list of a target. So does the stop of a healthy service, which may have to stay. It
   * never does without quorum: another partition may start the service.
   */
  holds(action: GraphAction, { writer, primary }: ControllerContext): boolean {
    if (this.#held.size === 0) return false;
    const { operation, nodeId = "", primitive } = action;
    if (primitive === undefined || !this.#held.has(recordOf(action, writer.working) ?? "")) return false;

    if (operation === "stop") return primary && isHealthyOn(writer.working, nodeId, primitive.id);
    return operation === "start" || operation === "migrate_to";
  }
}

/**
 * The binding, if it is worth a record: a node lacks the data, or may. Until the service's own node has listed the
 * data, that doubt counts only for a new service (`isNew`), or one that has stopped with it.
 */
function neededBinding(verdict: Verdict, previous: DataBinding | undefined, isNew: boolean): DataBinding | undefined {
  const { binding, unchecked, isRunning } = verdict;
  if (binding.data === undefined && !isNew) {
    const isOpen = binding.lacking.length > 0 || (unchecked.length > 0 && !isRunning);
    return previous !== undefined && isOpen ? binding : undefined;
  }
  return binding.lacking.length + unchecked.length > 0 ? binding : undefined;
}

function recordOf({ primitive }: GraphAction, cib: Element): string | undefined {
  return [primitive?.id ?? "", baseId(primitive?.id ?? "")].find((id) => recordedBindings(cib).has(id));
}

function surveysIn(cib: Element): Element[] {
  const pairs = onlineStates(cib).flatMap(transientSets);
  return pairs.flatMap(
    ({ children }) => children.find(({ attributes }) => attributes["name"] === PREFLIGHT_ATTRIBUTE) ?? [],
  );
}

function momentOf({ epochMs, config }: ControllerContext): Moment {
  return momentAt(epochMs, config.timeZoneOffsetMinutes);
}
