// Clears the failures that a mistake in the configuration has caused, once that mistake is corrected or undone.
//
// The scheduler clears a failure only when the resource's own parameters change, because the history records no more.
// Here, all its "circumstances" count: also its secrets, plugin, operations and prerequisites. When they change, a
// failure is cleared if it occurred while the cluster applied an earlier change of them, or if the service runs
// nowhere. Any other failure stays, because clearing it could move a running service back to a broken node.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { type Moment, momentAt } from "../../../model/cib/moment.ts";
import { agentOf, baseId, readParameters } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../../model/dependencies.ts";
import { type Entry, entriesOf, historiesOf, isFailureCopy, isLastFailure } from "../../../model/history/entries.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { referencedSecret, secretRecords } from "../../../model/records/cluster-secrets.ts";
import { readPluginLock } from "../../../model/records/plugin-lock.ts";
import { primitivesById } from "../../../model/records/preflight.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import type { ControllerContext } from "../effects.ts";
import { isHealthyOn } from "../status/history.ts";
import { clearFailureEdits, forgetFailureEdits } from "../status/results.ts";

const CORRECTABLE: ReadonlySet<string> = new Set(["start", "monitor", "promote"]);
/** Only this many of the nearest prerequisites are compared, so that a long chain costs no more than a short one. */
const MAX_PREREQUISITES = 32;

export interface Failure {
  readonly nodeId: string;
  readonly resource: string;
  readonly entry: Entry;
  /** Identifies the attempt. */
  readonly key: string;
}

export class Corrections {
  /** The CIB when the cluster was last idle. */
  #settled: Element | undefined;
  /** The CIB at the last call. */
  #seen: Element | undefined;
  /** The failures that occurred while the cluster carried out a change of their circumstances. */
  #blamed: ReadonlySet<string> = new Set();

  clear(): void {
    this.#settled = undefined;
    this.#seen = undefined;
    this.#blamed = new Set();
  }

  /**
   * Clears the failures whose circumstances have changed since the last call, by the rule in the header. Call it before
   * each plan, and when the cluster is idle.
   *
   * A failure is blamed on a change if it is new since the cluster was last idle, and its circumstances had changed
   * between then and the last call.
   */
  reconcile(context: ControllerContext, isIdle: boolean): void {
    const cib = context.writer.working;
    const [settled, seen] = [this.#settled ?? cib, this.#seen ?? cib];
    this.#settled = isIdle ? cib : settled;
    this.#seen = cib;
    if (childNamed(isIdle ? settled : seen, "configuration") === childNamed(cib, "configuration")) return;

    const failures = recoveredFailures(cib);
    if (failures.length === 0) return;

    const moment = momentAt(context.epochMs, context.config.timeZoneOffsetMinutes);
    const differs = (left: Element, right: Element, { resource }: Failure): boolean =>
      circumstancesOf(left, baseId(resource), moment) !== circumstancesOf(right, baseId(resource), moment);
    const earlier = new Set(recoveredFailures(settled).map(({ key }) => key));
    const isBlamed = (failure: Failure): boolean =>
      this.#blamed.has(failure.key) || (!earlier.has(failure.key) && differs(settled, seen, failure));
    this.#blamed = new Set(failures.filter(isBlamed).map(({ key }) => key));

    const edits = failures
      .filter(
        (failure) =>
          differs(seen, cib, failure) && (this.#blamed.has(failure.key) || runsNowhere(cib, failure.resource)),
      )
      .flatMap((failure) => clearingEdits(cib, failure));
    if (edits.length === 0) return;

    context.writer.write(edits);
    if (isIdle) context.replan("the configuration of a failed resource was corrected");
  }
}

/** Predicts which failures of resources that run nowhere the coordinator will clear after this change. */
export function correctedFailures(before: Element, after: Element, moment: Moment): Failure[] {
  return recoveredFailures(after).filter(
    ({ resource }) =>
      runsNowhere(after, resource) &&
      circumstancesOf(before, baseId(resource), moment) !== circumstancesOf(after, baseId(resource), moment),
  );
}

export function runsNowhere(cib: Element, resource: string): boolean {
  return !nodeStates(cib).some((state) => isHealthyOn(cib, idOf(state), resource));
}

export function clearingEdits(cib: Element, { nodeId, resource }: Pick<Failure, "nodeId" | "resource">): CibEdit[] {
  return [...clearFailureEdits(cib, nodeId, resource), ...forgetFailureEdits(cib, nodeId, resource)];
}

/**
 * The failed starts, monitors and promotions that can be cleared safely: a later operation has succeeded, so the state
 * of the instance is known without them, and no stop of the instance has failed.
 */
export function recoveredFailures(cib: Element): Failure[] {
  return nodeStates(cib).flatMap((state) =>
    historiesOf(state)
      .filter(({ children }) => children.some(isLastFailure))
      .flatMap((history) => {
        const [nodeId, resource, entries] = [idOf(state), idOf(history), entriesOf(history)];
        const [failure, last] = [entries.find(isFailureCopy), entries.at(-1)];
        if (failure === undefined || last === undefined || !CORRECTABLE.has(failure.operation)) return [];
        // True: judge the entries as those of a managed resource.
        if (verdictOf(failure, true) !== "failed" || verdictOf(last, true) !== "succeeded") return [];
        if (transientAttribute(cib, nodeId, `fail-count-${resource}#stop_0`) !== undefined) return [];

        const key = `${nodeId} ${resource} ${failure.element.attributes["transition-key"]}`;
        return [{ nodeId, resource, entry: failure, key }];
      }),
  );
}

/** Everything in the configuration that can make an operation of a primitive fail, as a text to compare. */
function circumstancesOf(cib: Element, id: string, moment: Moment): string {
  const configuration = configurationAt(cib, moment);
  const primitives = primitivesById(configuration);

  const setupOf = (member: string): unknown => {
    const resource = primitives.get(member);
    if (resource === undefined) return undefined;

    const parameters = [...readParameters(resource, configuration.input)].sort();
    const revisions = parameters.map(([, value]) => secretRecords(cib).get(referencedSecret(value) ?? "")?.revision);
    const plugin = readPluginLock(cib).plugins.find(({ name }) => agentOf(resource).endsWith(`systole:${name}`));
    return [agentOf(resource), parameters, revisions, plugin?.current];
  };

  const prerequisites = (["predecessors", "anchors"] as const).map((relation) => {
    const setups: unknown[] = [];
    for (const member of prerequisitesOf(cib, id, relation))
      if (setups.push(setupOf(member)) === MAX_PREREQUISITES) break;
    return setups;
  });

  const operations = [childrenNamed(primitives.get(id)?.config, "operations"), configSection(cib, "op_defaults")];
  return JSON.stringify([setupOf(id), prerequisites, operations]);
}
