// Cluster properties: typed, with their aliases and defaults.
// Source of names and defaults: Pacemaker Explained, "Cluster Options"; names of before 3.0 are understood.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { dormantSettings, type LateSetting } from "../records/activation.ts";
import { isNegative, parseIntervalMs, parseMilliseconds } from "../values/duration.ts";
import type { RuleInput } from "../values/rule.ts";
import { type HealthColors, INFINITY, leadingInteger, parseScore } from "../values/score.ts";
import { parseBoolean } from "../values/text.ts";
import { valuesOf } from "./attribute-sets.ts";
import { cachedPerConfiguration, configurationAt } from "./configuration.ts";
import type { Moment } from "./moment.ts";
import { unfencedModeIn } from "./unfenced-mode.ts";

export type NoQuorumPolicy = "stop" | "freeze" | "ignore" | "demote" | "fence";

export interface Properties {
  /** The effective pairs, under their configured names. */
  readonly values: ReadonlyMap<string, string>;
  readonly aclsEnforced: boolean;
  readonly startupProbes: boolean;
  readonly fencingEnabled: boolean;
  /** The unfenced mode, in which fencing is never enabled. */
  readonly unfenced: boolean;
  readonly fencingAction: string;
  readonly fencingTimeout: string;
  readonly concurrentFencing: boolean;
  readonly priorityFencingMs: number;
  readonly stopAll: boolean;
  readonly symmetric: boolean;
  readonly noQuorumPolicy: NoQuorumPolicy;
  readonly stopRemoved: boolean;
  readonly cancelRemoved: boolean;
  readonly maintenance: boolean;
  readonly startFailureFatal: boolean;
  readonly startupFencing: boolean;
  readonly placement: string;
  readonly shutdownLock: boolean;
  readonly shutdownLockMs: number;
  readonly nodePendingMs: number;
  readonly fenceRemoteWithoutQuorum: boolean;
  readonly healthStrategy: string;
  readonly healthBase: number;
  readonly colors: HealthColors;
  readonly clusterDelay: string;
  readonly batchLimit: string;
  readonly migrationLimit: string;
  readonly clusterName: string | undefined;
  /** Pacemaker sets this property itself where SBD runs. */
  readonly haveWatchdog: boolean;
  /** After this time a lost node counts as reset by its watchdog; 0 when it is not set or negative. */
  readonly watchdogTimeoutMs: number;
  /**
   * The property makes the watchdogs a fence method, which needs no device. If `watchdogTimeoutMs` is 0, each node
   * derives the time from its watchdog.
   */
  readonly watchdogsFence: boolean;
  readonly fenceReaction: "stop" | "panic";
  /** 0: never. */
  readonly recheckIntervalMs: number;
  /** How long a starting cluster waits for unseen nodes. */
  readonly deadtimeMs: number;
  /** How long a node that shuts down waits for its resources to move. */
  readonly shutdownEscalationMs: number;
}

/** The aliases of each property; the first one that is set wins. */
const ALIASES: readonly (readonly string[])[] = [
  ["fencing-enabled", "stonith-enabled"],
  ["fencing-action", "stonith-action"],
  ["fencing-timeout", "stonith-timeout"],
  ["fencing-watchdog-timeout", "stonith-watchdog-timeout"],
  ["fencing-max-attempts", "stonith-max-attempts"],
  ["fencing-reaction", "fence-reaction"],
  ["stop-removed-resources", "stop-orphan-resources"],
  ["cancel-removed-actions", "stop-orphan-actions", "stop-removed-actions"],
];

const HEALTH_STRATEGIES = ["none", "migrate-on-red", "only-green", "progressive", "custom"];
const WATCHDOG_TIMEOUT = "fencing-watchdog-timeout";

const NAMES = new Map(ALIASES.flatMap((names) => names.map((name) => [name, names] as const)));

/** All names of a property, by precedence. */
export function propertyNames(name: string): readonly string[] {
  return NAMES.get(name) ?? [name];
}

/** Whether a property with this value disables fencing. A value that is not valid does not. */
export function turnsFencingOff(name: string | undefined, value: string | undefined): boolean {
  return propertyNames("fencing-enabled").some((alias) => alias === name) && parseBoolean(value) === false;
}

/** Reads typed values under any alias. A dormant setting (records/activation.ts) counts as unset. */
class Reader {
  readonly values: ReadonlyMap<string, string>;
  readonly #dormant: readonly LateSetting[];

  constructor(values: ReadonlyMap<string, string>, dormant: readonly LateSetting[] = []) {
    this.values = values;
    this.#dormant = dormant;
  }

  text(name: string): string | undefined {
    const written = NAMES.get(name)?.find((alias) => this.values.has(alias)) ?? name;
    const value = this.values.get(written);
    if (value === undefined) return undefined;

    return this.#dormant.some((setting) => setting.name === written && setting.value === value) ? undefined : value;
  }

  flag(name: string, fallback: boolean): boolean {
    return parseBoolean(this.text(name)) ?? fallback;
  }

  duration(name: string, fallback: string): string {
    const value = this.text(name);
    if (value === undefined) return fallback;
    return value.startsWith("P") || (parseMilliseconds(value) ?? -1) >= 0 ? value : fallback;
  }

