// The definition of one primitive: configured, implied or removed.

import { childNamed, type Element, element } from "../../../kernel/cib/element.ts";
import { NONE } from "../../../kernel/objects.ts";
import { CONNECTION_AGENT } from "../../../model/agent-names.ts";
import { assignmentsOf, effectiveValues } from "../../../model/cib/attribute-sets.ts";
import {
  ancestorsOf,
  type ConfiguredResource,
  hasParameterRules,
  readParameters,
  readResource,
} from "../../../model/cib/resources.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { leadingInteger } from "../../../model/values/score.ts";
import { sameText } from "../../../model/values/text.ts";
import type { Agent, Environment, Operation, Primitive } from "./definitions.ts";
import { readOperations } from "./operations.ts";
import { settingsOf, type Traits } from "./settings.ts";

type Amounts = Primitive["utilization"];

const NO_VALUES: ReadonlyMap<string, never> = new Map<string, never>();

/** What a primitive's place in the configuration adds to its own element. */
export type Position = Pick<Traits, "cloned" | "promotable"> &
  Pick<Primitive, "implicit" | "hostedBy" | "tolerated"> & { readonly utilization?: Amounts | undefined };

export function primitiveOf(environment: Environment, resource: ConfiguredResource, position: Position): Primitive {
  const { id, config, meta } = resource;
  const { class: resourceClass = "", provider, type = "" } = config.attributes;
  const isFenceDevice = resourceClass === "stonith";
  const isConnection =
    resourceClass === CONNECTION_AGENT.class &&
    provider === CONNECTION_AGENT.provider &&
    type === CONNECTION_AGENT.type;
  // A container inherits the attribute that its group sets for the other members.
  const container = position.hostedBy ?? meta.get("container");
  const hostedBy = container === id ? undefined : container;
  const isRemote = isConnection && hostedBy === undefined;

  const ancestors = ancestorsOf(resource);
  const parameters = readParameters(resource, environment.ruleInput);
  const utilization = utilizationOf(environment, [config, ...ancestors]);
  const reconnectMs = isRemote ? parseIntervalMs(parameters.get("reconnect_interval")) : 0;
  const { cloned, promotable } = position;
  const settings = settingsOf(environment, meta, { cloned, promotable, isFenceDevice, isRemote });

  const primitive: Primitive & { operations: readonly Operation[] } = {
    kind: "primitive",
    id,
    element: config,
    meta,
    settings: reconnectMs > 0 ? { ...settings, failureTimeoutMs: reconnectMs } : settings,
    agent: { class: resourceClass, provider, type },
    ancestors,
    parameters: parameters.size === 0 ? NO_VALUES : parameters,
    hasParameterRules: hasParameterRules(resource, environment.ruleInput.resolve),
    digests: parameters.size === 0 ? environment.shared.digests : [],
    operations: NONE,
    utilization: position.utilization ?? utilization,
    isFenceDevice,
    unfences: isFenceDevice && sameText(meta.get("provides"), "unfencing"),
    connectsTo: isConnection ? id : undefined,
    reconnectMs,
    hostedBy,
    implicit: position.implicit,
    tolerated: position.tolerated,
  };
  primitive.operations = readOperations(environment, primitive);
  return primitive;
}

/** The amounts in the <utilization> sets of these elements. For each name, the first element that has it prevails. */
export function utilizationOf({ ruleInput }: Environment, owners: readonly (Element | undefined)[]): Amounts {
  if (owners.every((owner) => childNamed(owner, "utilization") === undefined)) return NO_VALUES;

  const written = effectiveValues(assignmentsOf(owners, "utilization", ruleInput));
  return new Map([...written].map(([name, value]) => [name, leadingInteger(value) ?? 0]));
}

type Pairs = Readonly<Record<string, string | undefined>>;

/** A primitive that has no element in the configuration. */
export interface Sketch {
  readonly id: string;
  readonly agent: Agent;
  readonly parameters?: Pairs;
  readonly meta?: Pairs;
  /** The attributes of each <op>. */
  readonly operations?: readonly Pairs[];
}

/** The defaults, and what `parent` passes on, apply as if the sketch were configured. */
export function sketchedPrimitive(
  environment: Environment,
  { id, agent, parameters = {}, meta = {}, operations = [] }: Sketch,
  position: Position,
  parent?: ConfiguredResource,
): Primitive {
  const ops = operations.map((op) => element("op", { id: `${id}-${op["name"]}-${op["interval"]}`, ...op }));
  const written = element("primitive", { id, ...agent }, [
    attributeSet("instance_attributes", id, parameters),
    attributeSet("meta_attributes", id, meta),
    element("operations", {}, ops),
  ]);
  const configuration = { element: environment.configuration, input: environment.ruleInput };
  return primitiveOf(environment, readResource(configuration, written, parent), position);
}

function attributeSet(kind: string, owner: string, pairs: Pairs): Element {
  const id = `${owner}-${kind}`;
  const names = Object.keys(pairs).filter((name) => pairs[name] !== undefined);
  const children = names.map((name) => element("nvpair", { id: `${id}-${name}`, name, value: pairs[name] }));
  return element(kind, { id }, children);
}
