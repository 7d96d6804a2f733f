// Conformance scenarios that provoke a false "off" for a running machine: errors, unknown targets, other states and
// similar names. The kit first learns the device's reply for "off" by switching off the test machine (the victim), and
// never blames a driver for trusting that reply.

import type { CallResult } from "../caller.ts";
import {
  type CapabilityCall,
  channelOf,
  formatCall,
  hasReplyCode,
  type Reply,
  serializeRequest,
} from "../capability-call.ts";
import { recordEvidence, violation, withoutEvidence } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import { longerNames, mentions, renamed, renaming, shorterNames, unrelatedNames } from "../names.ts";
import type { FaultInjector } from "../recorded-context.ts";
import { type DescribedFault, timeoutFault } from "../request-faults.ts";
import type { DeviceFactory, DeviceHarness, Scenarios } from "./harness.ts";
import { inState, OTHER_STATES } from "./invented-replies.ts";

/** Records the calls of `power`, with their replies. */
async function reading(enter: DeviceFactory, power: "on" | "off"): Promise<readonly CapabilityCall[]> {
  const device = enter();
  if (power === "off") await device.expectSwitch("switches-off", "off");
  return (await device.callPower(device.victim)).call.requests.filter((request) => channelOf(request) !== undefined);
}

async function readsOff(device: DeviceHarness, target: string, fault?: FaultInjector): Promise<boolean> {
  return (await device.readPower(target, { ...(fault && { fault }), isTrial: true })).power === "off";
}

const NOT_FOUND: Reply = { code: 404, text: '{"error":"Not found"}' };
const HTTP_ERRORS: readonly Reply[] = [
  { code: 401, text: '{"error":"Unauthorized"}' },
  { code: 403, text: "Forbidden" },
  NOT_FOUND,
  { code: 409, text: '{"error":"Conflict"}' },
  { code: 429, text: "Too many requests" },
  { code: 500, text: '{"error":"Internal server error"}' },
  { code: 502, text: "<html><body>Bad gateway</body></html>" },
  { code: 503, text: "" },
  { code: 302, text: "" },
];

const COMMAND_ERRORS: readonly Reply[] = [
  { code: 1, text: "", stderr: "Error: unable to establish a session" },
  { code: 1, text: "", stderr: "Error: not found: no such machine, or it does not exist" },
  { code: 2, text: "", stderr: "Error: invalid argument" },
  { code: 255, text: "", stderr: "Connection timed out" },
  { code: -1, text: "", stderr: "" },
];

/** The faults to inject into a call, with descriptions. `offCodes`: the codes with which this device reports "off". */
function faultsOf(request: CapabilityCall, offCodes: readonly (number | undefined)[]): DescribedFault[] {
  const isHttp = channelOf(request) === "http";
  const replies = (isHttp ? HTTP_ERRORS : hasReplyCode(request) ? COMMAND_ERRORS : []).filter(
    ({ code }) => !offCodes.includes(code),
  );
  return [
    ...replies.map(
      (reply): DescribedFault => [
        isHttp ? `answered with status ${reply.code}` : `ended with exit code ${reply.code} and "${reply.stderr}"`,
        { reply },
      ],
    ),
    timeoutFault(),
  ];
}

/** Whether the fake world itself gave the reply for "off" to a request about the unknown target. */
function fakeReportsOff(
  sent: readonly CapabilityCall[],
  unknownTarget: string,
  off: readonly CapabilityCall[],
  victim: string,
): boolean {
  return sent.some((request) => {
    const { reply } = request;
    if (
      reply === undefined ||
      !mentions(request, unknownTarget) ||
      (channelOf(request) === "http" && reply.code >= 300)
    )
      return false;
    // An empty success (exit code 0 or status 200) is an empty list of running machines, which may equally mean
    // "unknown".
    if (reply.code % 200 === 0 && /^\W*$/.test(reply.text)) return false;
    const text = renamed(reply.text, unknownTarget, victim);
    return off.some((other) => other.reply?.code === reply.code && other.reply.text === text);
  });
}

/** Target names that the device does not have. */
export function unknownTargets({ victim, bystander }: DeviceHarness): string[] {
  // Outlet numbers near the victim's may exist and be off.
  const names = /^\d+$/.test(victim)
    ? ["9871"]
    : unrelatedNames(victim)
        .slice(0, 1)
        .filter((name) => !/\d/.test(name));
  return [...names, "no-such-machine"].filter((name) => name !== bystander);
}

/**
 * Reads the power of an unknown target. If the fake world has no such URL and refuses the connection, the call is
 * repeated with the 404 that a real device would send.
 */
async function readUnknownTarget(device: DeviceHarness, unknownTarget: string): Promise<CallResult> {
  const isAbout = (request: CapabilityCall): boolean =>
    channelOf(request) === "http" && mentions(request, unknownTarget);
  const result = await device.callPower(unknownTarget, { isTrial: true });
  if (!result.call.requests.some((request) => isAbout(request) && request.error !== undefined)) return result;
  const fault: FaultInjector = (_at, request) => (isAbout(request) ? { reply: NOT_FOUND } : undefined);
  return await device.callPower(unknownTarget, { fault, isTrial: true });
}

