// The health check of a service by URL.

import type { Fetch } from "../context.ts";
import type { ResourceReport } from "../resource-agent.ts";
import { assess, type HealthProblem, problemOf } from "./findings.ts";
import type { Symptom } from "./spec.ts";

/** What a healthy URL responds with. */
export interface ExpectedResponse {
  /** Such as `200` or `200-299,401`. Default: any below 400, and the statuses of a busy server are no failure. */
  readonly status?: string;
  /** Must occur in the body. */
  readonly text?: string;
  readonly timeoutMs?: number;
  /** SHA-256 of the server's certificate. */
  readonly pinSha256?: string;
}

const SHOWN_CHARACTERS = 60;
/**
 * The statuses of a server that works but refuses the check: Unauthorized and Too Many Requests. 503 and 403 are not
 * among them, because health pages report a failure with 503, and web servers a lost directory with 403.
 */
const BUSY_STATUSES = [401, 429];

function matchesStatus(status: number, wanted: string): boolean {
  return wanted.split(",").some((range) => {
    const [first = "", last = first] = range.split("-");
    return status >= Number(first) && status <= Number(last);
  });
}

/** Returns why the URL is unhealthy, or undefined. */
export async function urlProblem(
  fetch: Fetch,
  url: string,
  wanted: ExpectedResponse = {},
): Promise<HealthProblem | undefined> {
  const { status: allowed = "200-399", text: part, timeoutMs, pinSha256 } = wanted;
  try {
    const { status, text } = await fetch(url, {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(pinSha256 === undefined ? {} : { tls: { pinSha256 } }),
    });
    if (!matchesStatus(status, allowed)) {
      const isBusy = wanted.status === undefined && BUSY_STATUSES.includes(status);
      return { reason: `${url} answered with status ${status}`, symptom: isBusy ? "busy" : undefined };
    }
    if (part === undefined || text.includes(part)) return undefined;
    const shown = JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
    return { reason: `the response of ${url} does not contain "${part}": ${shown}` };
  } catch (error) {
    return problemOf(error);
  }
}

/**
 * The result of a monitor that checks a URL. A slow or busy server is degraded. `isFull`: whether the symptom means
 * that it is out of connections.
 */
export function urlHealth(
  fetch: Fetch,
  url: string,
  wanted: ExpectedResponse,
  isFull: (symptom: Symptom) => Promise<boolean> = async () => false,
): Promise<"running" | ResourceReport | { readonly failed: string }> {
  return assess<"running">(url, async () => (await urlProblem(fetch, url, wanted)) ?? "running", isFull);
}
