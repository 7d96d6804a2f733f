// Validates parameter values of OCF agents against their metadata.

import * as Type from "typebox";
import type { AgentParameter } from "../../formats/agent-metadata.ts";
import { parameterProblem } from "./parameters.ts";

function schemaOf({ type }: AgentParameter): Type.TSchema | undefined {
  if (type === "integer") return Type.Integer({ title: "a whole number" });
  if (type === "boolean") return Type.Boolean({ title: "true or false" });
  return type.includes("|") ? Type.Enum(type.split("|")) : undefined;
}

/** A clause about an invalid value. Undefined if no problem is known. */
export function agentParameterProblem(parameter: AgentParameter, value: string): string | undefined {
  const { name, default: preset = "" } = parameter;
  const schema = schemaOf(parameter);
  // For scripts, empty means unset. If the default violates the declared type, the type is not enforced.
  if (schema === undefined || value === "") return undefined;
  const problemOf = (text: string) => parameterProblem(Type.Object({ [name]: schema }), name, text);
  return preset !== "" && problemOf(preset) !== undefined ? undefined : problemOf(value);
}
