// The transition graph that the scheduler gives to the controller, modelled on Pacemaker's <transition_graph>
// (crm_simulate --save-graph).

export interface GraphPrimitive {
  readonly id: string;
  /** The id with its instance number, for anonymous clones (Pacemaker's `long-id`). */
  readonly longId?: string | undefined;
  readonly class: string;
  readonly provider?: string | undefined;
  readonly type: string;
}

/** `text` completes "because ...". */
export interface Cause {
  readonly code: string;
  readonly text: string;
}

/** A remote node whose maintenance mode must be recorded. */
export interface MaintenanceChange {
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
}

export interface GraphAction {
  readonly id: number;
  /**
   * `resource` = rsc_op, `pseudo` = pseudo_event (nothing to do but order), `cluster` = crm_event (fencing, clearing,
   * shutdown).
   */
  readonly kind: "resource" | "pseudo" | "cluster";
  /** start, stop, monitor, promote, demote, notify, stonith, clear_failcount, do_shutdown, maintenance_nodes, ... */
  readonly operation: string;
  /** RESOURCE_OPERATION_INTERVALMS, or operation-node-... for cluster actions. */
  readonly operationKey: string;
  /** The key with the instance's number, where operationKey lacks it (an anonymous clone's). */
  readonly internalOperationKey?: string | undefined;
  /** The node's uname and uuid. */
  readonly node?: string | undefined;
  readonly nodeId?: string | undefined;
  /** The node whose executor runs it, for remote nodes. */
  readonly routerNode?: string | undefined;
  readonly primitive?: GraphPrimitive | undefined;
  /**
   * Instance parameters and CRM_meta_NAME attributes. The node is left out so that actions can share the object (see
   * `attributesOnNode`).
   */
  readonly attributes: Readonly<Record<string, string>>;
  /** Ids of the nodes that this action takes down (fencing). */
  readonly downed?: readonly string[] | undefined;
  /** For a fence: resource priorities decide the fence race (priority-fencing-delay). */
  readonly priorityDecides?: true;
  /** For a fence: it may be postponed, because its only cause is a failed stop without an explicit on-fail=fence. */
  readonly mayWait?: true;
  /** Ids of nodes for `maintenance_nodes`, with their attributes. */
  readonly maintenance?: readonly MaintenanceChange[] | undefined;
  /** Always set for a fence; for other actions only when the plan is explained. */
  readonly cause?: (Cause & { readonly resource?: string | undefined }) | undefined;
}

/** The attributes that an agent receives, including the node. */
export function attributesOnNode(action: GraphAction): Readonly<Record<string, string>> {
  const { node, nodeId } = action;
  if (node === undefined || nodeId === undefined) return action.attributes;
  return { CRM_meta_on_node: node, CRM_meta_on_node_uuid: nodeId, ...action.attributes };
}

/** An action and its prerequisites. */
export interface Synapse {
  readonly id: number;
  /** Higher first; the default is 0. */
  readonly priority: number;
  readonly action: GraphAction;
  /** Ids of the actions that must have been confirmed before this one starts. */
  readonly inputs: readonly number[];
}

/** What the configuration says about the owner of a remote or guest node: the member that holds its connection. */
export interface OwnershipTerms {
  readonly node: string;
  /** The ids of the members that may own it. None if its connection is to stop, or is unmanaged. */
  readonly members: readonly number[];
  readonly isManaged: boolean;
  /** The silence after which the node counts as lost. */
  readonly detectionMs: number;
  /** For a guest: the time in which its daemon must answer after a boot. */
  readonly bootMs?: number;
  /** A guest whose machine runs, and may be restarted. */
  readonly isRestartable: boolean;
  /** For a node of which nothing is known: the primitives that may be running there. */
  readonly mayRun?: readonly string[];
}

export interface TransitionGraph {
  readonly clusterDelayMs: number;
  readonly stonithTimeoutMs: number;
  readonly batchLimit: number;
  readonly migrationLimit?: number;
  /** Other attributes of <transition_graph>, such as failed-stop-offset. */
  readonly attributes: Readonly<Record<string, string>>;
  readonly synapses: readonly Synapse[];
  /** For each live migration that `synapses` would break off, the actions that complete it instead, in order. */
  readonly completions?: readonly (readonly GraphAction[])[];
  readonly ownerships?: readonly OwnershipTerms[];
  /** When to plan again without any event, for a rule or a failure-timeout. */
  readonly recheckAtEpochSeconds?: number;
}
