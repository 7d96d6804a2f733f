// The meta attributes that an agent receives about its instance and about the task, without their CRM_meta_ prefix.

import { OCF_NOT_RUNNING, OCF_OK } from "../../executor/ocf.ts";
import { factOn } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import type { InstanceTask } from "./names.ts";

/** One without a value is left out. */
export type Meta = readonly [name: string, value: string | number | boolean | undefined];

const COMPLETED = { demote: "demoted", stop: "stopped", start: "running", promote: "promoted" } as const;

export function instanceMeta({ primitive, service: { pool, definition }, row }: Instance): Meta[] {
  const { meta, implicit, hostedBy } = primitive;
  const passedOn: Meta[] = [
    ["container", definition.kind === "bundle" && implicit === undefined ? undefined : hostedBy],
    ["container_attribute_target", implicit === undefined ? meta.get("container-attribute-target") : undefined],
    ["remote_node", implicit === undefined ? meta.get("remote-node") : undefined],
  ];
  if (pool === undefined || implicit !== undefined) return passedOn;

  const [promotedMax, promotedPerNode] = pool.promotable ? [pool.promotedMax, pool.promotedPerNode] : [];
  return [
    ...passedOn,
    ["clone", row.index],
    ["clone_max", pool.size],
    ["clone_node_max", pool.perNode],
    ["globally_unique", pool.unique],
    ["notify", pool.notify],
    ["promoted_max", promotedMax],
    ["promoted_node_max", promotedPerNode],
    // Agents from before OCF 1.1 read these two.
    ["master_max", promotedMax],
    ["master_node_max", promotedPerNode],
  ];
}

export function taskMeta(task: InstanceTask): Meta[] {
  switch (task.kind) {
    case "role":
      if (task.operation !== "migrate_to" && task.operation !== "migrate_from") return [];
      return [
        ["migrate_source", task.migration?.source.name],
        ["migrate_target", task.migration?.target.name],
        // A later plan must see that a migration is under way.
        [
          "record_pending",
          task.operation === "migrate_to" && task.instance.primitive.connectsTo === undefined ? true : undefined,
        ],
      ];
    case "probe":
      return [["op_target_rc", OCF_NOT_RUNNING]];
    case "monitor":
      return [["op_target_rc", task.expectedResult === OCF_OK ? undefined : task.expectedResult]];
    case "cancel": {
      const monitors = task.why === "role" ? [] : (factOn(task.instance, task.node)?.monitors ?? []);
      const monitor = monitors.find(({ name, intervalMs }) => name === task.name && intervalMs === task.intervalMs);
      return [
        ["operation", task.name],
        ["call_id", monitor?.entry.attributes["call-id"]],
      ];
    }
    case "notify":
      return [
        ["notify_type", task.phase],
        ["notify_operation", task.verb],
        ["notify_key_type", task.phase],
        ["notify_key_operation", task.phase === "pre" ? task.verb : COMPLETED[task.verb]],
      ];
    case "clear-failures":
      return [["op_no_wait", true]];
    case "release-lock":
      return [["on_fail", "ignore"]];
    default:
      return [];
  }
}
