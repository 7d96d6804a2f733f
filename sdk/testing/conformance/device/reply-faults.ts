// Scenarios that disturb each step of a conversation with the device in turn, over any channel.

import { isDeepStrictEqual } from "node:util";
import { channelOf, formatCall, hasReplyCode } from "../capability-call.ts";
import { recordEvidence, violation, withoutEvidence } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import type { FaultInjector } from "../recorded-context.ts";
import { requestFaults, statusFault } from "../request-faults.ts";
import { type Injection, type Message, wasParsed } from "./conversation.ts";
import type { DeviceFactory, DeviceHarness, Scenarios } from "./harness.ts";
import { errorLines, formatReply, type Inventor, otherStates, unreadableReplies } from "./invented-replies.ts";

/** One way to disturb a conversation (conversation.ts). */
interface Trial {
  /** Completes "when the device ...". */
  readonly did: string;
  readonly injection: (device: DeviceHarness) => Injection;
}

type ReplyKind = "errorReplies" | "stateReplies";

const isAnswer = (message: Message): message is Message & { requestAt: number } =>
  message.framing !== "whole" && message.requestAt !== undefined;

/**
 * Trials that send each of the author's replies in place of a message. A driver may retry, so each reply is tried
 * twice: for this request only, and for all requests from this one on.
 */
function givenTrials(device: DeviceHarness, kind: ReplyKind, message: Message): Trial[] {
  if (!isAnswer(message)) return [];
  const trial = (name: string, lastAt: number): Trial => ({
    did: `answered with "${name}"`,
    injection: ({ truth }) => ({
      answer(request, at) {
        const reply = at >= message.requestAt && at <= lastAt ? truth?.[kind]?.[name]?.(request) : undefined;
        return typeof reply === "string" ? Buffer.from(reply) : reply;
      },
    }),
  });
  const names = Object.keys(device.truth?.[kind] ?? {});
  return names.flatMap((name) => [trial(name, message.requestAt), trial(name, Number.POSITIVE_INFINITY)]);
}

/** Makes the device answer no request from this index on. */
function silenceFrom(requestAt: number): Injection {
  return { answer: (_request, at) => (at >= requestAt ? new Uint8Array() : undefined) };
}

/**
 * Records the messages that `power` gets while the machine is on, and their counterparts while it is off. `deciding`:
 * the messages that carry the state, because they differ between the two.
 */
async function learnReadings(device: DeviceHarness) {
  const { messages: on, call } = await device.converse("power");
  await device.expectSwitch("switches-off", "off");
  // A driver may remember a session or an id, which a new world lacks.
  device.harness.state.clear();
  const { messages } = await device.converse("power");

  const off = on.map((message) => {
    const isRelated = ({ subject }: Message): boolean => subject === message.subject;
    const related = messages.filter(isRelated);
    return related[on.filter(isRelated).indexOf(message)] ?? related.at(-1);
  });
  const differing = on.filter(({ bytes }, at) => !isDeepStrictEqual(bytes, off[at]?.bytes ?? bytes));
  return { on, off, deciding: differing.length === 0 ? on : differing, requests: call.requests };
}

/**
 * Replaces each message that `power` gets with invented replies, and expects no "off". The rule counts as checked only
 * if the driver parsed a replacement of a message that carries the state: a failed login would hide the rest.
 */
async function checkReadings(enter: DeviceFactory, invent: Inventor, kind: ReplyKind) {
  const model = enter();
  const readings = await learnReadings(model);

  for (const [position, usual] of readings.on.entries()) {
    const off = readings.off[position];
    const isKnown = (reply: Uint8Array) =>
      [usual, off].some((known) => known && Buffer.compare(known.bytes, reply) === 0);
    const isSame = (bytes: Uint8Array, at: number) =>
      at === position || (at > position && Buffer.compare(bytes, usual.bytes) === 0);
    const invented = invent(usual, off, [model.victim, model.bystander])
      .filter((reply) => !isKnown(reply))
      .map(
        (reply): Trial => ({
          did: `had said ${formatReply(reply)}`,
          injection: () => ({ replace: (bytes, at) => (isSame(bytes, at) ? reply : undefined) }),
        }),
      );

    for (const { did, injection } of [...givenTrials(model, kind, usual), ...invented]) {
      const device = enter();
      const { outcome, messages } = await device.converse("power", injection(device));
      if (outcome.answer === "off")
        throw violation(`\`power\` returned "off" when the device ${did}`, device.spec.power);
      if (readings.deciding.includes(usual) && wasParsed(messages, usual)) recordEvidence();
    }
  }
  return readings;
}

/** Switches the victim off under an injection. `isHidden`: `setPower` reported success, but the machine stayed on. */
async function switchOff(device: DeviceHarness, injection: Injection) {
  const { outcome, messages } = await device.converse("setPower", injection);
  const hasSucceeded = !("error" in outcome);
  if (hasSucceeded) await device.pollPower("off", { isTrial: true });

  const isOff = (await device.actualPower(device.victim)) === "off";
  return { messages, isOff, isHidden: hasSucceeded && !isOff };
}

/** Answers one request of `setPower` with errors. Returns whether the driver has parsed any. */
async function refuseRequest(enter: DeviceFactory, usual: Message & { requestAt: number }): Promise<boolean> {
  const model = enter();
  const given = givenTrials(model, "errorReplies", usual);
  let isParsed = false;
  for (const { did, injection } of given) {
    const device = enter();
    const { messages, isHidden } = await switchOff(device, injection(device));
    if (isHidden) throw device.hiddenRefusal(`the device ${did}`);
    isParsed ||= wasParsed(messages, usual);
  }
  if (given.length > 0) return isParsed;

  // A driver need only know the errors of its own protocol, so one noticed line suffices.
  let hidden: Uint8Array | undefined;
  for (const line of errorLines(usual)) {
    const answer = (_request: Uint8Array, at: number) => (at >= usual.requestAt ? line : undefined);
    const { messages, isHidden } = await switchOff(enter(), { answer });
    if (isHidden) hidden ??= line;
    else if (wasParsed(messages, usual)) return true;
  }
  if (hidden === undefined) return false;
  const hint = "If its errors look different, return them as `errorReplies` beside the world";
  throw model.hiddenRefusal(`the device had said ${formatReply(hidden)}. ${hint}`);
}

