// Edits for the `alert` commands.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { selectionProblem } from "../alert-selection.ts";
import { idOf } from "../cib/elements.ts";
import { configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { isTrue } from "../values/text.ts";
import { type AlertKind, FAILURES_ONLY, HEARTBEAT, OUTAGE_ENDS, PROBLEMS } from "./alert-kinds.ts";
import { metaTarget } from "./meta.ts";
import { pairSet, refusedId } from "./new-elements.ts";
import { readOption } from "./options.ts";
import { type EditResult, idMaker, plan, type Refused, stepTo } from "./plan.ts";

const ALERTS: CibPath = [{ name: "configuration" }, { name: "alerts" }];

export interface NewAlert {
  readonly id: string;
  /** systole:NAME, or a program. */
  readonly path: string;
  readonly recipients: readonly string[];
  readonly params: readonly (readonly [name: string, value: string])[];
  /** Empty means all except attributes. */
  readonly kinds: readonly AlertKind[];
  readonly failuresOnly?: boolean;
  readonly outageEnds?: boolean;
  readonly problems?: boolean;
  /** A duration. */
  readonly heartbeat?: string | undefined;
}

export function alertsOf(cib: Element): readonly Element[] {
  return childrenNamed(configSection(cib, "alerts"), "alert");
}

/** A meta attribute of the alert, regardless of rules. */
export function alertOption(alert: Element, name: string): string | undefined {
  return readOption(metaTarget({ element: alert, path: [...ALERTS, stepTo(alert)] }), name);
}

export function hasAlertFlag(alert: Element, name: string): boolean {
  return isTrue(alertOption(alert, name));
}

export function findAlert(cib: Element, id: string): Element | Refused {
  const alerts = alertsOf(cib);
  const found = alerts.find(({ attributes }) => attributes["id"] === id);
  if (found !== undefined) return found;
  const ids = alerts.map(idOf);
  const list = ids.length === 0 ? " None is configured." : ` The alerts are ${ids.join(", ")}.`;
  return { refused: `There is no alert "${id}".${didYouMean(id, ids) || list}` };
}

export function addAlert(cib: Element, request: NewAlert): EditResult {
  const { id, path, recipients, params, kinds, heartbeat } = request;
  const { failuresOnly = false, outageEnds = false, problems = false } = request;
  const refusal = refusedId(cib, id, "alert");
  if (refusal !== undefined) return refusal;
  const conflict = selectionProblem({ hasKinds: kinds.length > 0, failuresOnly, outageEnds, problems, heartbeat });
  if (conflict !== undefined) return { refused: conflict };
  if (failuresOnly && kinds.includes("attributes"))
    return { refused: "A change of an attribute is never a failure. Add a second alert for attributes." };
  if (outageEnds && !failuresOnly)
    return { refused: "Outages are sent only to an alert with --failures-only. Add it, or omit --outage-ends." };

  const flags = [failuresOnly && FAILURES_ONLY, outageEnds && OUTAGE_ENDS, problems && PROBLEMS];
  const meta = [
    ...flags.flatMap((name) => (name ? [[name, "true"] as const] : [])),
    ...(heartbeat === undefined ? [] : [[HEARTBEAT, heartbeat] as const]),
  ];
  const fresh = idMaker(cib);
  const selected = kinds.map((kind) => element(`select_${kind}`));
  const created = element("alert", { id, path }, [
    ...pairSet("meta_attributes", `${id}-meta_attributes`, meta, fresh),
    ...pairSet("instance_attributes", `${id}-instance_attributes`, params, fresh),
    ...(selected.length === 0 ? [] : [element("select", {}, selected)]),
    ...recipients.map((value) => element("recipient", { id: fresh(`${id}-recipient`), value })),
  ]);

  const next = `"systole alert test ${id}" sends a test.`;
  return plan([{ edit: "put", parent: ALERTS, element: created }], `The alert "${id}" is added.`, [next]);
}

export function removeAlert(cib: Element, id: string): EditResult {
  const found = findAlert(cib, id);
  if ("refused" in found) return found;
  return plan([{ edit: "delete", path: [...ALERTS, stepTo(found)] }], `The alert "${id}" is removed.`);
}
