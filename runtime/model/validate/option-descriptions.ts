// Descriptions and defaults of options, for `property list`, `defaults list`, the manual and shell completion.
//
// `same` names the option that this one is an alias of. An option without a text is accepted for compatibility with
// Pacemaker, and ignored.

import { DEFAULT_UNKNOWN_TIMEOUT } from "../history/unknown-state.ts";
import type { OperationMetaName, PropertyName, ResourceMetaName } from "./options.ts";

export interface OptionDescription {
  readonly text?: string;
  /** The default value. */
  readonly without?: string;
  readonly same?: string;
}

const option = (text: string, without?: string): OptionDescription =>
  without === undefined ? { text } : { text, without };
const aliasOf = (same: string): OptionDescription => ({ same });
const IGNORED: OptionDescription = {};

export const PROPERTY_DESCRIPTIONS: Readonly<Record<PropertyName, OptionDescription>> = {
  "batch-limit": option("Maximum number of concurrent operations; 0: as many as the nodes can handle.", "0"),
  "cancel-removed-actions": option("Cancel monitors that are no longer configured.", "true"),
  "cluster-delay": option("Extra time for another node's response, beyond the operation's timeout.", "60s"),
  "cluster-infrastructure": IGNORED,
  "cluster-ipc-limit": IGNORED,
  "cluster-name": option("The cluster's name in alerts and rules."),
  "cluster-recheck-interval": option("How often time-based rules and timeouts are checked again; 0: never.", "15min"),
  "concurrent-fencing": option("Fence several nodes at the same time.", "true"),
  "crmd-finalization-timeout": IGNORED,
  "crmd-integration-timeout": IGNORED,
  "crmd-transition-delay": IGNORED,
  "dc-deadtime": option(
    "How long a cluster that starts waits for nodes that it has not seen yet; 5s in the unfenced mode.",
    "20s",
  ),
  "dc-version": IGNORED,
  "election-timeout": IGNORED,
  "enable-acl": option("Enforce the ACLs. Users without a role then have no access, except root.", "false"),
  "enable-startup-probes": option("Probe for running resources when a node joins.", "true"),
  "fence-reaction": option(
    "Reaction of a node that was fenced but still runs: stop its services, or panic (reboot).",
    "stop",
  ),
  "fencing-action": aliasOf("stonith-action"),
  "fencing-enabled": aliasOf("stonith-enabled"),
  "fencing-max-attempts": IGNORED,
  "fencing-reaction": aliasOf("fence-reaction"),
  "fencing-timeout": aliasOf("stonith-timeout"),
  "fencing-watchdog-timeout": aliasOf("stonith-watchdog-timeout"),
  "have-watchdog": IGNORED,
  "join-finalization-timeout": IGNORED,
  "join-integration-timeout": IGNORED,
  "last-lrm-refresh": IGNORED,
  "load-threshold": IGNORED,
  "maintenance-mode": option("Neither start, stop nor monitor anything (systole maintenance on).", "false"),
  "migration-limit": option("How many resources may migrate at the same time on a node; -1: any number.", "-1"),
  "no-quorum-policy": option(
    "What nodes without quorum do with their services. Both fence and suicide act as stop.",
    "stop",
  ),
  "node-action-limit": IGNORED,
  "node-health-base": option("The base health score of every node (strategy progressive).", "0"),
  "node-health-green": option("The score of a green health attribute.", "0"),
  "node-health-red": option("The score of a red health attribute.", "-INFINITY"),
  "node-health-strategy": option(
    "What health attributes (#health-…) do: none, migrate-on-red, only-green, progressive or custom.",
    "none",
  ),
  "node-health-yellow": option("The score of a yellow health attribute.", "0"),
  "node-pending-timeout": option(
    "No effect: a cluster node is a full member as soon as it joins. It does not apply to remote nodes either.",
    "0",
  ),
  "pe-error-series-max": IGNORED,
  "pe-input-series-max": IGNORED,
  "pe-warn-series-max": IGNORED,
  "placement-strategy": option(
    "Whether capacities of nodes count: default (no), utilization, minimal or balanced.",
    "default",
  ),
  "priority-fencing-delay": option(
    "In a network partition, delay the fencing of the node with the highest resource priority by this time.",
    "0",
  ),
  "remove-after-stop": IGNORED,
  "shutdown-escalation": option(
    "A node that cannot stop its services within this time exits anyway, and is fenced.",
    "20min",
  ),
  "shutdown-lock": option("The services of a node that was stopped cleanly wait for it.", "false"),
  "shutdown-lock-limit": option("With shutdown-lock: how long they wait; 0: for ever.", "0"),
  "start-failure-is-fatal": option(
    "One failed start bans a resource from the node. If it is set to true, the start is not retried.",
    "true",
  ),
  "startup-fencing": option("Fence nodes that have not been seen since the cluster started.", "true"),
  "stonith-action": option("What fencing does to a node: off or reboot.", "reboot"),
  "stonith-enabled": option("Fence lost nodes. Without this, services can run twice.", "true"),
  "stonith-max-attempts": IGNORED,
  "stonith-timeout": option("How long a fence device may take to fence a node.", "60s"),
  "stonith-watchdog-timeout": option(
    "Nodes are fenced by their own watchdogs: a lost one counts as off after this time. Negative: derived from the watchdog.",
  ),
  "stop-all-resources": option("Stop all services, and keep them stopped.", "false"),
  "stop-orphan-actions": aliasOf("cancel-removed-actions"),
  "stop-orphan-resources": aliasOf("stop-removed-resources"),
  "stop-removed-actions": aliasOf("cancel-removed-actions"),
  "stop-removed-resources": option("Stop resources that are no longer configured.", "true"),
  "symmetric-cluster": option(
    "Services may run on every node. With false, only where a constraint prefers them.",
    "true",
  ),
  "systole-unfenced": option(
    "The unfenced mode (systole cluster unfenced). With force, it also allows resources that are not stateless.",
    "false",
  ),
  "transition-delay": IGNORED,
};

