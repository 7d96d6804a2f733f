// The parameters that an agent receives on a node.

import { assignmentsOf, effectiveValues, valuesOf } from "../../../model/cib/attribute-sets.ts";
import type { Environment, NodeValues, Operation, Primitive, Values } from "./definitions.ts";

/** The `addr` of a bundle's connection that has no address of its own: the node of its container. */
export const HOST_ADDRESS = "#uname";

export function usesHostAddress({ implicit, parameters }: Primitive): boolean {
  return implicit === "connection" && parameters.get("addr") === HOST_ADDRESS;
}

/** Whether the parameters of any of its one-time operations may differ from node to node. */
export function variesByNode(primitive: Primitive): boolean {
  const hasSets = ({ intervalMs, element }: Operation) => intervalMs === 0 && (element?.children.length ?? 0) > 0;
  return primitive.hasParameterRules || usesHostAddress(primitive) || primitive.operations.some(hasSets);
}

/** `hostName`: for a bundle's connection, the node of its container; `node` by default. */
export function parametersOf(
  environment: Environment,
  primitive: Primitive,
  node?: NodeValues,
  hostName = node?.name,
): Values {
  const values =
    node !== undefined && primitive.hasParameterRules ? readOn(environment, primitive, node) : primitive.parameters;
  return hostName !== undefined && usesHostAddress(primitive) ? new Map(values).set("addr", hostName) : values;
}

function readOn({ ruleInput }: Environment, { element, ancestors }: Primitive, node: NodeValues): Values {
  const input = { nodeAttributes: node.attributes, ...ruleInput };
  return effectiveValues(assignmentsOf([element, ...ancestors], "instance_attributes", input));
}

/** A resource's parameters, overridden by those that one of its operations sets. */
export function withOperationParameters(
  { ruleInput }: Environment,
  parameters: Values,
  operation: Operation | undefined,
  node?: NodeValues,
): Values {
  const element = operation?.element;
  if (element === undefined || element.children.length === 0) return parameters;

  const overrides = valuesOf(element, "instance_attributes", { nodeAttributes: node?.attributes, ...ruleInput });
  return overrides.size === 0 ? parameters : new Map([...parameters, ...overrides]);
}
