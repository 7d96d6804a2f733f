// The options that are accepted, but have no effect on a running cluster. Every other option has a scenario in
// test/unit/options/.
//
// What Pacemaker records by itself, such as dc-version, is not listed: nobody has set it.

import { parseMilliseconds } from "../values/duration.ts";
import { parseBoolean } from "../values/text.ts";
import type { OperationMetaName, PropertyName, ResourceMetaName } from "./options.ts";

export interface InertOptions<Name extends string = string> {
  /** The options of which no value has an effect, each with its default in Pacemaker's manual. */
  readonly defaults: Readonly<Partial<Record<Name, string>>>;
  /** These values act like the default. */
  readonly values: readonly `${Name}=${string}`[];
}

export const INERT_PROPERTIES: InertOptions<PropertyName> = {
  defaults: {
    "cluster-ipc-limit": "500",
    "crmd-finalization-timeout": "30min",
    "crmd-integration-timeout": "3min",
    "crmd-transition-delay": "0s",
    "election-timeout": "2min",
    "fencing-max-attempts": "10",
    "join-finalization-timeout": "30min",
    "join-integration-timeout": "3min",
    "load-threshold": "80%",
    "node-action-limit": "0",
    "node-pending-timeout": "0s",
    "pe-error-series-max": "-1",
    "pe-input-series-max": "4000",
    "pe-warn-series-max": "5000",
    "remove-after-stop": "false",
    "stonith-max-attempts": "10",
    "transition-delay": "0s",
  },
  values: ["no-quorum-policy=fence", "no-quorum-policy=suicide"],
};

export const INERT_RESOURCE_META: InertOptions<ResourceMetaName> = {
  defaults: {},
  values: ["multiple-active=stop_only"],
};

export const INERT_OPERATION_META: InertOptions<OperationMetaName> = {
  defaults: { "record-pending": "true" },
  values: [],
};

/**
 * What has no effect: the name, or `name=value`. Undefined if the setting has one, or only repeats the default, and so
 * asks for nothing.
 */
export function inertPart({ defaults, values }: InertOptions, name: string, value: string): string | undefined {
  const usual = Object.hasOwn(defaults, name) ? defaults[name] : undefined;
  if (usual !== undefined) return isDefault(value, usual) ? undefined : name;
  return values.find((setting) => setting === `${name}=${value.toLowerCase()}`);
}

/** In any spelling: "yes" is "true", and "120" is "2min". */
function isDefault(value: string, usual: string): boolean {
  if (usual === "true" || usual === "false") return parseBoolean(value) === parseBoolean(usual);
  return /\d(s|min)$/.test(usual) ? parseMilliseconds(value) === parseMilliseconds(usual) : value === usual;
}
