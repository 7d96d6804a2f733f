// `ctx.record`: a text that the instances of a resource share. Enforces its bounds, and converts the node's errors.

import { AgentError } from "../../../sdk/errors.ts";
import { checkRecordValue } from "../../../sdk/grants/record-value.ts";
import type { SharedRecord } from "../../../sdk/mod.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginHostOptions } from "../types.ts";
import { type Guard, viewOrRefuse } from "./cluster.ts";
import type { InstanceLimits } from "./limits.ts";

export type RecordStore = Pick<PluginHostOptions, "cluster" | "replaceRecord">;

function noRecordHere(): AgentError {
  return new AgentError("unimplemented", "No shared record is kept here.");
}

export function grantedRecord(
  { cluster, replaceRecord }: RecordStore,
  resource: string,
  limits: InstanceLimits,
  guard: Guard,
): SharedRecord {
  return {
    get: guard(async () => {
      if (cluster?.record === undefined) throw noRecordHere();
      limits.count("cluster");
      return cluster.record(resource);
    }),
    replace: guard(async (expected, value) => {
      if (replaceRecord === undefined) throw noRecordHere();
      checkRecordValue(value);
      limits.count("record");
      return await replaceRecord(resource, expected, value).catch((error: unknown) => {
        throw new AgentError("generic", errorText(error));
      });
    }),
  };
}

/**
 * A copy-on-write view of the shared records, whose changes nobody else sees. It serves the test of a new plugin
 * version (trust/comparison.ts).
 */
export function privateRecords({ cluster }: RecordStore): RecordStore {
  const written = new Map<string, string>();
  const record = (resource: string) => written.get(resource) ?? cluster?.record?.(resource);
  return {
    cluster: {
      nodes: (resource) => viewOrRefuse(cluster).nodes(resource),
      instances: (resource) => viewOrRefuse(cluster).instances(resource),
      attribute: (node, name) => cluster?.attribute(node, name),
      record,
    },
    async replaceRecord(resource, expected, value) {
      const stored = await cluster?.record?.(resource);
      if ((written.get(resource) ?? stored) !== expected) return false;
      written.set(resource, value);
      return true;
    },
  };
}
