// Validates attribute requests from operators.

import { validateValue } from "../../kernel/cib/content.ts";
import type { ServiceRequest } from "../messages.ts";

/** Checked locally, because a coordinator of an older release does not check. */
export function validateAttributeRequest(request: ServiceRequest): string | undefined {
  if (request.request !== "attribute") return undefined;
  const { name, value } = request;
  return validateValue("The name", name) ?? validateValue(`The value of ${name}`, value ?? "");
}
