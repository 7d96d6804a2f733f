// The checks of a drill: records how the service answers before any move (the baseline), and measures how long after a
// move it takes to answer in the same way again (the gap).

import { setTimeout as sleep } from "node:timers/promises";
import { errorText, refused } from "../../os/errors.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import { MAX_CHECKS, type ServiceCheck } from "../../protocol/peer/service-check.ts";
import { usage } from "../errors.ts";
import { queryReport, type Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import { addressesOf, derivedEndpoints, type Endpoint, givenEndpoint, urlOf } from "./endpoints.ts";
import type { Service } from "./service.ts";

/** The interval between rounds of checks, and thus the resolution of the gap. */
const ROUND_MS = 100;
/**
 * A round does not wait for the previous round, or TCP's backoff would count as part of the gap. The limit is half of
 * the requests that a client may have pending.
 */
const MAX_PENDING_ROUNDS = 32;
/** The rounds that must pass in a row, because a single answer may come from a server that is about to crash. */
const STEADY_ROUNDS = 3;

export interface Member {
  readonly id: number;
  readonly name: string;
}

export interface Baseline {
  readonly expected: readonly { readonly check: ServiceCheck; readonly answer: string }[];
  /** The members that get these answers. */
  readonly checkers: readonly Member[];
  /** What is not checked, and why. */
  readonly notes: readonly string[];
}

export interface Deviation {
  /** `inconclusive` says nothing about the service. */
  readonly outcome: "failed" | "inconclusive";
  readonly cause: string;
}

function ask(session: Session, { id }: Member, request: RpcParams<"serviceCheck">) {
  return session.call("service-check", { nodeId: id, ...request }, { timeoutMs: QUERY_TIMEOUT_MS });
}

/** Undefined if all answers are as expected. Never rejects. */
export async function deviation(
  session: Session,
  member: Member,
  expected: Baseline["expected"],
): Promise<Deviation | undefined> {
  try {
    const { answers } = await ask(session, member, { checks: expected.map(({ check }) => check) });
    const [cause] = expected.flatMap(({ check, answer }, index) => {
      const text = answers[index]?.text;
      return text === answer ? [] : `${urlOf(check)} from ${member.name}: ${text} (before: ${answer}).`;
    });
    return cause === undefined ? undefined : { outcome: "failed", cause };
  } catch (error) {
    return { outcome: "inconclusive", cause: `${member.name} could not run the check: ${errorText(error)}` };
  }
}

/** Tries the protocols of an endpoint in order. Returns the result of the first that gets an answer, or of the last. */
async function tryEndpoint(session: Session, member: Member, endpoint: Endpoint) {
  const results = [];
  for (const check of endpoint) {
    const { answers } = await ask(session, member, { checks: [check] });
    results.push(...answers.map((answer) => ({ ...answer, check })));
    if (answers[0]?.state !== "silent") break;
  }
  return results.slice(-1);
}

async function findEndpoints(
  session: Session,
  now: Snapshot,
  service: Service,
  given: readonly string[],
  home?: Member,
) {
  const addresses = addressesOf(now, service);
  const listeners = await Promise.all(
    addresses
      .slice(0, MAX_CHECKS)
      .map(async (listenersAt) => (home ? (await ask(session, home, { checks: [], listenersAt })).listeners : [])),
  );

  if (given.length > 0) return given.map((text) => givenEndpoint(text, addresses, listeners[0] ?? []));
  return addresses.flatMap((address, index) => derivedEndpoints(now, service, address, listeners[index] ?? []));
}

/** @throws SystoleError `check-failed` if no other member gets an answer from the service */
export async function takeBaseline(
  session: Session,
  now: Snapshot,
  service: Service,
  given: readonly string[],
): Promise<Baseline> {
  const { nodes, standing } = await queryReport(session);
  const members = nodes.filter(({ id }) => standing?.view.members.some((member) => member.id === id));
  const home = members.find(({ name }) => name === service.home);

  const endpoints = await findEndpoints(session, now, service, given, home);
  if (endpoints.length > MAX_CHECKS) throw usage(`A drill has at most ${MAX_CHECKS} checks. Choose them with --check.`);
  if (endpoints.length === 0) {
    const cause = addressesOf(now, service).length === 0 ? "it has no virtual IP" : "no port was found (see --check)";
    return { expected: [], checkers: [], notes: [`Only its monitors will check the service: ${cause}.`] };
  }

  const problems: string[] = [];
  for (const member of members.filter((candidate) => candidate !== home)) {
    const results = (await Promise.all(endpoints.map((endpoint) => tryEndpoint(session, member, endpoint)))).flat();
    const unserved = results.filter(({ state }) => state !== "serving");
    const texts = unserved.map(({ check, text }) => `${urlOf(check)} from ${member.name}: ${text}.`);
    const expected = results.flatMap(({ state, check, text }) => (state === "serving" ? { check, answer: text } : []));
    problems.push(...texts);
    // Try the next member if a check fails, or if a port that the operator has named is silent. A port that was only
    // discovered may be silent, because a firewall may hide it.
    if (expected.length === 0 || unserved.some(({ state }) => state === "failing" || given.length > 0)) continue;

    const deviations = await Promise.all(members.map((other) => deviation(session, other, expected)));
    const checkers = members.filter((other, index) => other === member || deviations[index] === undefined);
    return { expected, checkers, notes: texts.map((text) => `Not checked: ${text}`) };
  }

  const text = `No other node gets an answer from "${service.id}", so nothing was moved. Repair it, or give another --check.`;
  throw refused("check-failed", text, problems);
}

/**
 * Runs `check` in rounds during `move`, and then until it passes steadily. Resolves with the longest time between two
 * passes, or with the last deviation after `timeoutMs`. Only deviations in the second half of that time count, because
 * every move causes some at first.
 */
export async function measureGap(
  check: () => Promise<Deviation | undefined>,
  move: () => Promise<void>,
  timeoutMs: number,
): Promise<{ readonly outcome: "proven"; readonly gapMs: number } | Deviation> {
  let passedMs = performance.now();
  let movedMs = Number.POSITIVE_INFINITY;
  let gapMs = 0;
  let pending = 0;
  let steady = 0;
  let last: Deviation = { outcome: "inconclusive", cause: "The node that runs the check did not respond in time." };

  const timer = setInterval(async () => {
    if (pending >= MAX_PENDING_ROUNDS) return;
    const isAfterMove = performance.now() >= movedMs;
    pending += 1;
    const found = await check();
    pending -= 1;

    if (isAfterMove) steady = found === undefined ? steady + 1 : 0;
    const isRecent = performance.now() >= movedMs + timeoutMs / 2;

    // An inconclusive result never replaces a failure.
    if (isRecent && found !== undefined && (found.outcome === "failed" || last.outcome !== "failed")) last = found;
    if (found !== undefined) return;

    gapMs = Math.max(gapMs, performance.now() - passedMs);
    passedMs = performance.now();
  }, ROUND_MS);

  try {
    await move();
    movedMs = performance.now();
    while (steady < STEADY_ROUNDS && performance.now() < movedMs + timeoutMs) await sleep(ROUND_MS);
    return steady < STEADY_ROUNDS ? last : { outcome: "proven", gapMs: Math.round(gapMs) };
  } finally {
    clearInterval(timer);
  }
}
