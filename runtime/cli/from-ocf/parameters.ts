// Converts a parameter in OCF metadata to the source text of a TypeBox property.

import type { AgentParameter } from "../../compat/agent-metadata.ts";

const BOOLEANS: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  on: true,
  "1": true,
  false: false,
  no: false,
  off: false,
  "0": false,
};

function builder({ type, default: preset }: AgentParameter): { readonly call: string; readonly preset?: unknown } {
  const text = preset === undefined || preset === "" ? {} : { preset };
  if (type.includes("|")) {
    const values = type.split("|");
    // The default of an OCF agent may be none of its allowed values.
    return preset === undefined || preset === "" || values.includes(preset)
      ? { call: `Type.Enum(${JSON.stringify(values)}, `, ...text }
      : { call: "Type.String(", ...text };
  }
  if (type === "integer" && (preset === undefined || preset === "" || /^-?\d{1,15}$/.test(preset)))
    return { call: "Type.Integer(", ...(preset ? { preset: Number(preset) } : {}) };
  if (type === "boolean") {
    const value = BOOLEANS[(preset ?? "").toLowerCase()];
    if (value !== undefined) return { call: "Type.Boolean(", preset: value };
    if (!preset) return { call: "Type.Boolean(" };
  }
  return { call: "Type.String(", ...text };
}

/** `port: Type.Integer({ description: "Port", default: 80 })` */
export function parameterSchema(parameter: AgentParameter): string {
  const { name, summary, required } = parameter;
  // Pacemaker also treats user names as secret, but an author needs to see them.
  const secret = parameter.secret && name !== "user";
  const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
  const { call, preset } = builder(parameter);
  const options = [
    ...(summary === "" || secret ? [] : [`description: ${JSON.stringify(summary)}`]),
    ...(preset === undefined ? [] : [`default: ${JSON.stringify(preset)}`]),
  ].join(", ");
  const isText = call === "Type.String(";
  const schema =
    secret && isText
      ? `Secret(${JSON.stringify(summary || name)}${options === "" ? "" : `, { ${options} }`})`
      : `${call}{ ${options} })`;
  return `${key}: ${required || preset !== undefined ? schema : `Type.Optional(${schema})`}`;
}
