// Adds, changes and removes the operations of a primitive. All changes are validated together; one error rejects them
// all.

import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../kernel/cib/element.ts";
import { filterChildren } from "../cib/sections.ts";
import { inheritedOperations } from "../operations.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { isPromotedRole } from "../values/text.ts";
import { adviceOf, advisedId, type DefaultTimeout, underDefaults } from "./advised-timeouts.ts";
import { CHECK_LEVEL, OPERATION_OPTIONS, type OperationSpec } from "./operation-syntax.ts";
import type { IdMaker, Refused } from "./plan.ts";

/** For a monitor whose agent advises nothing. */
export const MONITOR_TIMEOUT = "20s";

const STOP_REMOVED =
  "Warning: without a default timeout, the stop now has 20s. A stop that times out gets its node fenced.";

/** Applied in this order. */
export interface OperationChanges {
  readonly remove?: readonly OperationSpec[];
  /** Changes the matching operations, or adds one. */
  readonly set?: readonly OperationSpec[];
  /** Always adds an operation, such as a second monitor for a role. */
  readonly add?: readonly OperationSpec[];
}

export interface OperationOwner {
  readonly id: string;
  readonly agent: Readonly<Record<string, string>>;
  readonly isPromotable: boolean;
  /** The timeouts that its agent advises. */
  readonly advised: Readonly<Record<string, string>>;
  readonly defaults: DefaultTimeout;
  /** The operations of its template. */
  readonly template?: readonly Element[];
  readonly fresh: IdMaker;
}

const intervalOf = ({ attributes }: Element): number => parseIntervalMs(attributes["interval"]);
const isForPromoted = ({ attributes }: Element): boolean => isPromotedRole(attributes["role"]);
const refuse = (refused: string): Refused => ({ refused: `${refused} Nothing was changed.`, code: "operation" });

/** Formats an operation in the syntax of `--op`: `monitor interval=10s role=Promoted timeout=20s`. */
export function operationText({ attributes }: Element): string {
  const shown = Object.keys(OPERATION_OPTIONS).filter(
    (option) => option !== "interval" || attributes["name"] === "monitor",
  );
  const options = shown.flatMap((option) =>
    attributes[option] === undefined ? [] : [`${option}=${attributes[option]}`],
  );
  return [attributes["name"], ...options].join(" ");
}

/** Returns the new children of <operations>, and warnings. */
export function changeOperations(
  before: readonly Element[],
  { remove = [], set = [], add = [] }: OperationChanges,
  owner: OperationOwner,
): { readonly operations: readonly Element[]; readonly cautions: readonly string[] } | Refused {
  const editor = new Editor(before, owner);
  // A spec without a role applies to the monitors that no other spec matched.
  const ordered = [...set].sort((a, b) => Number("role" in b.options) - Number("role" in a.options));
  const steps = [
    ...remove.map((spec) => () => editor.remove(spec)),
    ...ordered.map((spec) => () => editor.set(spec)),
    ...add.map((spec) => () => editor.add(spec)),
  ];

  for (const step of steps) {
    const refusal = step();
    if (refusal !== undefined) return refusal;
  }

  const { operations, changed } = editor;
  const refusal = [...changed].map((one) => refusedOperation(one, operations, owner)).find((one) => one !== undefined);
  const cautions = [...set, ...add].flatMap((spec) => warningsAbout(spec, owner));
  if (remove.some(({ name }) => name === "stop")) cautions.push(STOP_REMOVED);
  return refusal ?? { operations, cautions };
}

class Editor {
  operations: Element[];
  readonly changed = new Set<Element>();
  readonly #owner: OperationOwner;

  constructor(operations: readonly Element[], owner: OperationOwner) {
    this.operations = [...operations];
    this.#owner = owner;
  }

  remove(spec: OperationSpec): Refused | undefined {
    const { id, template = [] } = this.#owner;
    const other = Object.keys(spec.options).find((name) => name !== "interval" && name !== "role");
    if (other !== undefined)
      return refuse(
        `An operation is removed by its name, interval and role, not by ${other}. To delete only the option, write --op "${spec.name} ${other}=".`,
      );
    const found = withInterval(matching(this.operations, spec), spec);
    this.operations = this.operations.filter((one) => !found.includes(one));
    if (found.length > 0) return undefined;
    if (withInterval(matching(template, spec), spec).length > 0)
      return refuse(`This ${spec.name} belongs to the template of "${id}".`);
    return refuse(`"${id}" has no such ${spec.name} operation. "systole resource show ${id}" lists its operations.`);
  }

