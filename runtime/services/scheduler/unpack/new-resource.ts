// Constructs a resource with default state from its element.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { parseBoolean } from "../../../model/values/text.ts";
import { ResourceFacts } from "../state/facts.ts";
import type {
  Action,
  ActionList,
  BundleData,
  CloneData,
  Cluster,
  Colocation,
  GroupData,
  Location,
  Methods,
  Node,
  OperationConfig,
  OperationMeta,
  Ordering,
  Resource,
  TicketConstraint,
  Variant,
} from "../state/state.ts";

function readOperations(cluster: Cluster, config: Element): OperationConfig[] {
  const section = childNamed(config, "operations");
  const resolved = section === undefined ? undefined : cluster.resolve(section);
  const operations: OperationConfig[] = [];
  for (const operation of resolved?.children ?? []) {
    if (operation.name !== "op") continue;
    const { attributes } = operation;
    operations.push({
      element: operation,
      id: attributes["id"],
      name: attributes["name"],
      intervalMs: parseIntervalMs(attributes["interval"]),
      role: attributes["role"],
      enabled: parseBoolean(attributes["enabled"]) ?? true,
    });
  }
  return operations;
}

/** Initialises every field, so that all resources have the same hidden class. */
export class NewResource extends ResourceFacts implements Resource {
  readonly cluster: Cluster;
  readonly id: string;
  readonly configId: string;
  readonly serial: number;
  readonly variant: Variant;
  readonly methods: Methods;
  readonly config: Element;
  readonly resourceClass: string | undefined;
  readonly provider: string | undefined;
  readonly type: string | undefined;
  readonly operations: readonly OperationConfig[];
  readonly operationMetas: OperationMeta[] = [];
  readonly parent: Resource | undefined;
  children: Resource[] = [];
  readonly meta: Map<string, string> = new Map();
  utilization: Map<string, string> = new Map();
  parameters: ReadonlyMap<string, string> | undefined = undefined;
  parametersByNode: Map<Node | undefined, ReadonlyMap<string, string>> | undefined = undefined;
  activeNodes: Node[] = [];
  assigned: Node | undefined = undefined;
  pendingNode: Node | undefined = undefined;
  partialMigrationSource: Node | undefined = undefined;
  partialMigrationTarget: Node | undefined = undefined;
  danglingMigrationSources: Node[] = [];
  halfMigrated = false;
  lockNode: Node | undefined = undefined;
  launcher: Resource | undefined = undefined;
  launched: Resource[] = [];
  actions: Action[] = [];
  probeOrdering: Ordering | undefined = undefined;
  readonly actionLists: ActionList[] = [];
  thisWith: Colocation[] = [];
  withThis: Colocation[] = [];
  locations: Location[] = [];
  tickets: TicketConstraint[] = [];
  clone: CloneData | undefined = undefined;
  group: GroupData | undefined = undefined;
  bundle: BundleData | undefined = undefined;

  constructor(
    cluster: Cluster,
    config: Element,
    configId: string,
    variant: Variant,
    parent: Resource | undefined,
    instance: string | undefined,
  ) {
    super();
    cluster.nextSerial += 1;
    this.id = instance === undefined ? configId : `${configId}:${instance}`;
    this.configId = configId;
    this.serial = cluster.nextSerial;
    this.variant = variant;
    this.cluster = cluster;
    this.methods = cluster.variants[variant];
    this.config = config;
    this.resourceClass = config.attributes["class"];
    this.provider = config.attributes["provider"];
    this.type = config.attributes["type"];
    this.operations = readOperations(cluster, config);
    this.parent = parent;
  }
}