  milliseconds(name: string, fallbackMs: number): number {
    const value = this.duration(name, "");
    return value === "" ? fallbackMs : parseIntervalMs(value);
  }

  integer(name: string, fallback: string): string {
    const value = this.text(name);
    if (value === undefined) return fallback;
    return /^[+-]?INFINITY$/.test(value) || leadingInteger(value) !== undefined ? value : fallback;
  }

  choice<Word extends string>(name: string, allowed: readonly Word[], fallback: Word): Word {
    const value = this.text(name)?.toLowerCase();
    return allowed.find((word) => word === value) ?? fallback;
  }
}

export function propertiesOf(cib: Element, moment: Moment): Properties {
  return propertiesIn(configurationAt(cib, moment));
}

export const propertiesIn = cachedPerConfiguration(({ element, input }) => readProperties(element, input));

/** Reads the properties of an upgraded <configuration>; what is absent, dormant or not valid has its default. */
export function readProperties(configuration: Element | undefined, input: RuleInput): Properties {
  const values = valuesOf(childNamed(configuration, "crm_config"), "cluster_property_set", input);
  const reader = new Reader(values, configuration && dormantSettings(configuration));
  const unfenced = unfencedModeIn(configuration) !== "off";
  const fencingEnabled = !unfenced && reader.flag("fencing-enabled", true);
  const shutdownLock = reader.flag("shutdown-lock", false);
  const healthStrategy = reader.choice("node-health-strategy", HEALTH_STRATEGIES, "none");

  return {
    values,
    aclsEnforced: reader.flag("enable-acl", false),
    startupProbes: reader.flag("enable-startup-probes", true),
    fencingEnabled,
    unfenced,
    fencingAction: /^(power)?off$/i.test(reader.text("fencing-action") ?? "") ? "off" : "reboot",
    fencingTimeout: reader.duration("fencing-timeout", "60s"),
    concurrentFencing: reader.flag("concurrent-fencing", true),
    priorityFencingMs: reader.milliseconds("priority-fencing-delay", 0),
    stopAll: reader.flag("stop-all-resources", false),
    symmetric: reader.flag("symmetric-cluster", true),
    noQuorumPolicy: noQuorumPolicyOf(reader, fencingEnabled),
    stopRemoved: reader.flag("stop-removed-resources", true),
    cancelRemoved: reader.flag("cancel-removed-actions", true),
    maintenance: reader.flag("maintenance-mode", false),
    startFailureFatal: reader.flag("start-failure-is-fatal", true),
    startupFencing: fencingEnabled && reader.flag("startup-fencing", true),
    placement: reader.choice("placement-strategy", ["default", "utilization", "minimal", "balanced"], "default"),
    shutdownLock,
    shutdownLockMs: shutdownLock ? reader.milliseconds("shutdown-lock-limit", 0) : 0,
    nodePendingMs: reader.milliseconds("node-pending-timeout", 0),
    fenceRemoteWithoutQuorum: reader.flag("fence-remote-without-quorum", false),
    healthStrategy,
    healthBase: parseScore(reader.integer("node-health-base", "0")) ?? 0,
    colors: healthColors(reader, healthStrategy),
    clusterDelay: reader.duration("cluster-delay", "60s"),
    batchLimit: reader.integer("batch-limit", "0"),
    migrationLimit: reader.integer("migration-limit", "-1"),
    clusterName: reader.text("cluster-name"),
    haveWatchdog: reader.flag("have-watchdog", false),
    // Read even if the setting is dormant, because earlier releases armed the watchdogs for it, and that must go on.
    watchdogTimeoutMs: new Reader(values).milliseconds(WATCHDOG_TIMEOUT, 0),
    watchdogsFence: reader.milliseconds(WATCHDOG_TIMEOUT, 0) > 0 || isNegative(reader.text(WATCHDOG_TIMEOUT)),
    fenceReaction: reader.text("fencing-reaction")?.toLowerCase() === "panic" ? "panic" : "stop",
    recheckIntervalMs: reader.milliseconds("cluster-recheck-interval", 15 * 60_000),
    deadtimeMs: reader.milliseconds("dc-deadtime", unfenced ? 5_000 : 20_000),
    shutdownEscalationMs: reader.milliseconds("shutdown-escalation", 20 * 60_000),
  };
}

function noQuorumPolicyOf(reader: Reader, fencingEnabled: boolean): NoQuorumPolicy {
  const policy = reader.choice("no-quorum-policy", ["ignore", "freeze", "demote", "fence", "suicide"], "stop");
  if (policy !== "fence" && policy !== "suicide") return policy;
  return fencingEnabled ? "fence" : "stop";
}

function healthColors(reader: Reader, strategy: string): HealthColors {
  switch (strategy) {
    case "none":
      return { red: 0, yellow: 0, green: 0 };
    case "migrate-on-red":
      return { red: -INFINITY, yellow: 0, green: 0 };
    case "only-green":
      return { red: -INFINITY, yellow: -INFINITY, green: 0 };
    default: {
      const score = (name: string, fallback: string) => parseScore(reader.integer(name, fallback)) ?? 0;
      return {
        red: score("node-health-red", "-INFINITY"),
        yellow: score("node-health-yellow", "0"),
        green: score("node-health-green", "0"),
      };
    }
  }
}
