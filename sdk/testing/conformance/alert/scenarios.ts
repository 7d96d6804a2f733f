// Conformance scenarios for alert sinks. A sink may ignore an alert, so faults apply only to those that it sends.

import type { Alert, AlertSinkSpec } from "../../../alert.ts";
import { createFakeWorld } from "../../fakes.ts";
import { type CapabilityCall, channelOf, formatCall, serializeRequest } from "../capability-call.ts";
import { recordEvidence } from "../evidence.ts";
import { Violation } from "../finding.ts";
import type { CallOptions, Harness } from "../harness.ts";
import type { FaultInjector } from "../recorded-context.ts";
import type { Check } from "../report.ts";
import { requestFaults, statusFault } from "../request-faults.ts";

interface Sink {
  readonly spec: AlertSinkSpec;
  /** Creates the sink in a new fake world. */
  readonly enter: () => Harness;
}

/** A scenario for one alert. `usual`: the capability calls of its successful delivery. */
type Scenario = (sink: Sink, alert: Alert, usual: readonly CapabilityCall[]) => Promise<void>;

const UNDELIVERED = "undelivered-is-no-success";

/**
 * Whether the call may send the alert. A sink may use the other capabilities just to decide whether it ignores an
 * alert.
 */
function isOutgoing({ name }: CapabilityCall): boolean {
  return !/^(state\.|sleep|crypto\.|cluster\.|attributes\.get|fs\.(read|stat|list))/.test(name);
}

async function deliver({ spec, enter }: Sink, alert: Alert, options: CallOptions, harness = enter()) {
  const { outcome, call } = await harness.call("deliver", spec.deliver, (ctx) => spec.deliver(alert, ctx), options);
  // A `NotDelivered` result also reports a failure.
  return { requests: call.requests, isSuccess: !("error" in outcome) && outcome.answer === undefined };
}

async function expectDelivery({ spec }: Sink, rule: string, harness: Harness, alert: Alert, when = "") {
  return await harness.expectSuccess(rule, ` for a ${alert.kind} alert${when}`, "deliver", spec.deliver, (ctx) =>
    spec.deliver(alert, ctx),
  );
}

async function expectFailure(sink: Sink, rule: string, alert: Alert, when: string, options: CallOptions) {
  const { requests, isSuccess } = await deliver(sink, alert, options);
  if (!isSuccess) return;
  const seen = `\`deliver\` reported success for a ${alert.kind} alert ${when}`;
  throw new Violation(rule, seen, requests.at(-1)?.trace, sink.spec.deliver);
}

const repeat: Scenario = async (sink, alert) => {
  const harness = sink.enter();
  for (const when of ["", " that was delivered a second time"])
    await expectDelivery(sink, "takes-it-again", harness, alert, when);
  recordEvidence();
};

const abort: Scenario = (sink, alert) =>
  expectFailure(sink, "nothing-after-the-signal", alert, "after its deadline", { aborted: true });

/** Fails every HTTP request with a server error, and refuses all else. */
const serverError: FaultInjector = (_at, request) =>
  channelOf(request) === "http" ? { reply: { code: 500, text: "Internal Server Error" } } : "refuse";

const failEverything: Scenario = async (sink, alert) => {
  const nowhere = { world: createFakeWorld({ dead: true }) };
  await expectFailure(sink, UNDELIVERED, alert, "although the recipient was unreachable", nowhere);
  await expectFailure(sink, UNDELIVERED, alert, "that was refused", { fault: () => "refuse" });
  await expectFailure(sink, UNDELIVERED, alert, "that got status 500", { fault: serverError });
};

/** Lets a login succeed, and fails the request that carries the alert, with its retries. */
const failMessage: Scenario = async (sink, alert, usual) => {
  const outgoing = usual.filter(isOutgoing);
  const request = outgoing.find((call) => serializeRequest(call).includes(alert.text)) ?? outgoing[0];
  if (request === undefined) return;

  const rejections = channelOf(request) === "http" ? [400, 404].map(statusFault) : [];
  for (const [did, injected] of [...requestFaults(request), ...rejections]) {
    const fault: FaultInjector = (at, next) => {
      if (at < usual.indexOf(request) || !isOutgoing(next)) return undefined;
      return next.name === request.name ? injected : "refuse";
    };
    await expectFailure(sink, UNDELIVERED, alert, `when \`${formatCall(request)}\` ${did}`, { fault, isTrial: true });
  }
};

const retry: Scenario = async (sink, alert) => {
  const harness = sink.enter();
  const fault: FaultInjector = (_at, request) => (isOutgoing(request) ? "refuse" : undefined);
  await deliver(sink, alert, { fault, isTrial: true }, harness);

  const { requests, isSuccess } = await deliver(sink, alert, {}, harness);
  if (!isSuccess || requests.some(isOutgoing)) return;
  const seen = `\`deliver\` sent nothing, and reported success, for the retry of a ${alert.kind} alert that had failed`;
  throw new Violation(UNDELIVERED, seen, sink.spec.deliver);
};

export function sinkChecks(sink: Sink, alerts: readonly Alert[]): Check[] {
  const acceptAll = async () => {
    for (const alert of alerts) await expectDelivery(sink, "takes-every-kind", sink.enter(), alert);
  };
  const forSent =
    (...scenarios: readonly Scenario[]) =>
    async () => {
      for (const alert of alerts) {
        const { requests } = await deliver(sink, alert, { isTrial: true });
        for (const scenario of requests.some(isOutgoing) ? scenarios : []) await scenario(sink, alert, requests);
      }
    };

  return [
    ["takes-every-kind", acceptAll],
    ["takes-it-again", forSent(repeat)],
    [UNDELIVERED, forSent(failEverything, failMessage, retry)],
    ["nothing-after-the-signal", forSent(abort)],
  ];
}
