// Validates options written as nvpairs: cluster properties and meta attributes.
//
// An invalid value is an error, because it would silently become the default. An unknown name is allowed, with a
// warning if it looks like a misspelling. Source: "Pacemaker Explained" on cluster options, resource meta-attributes,
// clone options and operation properties.

import { CIB_LIMITS } from "../../kernel/limits.ts";
import { nearest } from "../nearest.ts";
import { safetyKindOf } from "../records/safety-state.ts";
import { isNegative } from "../values/duration.ts";
import type { Diagnostics } from "./diagnostic.ts";
import { type Found, foundNamed, invalidValueText, type Survey } from "./structure.ts";
import { DURATION, INTEGER, LOOSE_BOOLEAN, OPTION_SCORE, oneOf, TEXT, type ValueKind } from "./values.ts";

function anyCase(kind: ValueKind): ValueKind {
  const words = new Set(kind.words?.map((word) => word.toLowerCase()));
  return { ...kind, accepts: (value) => words.has(value.toLowerCase()) };
}

const ANY_ROLE = anyCase(oneOf("Stopped", "Started", "Promoted", "Unpromoted", "Master", "Slave"));

/** A duration, or a negative value, with which each node derives the time from its watchdog. */
const WATCHDOG_DURATION: ValueKind = {
  wanted: DURATION.wanted,
  accepts: (value) => DURATION.accepts(value) || INTEGER.accepts(value) || isNegative(value),
};

const INSTANCES: ValueKind = {
  wanted: `a whole number, at most ${CIB_LIMITS.cloneInstances}`,
  accepts: (value) => INTEGER.accepts(value) && Number(value) <= CIB_LIMITS.cloneInstances,
};

const UNFENCED_MODE: ValueKind = {
  wanted: "true, false or force",
  accepts: (value) => LOOSE_BOOLEAN.accepts(value) || value.toLowerCase() === "force",
};

/** Cluster properties; see option-descriptions.ts for their meanings. */
const PROPERTIES = {
  "batch-limit": INTEGER,
  "cluster-delay": DURATION,
  "cluster-infrastructure": TEXT,
  "cluster-ipc-limit": INTEGER,
  "cluster-name": TEXT,
  "cluster-recheck-interval": DURATION,
  "concurrent-fencing": LOOSE_BOOLEAN,
  "cancel-removed-actions": LOOSE_BOOLEAN,
  "crmd-finalization-timeout": DURATION,
  "crmd-integration-timeout": DURATION,
  "crmd-transition-delay": DURATION,
  "dc-deadtime": DURATION,
  "dc-version": TEXT,
  "election-timeout": DURATION,
  "enable-acl": LOOSE_BOOLEAN,
  "enable-startup-probes": LOOSE_BOOLEAN,
  "fence-reaction": anyCase(oneOf("stop", "panic")),
  "fencing-action": anyCase(oneOf("reboot", "off", "poweroff")),
  "fencing-enabled": LOOSE_BOOLEAN,
  "fencing-max-attempts": OPTION_SCORE,
  "fencing-reaction": anyCase(oneOf("stop", "panic")),
  "fencing-timeout": DURATION,
  "fencing-watchdog-timeout": WATCHDOG_DURATION,
  "have-watchdog": LOOSE_BOOLEAN,
  "join-finalization-timeout": DURATION,
  "join-integration-timeout": DURATION,
  "last-lrm-refresh": TEXT,
  "load-threshold": TEXT,
  "maintenance-mode": LOOSE_BOOLEAN,
  "migration-limit": INTEGER,
  "no-quorum-policy": anyCase(oneOf("stop", "freeze", "ignore", "demote", "suicide", "fence")),
  "node-action-limit": INTEGER,
  "node-health-base": OPTION_SCORE,
  "node-health-green": OPTION_SCORE,
  "node-health-red": OPTION_SCORE,
  "node-health-strategy": anyCase(oneOf("none", "migrate-on-red", "only-green", "progressive", "custom")),
  "node-health-yellow": OPTION_SCORE,
  "node-pending-timeout": DURATION,
  "pe-error-series-max": INTEGER,
  "pe-input-series-max": INTEGER,
  "pe-warn-series-max": INTEGER,
  "placement-strategy": anyCase(oneOf("default", "utilization", "minimal", "balanced")),
  "priority-fencing-delay": DURATION,
  "remove-after-stop": LOOSE_BOOLEAN,
  "shutdown-escalation": DURATION,
  "shutdown-lock": LOOSE_BOOLEAN,
  "shutdown-lock-limit": DURATION,
  "start-failure-is-fatal": LOOSE_BOOLEAN,
  "startup-fencing": LOOSE_BOOLEAN,
  "stonith-action": anyCase(oneOf("reboot", "off", "poweroff")),
  "stonith-enabled": LOOSE_BOOLEAN,
  "stonith-max-attempts": OPTION_SCORE,
  "stonith-timeout": DURATION,
  "stonith-watchdog-timeout": WATCHDOG_DURATION,
  "stop-all-resources": LOOSE_BOOLEAN,
  "stop-orphan-actions": LOOSE_BOOLEAN,
  "stop-orphan-resources": LOOSE_BOOLEAN,
  "stop-removed-actions": LOOSE_BOOLEAN,
  "stop-removed-resources": LOOSE_BOOLEAN,
  "symmetric-cluster": LOOSE_BOOLEAN,
  "systole-unfenced": UNFENCED_MODE,
  "transition-delay": DURATION,
} satisfies Readonly<Record<string, ValueKind>>;

