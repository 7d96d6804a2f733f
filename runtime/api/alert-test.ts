// Handler of `alert-test`: delivers one test alert, bypassing the queues, and reports each recipient's result.

import { randomUUID } from "node:crypto";
import type { Alert } from "../../sdk/mod.ts";
import { childrenNamed } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { findAlert } from "../model/edits/alert.ts";
import type { NodeHost } from "../node/node-host.ts";
import { epochMs } from "../os/clock.ts";
import { SystoleError } from "../os/errors.ts";
import { localZone } from "../os/time-zone.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import type { ApiResult } from "../protocol/control/schema.ts";
import { alertsSection, readSinks, type Sink } from "../services/alerts/sinks.ts";
import { formatTimestamp } from "../services/alerts/timestamp.ts";

type AlertTestResult = ApiResult<"alert-test">["sent"][number];

interface AlertTestDeps {
  readonly host: Pick<NodeHost, "cib">;
  readonly plugins: Pick<PluginHost, "call">;
  readonly config: { readonly cluster: string; readonly self: { readonly id: number; readonly name: string } };
}

/** Sends to all recipients concurrently. */
export async function testAlert({ host, plugins, config }: AlertTestDeps, id: string): Promise<AlertTestResult[]> {
  const { cib } = host;
  const alert = findAlert(cib, id);
  if ("refused" in alert) throw new SystoleError("not-found", alert.refused);

  const sinkIds = new Set([id, ...childrenNamed(alert, "recipient").map(({ attributes }) => attributes["id"])]);
  const now = { nowEpochSeconds: Math.floor(epochMs() / 1000), zoneMinutes: localZone };
  const sinks = readSinks(alertsSection(cib), { ...now, resolve: (element) => element });

  return await Promise.all(
    sinks
      .filter((sink) => sinkIds.has(sink.id))
      .map(async (sink, at): Promise<AlertTestResult> => {
        const { path, parameters, timeoutMs } = sink;
        const to = { id: sink.id, path, parameters, ...given({ recipient: sink.recipient }) };
        const payload = testPayload(sink, config.cluster, config.self);
        // Negative ids cannot collide with those of queued deliveries.
        const outcome = await plugins.call("alert", {
          id: -1 - at,
          sink: to,
          timeoutMs,
          verb: "deliver",
          alert: payload,
        });
        const problem = outcome.outcome === "done" ? undefined : outcome.reason;
        return { id: sink.id, path, ...given({ recipient: sink.recipient, problem }) };
      }),
  );
}

/** Shaped like the alert for a joining node, with a text that marks it as a test. */
function testPayload(sink: Sink, cluster: string, self: AlertTestDeps["config"]["self"]): Alert {
  const now = Math.round(epochMs());
  return {
    kind: "node",
    deliveryId: `test-${randomUUID()}`,
    sequence: 1,
    epochMs: now,
    timestamp: formatTimestamp(sink.timestampFormat, now, localZone),
    cluster,
    sender: self.name,
    node: self.name,
    nodeId: self.id,
    ...given({ recipient: sink.recipient }),
    state: "member",
    primary: true,
    text: `This is a test of alerts from ${self.name}. Nothing has happened.`,
  };
}
