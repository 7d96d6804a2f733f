// The parameter and the result of a health check by URL.

import { type ResourceReport, Type } from "systole/sdk";

export { checkTimeMs, type ExpectedResponse, urlHealth, urlProblem } from "systole/sdk";

export type Health = "running" | ResourceReport | { readonly failed: string };

export function ReadyUrl(subject: "service" | "guest") {
  const description = `Health check URL. The ${subject} counts as started and healthy while it responds with a status below 400`;
  return Type.Optional(Type.String({ description, pattern: "^https?://" }));
}