/**
 * The node attributes by which the cluster stops, fences or rates a node. Those with a "#" need no entry, because a
 * grant cannot contain that character.
 */
const CONTROL_ATTRIBUTE =
  /^(?:(?:standby|maintenance|shutdown|terminate|site-name|resource-discovery-enabled)$|fail-count-|last-failure-)/;

export function splitGrants(value: string): string[] {
  return value.split(/[\s,]+/).filter((grant) => grant !== "");
}

/** False for a malformed grant, and for a name that controls the cluster. */
export function isGrantable(grant: string): boolean {
  const [, kind, written] = /^(property|attribute):([\p{L}\p{N}_.:@-]{1,256})$/u.exec(grant) ?? [];
  const name = written?.toLowerCase().replaceAll("_", "-");
  if (name === undefined || name.startsWith("systole-") || CONTROL_ATTRIBUTE.test(name)) return false;
  return kind === "attribute" || !Object.hasOwn(PROPERTIES, name);
}

const GRANTS: ValueKind = {
  wanted: "a list of property:NAME and attribute:NAME, without names that control the cluster",
  accepts: (value) => splitGrants(value).every(isGrantable),
};

const ABSOLUTE_PATHS: ValueKind = {
  wanted: "a list of absolute paths",
  accepts: (value) => value.split(",").every((path) => /^\s*(\/|$)/.test(path)),
};

/** Meta attributes of resources and of rsc_defaults. */
const RESOURCE_OPTIONS = {
  "allow-migrate": LOOSE_BOOLEAN,
  "allow-unhealthy-nodes": LOOSE_BOOLEAN,
  "clone-max": INSTANCES,
  "clone-min": INSTANCES,
  "clone-node-max": INSTANCES,
  "compare-accept": ABSOLUTE_PATHS,
  "compare-ignore": ABSOLUTE_PATHS,
  "compare-paths": ABSOLUTE_PATHS,
  "container-attribute-target": TEXT,
  critical: LOOSE_BOOLEAN,
  "failure-timeout": DURATION,
  "unknown-timeout": DURATION,
  "follow-carrier": LOOSE_BOOLEAN,
  "globally-unique": LOOSE_BOOLEAN,
  interleave: LOOSE_BOOLEAN,
  "is-managed": LOOSE_BOOLEAN,
  "local-paths": ABSOLUTE_PATHS,
  maintenance: LOOSE_BOOLEAN,
  "master-max": INSTANCES,
  "master-node-max": INSTANCES,
  "migration-threshold": OPTION_SCORE,
  "multiple-active": anyCase(oneOf("block", "stop_only", "stop_start", "stop_unexpected")),
  notify: LOOSE_BOOLEAN,
  ordered: LOOSE_BOOLEAN,
  priority: OPTION_SCORE,
  promotable: LOOSE_BOOLEAN,
  "promoted-max": INSTANCES,
  "promoted-node-max": INSTANCES,
  provides: TEXT,
  "remote-allow-migrate": LOOSE_BOOLEAN,
  "remote-addr": TEXT,
  "remote-connect-timeout": DURATION,
  "remote-grants": GRANTS,
  "remote-node": TEXT,
  "remote-port": INTEGER,
  requires: anyCase(oneOf("nothing", "quorum", "fencing", "unfencing")),
  "resource-stickiness": OPTION_SCORE,
  stateless: LOOSE_BOOLEAN,
  "target-role": ANY_ROLE,
} satisfies Readonly<Record<string, ValueKind>>;

