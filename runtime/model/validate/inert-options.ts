// The options that are accepted, but have no effect on a running cluster. Every other option has a scenario in
// test/unit/options/.
//
// What Pacemaker records by itself, such as dc-version, is not listed: nobody has set it.

import type { OperationMetaName, PropertyName, ResourceMetaName } from "./options.ts";

export interface InertOptions<Name extends string = string> {
  /** No value has an effect. */
  readonly names: readonly Name[];
  /** These values act like the default. */
  readonly values: readonly `${Name}=${string}`[];
}

export const INERT_PROPERTIES: InertOptions<PropertyName> = {
  names: [
    "cluster-ipc-limit",
    "crmd-finalization-timeout",
    "crmd-integration-timeout",
    "crmd-transition-delay",
    "election-timeout",
    "fencing-max-attempts",
    "join-finalization-timeout",
    "join-integration-timeout",
    "load-threshold",
    "node-action-limit",
    "node-pending-timeout",
    "pe-error-series-max",
    "pe-input-series-max",
    "pe-warn-series-max",
    "remove-after-stop",
    "stonith-max-attempts",
    "transition-delay",
  ],
  values: ["no-quorum-policy=fence", "no-quorum-policy=suicide"],
};

export const INERT_RESOURCE_META: InertOptions<ResourceMetaName> = {
  names: [],
  values: ["multiple-active=stop_only"],
};

export const INERT_OPERATION_META: InertOptions<OperationMetaName> = {
  names: ["record-pending"],
  values: [],
};

/** What has no effect: the name, or `name=value`. Undefined if the setting has one. */
export function inertPart({ names, values }: InertOptions, name: string, value: string): string | undefined {
  return names.includes(name) ? name : values.find((one) => one === `${name}=${value.toLowerCase()}`);
}