  /**
   * Applies one `--op`. Its interval either selects a monitor or is the new value:
   * - If it names no interval, or that of an existing monitor, the matching operations get its options.
   * - Otherwise the existing monitors get the new interval: at most one for the promoted role, and one other. With
   *   more, it is unclear which is meant, and the change is refused.
   * - If no operation is left to change, one is added.
   */
  set(spec: OperationSpec): Refused | undefined {
    if (Object.keys(spec.options).length === 0)
      return refuse(`Specify what to set for ${spec.name}, as in "${spec.name} timeout=60s".`);

    this.#copyInherited(spec);
    const { interval, role } = spec.options;
    const all = matching(this.operations, spec);
    const exact = withInterval(all, spec);
    // Without a role, the interval of the promoted monitor does not single it out.
    const isSingledOut = interval === undefined || role !== undefined || exact.some((one) => !isForPromoted(one));
    if (exact.length > 0 && isSingledOut) {
      for (const one of exact) this.#change(one, spec.options);
      return undefined;
    }

    // No monitor is singled out, so change the interval of those that no other spec has changed.
    const open = all.filter((one) => !this.changed.has(one));
    if (open.length === 0) return this.add(spec);
    const promoted = open.filter(isForPromoted);
    const others = open.filter((one) => !isForPromoted(one));
    if (promoted.length > 1 || others.length > 1) {
      const list = open.map(({ attributes }) => attributes["interval"]).join(", ");
      return refuse(
        `"${this.#owner.id}" has several monitors (every ${list}), and none with the interval ${interval}. Add one with --add-op, or replace one with --remove-op and --add-op.`,
      );
    }

    for (const [at, one] of [...promoted, ...others].entries()) this.#change(one, staggered(spec.options, at));
    return undefined;
  }

  add({ name, options }: OperationSpec): Refused | undefined {
    const { id, isPromotable } = this.#owner;
    if (name === "monitor" && options["interval"] === undefined)
      return refuse(`A new monitor of "${id}" needs an interval, as in "monitor interval=10s".`);
    // An operation of the resource would hide those of its template.
    this.#copyInherited({ name, options });
    const isUnmonitored = isPromotable && matching(this.operations, { name, options: {} }).length === 0;
    const needsMonitorPerRole =
      isUnmonitored && parseIntervalMs(options["interval"]) > 0 && options["role"] === undefined;
    const each: readonly OperationSpec["options"][] = needsMonitorPerRole
      ? ["Promoted", "Unpromoted"].map((role, at) => ({ ...staggered(options, at), role }))
      : [options];
    for (const own of each) {
      const { role, interval = "0s" } = own;
      const wanted = `${id}-${name}${role === undefined ? "" : `-${role.toLowerCase()}`}`;
      const created = element("op", { id: wanted, name, interval });
      this.operations.push(created);
      // The empty timeout selects the advised timeout. `true`: the operation is new, and needs a unique id.
      this.#change(created, { timeout: "", ...own }, true);
    }
    return undefined;
  }

  /** Copies the template's operations of that name into the resource, so that they can be changed. */
  #copyInherited(spec: OperationSpec): void {
    const { id, template = [], fresh } = this.#owner;
    const copy = (part: Element): Element => {
      const own =
        part.attributes["id"] === undefined
          ? part
          : withAttributes(part, { id: fresh(`${id}-${part.attributes["id"]}`) });
      return withChildren(own, own.children.map(copy));
    };
    const inherited = inheritedOperations(this.operations, template);
    this.operations.push(...inherited.filter(({ attributes }) => attributes["name"] === spec.name).map(copy));
  }

  /**
   * Sets options of an operation. An empty value deletes the option, and an empty timeout restores the advised timeout.
   */
  #change(operation: Element, { [CHECK_LEVEL]: level, ...options }: OperationSpec["options"], isNew = false): void {
    const { agent, advised, defaults, fresh } = this.#owner;
    const { id = "", name = "" } = operation.attributes;
    const attributes = Object.fromEntries(Object.entries(options).map(([key, value]) => [key, value || undefined]));
    if (parseIntervalMs(options["interval"]) === intervalOf(operation)) delete attributes["interval"];
    if (options["timeout"] !== undefined) {
      const usual = advised[name] ?? adviceOf(operation) ?? (name === "monitor" ? MONITOR_TIMEOUT : undefined);
      const wanted = advisedId(id, options["timeout"] === "" ? usual : undefined);
      if (isNew || wanted !== id) attributes["id"] = fresh(wanted);
    }
    const timed = underDefaults(withAttributes(operation, attributes), agent, defaults);
    const next = level === undefined ? timed : withCheckLevel(timed, level, fresh);
    this.operations[this.operations.indexOf(operation)] = next;
    this.changed.delete(operation);
    this.changed.add(next);
  }
}

