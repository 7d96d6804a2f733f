// Converts a parameter in OCF metadata to the source text of a TypeBox property.

import type { AgentParameter } from "../../formats/agent-metadata.ts";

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

/**
 * The start of the TypeBox call for a parameter, and its default. If the default does not fit the type, it is a string.
 */
function builder({ type, default: defaultValue }: AgentParameter): {
  readonly call: string;
  readonly preset?: unknown;
} {
  const text = defaultValue === undefined || defaultValue === "" ? {} : { preset: defaultValue };
  if (type.includes("|")) {
    const values = type.split("|");
    // The default of an OCF agent may be none of its allowed values.
    return defaultValue === undefined || defaultValue === "" || values.includes(defaultValue)
      ? { call: `Type.Enum(${JSON.stringify(values)}, `, ...text }
      : { call: "Type.String(", ...text };
  }
  if (type === "integer" && (defaultValue === undefined || defaultValue === "" || /^-?\d{1,15}$/.test(defaultValue)))
    return { call: "Type.Integer(", ...(defaultValue ? { preset: Number(defaultValue) } : {}) };
  if (type === "boolean") {
    const value = BOOLEANS[(defaultValue ?? "").toLowerCase()];
    if (value !== undefined) return { call: "Type.Boolean(", preset: value };
    if (!defaultValue) return { call: "Type.Boolean(" };
  }
  return { call: "Type.String(", ...text };
}

/** Whether a parameter is a secret. Pacemaker also treats user names as secret, but an author needs to see them. */
function isConfidential({ name, secret }: AgentParameter): boolean {
  return secret && name !== "user";
}

export function becomesSecret(parameter: AgentParameter): boolean {
  return isConfidential(parameter) && builder(parameter).call === "Type.String(";
}

/** `port: Type.Integer({ description: "Port", default: 80 })` */
export function parameterSchema(parameter: AgentParameter): string {
  const { name, summary, required } = parameter;
  const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
  const { call, preset: defaultValue } = builder(parameter);
  const options = [
    ...(summary === "" || isConfidential(parameter) ? [] : [`description: ${JSON.stringify(summary)}`]),
    ...(defaultValue === undefined ? [] : [`default: ${JSON.stringify(defaultValue)}`]),
  ].join(", ");
  const schema = becomesSecret(parameter)
    ? `Secret(${JSON.stringify(summary || name)}${options === "" ? "" : `, { ${options} }`})`
    : `${call}{ ${options} })`;
  return `${key}: ${required || defaultValue !== undefined ? schema : `Type.Optional(${schema})`}`;
}