/** Fails each HTTP request and each command of `setPower`. */
async function failRequests(enter: DeviceFactory, want: "on" | "off"): Promise<void> {
  const prepare = async (): Promise<DeviceHarness> => {
    const device = enter();
    if (want === "on") await device.expectSwitch("switches-off", "off");
    return device;
  };
  const model = await prepare();
  const { requests } = (await model.set(want)).call;

  for (const [position, request] of requests.entries()) {
    const faults = hasReplyCode(request) ? requestFaults(request) : [];
    // Both directions usually share their error handling.
    for (const [did, injected] of want === "off" ? faults : faults.slice(0, 1)) {
      const device = await prepare();
      const fault: FaultInjector = (at) => (at === position ? injected : undefined);
      if ("error" in (await device.callSetPower(device.victim, want, { fault, isTrial: true })).outcome) continue;
      if (!(await device.reaches(want))) throw device.hiddenRefusal(`\`${formatCall(request)}\` ${did}`);
    }
  }
}

/**
 * Checks one of the author's `unsafeStates`. The fence may fail, but `power` must not return "off" while the state
 * lasts.
 */
async function checkUnsafeState(device: DeviceHarness, name: string): Promise<void> {
  const { truth, victim, spec } = device;
  truth?.unsafeStates?.[name]?.(victim);
  if (truth?.power(victim) === "off")
    throw new NotChecked(`Let \`power\` of the world return "on" in the state "${name}".`);
  recordEvidence();

  for (const when of ["before", "after"]) {
    if (when === "after") await device.callSetPower(victim, "off", { isTrial: true });
    if ((await device.readPower(victim, { isTrial: true })).power !== "off") continue;

    await device.settle();
    if (truth?.power(victim) === "on")
      throw violation(`\`power\` returned "off" in the state "${name}", ${when} \`setPower\` off`, spec.power);
  }
}

/** Fails all requests of a function, in each way. */
async function checkOutages(enter: DeviceFactory, name: "check" | "list"): Promise<void> {
  const { messages, call } = await enter().converse(name);
  const expectFailure = async (seen: string, injection: Injection, fault?: FaultInjector): Promise<void> => {
    const device = enter();
    const { outcome } = await device.converse(name, injection, fault);
    // `list` may fall back on the targets in its parameters.
    if ("error" in outcome || (name === "list" && !isDeepStrictEqual(outcome.answer, []))) return;
    throw violation(`\`${name}\` reported success although ${seen}`, device.spec[name]);
  };

  if (messages.some(isAnswer)) await expectFailure("the device answered no request", silenceFrom(0));
  if (!call.requests.some(hasReplyCode)) return;

  // A driver that ignores the status can still parse this body.
  const [, forbidden] = statusFault(403);
  await expectFailure("every request was refused", {}, (_at, request) => {
    if (channelOf(request) === "http") return forbidden;
    return hasReplyCode(request) ? "refuse" : undefined;
  });
}

export const REPLY_FAULT_SCENARIOS = {
  async "error-is-not-off"(enter) {
    const { deciding, requests } = await checkReadings(enter, errorLines, "errorReplies");
    // The scenario of the same name in readings.ts has already injected the errors of HTTP, programs and files.
    if (deciding.every(({ framing }) => framing === "whole") && requests.some(channelOf)) recordEvidence();
  },

  async "paused-is-not-off"(enter) {
    await checkReadings(enter, otherStates, "stateReplies");
    for (const name of Object.keys(enter().truth?.unsafeStates ?? {})) await checkUnsafeState(enter(), name);
  },

  "never-guesses-off": (enter) => checkReadings(enter, unreadableReplies, "errorReplies"),

  async "unreached-is-not-off"(enter) {
    for (const { requestAt } of (await enter().converse("power")).messages.filter(isAnswer)) {
      const device = enter();
      if ((await device.converse("power", silenceFrom(requestAt))).outcome.answer !== "off") continue;
      const seen = `\`power\` returned "off" when the device did not answer request ${requestAt + 1}`;
      throw violation(seen, device.spec.power);
    }
  },

  async "tells-refusals"(enter) {
    const model = enter();
    await withoutEvidence(async () => {
      await failRequests(enter, "off");
      if (model.setup.switchesOn !== false) await failRequests(enter, "on");
    });

    const { messages, call } = await model.converse("setPower");
    // A node always reads after switching.
    await model.readPower();

    let isParsed = !call.requests.some((request) => channelOf(request) === "connection" || request.name === "udp.bind");
    // The rule counts as checked if the driver parses an error for the request that switches. That is the last request
    // without which the machine stays on.
    for (const usual of messages.filter(isAnswer)) {
      const { isOff, isHidden } = await switchOff(enter(), silenceFrom(usual.requestAt));
      if (isOff) break;
      if (isHidden) throw model.hiddenRefusal(`the device did not answer request ${usual.requestAt + 1}`);
      isParsed = await refuseRequest(enter, usual);
    }
    if (isParsed && call.requests.length > 0) recordEvidence();
  },

  "check-works": (enter) => checkOutages(enter, "check"),

  "lists-what-it-reads": (enter) => withoutEvidence(() => checkOutages(enter, "list")),
} satisfies Scenarios;
