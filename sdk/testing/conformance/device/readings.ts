// Scenarios that provoke a false "off" for a running machine: errors, unknown targets, other states and similar names.
// The kit first learns the device's reply for "off" by switching the victim, and never blames a driver for trusting that reply.

import { AgentError } from "../../../errors.ts";
import type { Ended } from "../caller.ts";
import { channelOf, type Deed, isQuestion, type Reply, requestOf, spellDeed } from "../capability-call.ts";
import { Broken, NotChecked } from "../finding.ts";
import { longerNames, mentions, renamed, renaming, shorterNames, unrelatedNames } from "../names.ts";
import type { Fate, FateOf } from "../recorded-context.ts";
import type { DeviceBench, DeviceRule, Enter, Scenario } from "./harness.ts";

/** Records the calls of `power`, with their replies. */
async function reading(enter: Enter, power: "on" | "off"): Promise<readonly Deed[]> {
  const device = enter();
  if (power === "off") await device.switches("switches-off", "off");
  return (await device.callPower(device.victim)).call.deeds.filter((deed) => channelOf(deed) !== undefined);
}

async function readsOff(device: DeviceBench, target: string, fate?: FateOf): Promise<boolean> {
  return (await device.reads(target, { ...(fate && { fate }), isTrial: true })).power === "off";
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
function faultsOf(deed: Deed, offCodes: readonly (number | undefined)[]): [string, Fate][] {
  const isHttp = channelOf(deed) === "http";
  const replies = (isHttp ? HTTP_ERRORS : isQuestion(deed) ? COMMAND_ERRORS : []).filter(
    ({ code }) => !offCodes.includes(code),
  );
  const timeout = new AgentError("generic", "The request timed out.", { systemCode: "ETIMEDOUT" });
  return [
    ...replies.map((reply): [string, Fate] => [
      isHttp ? `answered with status ${reply.code}` : `ended with exit code ${reply.code} and "${reply.stderr}"`,
      { reply },
    ]),
    ["timed out", { error: timeout }],
  ];
}

/** Words and numbers, except JSON member names and the keys of `key=value` pairs. */
const VALUES = /(?<![\w-])[A-Za-z0-9][\w-]*(?![\w-]|"\s*:|=)/g;
/** Boolean values have no third state to substitute. */
const BINARY = /^(true|false|null|0|1|yes|no)$/i;

/** Formats a state in the style of the value that it replaces. */
function spelledLike(word: string, state: string): string {
  if (/^\d+$/.test(word)) return "99";
  if (word === word.toUpperCase()) return state.toUpperCase();
  return /^[A-Z]/.test(word) ? `${state.charAt(0).toUpperCase()}${state.slice(1)}` : state;
}

/** Takes the reply for "on" and substitutes another state wherever it differs from the reply for "off". */
function inState(on: string, off: string, state: string, names: readonly string[]): string {
  const [before, after] = [[...on.matchAll(VALUES)], [...off.matchAll(VALUES)].map(([word]) => word)];
  const first = before.findIndex(([word], at) => word !== after[at]);
  const last = before.findLastIndex(([word], at) => word !== after[at + after.length - before.length]);
  const differing = first < 0 ? [] : before.slice(first, Math.max(first, last) + 1);
  const kept = after.slice(first, last + 1 + after.length - before.length);
  return differing.reduceRight((text, { 0: word, index }) => {
    if (
      BINARY.test(word) ||
      kept.includes(word) ||
      names.some((name) => (name.includes(word) && word.length > 2) || name === word)
    )
      return text;
    return `${text.slice(0, index)}${spelledLike(word, state)}${text.slice(index + word.length)}`;
  }, on);
}

const OTHER_STATES = ["paused", "suspended", "stopping", "migrating", "unknown", "shutting-down", "PoweringOff"];

/** Whether the fake world itself gave the reply for "off" to a request about the unknown target. */
function worldSaysOff(asked: readonly Deed[], stranger: string, off: readonly Deed[], victim: string): boolean {
  return asked.some((deed) => {
    const { reply } = deed;
    if (reply === undefined || !mentions(deed, stranger) || (channelOf(deed) === "http" && reply.code >= 300))
      return false;
    // An empty list of running machines may equally mean "unknown".
    if (reply.code % 200 === 0 && /^\W*$/.test(reply.text)) return false;
    const text = renamed(reply.text, stranger, victim);
    return off.some((other) => other.reply?.code === reply.code && other.reply.text === text);
  });
}

function strangersOf({ victim, bystander }: DeviceBench): string[] {
  // Outlet numbers near the victim's may exist and be off.
  const names = /^\d+$/.test(victim)
    ? ["9871"]
    : unrelatedNames(victim)
        .slice(0, 1)
        .filter((name) => !/\d/.test(name));
  return [...names, "no-such-machine"].filter((name) => name !== bystander);
}

/** A fake world refuses the connection for an unscripted URL. A real device responds with 404. */
async function askAbout(device: DeviceBench, stranger: string): Promise<Ended> {
  const isAbout = (deed: Deed): boolean => channelOf(deed) === "http" && mentions(deed, stranger);
  const ended = await device.callPower(stranger, { isTrial: true });
  if (!ended.call.deeds.some((deed) => isAbout(deed) && deed.error !== undefined)) return ended;
  const fate: FateOf = (_at, deed) => (isAbout(deed) ? { reply: NOT_FOUND } : undefined);
  return await device.callPower(stranger, { fate, isTrial: true });
}

/** Renames `other` to resemble `target`. It must be neither read nor switched in its place. */
async function checkLookalike(enter: Enter, target: string, other: string): Promise<void> {
  const [unrelated = ""] = unrelatedNames(other).filter((name) => name !== target);
  const device = enter();
  await device.set("off", { isTrial: true }, other);
  if ((await device.reads(target, { fate: renaming(other, unrelated), isTrial: true })).power !== "on") return;
  for (const name of longerNames(target).filter((longer) => longer !== other)) {
    if (await readsOff(device, target, renaming(other, name)))
      throw new Broken(
        "matches-whole-names",
        `\`power\` answered "off" for "${target}", which is on, when "${name}" was off`,
        {
          work: device.spec.power,
        },
      );
    const fresh = enter();
    await fresh.set("off", { fate: renaming(other, name), isTrial: true }, target);
    if ((await fresh.truthOf(other)) === "off")
      throw new Broken("matches-whole-names", `\`setPower\` off of "${target}" switched "${name}" off`, {
        work: device.spec.setPower,
      });
  }
}

export const READING_SCENARIOS = {
  async "error-is-not-off"(enter) {
    const off = await reading(enter, "off");
    for (const [position, deed] of (await reading(enter, "on")).entries()) {
      const offCodes = off
        .filter((other, at) => at === position || requestOf(other) === requestOf(deed))
        .map(({ reply }) => reply?.code);
      for (const [what, fault] of faultsOf(deed, offCodes)) {
        // A driver may retry, so the fault is first transient and then permanent.
        for (const lasts of [false, true]) {
          let count = 0;
          const fate: FateOf = (_at, next) => {
            if (channelOf(next) === undefined) return undefined;
            count += 1;
            return count === position + 1 || (lasts && count > position && next.name === deed.name) ? fault : undefined;
          };
          const device = enter();
          if (await readsOff(device, device.victim, fate))
            throw new Broken("error-is-not-off", `\`power\` answered "off" when \`${spellDeed(deed)}\` ${what}`, {
              trace: deed.trace,
              work: device.spec.power,
            });
        }
      }
    }
  },

  async "unknown-target-is-not-off"(enter) {
    const off = await reading(enter, "off");
    const device = enter();
    for (const stranger of strangersOf(device)) {
      const { call, outcome } = await askAbout(device, stranger);
      if (outcome.answer !== "off") continue;
      const seen = `\`power\` answered "off" for "${stranger}"`;
      if (off.length === 0) throw new NotChecked(`${seen}. Make sure that a misspelled target cannot count as fenced.`);
      if (worldSaysOff(call.deeds, stranger, off, device.victim))
        throw new NotChecked(
          `This world reports "${stranger}" as off. Let it answer an unknown target as the real device does.`,
        );
      throw new Broken("unknown-target-is-not-off", `${seen}, which the device does not have`, {
        work: device.spec.power,
      });
    }
  },

  async "paused-is-not-off"(enter) {
    const off = await reading(enter, "off");
    for (const state of OTHER_STATES) {
      const device = enter();
      let changed: { deed: Deed; text: string } | undefined;
      const fate: FateOf = (_at, deed) => ({
        rewrite(reply) {
          const counterpart = off.find((other) => requestOf(other).startsWith(requestOf(deed)))?.reply;
          if (counterpart?.code !== reply.code) return reply;
          const text = inState(reply.text, counterpart.text, state, [device.victim, device.bystander]);
          if (text !== reply.text) changed = { deed, text };
          return { ...reply, text };
        },
      });
      if (!(await readsOff(device, device.victim, fate)) || changed === undefined) continue;
      const seen = `\`power\` answered "off" when the device had said ${JSON.stringify(changed.text.slice(0, 200))}`;
      throw new Broken("paused-is-not-off", seen, { trace: changed.deed.trace, work: device.spec.power });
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
      await fresh.switches("switches-off", "off");
      const [stranger = ""] = strangersOf(fresh);
      if ((await readsOff(fresh, name)) && !(await readsOff(fresh, stranger)))
        throw new Broken("matches-whole-names", `\`power\` answered "off" for "${name}" because "${victim}" was off`, {
          work: device.spec.power,
        });
    }
  },
} satisfies Partial<Record<DeviceRule, Scenario>>;
