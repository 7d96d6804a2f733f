// Descriptions and defaults of options, for `property list`, `defaults list`, the manual and shell completion.
//
// `same` names the option that this one is an alias of. An option without a text is accepted for compatibility with Pacemaker, and ignored.

import type { OperationMetaName, PropertyName, ResourceMetaName } from "./options.ts";

export interface OptionWords {
  readonly text?: string;
  /** The default value. */
  readonly without?: string;
  readonly same?: string;
}

const said = (text: string, without?: string): OptionWords => (without === undefined ? { text } : { text, without });
const other = (same: string): OptionWords => ({ same });
const IGNORED: OptionWords = {};

export const PROPERTY_WORDS: Readonly<Record<PropertyName, OptionWords>> = {
  "batch-limit": said("How many operations may run at the same time; 0: as many as the nodes can bear.", "0"),
  "cancel-removed-actions": said("End monitors that are no longer configured.", "true"),
  "cluster-delay": said("How long an answer of another node may take longer than its operation.", "60s"),
  "cluster-infrastructure": IGNORED,
  "cluster-ipc-limit": IGNORED,
  "cluster-name": said("The name that alerts and rules know the cluster by."),
  "cluster-recheck-interval": said("How often the cluster looks for what time alone has changed; 0: never.", "15min"),
  "concurrent-fencing": said("Fence several nodes at the same time.", "true"),
  "crmd-finalization-timeout": IGNORED,
  "crmd-integration-timeout": IGNORED,
  "crmd-transition-delay": IGNORED,
  "dc-deadtime": said("How long a cluster that starts waits for nodes that it has not seen yet.", "20s"),
  "dc-version": IGNORED,
  "election-timeout": IGNORED,
  "enable-acl": IGNORED,
  "enable-startup-probes": said("Look what runs on a node when it joins.", "true"),
  "fence-reaction": said(
    "What a node does that was fenced and still runs: stop its services, or panic (reboot).",
    "stop",
  ),
  "fencing-action": other("stonith-action"),
  "fencing-enabled": other("stonith-enabled"),
  "fencing-max-attempts": IGNORED,
  "fencing-reaction": other("fence-reaction"),
  "fencing-timeout": other("stonith-timeout"),
  "fencing-watchdog-timeout": other("stonith-watchdog-timeout"),
  "have-watchdog": IGNORED,
  "join-finalization-timeout": IGNORED,
  "join-integration-timeout": IGNORED,
  "last-lrm-refresh": IGNORED,
  "load-threshold": IGNORED,
  "maintenance-mode": said("Neither start, stop nor monitor anything (systole maintenance on).", "false"),
  "migration-limit": said("How many resources may migrate at the same time on a node; -1: any number.", "-1"),
  "no-quorum-policy": said(
    "What nodes without quorum do with their services: stop, freeze, ignore, demote or fence.",
    "stop",
  ),
  "node-action-limit": IGNORED,
  "node-health-base": said("The score that every node begins with (strategy progressive).", "0"),
  "node-health-green": said("The score of a green health attribute.", "0"),
  "node-health-red": said("The score of a red health attribute.", "-INFINITY"),
  "node-health-strategy": said(
    "What health attributes (#health-…) do: none, migrate-on-red, only-green, progressive or custom.",
    "none",
  ),
  "node-health-yellow": said("The score of a yellow health attribute.", "0"),
  "node-pending-timeout": said("Fence a node that is here and has not joined after this time; 0: never.", "0"),
  "pe-error-series-max": IGNORED,
  "pe-input-series-max": IGNORED,
  "pe-warn-series-max": IGNORED,
  "placement-strategy": said(
    "Whether capacities of nodes count: default (no), utilization, minimal or balanced.",
    "default",
  ),
  "priority-fencing-delay": said(
    "When nodes lose sight of each other, the one with the more important services has this advantage.",
    "0",
  ),
  "remove-after-stop": IGNORED,
  "shutdown-escalation": said(
    "A node that cannot stop its services within this time ends all the same, and is fenced.",
    "20min",
  ),
  "shutdown-lock": said("The services of a node that was stopped cleanly wait for it.", "false"),
  "shutdown-lock-limit": said("With shutdown-lock: how long they wait; 0: for ever.", "0"),
  "start-failure-is-fatal": said("A service that could not start on a node is not tried there again.", "true"),
  "startup-fencing": said("Fence nodes that have not been seen since the cluster started.", "true"),
  "stonith-action": said("What fencing does to a node: off or reboot.", "reboot"),
  "stonith-enabled": said("Fence lost nodes. Without this, services can run twice.", "true"),
  "stonith-max-attempts": IGNORED,
  "stonith-timeout": said("How long a fence device has to switch a node off.", "60s"),
  "stonith-watchdog-timeout": said(
    "Nodes are fenced by their own watchdogs: a lost one counts as off after this time.",
  ),
  "stop-all-resources": said("Stop all services, and keep them stopped.", "false"),
  "stop-orphan-actions": other("cancel-removed-actions"),
  "stop-orphan-resources": other("stop-removed-resources"),
  "stop-removed-actions": other("cancel-removed-actions"),
  "stop-removed-resources": said("Stop resources that are no longer configured.", "true"),
  "symmetric-cluster": said(
    "Services may run on every node. With false, only where a constraint prefers them.",
    "true",
  ),
  "transition-delay": IGNORED,
};

