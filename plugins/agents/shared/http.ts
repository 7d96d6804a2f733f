// The parameter and the result of a health check by URL.

import { type CopyCriteria, type ResourceReport, Type } from "systole/sdk";

export { checkTimeMs, type ExpectedResponse, urlHealth, urlProblem } from "systole/sdk";

export type Health = "running" | ResourceReport | { readonly failed: string };

export function ReadyUrl(subject: "service" | "guest") {
  const description = `Health check URL. The ${subject} counts as started and healthy while it responds with a status below 400`;
  return Type.Optional(Type.String({ description, pattern: "^https?://" }));
}

export function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === "https:" ? "443" : "80");
}

/**
 * The criterion that identifies a copy of a service, started outside the cluster: it listens at the health URL. The
 * command alone does not, because another instance may have the same.
 */
export function servingUrl(url: string | undefined): CopyCriteria | undefined {
  if (url === undefined || !URL.canParse(url)) return undefined;
  return {
    listener: { protocol: "tcp", host: new URL(url).hostname.replace(/[[\]]/g, ""), port: Number(portOf(url)) },
  };
}
