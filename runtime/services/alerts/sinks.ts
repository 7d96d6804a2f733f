// Reads the CIB's <alerts> section into a list of recipients (Pacemaker Explained, "Alerts"). A recipient's settings
// override its alert's.

import type { Alert } from "../../../sdk/mod.ts";
import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { assignmentFor, assignmentsOf, effectiveValues } from "../../model/cib/attribute-sets.ts";
import { FAILURES_ONLY, HEARTBEAT, OUTAGE_ENDS, PROBLEMS } from "../../model/edits/alert-kinds.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import type { RuleInput } from "../../model/values/rule.ts";
import { isTrue } from "../../model/values/text.ts";
import type { AlertSink } from "../calls.ts";
import { DEFAULT_TIMESTAMP_FORMAT } from "./timestamp.ts";

/** Pacemaker's default timeout for a delivery. */
export const DEFAULT_TIMEOUT_MS = 30_000;
/** Marks a plugin; any other path is an alert agent. */
export const SINK_PREFIX = "systole:";

/** A `dropped` alert concerns the queue itself and cannot be selected. */
export type SelectedKind = Exclude<Alert["kind"], "dropped">;

/** A recipient of alerts, or an alert without recipients. */
export interface Sink extends AlertSink {
  readonly timeoutMs: number;
  readonly timestampFormat: string;
  readonly kinds: ReadonlySet<SelectedKind>;
  readonly failuresOnly: boolean;
  /** With `failuresOnly`: the recipient is also told when a failure ends. */
  readonly outageEnds: boolean;
  /** The recipient is told of problems instead of events. So is one whose sink takes no events. */
  readonly problems: boolean;
  /** The interval of its heartbeats. 0 for none. */
  readonly heartbeatMs: number;
  /** The selected attribute names; undefined selects all. */
  readonly attributes: ReadonlySet<string> | undefined;
}

const DEFAULT_KINDS: ReadonlySet<SelectedKind> = new Set(["node", "fencing", "resource"]);

const SELECTED: Readonly<Record<string, SelectedKind>> = {
  select_nodes: "node",
  select_fencing: "fencing",
  select_resources: "resource",
  select_attributes: "attribute",
};

export function alertsSection(cib: Element): Element | undefined {
  return childNamed(childNamed(cib, "configuration"), "alerts");
}

function isEnabled(owner: Element, input: RuleInput): boolean {
  const enabled = assignmentFor(assignmentsOf([owner], "meta_attributes", input), "enabled");
  return enabled === undefined || isTrue(enabled.value);
}

function timeoutOf(text: string | undefined): number {
  const timeoutMs = parseIntervalMs(text);
  return timeoutMs > 0 ? timeoutMs : DEFAULT_TIMEOUT_MS;
}

function selection(alert: Element): Pick<Sink, "kinds" | "attributes"> {
  const kinds = new Set<SelectedKind>();
  const names = new Set<string>();
  for (const wanted of childNamed(alert, "select")?.children ?? []) {
    const kind = SELECTED[wanted.name];
    if (kind !== undefined) kinds.add(kind);
    for (const { attributes } of childrenNamed(wanted, "attribute")) {
      if (attributes["name"] !== undefined) names.add(attributes["name"]);
    }
  }
  return { kinds: kinds.size === 0 ? DEFAULT_KINDS : kinds, attributes: names.size === 0 ? undefined : names };
}

function sinkOf(alert: Element, recipient: Element | undefined, input: RuleInput): Sink | undefined {
  const id = recipient?.attributes["id"] ?? alert.attributes["id"];
  const path = alert.attributes["path"];
  if (id === undefined || path === undefined) return undefined;
  const owners = recipient === undefined ? [alert] : [recipient, alert];
  const meta = effectiveValues(assignmentsOf(owners, "meta_attributes", input));
  const value = recipient?.attributes["value"];
  return {
    id,
    path,
    parameters: Object.fromEntries(effectiveValues(assignmentsOf(owners, "instance_attributes", input))),
    ...given({ recipient: value }),
    timeoutMs: timeoutOf(meta.get("timeout")),
    timestampFormat: meta.get("timestamp-format") ?? DEFAULT_TIMESTAMP_FORMAT,
    failuresOnly: isTrue(meta.get(FAILURES_ONLY)),
    outageEnds: isTrue(meta.get(OUTAGE_ENDS)),
    problems: isTrue(meta.get(PROBLEMS)),
    heartbeatMs: parseIntervalMs(meta.get(HEARTBEAT)),
    ...selection(alert),
  };
}

/** The enabled recipients, in document order. */
export function readSinks(section: Element | undefined, input: RuleInput): Sink[] {
  // A recipient cannot enable a disabled alert.
  const alerts = childrenNamed(section, "alert").filter((alert) => isEnabled(alert, input));
  return alerts.flatMap((alert) => {
    const recipients = childrenNamed(alert, "recipient");
    const wanted = recipients.length === 0 ? [undefined] : recipients.filter((part) => isEnabled(part, input));
    return wanted.flatMap((recipient) => sinkOf(alert, recipient, input) ?? []);
  });
}

export function isWanted(sink: Sink, kind: SelectedKind, attribute: string | undefined): boolean {
  if (!sink.kinds.has(kind)) return false;
  return attribute === undefined || sink.attributes === undefined || sink.attributes.has(attribute);
}