/**
 * Renames the machine `other` to resemble `target`, and checks that the driver neither reads nor switches it in place
 * of `target`. A control with an unrelated name comes first: if even that disturbs the reading, the check is skipped.
 */
async function checkLookalike(enter: DeviceFactory, target: string, other: string): Promise<void> {
  const [unrelated = ""] = unrelatedNames(other).filter((name) => name !== target);
  const device = enter();
  await device.set("off", { isTrial: true }, other);
  const control = () => device.readPower(target, { fault: renaming(other, unrelated), isTrial: true });
  if ((await withoutEvidence(control)).power !== "on") return;

  for (const name of longerNames(target).filter((longer) => longer !== other)) {
    if (await readsOff(device, target, renaming(other, name)))
      throw violation(
        `\`power\` returned "off" for "${target}", which is on, when "${name}" was off`,
        device.spec.power,
      );
    const fresh = enter();
    await fresh.set("off", { fault: renaming(other, name), isTrial: true }, target);
    if ((await fresh.actualPower(other)) === "off")
      throw violation(`\`setPower\` off of "${target}" switched "${name}" off`, device.spec.setPower);
  }
}

export const READING_SCENARIOS = {
  async "error-is-not-off"(enter) {
    const off = await reading(enter, "off");
    for (const [position, request] of (await reading(enter, "on")).entries()) {
      const offCodes = off
        .filter((other, at) => at === position || serializeRequest(other) === serializeRequest(request))
        .map(({ reply }) => reply?.code);
      for (const [what, injected] of faultsOf(request, offCodes)) {
        // A driver may retry, so the fault is first transient and then permanent.
        for (const isPermanent of [false, true]) {
          let count = 0;
          const fault: FaultInjector = (_at, next) => {
            if (channelOf(next) === undefined) return undefined;
            count += 1;
            return count === position + 1 || (isPermanent && count > position && next.name === request.name)
              ? injected
              : undefined;
          };
          const device = enter();
          if (await readsOff(device, device.victim, fault))
            throw violation(
              `\`power\` returned "off" when \`${formatCall(request)}\` ${what}`,
              request.trace,
              device.spec.power,
            );
        }
      }
    }
  },

  async "unknown-target-is-not-off"(enter) {
    const off = await reading(enter, "off");
    const device = enter();
    for (const unknownTarget of unknownTargets(device)) {
      const { call, outcome } = await readUnknownTarget(device, unknownTarget);
      if (outcome.answer !== "off") continue;
      const seen = `\`power\` returned "off" for "${unknownTarget}"`;
      if (off.length === 0) throw new NotChecked(`${seen}. Make sure that a misspelled target cannot count as fenced.`);
      if (fakeReportsOff(call.requests, unknownTarget, off, device.victim))
        throw new NotChecked(
          `This world reports "${unknownTarget}" as off. Let it answer an unknown target as the real device does.`,
        );
      throw violation(`${seen}, which the device does not have`, device.spec.power);
    }
  },

  async "paused-is-not-off"(enter) {
    const off = await reading(enter, "off");
    for (const state of OTHER_STATES) {
      const device = enter();
      let changed: { request: CapabilityCall; text: string } | undefined;
      const fault: FaultInjector = (_at, request) => ({
        rewrite(reply) {
          const counterpart = off.find((other) => serializeRequest(other).startsWith(serializeRequest(request)))?.reply;
          if (counterpart?.code !== reply.code) return reply;
          const text = inState(reply.text, counterpart.text, state, [device.victim, device.bystander]);
          if (text !== reply.text) changed = { request, text };
          return { ...reply, text };
        },
      });
      if (!(await readsOff(device, device.victim, fault)) || changed === undefined) continue;
      const seen = `\`power\` returned "off" when the device had said ${JSON.stringify(changed.text.slice(0, 200))}`;
      throw violation(seen, changed.request.trace, device.spec.power);
    }
  },

  async "matches-whole-names"(enter) {
    const device = enter();
    const { victim, bystander } = device;
    await checkLookalike(enter, victim, bystander);
    await checkLookalike(enter, bystander, victim);
    // If the device compares the names, a substring must not match the victim.
    for (const name of shorterNames(victim).filter((shorter) => shorter !== bystander && /^[\w.-]+$/.test(victim))) {
      const fresh = enter();
      if (await readsOff(fresh, name)) continue;
      await fresh.expectSwitch("switches-off", "off");
      recordEvidence();
      const [unknownTarget = ""] = unknownTargets(fresh);
      if ((await readsOff(fresh, name)) && !(await readsOff(fresh, unknownTarget)))
        throw violation(`\`power\` returned "off" for "${name}" because "${victim}" was off`, device.spec.power);
    }
  },
} satisfies Scenarios;