/** Matches by name and role. The probe (a monitor with interval 0) matches only when that interval is given. */
function matching(operations: readonly Element[], { name, options: { role, interval } }: OperationSpec): Element[] {
  const recurs = name === "monitor" && (interval === undefined || parseIntervalMs(interval) > 0);
  return operations.filter(
    (one) =>
      one.name === "op" &&
      one.attributes["name"] === name &&
      (name !== "monitor" || intervalOf(one) > 0 === recurs) &&
      (role === undefined || isPromotedRole(role) === isForPromoted(one)),
  );
}

function withInterval(
  operations: readonly Element[],
  { name, options: { interval } }: OperationSpec,
): readonly Element[] {
  if (interval === undefined || name !== "monitor") return operations;
  return operations.filter((one) => intervalOf(one) === parseIntervalMs(interval));
}

/** Two monitors of one resource cannot have the same interval, so each further one gets a second more. */
function staggered(options: OperationSpec["options"], seconds: number): OperationSpec["options"] {
  if (seconds === 0) return options;
  const intervalMs = parseIntervalMs(options["interval"]) + seconds * 1_000;
  return { ...options, interval: intervalMs % 1_000 === 0 ? `${intervalMs / 1_000}s` : `${intervalMs}ms` };
}

function withCheckLevel(operation: Element, value: string, fresh: IdMaker): Element {
  const isLevel = ({ attributes }: Element): boolean => attributes["name"] === CHECK_LEVEL;
  const present = childrenNamed(childNamed(operation, "instance_attributes"), "nvpair").find(isLevel);
  if ((present?.attributes["value"] ?? "") === value) return operation;
  const kept = operation.children.flatMap((set) => {
    if (set.name !== "instance_attributes" || !set.children.some(isLevel)) return [set];
    return set.children.every(isLevel) ? [] : [filterChildren(set, (pair) => !isLevel(pair))];
  });
  if (value === "") return withChildren(operation, kept);
  const id = fresh(`${advisedId(operation.attributes["id"] ?? "", undefined)}-instance_attributes`);
  const pair = element("nvpair", { id: fresh(`${id}-${CHECK_LEVEL}`), name: CHECK_LEVEL, value });
  return withChildren(operation, [...kept, element("instance_attributes", { id }, [pair])]);
}

/** Rejects operations that the scheduler would ignore. */
function refusedOperation(
  operation: Element,
  all: readonly Element[],
  { id, isPromotable }: OperationOwner,
): Refused | undefined {
  const { name, interval } = operation.attributes;
  if (
    all.some((one) => one !== operation && one.attributes["name"] === name && intervalOf(one) === intervalOf(operation))
  ) {
    if (name !== "monitor") return refuse(`"${id}" has a ${name} operation already. Change it with --op.`);
    return refuse(
      `"${id}" would have two monitors with the interval ${interval}, and neither would run. Give each its own interval.`,
    );
  }

  const fault = operationFault(operation, { id, isPromotable });
  return fault === undefined ? undefined : refuse(fault);
}

/** Why an operation cannot work as it is written. */
export function operationFault(
  operation: Element,
  { id, isPromotable }: Pick<OperationOwner, "id" | "isPromotable">,
): string | undefined {
  const { name, role, "on-fail": onFail } = operation.attributes;
  if (!isPromotable && role !== undefined && role.toLowerCase() !== "started") {
    return `"${id}" is not promotable, so a monitor for the role ${role} would never run.`;
  }
  if (name === "stop" && (onFail === "stop" || onFail === "standby" || onFail === "demote")) {
    return `A failed stop cannot be followed by on-fail=${onFail}. Use fence or block.`;
  }
  if (onFail === "demote" && name !== "promote" && !(isForPromoted(operation) && intervalOf(operation) > 0)) {
    return `on-fail=demote is only for promote and for "monitor role=Promoted".`;
  }
  return undefined;
}

function warningsAbout({ name, options }: OperationSpec, { id, advised }: OperationOwner): string[] {
  const { timeout, "on-fail": onFail } = options;
  if (name !== "stop") return [];
  const isShort = timeout && parseIntervalMs(timeout) < parseIntervalMs(advised[name]);
  const short = `Warning: the agent advises ${advised[name]} for the stop of "${id}". A stop that times out gets its node fenced.`;
  const ignored = `Warning: after a failed stop, "${id}" can now be started elsewhere while it still runs.`;
  return [...(isShort ? [short] : []), ...(onFail === "ignore" ? [ignored] : [])];
}
