// The actions on instances, with the parameters and meta attributes that their agents receive.

import { memoize } from "../../../kernel/objects.ts";
import { metaName } from "../../../model/history/digest-text.ts";
import { isNative } from "../../executor/ocf.ts";
import type { GraphAction } from "../../transition.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Operation, Values } from "../define/definitions.ts";
import { operationOf } from "../define/operations.ts";
import { parametersOf, usesHostAddress, variesByNode, withOperationParameters } from "../define/parameters.ts";
import { containerOf } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { windsDown } from "../order/connections.ts";
import type { Edge } from "../order/plan.ts";
import type { Placement } from "../place/placement.ts";
import type { Steps } from "../steps/step.ts";
import { type Attributes, addGiven, addInstanceMeta, addTaskMeta } from "./meta.ts";
import { executorId, type InstanceTask, keyUnder, operationName } from "./names.ts";
import { notifyLists } from "./notify-lists.ts";

/** An action without what differs from node to node. */
type Content = Omit<GraphAction, "id" | "node" | "nodeId" | "routerNode">;

/** The operations that receive the notify_* lists. */
const ANNOUNCED: ReadonlySet<string> = new Set(["demote", "stop", "start", "promote", "notify"]);

export class InstanceActions {
  readonly #cluster: Cluster;
  readonly #placement: Placement;
  readonly #listsOf: (service: Service) => Values;
  readonly #metaNames = new Map<string, string>();
  /** The content of each instance's last probe, by instance index. Its probes on other nodes can usually share it. */
  readonly #lastProbes: (Content | undefined)[];

  constructor(cluster: Cluster, placement: Placement, steps: Steps) {
    this.#cluster = cluster;
    this.#placement = placement;
    this.#listsOf = memoize((service: Service) => notifyLists(cluster, placement, steps, service));
    this.#lastProbes = cluster.instances.map(() => undefined);
  }

  of(task: InstanceTask, id: number, inputs: readonly Edge[]): GraphAction {
    const { node } = task;
    const { kind, operation, operationKey, internalOperationKey, primitive, attributes, downed } = this.#content(task);
    const connection =
      kind === "resource" && node.kind !== "member" ? this.#cluster.links.get(node)?.connection : undefined;

    // Spelled out, because a spread is several times slower.
    return {
      id,
      kind,
      operation,
      operationKey,
      internalOperationKey,
      node: node.name,
      nodeId: node.id,
      routerNode: connection && routerOf(connection, inputs)?.name,
      primitive,
      attributes,
      downed,
    };
  }

  /** The content of a task's action. A plan may probe each instance on each node, so equal probes share one content. */
  #content(task: InstanceTask): Content {
    const { instance, node } = task;
    const id = executorId(task);
    const isShared = task.kind === "probe" && node.kind !== "guest";
    const last = isShared ? this.#lastProbes[instance.index] : undefined;
    if (last?.primitive?.id === id) return last;

    const operation = this.#operation(task);
    const { class: agentClass, provider, type } = instance.primitive.agent;
    const longId = id === instance.id ? undefined : instance.id;
    const content: Content = {
      kind: task.kind === "clear-failures" || task.kind === "release-lock" ? "cluster" : "resource",
      operation: operationName(task),
      operationKey: keyUnder(id, task),
      internalOperationKey: longId && keyUnder(longId, task),
      primitive: { id, longId, class: agentClass, provider, type },
      attributes: this.#attributes(task, operation, this.#parameters(task, operation)),
      downed: downedBy(task),
    };
    if (isShared && !variesByNode(instance.primitive)) this.#lastProbes[instance.index] = content;
    return content;
  }

  #operation(task: InstanceTask): Operation {
    if (task.kind === "monitor") return task.operation;
    const name = task.kind === "cancel" ? task.name : operationName(task);
    const intervalMs = task.kind === "cancel" ? task.intervalMs : 0;
    return operationOf(this.#cluster.definitions, task.instance.primitive, name, intervalMs, task.node);
  }

  #parameters(task: InstanceTask, operation: Operation): Values {
    const { definitions } = this.#cluster;
    const { instance, node } = task;
    const { primitive, row, service } = instance;

    const container = usesHostAddress(primitive) ? containerOf(row) : undefined;
    const host = container && (this.#placement.assignments[container.index]?.node ?? container.active[0]?.node);
    const configured = parametersOf(definitions, primitive, node, host?.name);
    const parameters = withOperationParameters(definitions, configured, operation, node);

    const isContent = service.definition.kind === "bundle" && primitive.implicit === undefined;
    // A plugin refuses the parameters that it has not declared.
    const ip = isContent && !isNative(primitive.agent) ? service.definition.replicas[row.index]?.ip : undefined;
    return ip === undefined ? parameters : new Map([...parameters, ["pcmk_external_ip", ip]]);
  }

  #attributes(task: InstanceTask, operation: Operation, parameters: Values): Readonly<Record<string, string>> {
    const { instance, node } = task;
    const attributes: Attributes = {};
    const add = (value: string, name: string): void => {
      // An assignment to this name would be lost.
      if (name === "__proto__") Object.defineProperty(attributes, name, { value, enumerable: true });
      else attributes[name] = value;
    };
    const addMeta = (value: string, name: string): void => add(value, this.#metaName(name));

    const host = task.kind === "cancel" ? undefined : this.#cluster.links.get(node)?.host;
    parameters.forEach(add);
    operation.meta.forEach(addMeta);
    addGiven(attributes, "CRM_meta_physical_host", host && this.#nodeDuring(task, host)?.name);
    addInstanceMeta(attributes, instance);
    addTaskMeta(attributes, task);
    const isNotified = instance.service.pool?.notify === true && instance.primitive.implicit === undefined;
    if (isNotified && ANNOUNCED.has(operationName(task))) this.#listsOf(instance.service).forEach(add);
    return attributes;
  }

  /** The name with the prefix CRM_meta_. It is cached, because a newly built string is slow as a property key. */
  #metaName(name: string): string {
    const key = this.#metaNames.get(name) ?? metaName(name);
    this.#metaNames.set(name, key);
    return key;
  }

  /** Where a machine or container is while the task runs. If it moves, what winds down comes before the move. */
  #nodeDuring(task: InstanceTask, carrier: Instance): Node | undefined {
    const before = carrier.active[0]?.node;
    const after = this.#placement.assignments[carrier.index]?.node;
    return windsDown(task) ? (before ?? after) : (after ?? before);
  }
}

/**
 * The member that passes a task on to a remote or guest node: that of the new connection if the task waits for it, or
 * else that of the present one.
 */
function routerOf(connection: Instance, inputs: readonly Edge[]): Node | undefined {
  for (const { first } of inputs)
    if (first.kind === "role" && first.operation === "start" && first.instance === connection) return first.node;
  return connection.active[0]?.node;
}

/** The stop of a connection takes its node down, unless the connection has migrated. */
function downedBy(task: InstanceTask): readonly string[] | undefined {
  const { connectsTo } = task.instance.primitive;
  const isStop = task.kind === "role" && task.operation === "stop" && task.migration === undefined;
  return isStop && connectsTo !== undefined ? [connectsTo] : undefined;
}
