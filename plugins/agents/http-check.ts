// Resource agent that is healthy while a URL responds as expected, so that dependent resources run where the URL is
// reachable.
//
// A sleeping process marks where it is active. Like a service, it dies with the machine and survives a restart of
// Systole.

import { AgentError, Duration, defineResourceAgent, type Fetch, isAgentError, Type } from "systole/sdk";
import { checkTimeMs, type ExpectedResponse, urlHealth, urlProblem } from "./shared/http.ts";
import { Url } from "./shared/web-server.ts";

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;
const RETRY_MS = 200;
const START_REQUESTS = 3;
/** Time reserved for reporting the last problem before a start times out. */
const REPORT_RESERVE_MS = 1_000;

export default defineResourceAgent({
  name: "http-check",
  summary: "Healthy while a URL responds as expected",
  traits: { stateless: true, passive: true, supplies: "service" },
  parameters: Type.Object({
    url: Url("URL to check"),
    status: Type.Optional(
      Type.String({
        description:
          "Accepted status codes. Without it, those from 200 to 399, while 401 and 429 make the resource degraded",
        title: "status codes such as 200 or 200-299,401",
        pattern: "^[1-5][0-9]{2}(-[1-5][0-9]{2})?(,[1-5][0-9]{2}(-[1-5][0-9]{2})?)*$",
      }),
    ),
    text: Type.Optional(Type.String({ description: "Text that the response must contain", minLength: 1 })),
    timeout: Type.Optional(
      Duration("Timeout of each request. Without it, the tries share the monitor's timeout", { minimumMs: 1 }),
    ),
    tries: Type.Integer({
      description: "Consecutive failed requests after which the resource counts as failed",
      default: 1,
      minimum: 1,
      maximum: 100,
    }),
    certificate: Type.Optional(
      Type.String({
        description:
          "SHA-256 of the server's certificate, for one that no trusted CA has signed (`openssl x509 -fingerprint -sha256`)",
        title: "the SHA-256 fingerprint of a certificate: 64 hexadecimal digits",
        pattern: "^([0-9A-Fa-f]{2}:?){32}$",
      }),
    ),
  }),
  reloadable: ["url", "status", "text", "timeout", "tries", "certificate"],
  permissions: { net: ["{url}"], daemon: ["sleep infinity"] },
  timeouts: { monitor: "20s", start: "60s", stop: "10s" },
  async monitor({ daemon, fetch, params, remainingMs, sleep }) {
    const { identity, leftBehind } = await daemon.adopt();
    if (identity === undefined)
      return leftBehind.length === 0 ? "stopped" : { failed: `pids ${leftBehind.join(", ")} are left behind` };

    for (let triesLeft = params.tries; ; triesLeft -= 1) {
      const shareMs = checkTimeMs((remainingMs() - (triesLeft - 1) * RETRY_MS) / triesLeft);
      const health = await urlHealth(fetch, params.url, expectedResponse(params, shareMs));
      if (triesLeft <= 1 || health === "running" || "state" in health) return health;
      await sleep(RETRY_MS);
    }
  },
  async preflight({ fetch, params, remainingMs }) {
    let isRefused = false;
    const observedFetch: Fetch = (...request) =>
      fetch(...request).catch((error: unknown) => {
        isRefused = isAgentError(error) && error.systemCode === "ECONNREFUSED";
        throw error;
      });
    const problem = await urlProblem(observedFetch, params.url, expectedResponse(params, checkTimeMs(remainingMs())));
    if (problem === undefined) return "ready";

    // A refused connection on loopback means that the local service is not running yet. A wrong response does not:
    // another server then has the port.
    const { reason } = problem;
    const notReady = reason.includes(params.url) ? reason : `${params.url} does not respond as expected: ${reason}`;
    return isRefused && LOOPBACK.test(new URL(params.url).hostname) ? { notReady, cause: "service" } : { notReady };
  },
  async start({ daemon, fetch, params, remainingMs, sleep }) {
    // A server that comes up during the start may never answer an earlier request, so one request does not get all the
    // time.
    const requestMs = checkTimeMs(remainingMs() / START_REQUESTS);
    for (;;) {
      const problem = await urlProblem(
        fetch,
        params.url,
        expectedResponse(params, Math.min(requestMs, checkTimeMs(remainingMs()))),
      );
      if (problem === undefined) break;
      if (remainingMs() < RETRY_MS + REPORT_RESERVE_MS)
        throw new AgentError(
          "generic",
          `${params.url} did not respond as expected in time. Last problem: ${problem.reason}`,
        );
      await sleep(RETRY_MS);
    }
    await daemon.start("sleep", ["infinity"]);
  },
  async stop({ daemon }) {
    await daemon.stop();
  },
});

function expectedResponse(
  params: { status?: string; text?: string; timeout?: number; certificate?: string },
  defaultTimeoutMs: number,
): ExpectedResponse {
  return {
    timeoutMs: params.timeout ?? defaultTimeoutMs,
    ...(params.status === undefined ? {} : { status: params.status }),
    ...(params.text === undefined ? {} : { text: params.text }),
    ...(params.certificate === undefined ? {} : { pinSha256: params.certificate }),
  };
}