export const RESOURCE_META_DESCRIPTIONS: Readonly<Record<ResourceMetaName, OptionDescription>> = {
  "allow-migrate": option("Use live migration, if its agent supports it.", "false"),
  "allow-unhealthy-nodes": option("Allow it to run on unhealthy nodes.", "false"),
  "clone-max": option("For a clone: how many instances run. Without this, one for each node."),
  "clone-min": option("For a clone: how many instances must run before its dependents start.", "0"),
  "clone-node-max": option("For a clone: how many instances may run on one node.", "1"),
  "compare-accept": option("Comma-separated paths that may differ between the nodes, but must not be missing."),
  "compare-ignore": option("Comma-separated paths that are left out when the nodes are compared."),
  "compare-paths": option("Comma-separated files and directories to compare, besides those that the agent declares."),
  "container-attribute-target": option(
    "In a bundle or on a guest node: with host, its promotion score and notifications refer to the node of the container or machine.",
  ),
  critical: option("When it fails, the resources grouped or colocated with it move too.", "true"),
  "failure-timeout": option("Failures expire after this time; 0: never.", "0"),
  "unknown-timeout": option(
    "A monitor that cannot tell has failed after this time; 0: never.",
    DEFAULT_UNKNOWN_TIMEOUT,
  ),
  "follow-carrier": option("For a virtual IP: it prefers the nodes on which its link has a carrier.", "false"),
  "globally-unique": option("For a clone: the instances are distinct, not interchangeable.", "false"),
  interleave: option("For a clone: an instance waits only for the instance of another clone on its own node.", "false"),
  "is-managed": option("The cluster starts and stops it (systole resource manage).", "true"),
  "local-paths": option("Comma-separated data paths that may be local to each node, with all below them."),
  maintenance: option("Neither start, stop nor monitor it.", "false"),
  "master-max": aliasOf("promoted-max"),
  "master-node-max": aliasOf("promoted-node-max"),
  "migration-threshold": option(
    "The number of failures after which it is banned from a node. If it is not set, a crash loop moves it.",
    "INFINITY",
  ),
  "multiple-active": option("What to do if it runs twice: stop_start, stop_unexpected or block.", "stop_start"),
  notify: option("For a clone: notify its agent of the other instances' actions.", "false"),
  ordered: option("For a clone: the instances start one after the other.", "false"),
  priority: option("When not all resources can run, those with a higher priority do.", "0"),
  promotable: option("For a clone: instances can be promoted.", "false"),
  "promoted-max": option("For a promotable clone: how many instances are promoted.", "1"),
  "promoted-node-max": option("For a promotable clone: how many may be promoted on one node.", "1"),
  provides: option(
    "For a fence agent that cuts off storage: unfencing. A node is then unfenced before its services start.",
  ),
  "remote-addr": option("With remote-node: the address or host name of the guest.", "the value of remote-node"),
  "remote-allow-migrate": option(
    "With remote-node: a planned move of the guest's connection restarts none of its resources. Other remote nodes allow this by default.",
    "false",
  ),
  "remote-connect-timeout": option(
    "With remote-node: how long the guest may take to accept its first connection.",
    "60s",
  ),
  "remote-grants": option(
    "The cluster properties, and the attributes of other nodes, that its agent may write from a remote node.",
  ),
  "remote-node": option("Makes the virtual machine that this resource runs a guest node with this name."),
  "remote-port": option("With remote-node: the port of the daemon in the guest.", "3121"),
  requires: option(
    "What a start requires: nothing, quorum, fencing (of lost nodes) or unfencing (of its node). The default is the strictest that the cluster uses.",
  ),
  "resource-stickiness": option("The score for staying on its current node.", "0"),
  stateless: option(
    "It may run on several nodes at once without harm, so the unfenced mode allows it. Without this, its agent decides.",
  ),
  "target-role": option(
    "The desired role: Started, Stopped, Unpromoted or Promoted (systole resource start, stop).",
    "Started",
  ),
};

export const OPERATION_META_DESCRIPTIONS: Readonly<Record<OperationMetaName, OptionDescription>> = {
  enabled: option("Whether the operation runs at all.", "true"),
  interval: option("How often it is repeated; 0: not at all.", "0"),
  "on-fail": option(
    "What a failure leads to: restart, ignore, block, stop, demote, standby or fence; in a bundle or on a guest node also restart-container. A stop that fails leads to a fence.",
  ),
  "record-pending": option("No effect: an operation is recorded in the CIB only when it has ended.", "true"),
  role: option("For a monitor: only for instances in this role."),
  "start-delay": option("The delay before its first run.", "0"),
  timeout: option("How long it may take.", "20s"),
};
