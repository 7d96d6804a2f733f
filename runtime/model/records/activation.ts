// Dormant settings: those that an earlier release stored and ignored, and that an upgrade must not put into effect.
//
// In a cluster, such a setting counts only together with its activation record, which earlier releases never write. A
// change that brings the setting in adds the record, so only what an earlier release left behind lacks it. A file that
// belongs to no cluster, such as Pacemaker's, needs no record.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { configurationAt } from "../cib/configuration.ts";
import { momentAt } from "../cib/moment.ts";
import { propertyPath, RECORD_SET } from "../cib/sections.ts";
import { isNegative, parseMilliseconds } from "../values/duration.ts";
import { isTrue, parseBoolean } from "../values/text.ts";

/** The prefix of the records, which end with the name of the property. */
export const ACTIVATION_PREFIX = "systole-activated-";
/** The property by which a CIB is recognised as a cluster's. Every release writes it when a cluster first forms. */
const CLUSTER_MARK = "systole-voters";

/** A cluster property with a value that earlier releases ignored. */
export interface LateSetting {
  readonly name: string;
  readonly value: string;
  /** Completes "Once it is active, …". */
  readonly effect: string;
}

/** A property of which earlier releases ignored some values: those for which `wasIgnored` is true. */
interface LateOption {
  readonly names: readonly string[];
  readonly wasIgnored: (value: string, configuration: Element) => boolean;
  readonly effect: string;
}

const LATE_OPTIONS: readonly LateOption[] = [
  {
    names: ["shutdown-lock"],
    wasIgnored: (value) => isTrue(value),
    effect: "the services of a node that is stopped wait for it, and do not move",
  },
  {
    names: ["stonith-watchdog-timeout", "fencing-watchdog-timeout"],
    wasIgnored: (value, configuration) =>
      isNegative(value) || (parseMilliseconds(value) !== 0 && !hasOtherFenceMethod(configuration)),
    effect: "watchdogs fence the nodes, and services start without a fence device",
  },
  {
    names: ["stonith-action", "fencing-action"],
    wasIgnored: (value) => value !== "off" && /^(power)?off$/i.test(value),
    effect: "a fenced node stays off",
  },
  {
    names: ["placement-strategy"],
    wasIgnored: (value) => value !== value.toLowerCase() && /^(utilization|minimal|balanced)$/i.test(value),
    effect: "the capacities of nodes count, and services may move or stop",
  },
  {
    names: ["stop-removed-actions"],
    wasIgnored: (value) => parseBoolean(value) === false,
    effect: "monitors that are no longer configured keep running",
  },
  {
    names: ["enable-acl"],
    wasIgnored: (value) => isTrue(value),
    effect: "users, console tokens and the metrics have only the access that the ACLs give them",
  },
];

const OPTIONS_BY_NAME = new Map(LATE_OPTIONS.flatMap((option) => option.names.map((name) => [name, option])));
const RECORD_NAMES = new Set(LATE_OPTIONS.flatMap(({ names }) => names.map((name) => `${ACTIVATION_PREFIX}${name}`)));

/**
 * True with a fence device or have-watchdog. Without either, earlier releases did not fence by the watchdog timeout.
 */
function hasOtherFenceMethod(configuration: Element): boolean {
  const hasDevice = (one: Element): boolean => one.attributes["class"] === "stonith" || one.children.some(hasDevice);
  const haveWatchdog = literalValue(childNamed(configuration, "crm_config"), "cluster_property_set", "have-watchdog");
  return isTrue(haveWatchdog) || childrenNamed(configuration, "resources").some(hasDevice);
}

interface Pair {
  readonly name: string;
  readonly value: string;
  readonly setId: string;
  readonly id: string;
}

/** All cluster properties, whatever their rules: a setting is dormant at all times or at none. */
function pairsOf(configuration: Element): Pair[] {
  return flatMap(childrenNamed(childNamed(configuration, "crm_config"), "cluster_property_set"), (set) =>
    childrenNamed(set, "nvpair").map(({ attributes: { id = "", name = "", value = "" } }) => ({
      name,
      value,
      setId: set.attributes["id"] ?? "",
      id,
    })),
  );
}

interface Reading {
  readonly settings: readonly LateSetting[];
  readonly records: readonly Pair[];
  /** The settings of a cluster that have no record. */
  readonly dormant: readonly LateSetting[];
}

const read = memoize((configuration: Element): Reading => {
  const pairs = pairsOf(configuration);
  const settings = flatMap(pairs, ({ name, value }) => {
    const option = OPTIONS_BY_NAME.get(name);
    return option?.wasIgnored(value, configuration) === true ? [{ name, value, effect: option.effect }] : [];
  });
  // The records of a later release are left alone.
  const records = pairs.filter(({ name }) => RECORD_NAMES.has(name));
  const isCluster = pairs.some(({ name }) => name === CLUSTER_MARK);
  const dormant = isCluster ? settings.filter(({ name }) => !hasRecord(records, name)) : [];

  return { settings, records, dormant };
});

function hasRecord(records: readonly Pair[], name: string): boolean {
  return records.some((record) => record.name === `${ACTIVATION_PREFIX}${name}`);
}

function readCib(cib: Element): Reading {
  return read(configurationAt(cib, momentAt(0)).element);
}

/** The dormant settings of an upgraded <configuration>. */
export function dormantSettings(configuration: Element): readonly LateSetting[] {
  return read(configuration).dormant;
}

/** The dormant setting of a CIB with this name and value, if it has one. */
export function dormantSetting(cib: Element, name: string, value: string): LateSetting | undefined {
  return readCib(cib).dormant.find((setting) => setting.name === name && setting.value === value);
}

export function activationEdit(name: string): CibEdit {
  const path = propertyPath(RECORD_SET, `${RECORD_SET}-activated-${name}`);
  return { edit: "set", path, attributes: { name: `${ACTIVATION_PREFIX}${name}`, value: "true" } };
}

/** The edits that activate all settings of a cluster that forms for the first time. */
export function foundingActivations(cib: Element): CibEdit[] {
  const { settings, records } = readCib(cib);
  return settings.filter(({ name }) => !hasRecord(records, name)).map(({ name }) => activationEdit(name));
}

/**
 * Completes a change. Adds an activation record for each setting that the change brings in, and removes the records of
 * settings that are gone. A dormant setting that the change merely carries over stays dormant.
 */
export function withActivations(previous: Element, next: Element): Element {
  if (childNamed(previous, "configuration") === childNamed(next, "configuration")) return next;

  const { settings, records, dormant } = readCib(next);
  const added = dormant.filter(({ name, value }) => dormantSetting(previous, name, value) === undefined);
  const obsolete = records.filter((record) => !settings.some(({ name }) => hasRecord([record], name)));
  const edits = [
    ...added.map(({ name }) => activationEdit(name)),
    ...obsolete.map(({ setId, id }): CibEdit => ({ edit: "delete", path: propertyPath(setId, id) })),
  ];
  if (edits.length === 0) return next;

  // If the record does not fit, the setting is reported as dormant.
  const edited = applyEdits(next, edits);
  return edited.ok ? edited.cib : next;
}
