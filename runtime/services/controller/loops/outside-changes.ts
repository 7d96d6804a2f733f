// Distinguishes a CIB change that justifies new operations from a side effect of the cluster's own operations.
//
// An agent that sets a promotion score in each start can drive a loop, whereas a flapping ping result is an outside
// cause. The status does not record who has written an attribute. So a change counts as a side effect if it always
// occurs during the same operation on its node, once in each run. An attribute that flaps by itself does not stay in
// step with an operation.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../../kernel/limits.ts";
import type { CibPath } from "../../../kernel/messages.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { configuredNode } from "../../../model/cib/sections.ts";
import { nodeState, nodeStates } from "../../../model/cib/status-section.ts";
import { isReferredTo } from "../../../model/passive-attributes.ts";
import { PROMOTION_SCORE, withoutAgentValues } from "../../../model/records/agent-written.ts";
import { transientPairs } from "../../attributes/edits.ts";
import type { Operation } from "../../operation.ts";
import { unexpectedChange } from "../planning/unexpected-changes.ts";
import type { PendingOperation } from "../transition/pending-operations.ts";

/** Attributes in which operators, failures and health agents speak to the scheduler. */
const DIRECTIVE = /^(?:fail-count-|last-failure-|#|(?:standby|maintenance|shutdown|terminate|site-name)$)/;
/** Bounds `#writers`. A value that differs in each round would add entries for as long as the loop lasts. */
const MAX_TRACKED_CHANGES = CIB_LIMITS.resources;

export class OutsideChanges {
  /** For each change of an attribute from one value to another, the operations that may have made it last. */
  readonly #writers = new Map<string, readonly Operation[]>();

  clear(): void {
    this.#writers.clear();
  }

  /** Whether a change has an outside cause. `path` is the first place that the coordinator has not changed itself. */
  isOutside(path: CibPath, before: Element, after: Element, pending: readonly PendingOperation[]): boolean {
    const [section, , detail] = path;
    if (section?.name !== "configuration" && detail?.name !== "transient_attributes") return true;
    if (isReconfigured(before, after)) return true;

    return nodeStates(after).some((state) => this.#hasOutsideAttribute(idOf(state), before, after, pending));
  }

  /**
   * Whether an attribute of the node has changed for an outside cause. A `DIRECTIVE` always has. An attribute that is
   * no promotion score and that the configuration does not mention cannot affect a plan, and is ignored. Any other
   * counts unless it is a side effect of an operation.
   */
  #hasOutsideAttribute(node: string, before: Element, after: Element, pending: readonly PendingOperation[]): boolean {
    const isSame = (read: typeof nodeState) => read(before, node) === read(after, node);
    if (isSame(nodeState) && isSame(configuredNode)) return false;

    const previous = attributesOf(before, node);
    const current = attributesOf(after, node);
    const operations = pending.flatMap((entry) => (`${entry.node}` === node ? entry.operation : []));

    return [...new Set([...previous.keys(), ...current.keys()])].some((name) => {
      if (previous.get(name) === current.get(name)) return false;
      if (DIRECTIVE.test(name)) return true;
      if (!name.startsWith(PROMOTION_SCORE) && !isReferredTo(name.toLowerCase(), after)) return false;
      return !this.#isSideEffect(JSON.stringify([node, name, previous.get(name), current.get(name)]), operations);
    });
  }

  #isSideEffect(change: string, operations: readonly Operation[]): boolean {
    const earlier = this.#writers.get(change);
    const writers = operations.filter((operation) => earlier?.some((last) => isRerun(last, operation)) ?? true);

    if (this.#writers.size >= MAX_TRACKED_CHANGES) this.#writers.clear();
    this.#writers.set(change, writers);
    return writers.length > 0;
  }
}

function isRerun(last: Operation, { resource, action, transitionKey }: Operation): boolean {
  return resource.id === last.resource.id && action === last.action && transitionKey !== last.transitionKey;
}

/** The attributes of a node. A transient attribute overrides a permanent one. */
function attributesOf(cib: Element, node: string): Map<string, string | undefined> {
  const permanent = nodeAttributes(configurationAt(cib, lastWritten(cib)), node);
  const transient = transientPairs(cib, node).map(({ attributes: { name = "", value } }) => [name, value] as const);
  return new Map([...permanent, ...transient]);
}

/** Whether the configuration has changed, apart from the attributes and properties that agents write. */
function isReconfigured(before: Element, after: Element): boolean {
  const previous = childNamed(before, "configuration") ?? before;
  const current = childNamed(after, "configuration") ?? after;
  if (previous === current) return false;

  const base = withoutAgentValues(previous);
  return unexpectedChange(base, withoutAgentValues(current), base) !== undefined;
}
