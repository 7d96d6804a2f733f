// Turns the schema of an agent, and the common options of resources, into the fields of a form.

import { given } from "../../kernel/objects.ts";
import { withPasswordTypes } from "../../model/as-code/kept-secrets.ts";
import { renamesIn } from "../../model/records/renamed-parameters.ts";
import { BLOT, secretsInParameter } from "../../model/secrets.ts";
import { RESOURCE_META_DESCRIPTIONS } from "../../model/validate/option-descriptions.ts";
import { RESOURCE_META } from "../../model/validate/options.ts";
import type { ValueKind } from "../../model/validate/values.ts";
import type { Plugin } from "../plugins/catalogue.ts";

export interface Field {
  readonly name: string;
  /** Default: the name. */
  readonly label?: string;
  readonly description: string;
  /** As in `systole plugin show`: string, integer, duration, secret and others. */
  readonly type: string;
  /** The only values that it takes. */
  readonly choices?: readonly string[];
  readonly required: boolean;
  readonly default?: string;
  /** Absent if it is not set, or hidden. */
  readonly value?: string;
  /** The field is set to a secret, or to a value that contains a secret. */
  readonly isHidden?: true;
}

type Values = Readonly<Record<string, string>>;

const BOOLEAN = ["true", "false"];
const COMMON_META = ["resource-stickiness", "migration-threshold", "failure-timeout", "priority", "is-managed"];
const CLONE_META = ["clone-max", "clone-node-max", "interleave"];

export const HOST_FIELDS: readonly Field[] = [
  {
    name: "pcmk_host_list",
    description: "The nodes that this device fences, by their own names: n1 n2",
    type: "string",
    required: false,
  },
  {
    name: "pcmk_host_map",
    description: "Instead of the list: the plug, port or machine name of each node, as in n1:1;n2:2",
    type: "string",
    required: false,
  },
];

/**
 * The fields for an agent's parameters, required parameters first. A renamed parameter has one field, with the name
 * that `values` uses.
 */
export function parameterFields(described: Plugin["parameters"], values: Values = {}): Field[] {
  const renames = [...renamesIn(described)];
  const parameters = described
    .filter(({ renamedTo }) => renamedTo === undefined)
    .map((parameter) => {
      const [former] =
        renames.find(([name, current]) => current === parameter.name && Object.hasOwn(values, name)) ?? [];
      return { ...parameter, name: former ?? parameter.name };
    });
  const types = withPasswordTypes(parameters);
  const fields = parameters.map(({ name, description, required, default: preset }, at): Field => {
    const type = types[at]?.type ?? "string";
    const choices = type === "boolean" ? BOOLEAN : type.includes("|") ? type.split("|") : undefined;
    const isRequired = required && !preset;
    return { name, description, type, required: isRequired, ...given({ choices, default: preset || undefined }) };
  });
  return fields.toSorted((field, other) => Number(other.required) - Number(field.required));
}

/** The values that an option accepts: true and false if its default is boolean, or else the words of its kind. */
export function choicesOf(preset: string | undefined, kind: ValueKind | undefined): Field["choices"] {
  return BOOLEAN.includes(preset ?? "") ? BOOLEAN : kind?.words;
}

/** The fields for the common meta attributes, and for the other known meta attributes that are set. */
export function metaFields(values: Values, isClone = false): Field[] {
  const own = Object.keys(values).filter((name) => Object.hasOwn(RESOURCE_META, name));
  const descriptions = new Map(Object.entries(RESOURCE_META_DESCRIPTIONS));
  return [...new Set([...(isClone ? CLONE_META : []), ...COMMON_META, ...own])].map((name) => {
    const { text = "", without } = descriptions.get(name) ?? {};
    const choices = choicesOf(without, RESOURCE_META[name]);
    // No default is shown: the cluster's resource defaults and the enclosing group or clone may supply one.
    return { name, description: text, type: "string", required: false, ...given({ choices, value: values[name] }) };
  });
}

/** Adds a text field for each value that no field describes. */
export function withValues(fields: readonly Field[], values: Values): Field[] {
  const others = Object.keys(values).filter((name) => !fields.some((field) => field.name === name));
  const all = [...fields, ...others.map((name) => ({ name, description: "", type: "string", required: false }))];
  return all.map((field) => {
    const value = Object.hasOwn(values, field.name) ? values[field.name] : undefined;
    if (value === undefined) return field;
    const declared = new Set(field.type === "secret" ? [field.name] : []);
    const isHidden = value.includes(BLOT) || secretsInParameter(field.name, value, declared).length > 0;
    return isHidden ? { ...field, isHidden } : { ...field, value };
  });
}
