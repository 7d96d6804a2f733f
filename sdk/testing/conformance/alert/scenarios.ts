// Conformance scenarios for alert sinks. A sink may ignore an alert, so faults apply only to those that it sends.

import type { Alert, SinkSpec } from "../../../alert.ts";
import type { Notice } from "../../../notice.ts";
import { createFakeWorld } from "../../fakes.ts";
import { type CapabilityCall, channelOf, formatCall, serializeRequest } from "../capability-call.ts";
import { recordEvidence } from "../evidence.ts";
import { type PluginFunction, Violation } from "../finding.ts";
import type { CallOptions, Harness, KitContext } from "../harness.ts";
import type { FaultInjector } from "../recorded-context.ts";
import type { Check } from "../report.ts";
import { requestFaults, statusFault } from "../request-faults.ts";

/** An alert or a notice, with the function that takes it. */
interface Message {
  readonly name: "deliver" | "notify";
  readonly work: PluginFunction;
  readonly invoke: (ctx: KitContext) => unknown;
  /** Such as "a node alert". */
  readonly title: string;
  readonly text: string;
}

interface Sink {
  readonly spec: SinkSpec;
  /** Creates the sink in a new fake world. */
  readonly enter: () => Harness;
}

/** A scenario for one message. `usual`: the capability calls of its successful delivery. */
type Scenario = (sink: Sink, message: Message, usual: readonly CapabilityCall[]) => Promise<void>;

const UNDELIVERED = "undelivered-is-no-success";

/**
 * Whether the call may send the alert. A sink may use the other capabilities just to decide whether it ignores an
 * alert.
 */
function isOutgoing({ name }: CapabilityCall): boolean {
  return !/^(state\.|sleep|crypto\.|cluster\.|attributes\.get|fs\.(read|stat|list))/.test(name);
}

async function deliver({ enter }: Sink, message: Message, options: CallOptions, harness = enter()) {
  const { outcome, call } = await harness.call(message.name, message.work, message.invoke, options);
  // A `NotDelivered` result also reports a failure.
  return { requests: call.requests, isSuccess: !("error" in outcome) && outcome.answer === undefined };
}

async function expectDelivery(rule: string, harness: Harness, message: Message, when = "") {
  return await harness.expectSuccess(rule, ` for ${message.title}${when}`, message.name, message.work, message.invoke);
}

async function expectFailure(sink: Sink, rule: string, message: Message, when: string, options: CallOptions) {
  const { requests, isSuccess } = await deliver(sink, message, options);
  if (!isSuccess) return;
  const seen = `\`${message.name}\` reported success for ${message.title} ${when}`;
  throw new Violation(rule, seen, requests.at(-1)?.trace, message.work);
}

const repeat: Scenario = async (sink, message) => {
  const harness = sink.enter();
  for (const when of ["", " that was delivered a second time"])
    await expectDelivery("takes-it-again", harness, message, when);
  recordEvidence();
};

const abort: Scenario = (sink, message) =>
  expectFailure(sink, "nothing-after-the-signal", message, "after its deadline", { aborted: true });

/** Fails every HTTP request with a server error, and refuses all else. */
const serverError: FaultInjector = (_at, request) =>
  channelOf(request) === "http" ? { reply: { code: 500, text: "Internal Server Error" } } : "refuse";

const failEverything: Scenario = async (sink, message) => {
  const nowhere = { world: createFakeWorld({ dead: true }) };
  await expectFailure(sink, UNDELIVERED, message, "although the recipient was unreachable", nowhere);
  await expectFailure(sink, UNDELIVERED, message, "that was refused", { fault: () => "refuse" });
  await expectFailure(sink, UNDELIVERED, message, "that got status 500", { fault: serverError });
};

/** Lets a login succeed, and fails the request that carries the alert, with its retries. */
const failMessage: Scenario = async (sink, message, usual) => {
  const outgoing = usual.filter(isOutgoing);
  const request = outgoing.find((call) => serializeRequest(call).includes(message.text)) ?? outgoing[0];
  if (request === undefined) return;

  const rejections = channelOf(request) === "http" ? [400, 404].map(statusFault) : [];
  for (const [did, injected] of [...requestFaults(request), ...rejections]) {
    const fault: FaultInjector = (at, next) => {
      if (at < usual.indexOf(request) || !isOutgoing(next)) return undefined;
      return next.name === request.name ? injected : "refuse";
    };
    await expectFailure(sink, UNDELIVERED, message, `when \`${formatCall(request)}\` ${did}`, { fault, isTrial: true });
  }
};

const retry: Scenario = async (sink, message) => {
  const harness = sink.enter();
  const fault: FaultInjector = (_at, request) => (isOutgoing(request) ? "refuse" : undefined);
  await deliver(sink, message, { fault, isTrial: true }, harness);

  const { requests, isSuccess } = await deliver(sink, message, {}, harness);
  if (!isSuccess || requests.some(isOutgoing)) return;
  const seen = `\`${message.name}\` sent nothing, and reported success, for the retry of ${message.title} that had failed`;
  throw new Violation(UNDELIVERED, seen, message.work);
};

/** The messages for the functions that the sink has. */
function messagesFor(spec: SinkSpec, alerts: readonly Alert[], notices: readonly Notice[]): Message[] {
  const { deliver, notify } = spec;
  const ofAlerts = alerts.flatMap((alert): Message[] => {
    const invoke = (ctx: KitContext) => spec.deliver?.(alert, ctx);
    return deliver
      ? [{ name: "deliver", work: deliver, invoke, title: `a ${alert.kind} alert`, text: alert.text }]
      : [];
  });
  const ofNotices = notices.flatMap((notice): Message[] => {
    const invoke = (ctx: KitContext) => spec.notify?.(notice, ctx);
    const title = notice.kind === "problem" ? `a problem that is ${notice.state}` : "a heartbeat";
    return notify ? [{ name: "notify", work: notify, invoke, title, text: notice.text }] : [];
  });
  return [...ofAlerts, ...ofNotices];
}

export function sinkChecks(sink: Sink, alerts: readonly Alert[], notices: readonly Notice[]): Check[] {
  const messages = messagesFor(sink.spec, alerts, notices);
  const acceptAll = async () => {
    for (const message of messages) await expectDelivery("takes-every-kind", sink.enter(), message);
  };
  const forSent =
    (...scenarios: readonly Scenario[]) =>
    async () => {
      for (const message of messages) {
        const { requests } = await deliver(sink, message, { isTrial: true });
        for (const scenario of requests.some(isOutgoing) ? scenarios : []) await scenario(sink, message, requests);
      }
    };

  return [
    ["takes-every-kind", acceptAll],
    ["takes-it-again", forSent(repeat)],
    [UNDELIVERED, forSent(failEverything, failMessage, retry)],
    ["nothing-after-the-signal", forSent(abort)],
  ];
}
