// What a handover reads from the CIB of either manager.

import { createHash } from "node:crypto";
import type { CarriedState } from "../../../client/cib/carried-state.ts";
import { formatXml } from "../../../formats/xml.ts";
import { childNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { containerBootId } from "../../../os/boot-id.ts";
import { refused } from "../../../os/errors.ts";
import { momentNow } from "../../../os/time-zone.ts";
import { clusterNodes } from "../convert/state.ts";
import { type CarriedSecret, isBlocking, type MigrationNote } from "../types.ts";
import type { Snapshot } from "./journal.ts";
import type { Manager } from "./managers.ts";
import { sightingsIn } from "./sightings.ts";

/** Values that the cluster managers write themselves, even in maintenance. */
const BOOKKEEPING = /^(systole-|dc-version$|have-watchdog$|last-lrm-refresh$)/;

export function isInMaintenance(cib: Element): boolean {
  return propertiesOf(cib, momentNow()).maintenance;
}

export function resourceIds(cib: Element): string[] {
  return (configSection(cib, "resources")?.children ?? []).flatMap(({ attributes }) => attributes["id"] ?? []);
}

/** The node names. They are sorted, so that all nodes agree on which is the first. */
export function nodeNames(cib: Element): string[] {
  return clusterNodes(cib)
    .map(({ name }) => name)
    .sort();
}

export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}

/** A digest of the configuration without `BOOKKEEPING`, so that only an operator's change alters it. */
function configurationDigest(cib: Element): string {
  const strip = (part: Element): Element => {
    const children = part.children.map(strip);
    const isKept = ({ name, attributes, children: inner }: Element) =>
      name === "nvpair"
        ? !BOOKKEEPING.test(attributes["name"] ?? "")
        : name !== "cluster_property_set" || inner.length > 0;
    return withChildren(part, children.filter(isKept));
  };
  return digestOf(formatXml(strip(childNamed(cib, "configuration") ?? cib)));
}

interface Converted extends CarriedState {
  readonly cib: Element;
  readonly secrets: readonly CarriedSecret[];
}

/** The snapshot that `node` takes of the old manager's `cib`, for the steps after that manager has stopped. */
export function snapshotFor(node: string, cib: Element, converted: Converted): Snapshot {
  const ownAttributes = converted.attributes.filter((attribute) => attribute.node === node);
  return {
    bootId: containerBootId(),
    digest: configurationDigest(cib),
    cibXml: formatXml(converted.cib),
    attributes: ownAttributes.map(({ name, value }) => ({ name, value })),
    tickets: [...converted.tickets],
    secrets: [...converted.secrets],
    sightings: sightingsIn(cib),
  };
}

/** @throws SystoleError `migration-blocked` */
export function refuseBlocking(findings: readonly MigrationNote[], text: string): void {
  const details = findings.filter(isBlocking).map((finding) => finding.text);
  if (details.length > 0) throw refused("migration-blocked", text, details);
}

/** @throws SystoleError `migration-blocked` unless the manager's CIB is as it was at the snapshot */
export function requireFrozen({ name }: Pick<Manager, "name">, cib: Element, snapshot: Snapshot): void {
  if (!isInMaintenance(cib)) {
    const text = `${name} was not stopped: it has left maintenance, and would stop its services. Enter maintenance again.`;
    throw refused("migration-blocked", text);
  }
  if (configurationDigest(cib) !== snapshot.digest) {
    const text = `${name} was not stopped: its configuration has changed during the migration, and the change would be lost. Undo the change.`;
    throw refused("migration-blocked", text);
  }
}
