// Limits the attributes that a remote node writes for itself.

import { validateValue } from "../../kernel/cib/content.ts";
import { reportAttribute } from "../../model/records/resource-report.ts";
import { ATTRIBUTE_LIMITS } from "../../protocol/remote/methods.ts";

/**
 * The attributes that a remote node may not set. With `maintenance`, it would keep its resources and escape fencing.
 * The names `systole-*` are the cluster's own records.
 */
const RESERVED = /^(?:maintenance$|systole-)/i;

export function isReservedAttribute(name: string): boolean {
  return RESERVED.test(name) && !name.startsWith(reportAttribute(""));
}

/** Why the node may not write this attribute, given those that it has. */
export function attributeRefusal(
  present: ReadonlyMap<string, string>,
  name: string,
  value: string | null,
): string | undefined {
  if (isReservedAttribute(name)) return `The attribute ${name} controls the cluster, so a remote node may not set it.`;

  const invalid = validateValue("The name", name) ?? validateValue(`The value of ${name}`, value ?? "");
  if (invalid !== undefined || value === null) return invalid;

  const { count, valueCharacters, totalCharacters } = ATTRIBUTE_LIMITS;
  if (value.length > valueCharacters) return `The value of ${name} has more than ${valueCharacters} characters.`;

  const others = [...present].filter(([other]) => other !== name);
  const total = others.reduce((sum, [, { length }]) => sum + length, value.length);
  if (others.length < count && total <= totalCharacters) return undefined;
  return `A remote node may have ${count} attributes with ${totalCharacters} characters in all, so ${name} was not set.`;
}
