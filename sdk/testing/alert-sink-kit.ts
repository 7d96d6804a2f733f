// Conformance kit for alert sinks. Its main rule: a failed delivery is never reported as a success.

import type {
  Alert,
  AlertSinkSpec,
  AttributeAlert,
  DroppedAlert,
  FencingAlert,
  NodeAlert,
  ResourceAlert,
} from "../alert.ts";
import type { Plugin } from "../plugin.ts";
import { channelOf } from "./conformance/capability-call.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { Violation } from "./conformance/finding.ts";
import { type CallOptions, Harness } from "./conformance/harness.ts";
import { loadAsNode } from "./conformance/load.ts";
import type { FaultInjector } from "./conformance/recorded-context.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, type KitSetup, runChecks } from "./conformance/report.ts";
import { SINK_RULES } from "./conformance/rules.ts";
import { createFakeWorld, type FakeWorld } from "./fakes.ts";
import { filledParameters } from "./parameters.ts";

/** The setup of the conformance kit for an alert sink. */
export interface AlertSinkSetup extends KitSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The recipient's value, if the sink needs one. */
  readonly recipient?: string;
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

/** Returns realistic alerts for tests. */
export function exampleAlerts(recipient?: string): ExampleAlerts {
  const facts = (sequence: number, text: string) => ({
    deliveryId: `00000000-0000-4000-8000-000000000000-${sequence}-ops`,
    sequence,
    epochMs: Date.UTC(2026, 0, 4, 15, 7, 9, sequence),
    timestamp: `15:07:09.00${sequence}000`,
    cluster: "example",
    sender: "node1",
    ...(recipient === undefined ? {} : { recipient }),
    text,
  });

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

/** Fails every HTTP request with a server error, and refuses all else. */
const serverError: FaultInjector = (_at, request) =>
  channelOf(request) === "http" ? { reply: { code: 500, text: "Internal Server Error" } } : "refuse";

/** Runs the conformance scenarios of an alert sink and returns the report. */
export async function conformAlertSink(
  sink: Plugin<"alert", AlertSinkSpec>,
  setup: AlertSinkSetup,
): Promise<ConformanceReport> {
  const loaded = await loadAsNode(sink, sink.spec.deliver);
  const { spec } = loaded.plugin;
  const { deliver } = spec;
  const params = filledParameters(spec.parameters, setup.parameters ?? {});
  const alerts = exampleAlerts(setup.recipient);
  const everyKind = Object.values<Alert>({ ...alerts });

  const enter = () => new Harness(spec, setup.world(), params, undefined, { recipient: setup.recipient });
  const expectDelivery = async (rule: string, harness: Harness, alert: Alert, when = ""): Promise<void> => {
    await harness.expectSuccess(rule, ` for a ${alert.kind} alert${when}`, "deliver", deliver, (ctx) =>
      spec.deliver(alert, ctx),
    );
  };
  const expectFailure = async (rule: string, when: string, alert: Alert, options: CallOptions): Promise<void> => {
    const { outcome, call } = await enter().call("deliver", deliver, (ctx) => spec.deliver(alert, ctx), options);
    // A `NotDelivered` result also reports the failure.
    if ("error" in outcome || outcome.answer !== undefined) return;
    const trace = call.requests.at(-1)?.trace;
    const seen = `\`deliver\` reported success for a ${alert.kind} alert ${when}`;
    throw new Violation(rule, seen, trace, deliver);
  };

  return await runChecks(
    `alert sink ${spec.name}`,
    SINK_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "alert", { deliver })],
      ...loaded.checks,
      [
        "takes-every-kind",
        async () => {
          for (const alert of everyKind) await expectDelivery("takes-every-kind", enter(), alert);
        },
      ],
      [
        "takes-it-again",
        async () => {
          const harness = enter();
          for (const when of ["", " that was delivered a second time"])
            await expectDelivery("takes-it-again", harness, alerts.node, when);
        },
      ],
      [
        "undelivered-is-no-success",
        async () => {
          for (const alert of everyKind) {
            const nowhere = { world: createFakeWorld({ dead: true }) };
            await expectFailure("undelivered-is-no-success", "although the recipient was unreachable", alert, nowhere);
            await expectFailure("undelivered-is-no-success", "that was refused", alert, { fault: () => "refuse" });
            await expectFailure("undelivered-is-no-success", "that got status 500", alert, { fault: serverError });
          }
        },
      ],
      [
        "nothing-after-the-signal",
        async () =>
          await expectFailure("nothing-after-the-signal", "after its deadline", alerts.node, { aborted: true }),
      ],
    ],
    setup,
  );
}

/** Registers one test per conformance rule of an alert sink. */
export function testAlertSink(sink: Plugin<"alert", AlertSinkSpec>, setup: AlertSinkSetup): void {
  registerReport(`alert sink ${sink.spec.name}`, SINK_RULES, (overrides) =>
    conformAlertSink(sink, { ...setup, ...overrides }),
  );
}
