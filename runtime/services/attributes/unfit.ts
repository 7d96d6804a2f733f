// Validates attribute requests from operators.

import { objectionToValue } from "../../kernel/cib/content.ts";
import type { ServiceRequest } from "../messages.ts";

/** Checked locally, because a coordinator of an older release does not check. */
export function unfitAttribute(request: ServiceRequest): string | undefined {
  if (request.request !== "attribute") return undefined;
  const { name, value } = request;
  return objectionToValue("The name", name) ?? objectionToValue(`The value of ${name}`, value ?? "");
}
