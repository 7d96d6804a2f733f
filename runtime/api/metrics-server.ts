// HTTP server for Prometheus metrics: one read-only path and few concurrent clients. Its failure does not stop the
// node.

import { createServer, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { METRICS_USER } from "../model/acl/rules.ts";
import type { Recorder } from "../node/availability/recorder.ts";
import type { NodeConfig } from "../node/config/config.ts";
import type { Statistics } from "../node/statistics.ts";
import { nowMs } from "../os/clock.ts";
import { errorText } from "../os/errors.ts";
import type { Log } from "../os/log.ts";
import type { StatusReport } from "../protocol/control/schema.ts";
import { allowsMetrics } from "./acl/gate.ts";
import { formatMetrics } from "./metrics.ts";

const PATH = "/metrics";
const MAX_CLIENTS = 64;
/** A connection without traffic is closed after this time. */
const IDLE_MS = 30_000;
/** For a client to send its request, which is one packet: a stalled one must not hold a connection. */
const TIMEOUT_MS = 5_000;
/** The metrics are computed at most this often, however many clients scrape. */
const CACHE_MS = 1_000;
const WITHHELD = `ACLs are enforced, and ${METRICS_USER} may not read the whole CIB. See docs/acls.md.\n`;

export interface MetricsServerOptions {
  readonly at: NonNullable<NodeConfig["metrics"]>;
  readonly report: () => StatusReport | Promise<StatusReport>;
  readonly statistics: Statistics;
  readonly recorder?: Pick<Recorder, "record">;
  readonly log: Pick<Log, "write">;
}

/** Serves the metrics if they are configured. Call `changed` when the node's address may have changed. */
export function serveMetrics(
  config: Pick<NodeConfig, "metrics">,
  options: Omit<MetricsServerOptions, "at">,
): { changed(): void; close(): void } {
  let at = config.metrics;
  let server = at && openMetricsServer({ ...options, at });
  return {
    changed() {
      if (config.metrics?.address === at?.address) return;
      server?.close();
      at = config.metrics;
      server = at && openMetricsServer({ ...options, at });
    },
    close: () => server?.close(),
  };
}

/** Failures are logged, not thrown. */
export function openMetricsServer({ at, report, statistics, recorder, log }: MetricsServerOptions): { close(): void } {
  let last: { readonly madeMs: number; readonly text: Promise<string | undefined> } | undefined;
  /** Undefined if ACLs withhold them. */
  const read = (): Promise<string | undefined> => {
    if (last === undefined || nowMs() - last.madeMs > CACHE_MS)
      last = {
        madeMs: nowMs(),
        text: Promise.resolve(report()).then((status) =>
          allowsMetrics(status.cib) ? formatMetrics(status, statistics, recorder?.record) : undefined,
        ),
      };
    return last.text;
  };

  const awaitingResponse = new WeakSet<Socket>();
  const server = createServer({ requestTimeout: TIMEOUT_MS, headersTimeout: TIMEOUT_MS }, (request, response) => {
    const [path] = (request.url ?? "").split("?");
    if (request.method !== "GET" || path !== PATH) {
      respond(response, 404, `The metrics are at ${PATH}.\n`);
      return;
    }

    awaitingResponse.add(request.socket);
    read().then(
      (text) => (text === undefined ? respond(response, 403, WITHHELD) : respond(response, 200, text)),
      (error: unknown) => {
        log.write("error", `The metrics cannot be computed (${errorText(error)}). Please report this.`, {
          code: "metrics",
        });
        respond(response, 500, "The log of the node says why there are no metrics.\n");
      },
    );
  });

  const sockets = new Set<Socket>();
  server.on("connection", (socket) => {
    // Evict the oldest connection, so that idle ones cannot lock Prometheus out. One that awaits its response goes
    // last.
    if (sockets.size >= MAX_CLIENTS) {
      const [first = socket] = sockets;
      const oldest = [...sockets].find((one) => !awaitingResponse.has(one)) ?? first;
      sockets.delete(oldest);
      oldest.destroy();
    }

    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    socket.setTimeout(IDLE_MS, () => socket.destroy());
  });

  server.on("error", (error) => {
    const text = `The metrics cannot be read at ${at.address} port ${at.port} (${errorText(error)}). The node keeps running. Correct "metrics" in its configuration, and restart it.`;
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
