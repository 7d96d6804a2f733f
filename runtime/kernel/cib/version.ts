// CIB versions, root attributes and paths.
//
// As in Pacemaker, versions compare as (admin_epoch, epoch, num_updates). The administrator owns admin_epoch. A
// configuration change increments epoch and resets num_updates; a status change increments num_updates.
//
// The durable document is the CIB without its status section, have-quorum and dc-uuid, and with num_updates 0. The
// published CIB is composed from it, the status section and the view.

import type { CibPath, CibVersion, PathStep } from "../messages.ts";
import { childNamed, childWith, type Element, element, withAttributes } from "./element.ts";

/** The Pacemaker schema of a new CIB. */
export const SCHEMA = "pacemaker-3.9";
/** The matching feature set (Pacemaker 2.1.5). */
export const FEATURE_SET = "3.16.2";
/** The feature set of Debian 12's Pacemaker 2.1.5, whose tools refuse to change a CIB with a higher one. */
const TOOL_FEATURE_SET = "3.16.1";

const NO_STATUS = element("status");

/** Reads the version from the root. A non-numeric part counts as 0, as in Pacemaker. */
export function versionOf(cib: Element): CibVersion {
  return {
    adminEpoch: numberOf(cib.attributes["admin_epoch"]),
    epoch: numberOf(cib.attributes["epoch"]),
    numUpdates: numberOf(cib.attributes["num_updates"]),
  };
}

function numberOf(text: string | undefined): number {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

export function withVersion(cib: Element, version: CibVersion): Element {
  return withAttributes(cib, {
    admin_epoch: String(version.adminEpoch),
    epoch: String(version.epoch),
    num_updates: String(version.numUpdates),
  });
}

/** Negative when `a` is older. */
export function compareVersions(a: CibVersion, b: CibVersion): number {
  return a.adminEpoch - b.adminEpoch || a.epoch - b.epoch || a.numUpdates - b.numUpdates;
}

/** `0.12.3`, as Pacemaker's tools write it. */
export function formatVersion(version: CibVersion): string {
  return `${version.adminEpoch}.${version.epoch}.${version.numUpdates}`;
}

/** The empty CIB of a new cluster. */
export function emptyCib(): Element {
  const attributes = {
    crm_feature_set: FEATURE_SET,
    "validate-with": SCHEMA,
    admin_epoch: "0",
    epoch: "0",
    num_updates: "0",
  };
  const sections = ["crm_config", "nodes", "resources", "constraints"].map((name) => element(name));
  return element("cib", attributes, [element("configuration", {}, sections), NO_STATUS]);
}

/**
 * Lowers the feature set of a CIB that is printed for Pacemaker's tools. The stored value stays, because new nodes of
 * all releases must begin with the same document.
 */
export function withToolFeatureSet(cib: Element): Element {
  return withAttributes(cib, { crm_feature_set: TOOL_FEATURE_SET });
}

/** Extracts the durable document in constant time. */
export function durableDocument(cib: Element): Element {
  const changes = { num_updates: "0", "have-quorum": undefined, "dc-uuid": undefined };
  const root = withAttributes(cib, changes);
  return { ...root, children: [childNamed(cib, "configuration") ?? element("configuration")] };
}

/** Composes the published CIB. */
export function composeCib(
  document: Element,
  status: Element,
  numUpdates: number,
  view: { readonly quorate: boolean; readonly coordinator: number },
): Element {
  const root = withAttributes(document, {
    num_updates: String(numUpdates),
    "have-quorum": view.quorate ? "1" : "0",
    "dc-uuid": view.coordinator === 0 ? undefined : String(view.coordinator),
  });
  return { ...root, children: [childNamed(document, "configuration") ?? element("configuration"), status] };
}

export function statusOf(cib: Element): Element {
  return childNamed(cib, "status") ?? NO_STATUS;
}

export function isDurablePath(path: CibPath): boolean {
  return path[0]?.name !== "status";
}

export function stepOf(named: Element): PathStep {
  const id = named.attributes["id"];
  return id === undefined ? { name: named.name } : { name: named.name, id };
}

/** Formats a path as in Pacemaker's patchsets: `/cib/configuration/resources/primitive[@id='web']`. */
export function formatPath(path: CibPath): string {
  return `/cib${path.map((step) => `/${step.name}${step.id === undefined ? "" : `[@id='${step.id}']`}`).join("")}`;
}

export function elementAt(cib: Element, path: CibPath): Element | undefined {
  let found: Element | undefined = cib;
  for (const step of path) {
    found = childWith(found, step.name, step.id);
    if (found === undefined) return undefined;
  }
  return found;
}

const DAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const DAY_MS = 86_400_000;

/** Formats cib-last-written ("Fri Nov 20 08:01:59 2026"), in UTC so that all nodes agree. */
export function formatLastWritten(epochMs: number): string {
  const days = Math.floor(epochMs / DAY_MS);
  const seconds = Math.floor((epochMs - days * DAY_MS) / 1000);
  const { year, month, day } = civilDate(days);
  const clock = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60].map(twoDigits).join(":");
  // 1970-01-01 was a Thursday.
  const weekday = DAYS[(((days + 4) % 7) + 7) % 7];
  return `${weekday} ${MONTHS[month - 1]} ${twoDigits(day)} ${clock} ${year}`;
}

function twoDigits(value: number): string {
  return String(value).padStart(2, "0");
}

/** Days since 1970-01-01 to a date of the Gregorian calendar; counts in cycles of 400 years that begin on 1 March. */
function civilDate(days: number): { year: number; month: number; day: number } {
  const shifted = days + 719_468;
  const cycle = Math.floor(shifted / 146_097);
  const dayOfCycle = shifted - cycle * 146_097;
  const yearOfCycle = Math.floor(
    (dayOfCycle - Math.floor(dayOfCycle / 1460) + Math.floor(dayOfCycle / 36_524) - Math.floor(dayOfCycle / 146_096)) /
      365,
  );
  const dayOfYear = dayOfCycle - (365 * yearOfCycle + Math.floor(yearOfCycle / 4) - Math.floor(yearOfCycle / 100));
  const shiftedMonth = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * shiftedMonth + 2) / 5) + 1;
  const month = shiftedMonth < 10 ? shiftedMonth + 3 : shiftedMonth - 9;
  return { year: yearOfCycle + cycle * 400 + (month <= 2 ? 1 : 0), month, day };
}
