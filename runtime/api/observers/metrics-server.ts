// The observer that counts operations, and serves Prometheus metrics: one read-only path and few concurrent clients.

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Statistics } from "../../advice/metrics/statistics.ts";
import { METRICS_USER } from "../../model/acl/rules.ts";
import { LONGEST_WINDOW_MS } from "../../model/records/availability/record.ts";
import type { NodeConfig } from "../../node/config/config.ts";
import type { ObserverScope } from "../../node/observers.ts";
import { errorText } from "../../os/errors.ts";
import type { Log } from "../../os/log.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { allowsMetrics } from "../acl/gate.ts";
import type { Reporting } from "./attach.ts";
import type { JobRunner } from "./job-runner.ts";

const PATH = "/metrics";
const MAX_CLIENTS = 64;
/** A connection without traffic is closed after this time. */
const IDLE_MS = 30_000;
/** For a client to send its request, which is one packet: a stalled one must not hold a connection. */
const TIMEOUT_MS = 5_000;
/** The metrics are computed at most this often, however many clients scrape. */
const CACHE_MS = 1_000;
const WITHHELD = `ACLs are enforced, and ${METRICS_USER} may not read the whole CIB. See docs/operate/acls.md.\n`;

export interface MetricsDeps {
  readonly config: Pick<NodeConfig, "metrics">;
  readonly report: () => StatusReport | Promise<StatusReport>;
  readonly reporting: Pick<Reporting, "availability">;
  readonly jobs: Pick<JobRunner, "run">;
  readonly log: Pick<Log, "write">;
}

interface MetricsServerOptions extends Pick<MetricsDeps, "log"> {
  readonly at: NonNullable<NodeConfig["metrics"]>;
  /** Resolves with undefined if ACLs withhold the metrics. */
  readonly compute: () => Promise<string | undefined>;
}

/** Serves the metrics if they are configured. While the observer is disabled, the port is closed. */
export function observeMetrics(scope: ObserverScope, { config, report, reporting, jobs, log }: MetricsDeps): void {
  const statistics = new Statistics();
  // The last assessment that was current. Its faults are exported until the next, so that alerts on them do not reset.
  let assessed: StatusReport["readiness"];
  const compute = async (): Promise<string | undefined> => {
    const { cib, ...status } = await report();
    if (!(await allowsMetrics(cib))) return undefined;

    if (status.readiness?.isCurrent) assessed = status.readiness;
    statistics.addFences(status.fencingHistory, status.node.startedEpochMs);
    const record = await reporting.availability(status.epochMs - LONGEST_WINDOW_MS).catch(() => undefined);
    return await jobs.run({ name: "metrics", params: [status, statistics, record, assessed] }, cib, scope.signal);
  };

  let at = config.metrics;
  let server = at && openMetricsServer(scope, { at, compute, log });
  scope.onClose(() => server?.close());
  scope.listen({
    result: (result) => statistics.addResult(result),
    monitored: (resource, _, tookMs) => statistics.add(resource, "monitor", tookMs),
    changed() {
      if (config.metrics?.address === at?.address && config.metrics?.port === at?.port) return;
      server?.close();
      at = config.metrics;
      server = at && openMetricsServer(scope, { at, compute, log });
    },
  });
}

/** Serves the metrics over HTTP. If the port cannot be opened, that is only logged. */
export function openMetricsServer(scope: ObserverScope, { at, compute, log }: MetricsServerOptions): { close(): void } {
  let cached: Promise<string | undefined> | undefined;
  const expire = (): void => {
    cached = undefined;
  };

  const awaitingResponse = new WeakSet<Socket>();
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [path] = (request.url ?? "").split("?");
    if (request.method !== "GET" || path !== PATH) {
      respond(response, 404, `The metrics are at ${PATH}.\n`);
      return;
    }

    awaitingResponse.add(request.socket);
    cached ??= compute().finally(() => scope.timers.after(CACHE_MS, expire));
    const text = await cached;
    respond(response, text === undefined ? 403 : 200, text ?? WITHHELD);
  };

  const sockets = new Set<Socket>();
  const admit = (socket: Socket): void => {
    // Evict the oldest connection, so that idle ones cannot lock Prometheus out. One that awaits its response goes
    // last.
    if (sockets.size >= MAX_CLIENTS) {
      const [first = socket] = sockets;
      const oldest = [...sockets].find((other) => !awaitingResponse.has(other)) ?? first;
      sockets.delete(oldest);
      oldest.destroy();
    }

    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    socket.setTimeout(IDLE_MS, () => socket.destroy());
  };

  const server = createServer({ requestTimeout: TIMEOUT_MS, headersTimeout: TIMEOUT_MS });
  server.on("request", (request, response) => scope.run(() => serve(request, response)));
  server.on("connection", (socket) => scope.run(() => admit(socket)));
  server.on("error", (error) => {
    const text = `The metrics cannot be read at ${at.address} port ${at.port} (${errorText(error)}). The node keeps running. Correct "metrics" in its configuration, and reload it.`;
    log.write("warn", text, { code: "metrics" });
  });
  server.listen({ host: at.address, port: at.port });

  return {
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

function respond(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; version=0.0.4; charset=utf-8", connection: "close" });
  response.end(text);
}
