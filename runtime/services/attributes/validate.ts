// Validates attribute requests from operators.

import { validateValue } from "../../kernel/cib/content.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import type { ServiceRequest } from "../messages.ts";

/** Checked locally, because a coordinator of an older release does not check. */
export function validateAttributeRequest(request: ServiceRequest): string | undefined {
  if (request.request !== "attribute") return undefined;
  const { node, name, value } = request;
  return validateLength("a node", node) ?? validateAttribute(name, value);
}

export function validateAttribute(name: string, value: string | null): string | undefined {
  return (
    validateLength("an attribute", name) ??
    validateValue("The name", name) ??
    validateValue(`The value of ${name}`, value ?? "")
  );
}

function validateLength(owner: string, { length }: string): string | undefined {
  if (length > 0 && length <= CIB_LIMITS.nameCharacters) return undefined;
  return `The name of ${owner} has ${length} characters. Use 1 to ${CIB_LIMITS.nameCharacters}.`;
}