/** Meta attributes of operations and of op_defaults. */
const OPERATION_OPTIONS = {
  enabled: LOOSE_BOOLEAN,
  interval: DURATION,
  "on-fail": anyCase(oneOf("ignore", "block", "demote", "stop", "restart", "standby", "fence", "restart-container")),
  "record-pending": LOOSE_BOOLEAN,
  role: ANY_ROLE,
  "start-delay": DURATION,
  timeout: DURATION,
} satisfies Readonly<Record<string, ValueKind>>;

export type PropertyName = keyof typeof PROPERTIES;
export type ResourceMetaName = keyof typeof RESOURCE_OPTIONS;
export type OperationMetaName = keyof typeof OPERATION_OPTIONS;
export const CLUSTER_PROPERTIES: Readonly<Record<string, ValueKind>> = PROPERTIES;
export const RESOURCE_META: Readonly<Record<string, ValueKind>> = RESOURCE_OPTIONS;
export const OPERATION_META: Readonly<Record<string, ValueKind>> = OPERATION_OPTIONS;

/** The value that unsets an option. */
const DEFAULT = "#default";

export function optionsOf(set: Found): Readonly<Record<string, ValueKind>> | undefined {
  if (set.place.name === "cluster_property_set") return CLUSTER_PROPERTIES;
  if (set.place.name !== "meta_attributes") return undefined;
  const owner = set.parent?.place.name;
  if (owner === "op" || owner === "op_defaults") return OPERATION_META;
  return owner === "alert" || owner === "recipient" ? undefined : RESOURCE_META;
}

export function checkOptions(survey: Survey, problems: Diagnostics): void {
  const sets = foundNamed(survey, "cluster_property_set", "meta_attributes", "instance_attributes", "utilization");
  for (const set of sets) {
    const known = optionsOf(set);
    const names = known === undefined ? [] : Object.keys(known);
    const seen = new Set<string>();
    for (const pair of set.element.children) {
      const { id, name, value } = pair.attributes;
      if (pair.name !== "nvpair" || name === undefined) continue;

      const place = { parent: set.place, name: "nvpair", id };
      // A long node record has several parts.
      if (seen.has(name) && safetyKindOf("node", name) === undefined) {
        const text = `"${name}" is set twice in this set, so only one of the two counts. Delete one.`;
        problems.add("warning", "duplicate-option", place, text);
      }
      seen.add(name);

      if (known === undefined || value === undefined) continue;
      const kind = Object.hasOwn(known, name) ? known[name] : undefined;
      if (kind !== undefined) {
        if (value !== DEFAULT && !kind.accepts(value))
          problems.add("error", "invalid-option", place, invalidValueText(name, value, kind));
      } else if (problems.wantsWarnings && !name.startsWith("systole-")) {
        const near = nearest(name, names);
        if (near !== undefined) {
          const text = `The option "${name}" is unknown, so it has no effect. Did you mean "${near}"?`;
          problems.add("warning", "unknown-option", place, text);
        }
      }
    }
  }
}
