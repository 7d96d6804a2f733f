// Conformance kit for alert sinks. Its main rule: a failed delivery is never reported as a success.

import type {
  Alert,
  AlertSinkSpec,
  AttributeAlert,
  DroppedAlert,
  FencingAlert,
  NodeAlert,
  NoticeSinkSpec,
  ResourceAlert,
} from "../alert.ts";
import type { Heartbeat, Notice, ProblemNotice } from "../notice.ts";
import type { Plugin } from "../plugin.ts";
import { sinkChecks } from "./conformance/alert/scenarios.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { Harness } from "./conformance/harness.ts";
import { loadAsNode } from "./conformance/load.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, type KitSetup, runChecks } from "./conformance/report.ts";
import { SINK_RULES } from "./conformance/rules.ts";
import type { FakeWorld } from "./fakes.ts";
import { filledParameters } from "./parameters.ts";

/** The setup of the conformance kit for an alert sink. */
export interface AlertSinkSetup extends KitSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The recipient's value, if the sink needs one. */
  readonly recipient?: string;
  /** Further alerts to deliver, for a sink that ignores all examples. */
  readonly alerts?: readonly Alert[];
  /** Further notices to send, for a sink that ignores all examples. */
  readonly notices?: readonly Notice[];
  /** Creates a fake world in which the recipient accepts alerts. Called for each rule. */
  readonly world: () => FakeWorld;
}

/** An alert of each kind. */
export interface ExampleAlerts {
  readonly node: NodeAlert;
  readonly fencing: FencingAlert;
  readonly resource: ResourceAlert;
  readonly attribute: AttributeAlert;
  readonly dropped: DroppedAlert;
}

/** The notices about one problem, in their order, and a heartbeat. */
export interface ExampleNotices {
  /** A warning. */
  readonly opened: ProblemNotice;
  /** The same problem, which has become critical. */
  readonly raised: ProblemNotice;
  readonly resolved: ProblemNotice;
  readonly heartbeat: Heartbeat;
}

function factsFor(recipient: string | undefined) {
  return (sequence: number, text: string) => ({
    deliveryId: `00000000-0000-4000-8000-000000000000-${sequence}-ops`,
    sequence,
    epochMs: Date.UTC(2026, 0, 4, 15, 7, 9, sequence),
    timestamp: `15:07:09.00${sequence}000`,
    cluster: "example",
    sender: "node1",
    ...(recipient === undefined ? {} : { recipient }),
    text,
  });
}

/** Returns realistic notices for tests. */
export function exampleNotices(recipient?: string): ExampleNotices {
  const facts = factsFor(recipient);
  const sinceEpochMs = Date.UTC(2026, 0, 4, 15, 7, 0);
  const siteId = "00000000-0000-4000-8000-000000000001";
  const problem = { kind: "problem", key: "resource/web", resource: "web", sinceEpochMs, siteId } as const;
  const down = { ...problem, severity: "critical", code: "resource-stopped", title: "web is down" } as const;

  return {
    opened: {
      ...facts(6, "web has failed on node1: it is not running"),
      ...problem,
      state: "open",
      severity: "warning",
      code: "resource-failed",
      title: "web has failed",
      node: "node1",
      command: "systole resource cleanup web",
    },
    raised: { ...facts(7, "web is down: no node can run it"), ...down, state: "open" },
    resolved: { ...facts(8, "Resolved: web is down"), ...down, state: "resolved" },
    heartbeat: { ...facts(9, "The cluster is alive"), kind: "heartbeat", siteId, intervalMs: 60_000 },
  };
}

/** Returns realistic alerts for tests. */
export function exampleAlerts(recipient?: string): ExampleAlerts {
  const facts = factsFor(recipient);
  return {
    node: {
      ...facts(1, "node2 is a member of the cluster"),
      kind: "node",
      node: "node2",
      nodeId: 2,
      state: "member",
      primary: true,
    },
    fencing: {
      ...facts(2, "node2 is off: power says so after 812 ms (reboot: it is lost)"),
      kind: "fencing",
      node: "node2",
      action: "reboot",
      ok: true,
      device: "power",
      by: "node1",
      durationMs: 812,
      reason: "it is lost",
    },
    resource: {
      ...facts(3, "monitor of web on node1 failed: it is not running"),
      kind: "resource",
      node: "node1",
      resource: "web",
      operation: "monitor",
      intervalMs: 10_000,
      rc: 7,
      targetRc: 0,
      status: "done",
      ok: false,
      execTimeMs: 12,
      reason: "",
    },
    attribute: {
      ...facts(4, "ping of node1 is 100"),
      kind: "attribute",
      node: "node1",
      nodeId: 1,
      name: "ping",
      value: "100",
    },
    dropped: {
      ...facts(5, "3 alerts before this one were given up: no answer"),
      kind: "dropped",
      count: 3,
      reason: "no answer",
    },
  };
}

/**
 * The examples with the opposite outcome, such as a lost node for one that has joined. A sink may ignore all but these.
 */
function oppositesOf({ node, fencing, resource }: ExampleAlerts): Alert[] {
  const alerts: Alert[] = [
    { ...node, state: "lost", text: "node2 is lost" },
    { ...fencing, ok: false, text: "Fencing of node2 has failed: no answer" },
    { ...resource, ok: true, rc: 0, text: "monitor of web on node1 succeeded" },
  ];
  return alerts.map((alert) => ({ ...alert, deliveryId: `${alert.deliveryId}-2` }));
}

/** Runs the conformance scenarios of an alert sink and returns the report. */
export async function conformAlertSink(
  sink: Plugin<"alert", AlertSinkSpec | NoticeSinkSpec>,
  setup: AlertSinkSetup,
): Promise<ConformanceReport> {
  const loaded = await loadAsNode(sink, sink.spec.deliver ?? sink.spec.notify);
  const { spec } = loaded.plugin;
  const { deliver, notify } = spec;
  const functions = notify === undefined ? { deliver } : { ...(deliver && { deliver }), notify };
  const params = filledParameters(spec.parameters, setup.parameters ?? {});
  const alerts = exampleAlerts(setup.recipient);
  const notices = exampleNotices(setup.recipient);
  const reminders: Notice[] = spec.reminders ? [{ ...notices.raised, isReminder: true }] : [];
  const enter = () => new Harness(spec, setup.world(), params, undefined, { recipient: setup.recipient });

  return await runChecks(
    `alert sink ${spec.name}`,
    SINK_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "alert", functions)],
      ...loaded.checks,
      ...sinkChecks(
        { spec, enter },
        [...Object.values<Alert>({ ...alerts }), ...oppositesOf(alerts), ...(setup.alerts ?? [])],
        [...Object.values<Notice>({ ...notices }), ...reminders, ...(setup.notices ?? [])],
      ),
    ],
    setup,
  );
}

/** Registers one test per conformance rule of an alert sink. */
export function testAlertSink(sink: Plugin<"alert", AlertSinkSpec | NoticeSinkSpec>, setup: AlertSinkSetup): void {
  registerReport(`alert sink ${sink.spec.name}`, SINK_RULES, (overrides) =>
    conformAlertSink(sink, { ...setup, ...overrides }),
  );
}
