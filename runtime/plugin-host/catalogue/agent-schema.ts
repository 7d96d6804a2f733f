// The parameters of an OCF agent as a schema, as far as its metadata says what a value may be.

import * as Type from "typebox";
import type { AgentParameter } from "../../compat/agent-metadata.ts";
import { parameterComplaint } from "./parameters.ts";

function schemaOf({ type }: AgentParameter): Type.TSchema | undefined {
  if (type === "integer") return Type.Integer({ title: "a whole number" });
  if (type === "boolean") return Type.Boolean({ title: "true or false" });
  return type.includes("|") ? Type.Enum(type.split("|")) : undefined;
}

/** What is wrong with a value, as a clause; undefined if nothing is known to be. */
export function agentParameterComplaint(parameter: AgentParameter, value: string): string | undefined {
  const { name, default: preset = "" } = parameter;
  const schema = schemaOf(parameter);
  // For a script, an empty value is none. And some have a default that is not of their own type: then others are not, either.
  if (schema === undefined || value === "") return undefined;
  const complaintOf = (text: string) => parameterComplaint(Type.Object({ [name]: schema }), name, text);
  return preset !== "" && complaintOf(preset) !== undefined ? undefined : complaintOf(value);
}