export const RESOURCE_META_WORDS: Readonly<Record<ResourceMetaName, OptionWords>> = {
  "allow-migrate": said("Move it without a stop, if its agent can.", "false"),
  "allow-unhealthy-nodes": said("Let it run also where the health of the node forbids it.", "false"),
  "clone-max": said("Of a clone: how many instances run. Without this, one for each node."),
  "clone-min": said("Of a clone: so many instances must run before what depends on it starts.", "0"),
  "clone-node-max": said("Of a clone: how many instances may run on one node.", "1"),
  "container-attribute-target": IGNORED,
  critical: said("Others that stand with it in a group or colocation move with it when it fails.", "true"),
  "failure-timeout": said("Forget failures after this time; 0: never.", "0"),
  "globally-unique": said("Of a clone: the instances do different things.", "false"),
  interleave: said("Of a clone: an instance waits only for what it needs on its own node.", "false"),
  "is-managed": said("The cluster starts and stops it (systole resource manage).", "true"),
  maintenance: said("Neither start, stop nor monitor it.", "false"),
  "master-max": other("promoted-max"),
  "master-node-max": other("promoted-node-max"),
  "migration-threshold": said("So many failures on a node, and it leaves that node.", "INFINITY"),
  "multiple-active": said(
    "What to do if it runs twice: stop_start, stop_only, stop_unexpected or block.",
    "stop_start",
  ),
  notify: said("Of a clone: its agent hears what the other instances do.", "false"),
  ordered: said("Of a clone: the instances start one after the other.", "false"),
  priority: said("What matters more keeps running when not everything can.", "0"),
  promotable: said("Of a clone: instances can be promoted.", "false"),
  "promoted-max": said("Of a promotable clone: how many instances are promoted.", "1"),
  "promoted-node-max": said("Of a promotable clone: how many may be promoted on one node.", "1"),
  provides: IGNORED,
  "remote-addr": IGNORED,
  "remote-allow-migrate": IGNORED,
  "remote-connect-timeout": IGNORED,
  "remote-node": IGNORED,
  "remote-port": IGNORED,
  requires: said("When it may start: nothing, quorum, fencing or unfencing. Without this, fencing if that is enabled."),
  "resource-stickiness": said("How much it likes to stay where it is.", "0"),
  "target-role": said(
    "What it shall be: Started, Stopped, Unpromoted or Promoted (systole resource start, stop).",
    "Started",
  ),
};

export const OPERATION_META_WORDS: Readonly<Record<OperationMetaName, OptionWords>> = {
  enabled: said("Whether it is done at all.", "true"),
  interval: said("How often it is repeated; 0: not at all.", "0"),
  "on-fail": said(
    "What a failure leads to: restart, ignore, block, stop, demote, standby or fence. A stop that fails leads to a fence.",
  ),
  "record-pending": said("The status shows operations that are under way.", "true"),
  role: said("Of a monitor: only for instances in this role."),
  "start-delay": said("Wait so long before the first time.", "0"),
  timeout: said("How long it may take.", "20s"),
};
