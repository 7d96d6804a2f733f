// The meta attributes that an agent receives about its instance and about the task.

import { OCF } from "../../../model/cib/ocf-codes.ts";
import { WITHDRAWN } from "../../../model/files/parameters.ts";
import { factOn } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import type { InstanceTask } from "./names.ts";

export type Attributes = Record<string, string>;

const COMPLETED = { demote: "demoted", stop: "stopped", start: "running", promote: "promoted" } as const;

export function addInstanceMeta(attributes: Attributes, { primitive, service, row }: Instance): void {
  const { meta, implicit, hostedBy } = primitive;
  const { pool, definition } = service;
  const isContent = definition.kind === "bundle" && implicit === undefined;
  if (hostedBy !== undefined && !isContent) attributes["CRM_meta_container"] = hostedBy;
  if (implicit !== undefined) return;

  addGiven(attributes, "CRM_meta_container_attribute_target", meta.get("container-attribute-target"));
  addGiven(attributes, "CRM_meta_remote_node", meta.get("remote-node"));
  addGiven(attributes, "CRM_meta_systole_withdrawn_files", meta.get(WITHDRAWN));
  if (pool === undefined) return;

  attributes["CRM_meta_clone"] = `${row.index}`;
  attributes["CRM_meta_clone_max"] = `${pool.size}`;
  attributes["CRM_meta_clone_node_max"] = `${pool.perNode}`;
  attributes["CRM_meta_globally_unique"] = `${pool.unique}`;
  attributes["CRM_meta_notify"] = `${pool.notify}`;
  if (!pool.promotable) return;

  attributes["CRM_meta_promoted_max"] = `${pool.promotedMax}`;
  attributes["CRM_meta_promoted_node_max"] = `${pool.promotedPerNode}`;
  // Agents from before OCF 1.1 read these two.
  attributes["CRM_meta_master_max"] = `${pool.promotedMax}`;
  attributes["CRM_meta_master_node_max"] = `${pool.promotedPerNode}`;
}

export function addTaskMeta(attributes: Attributes, task: InstanceTask): void {
  if (task.kind === "role" && (task.operation === "migrate_to" || task.operation === "migrate_from")) {
    addGiven(attributes, "CRM_meta_migrate_source", task.migration?.source.name);
    addGiven(attributes, "CRM_meta_migrate_target", task.migration?.target.name);
    // A later plan must see that a migration is under way.
    const isRecorded = task.operation === "migrate_to" && task.instance.primitive.connectsTo === undefined;
    if (isRecorded) attributes["CRM_meta_record_pending"] = "true";
  } else if (task.kind === "probe" || (task.kind === "monitor" && task.operation.role === "Stopped")) {
    attributes["CRM_meta_op_target_rc"] = `${OCF.notRunning}`;
  } else if (task.kind === "monitor" && task.operation.role === "Promoted") {
    attributes["CRM_meta_op_target_rc"] = `${OCF.promoted}`;
  } else if (task.kind === "cancel") {
    const monitors = task.why === "role" ? [] : (factOn(task.instance, task.node)?.monitors ?? []);
    const monitor = monitors.find(({ name, intervalMs }) => name === task.name && intervalMs === task.intervalMs);
    attributes["CRM_meta_operation"] = task.name;
    addGiven(attributes, "CRM_meta_call_id", monitor?.entry.attributes["call-id"]);
  } else if (task.kind === "notify") {
    const completion = task.verb === "stop" && task.followsFence ? "stonith" : COMPLETED[task.verb];
    attributes["CRM_meta_notify_type"] = task.phase;
    attributes["CRM_meta_notify_operation"] = task.verb;
    attributes["CRM_meta_notify_key_type"] = task.phase;
    attributes["CRM_meta_notify_key_operation"] = task.phase === "pre" ? task.verb : completion;
  } else if (task.kind === "clear-failures") {
    attributes["CRM_meta_op_no_wait"] = "true";
  } else if (task.kind === "release-lock") {
    attributes["CRM_meta_on_fail"] = "ignore";
  }
}

export function addGiven(attributes: Attributes, name: string, value: string | undefined): void {
  if (value !== undefined) attributes[name] = value;
}
