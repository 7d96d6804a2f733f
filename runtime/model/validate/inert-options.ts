// The options that are accepted, but have no effect on a running cluster. Every other option has a scenario in
// test/unit/options/.
//
// What Pacemaker records by itself, such as dc-version, is not listed: nobody has set it.

import { parseMilliseconds } from "../values/duration.ts";
import { parseBoolean } from "../values/text.ts";
import type { OperationMetaName, PropertyName, ResourceMetaName } from "./options.ts";

export interface InertOptions<Name extends string = string> {
  /** No value has an effect. */
  readonly names: readonly Name[];
  /** For some of `names`: the value that asks for nothing that Systole lacks, and so needs no advice. */
  readonly harmless: Readonly<Partial<Record<Name, boolean | 0>>>;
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
  harmless: {
    "crmd-transition-delay": 0,
    "node-action-limit": 0,
    "node-pending-timeout": 0,
    "remove-after-stop": false,
    "transition-delay": 0,
  },
  values: ["no-quorum-policy=fence", "no-quorum-policy=suicide"],
};

export const INERT_RESOURCE_META: InertOptions<ResourceMetaName> = {
  names: [],
  harmless: {},
  values: ["multiple-active=stop_only"],
};

export const INERT_OPERATION_META: InertOptions<OperationMetaName> = {
  names: ["record-pending"],
  harmless: { "record-pending": true },
  values: [],
};

/**
 * The part of a setting that has no effect: the name, or `name=value`. Undefined if the setting has an effect, or is
 * harmless.
 */
export function inertPart({ names, harmless, values }: InertOptions, name: string, value: string): string | undefined {
  if (!names.includes(name)) return values.find((setting) => setting === `${name}=${value.toLowerCase()}`);

  const accepted = harmless[name];
  if (accepted === undefined) return name;
  return accepted === (accepted === 0 ? parseMilliseconds(value) : parseBoolean(value)) ? undefined : name;
}
