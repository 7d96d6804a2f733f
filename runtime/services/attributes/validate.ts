// Validates attribute requests from operators.

import { validateValue } from "../../kernel/cib/content.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import type { ServiceRequest } from "../messages.ts";

/** Why the request is invalid, if it is. The node that receives the request checks this. */
export function validateAttributeRequest(request: ServiceRequest): string | undefined {
  if (request.request !== "attribute") return undefined;
  const { node, name, value } = request;
  return (
    validateLength("a node", node) ??
    validateAttributeName(name) ??
    validateValue("The name", name) ??
    validateValue(`The value of ${name}`, value ?? "")
  );
}

export function validateAttributeName(name: string): string | undefined {
  return validateLength("an attribute", name);
}

function validateLength(owner: string, { length }: string): string | undefined {
  if (length > 0 && length <= CIB_LIMITS.nameCharacters) return undefined;
  return `The name of ${owner} has ${length} characters. Use 1 to ${CIB_LIMITS.nameCharacters}.`;
}
