// Handler of `alert-test`: delivers a test, bypassing the queues, and reports each recipient's result.

import { randomUUID } from "node:crypto";
import type { Alert, AlertFacts, ProblemNotice } from "../../sdk/mod.ts";
import { childrenNamed } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { findAlert } from "../model/edits/alert.ts";
import type { NodeHost } from "../node/node-host.ts";
import { epochMs } from "../os/clock.ts";
import { SystoleError } from "../os/errors.ts";
import { localZone, momentNow } from "../os/time-zone.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";
import type { ApiResult } from "../protocol/control/schema.ts";
import { alertsSection, readSinks, SINK_PREFIX, type Sink } from "../services/alerts/sinks.ts";
import { formatTimestamp } from "../services/alerts/timestamp.ts";
import type { AlertOutcome } from "../services/calls.ts";

type AlertTestResult = ApiResult<"alert-test">["sent"][number];

interface Origin {
  readonly cluster: string;
  readonly self: { readonly id: number; readonly name: string };
}

interface AlertTestDeps {
  readonly host: Pick<NodeHost, "cib">;
  readonly plugins: Pick<PluginHost, "call">;
  readonly config: Origin;
}

/** Alertmanager holds a younger alert back for its `group_wait`, and would then find it resolved and tell nobody. */
const TEST_PROBLEM_AGE_MS = 600_000;

/** Negative ids cannot collide with those of queued deliveries. Those of alert-check.ts begin below this range. */
const CALL_IDS = 1_000_000;
let callCount = 0;

function nextCallId(): number {
  callCount += 1;
  return -1 - (callCount % CALL_IDS);
}

/** Sends to all recipients concurrently. */
export async function testAlert({ host, plugins, config }: AlertTestDeps, id: string): Promise<AlertTestResult[]> {
  const { cib } = host;
  const alert = findAlert(cib, id);
  if ("refused" in alert) throw new SystoleError("not-found", alert.refused);

  const sinkIds = new Set([id, ...childrenNamed(alert, "recipient").map(({ attributes }) => attributes["id"])]);
  const now = { nowEpochSeconds: Math.floor(epochMs() / 1000), zoneMinutes: localZone };
  const sinks = readSinks(alertsSection(cib), { ...now, resolve: (element) => element });

  // The same name as in real alerts.
  const origin = { self: config.self, cluster: propertiesOf(cib, momentNow()).clusterName ?? config.cluster };

  return await Promise.all(
    sinks
      .filter((sink) => sinkIds.has(sink.id))
      .map(async (sink): Promise<AlertTestResult> => {
        const outcome = await testSink(plugins, sink, origin);
        const result =
          outcome.outcome === "done" ? given({ unconfirmed: outcome.isUnconfirmed }) : { problem: outcome.reason };
        return { id: sink.id, path: sink.path, ...given({ recipient: sink.recipient }), ...result };
      }),
  );
}

/** Sends an event, or a problem and its resolution: whichever the recipient is told of. */
async function testSink(plugins: AlertTestDeps["plugins"], sink: Sink, origin: Origin): Promise<AlertOutcome> {
  const { id, path, parameters, recipient, timeoutMs } = sink;
  const header = () => ({ id: nextCallId(), sink: { id, path, parameters, ...given({ recipient }) }, timeoutMs });

  const checked = path.startsWith(SINK_PREFIX)
    ? await plugins.call("alert", { ...header(), verb: "check" })
    : undefined;
  if (checked !== undefined && checked.outcome !== "done") return checked;
  const getsProblems = sink.problems || checked?.abilities?.events === false;
  if (!getsProblems)
    return await plugins.call("alert", { ...header(), verb: "deliver", alert: testEvent(sink, origin) });

  const notify = (notice: ProblemNotice) => plugins.call("alert", { ...header(), verb: "notify", notice });
  const problem = testProblem(sink, origin);
  const opened = await notify(problem);
  if (opened.outcome === "refused" || opened.outcome === "gone") return opened;

  // A problem whose delivery has failed may still have arrived.
  const resolved = await notify({ ...problem, ...testFacts(sink, origin), sequence: 2, state: "resolved" });
  if (opened.outcome !== "done") return opened;
  if (resolved.outcome === "done") return resolved;
  return { ...resolved, reason: `The test problem stays open until a test succeeds. ${resolved.reason}` };
}

function testFacts(sink: Sink, { cluster, self }: Origin): Omit<AlertFacts, "planned"> {
  const now = Math.round(epochMs());
  return {
    deliveryId: `test-${randomUUID()}`,
    sequence: 1,
    epochMs: now,
    timestamp: formatTimestamp(sink.timestampFormat, now, localZone),
    cluster,
    sender: self.name,
    ...given({ recipient: sink.recipient }),
    text: `This is a test of alerts from ${self.name}. Nothing has happened.`,
  };
}

/** Shaped like the alert for a joining node. */
function testEvent(sink: Sink, origin: Origin): Alert {
  const { name: node, id: nodeId } = origin.self;
  return { kind: "node", ...testFacts(sink, origin), node, nodeId, state: "member", primary: true };
}

function testProblem(sink: Sink, origin: Origin): ProblemNotice {
  const facts = testFacts(sink, origin);
  const node = origin.self.name;
  return {
    kind: "problem",
    ...facts,
    siteId: "test",
    key: `test/${node}`,
    state: "open",
    severity: "warning",
    code: "test",
    title: `Test of alerts from ${node}`,
    sinceEpochMs: facts.epochMs - TEST_PROBLEM_AGE_MS,
    node,
  };
}
