// Checks that a repaired cluster survives what a new one of its size and mode survives: the loss of each node, and a
// power cut of all.

import { isUnfenced } from "../../../runtime/model/cib/unfenced-mode.ts";
import { isModeChanging, recordedRules } from "../../../runtime/model/records/quorum.ts";
import { safetyRecords } from "../../../runtime/model/records/safety-state.ts";
import type { Computer } from "../computer.ts";
import { followModeAdvice } from "./advice.ts";
import { start, unplug } from "./machines.ts";
import { found } from "./origins.ts";
import { describeWait } from "./repair.ts";
import type { Mode, Sequence } from "./sequence.ts";
import { fileRules } from "./setup.ts";
import { PATIENCE_MS, Site, Violation } from "./site.ts";

/** What is left after a loss, from the worst to the best. */
const OUTCOMES = ["nothing", "service", "service and changes"] as const;
type Outcome = (typeof OUTCOMES)[number];

/** The cluster retries to give the arbiter its vote at a shorter interval. */
const ARBITER_SETUP_MS = 6_000;

function outcomeOf(site: Site): Outcome {
  if (site.serving.length === 0) return "nothing";
  return site.write() ? "service and changes" : "service";
}

const references = new Map<string, readonly Outcome[]>();

/** What a new cluster keeps after the loss of each node, by rising id. */
export function outcomesOfNew(size: number, mode: Mode, expectedVotes?: number): readonly Outcome[] {
  const sequence: Sequence = { size, mode, origin: "healthy", steps: [], seed: 0 };
  const measure = (id: number) => {
    const site = new Site(sequence, {});
    found(site, sequence, { ...fileRules(mode), expectedVotes });
    if (mode === "arbiter") site.wait(ARBITER_SETUP_MS);
    unplug([site.node(id)]);
    site.settle();
    return outcomeOf(site);
  };

  const key = `${size} ${mode} ${expectedVotes}`;
  const outcomes = references.get(key) ?? Array.from({ length: size }, (_, index) => measure(index + 1));
  references.set(key, outcomes);
  return outcomes;
}

/** The rules in effect, if the operator has asked for their mode. */
function rulesInEffect(site: Site): { readonly mode: Mode; readonly expectedVotes: number | undefined } {
  const { cib, modes } = site;
  const rules = recordedRules(cib);
  const recorded = isUnfenced(cib) ? "unfenced" : rules?.mode;
  const mode = modes.find((candidate) => candidate === recorded);
  if (mode !== undefined && !isModeChanging(cib)) return { mode, expectedVotes: rules?.expectedVotes };

  throw new Violation("wrong-mode", `the mode is ${recorded}, not ${modes.join(" or ")}: ${describeWait(site)}`);
}

/** Files that merely differ must not cost the failover, so they stay, unless the mode cannot work with them. */
export function settleMode(site: Site): void {
  const mode = recordedRules(site.cib)?.mode;
  const lacksArbiter = mode === "arbiter" && site.members.some(({ settings }) => settings.rules.mode !== mode);
  if (mode === undefined || lacksArbiter || isModeChanging(site.cib)) followModeAdvice(site);
  site.wait(PATIENCE_MS, () => !isModeChanging(site.cib));
}

/**
 * Describes a repaired cluster without its history: the cluster's records, and each node's files and votes. Counters,
 * the names of registers and eras, and the subnets of new addresses are left out.
 */
export function fingerprintOf(site: Site): string {
  const records = safetyRecords(site.cib)
    .filter(({ node }) => node === undefined)
    .map(({ name, pair }) =>
      ["systole-arbiter", "systole-eras"].includes(name) ? name : `${name}=${pair.attributes["value"]}`,
    );
  const nodes = site.members.map(({ settings, life }) => [
    settings.file,
    settings.rules,
    life?.standing?.expectedVotes,
  ]);
  return `${rulesInEffect(site).mode} ${records.sort()} ${JSON.stringify(nodes)}`.replace(
    /"version":\d+|198\.51\.\d+/g,
    "",
  );
}

export function checkSurvival(site: Site): void {
  const { members } = site;
  const { mode, expectedVotes } = rulesInEffect(site);
  const expected = members.length > 1 ? outcomesOfNew(members.length, mode, expectedVotes) : [];

  // The newest members go first: a return of the others could repair what the check looks for.
  for (const [rank, node] of [...members.entries()].reverse()) {
    const outcome = expected[rank] ?? "nothing";
    if (outcome === "nothing") continue;

    if (mode === "arbiter") site.wait(ARBITER_SETUP_MS);
    site.log(`NEXT LOSS ${node.name}`);
    unplug([node]);
    const isAsGood = () => OUTCOMES.indexOf(outcomeOf(site)) >= OUTCOMES.indexOf(outcome);
    expect(site, isAsGood, `the loss of ${node.name} is not survived`);
    expectReturn(site, [node], `${node.name} does not rejoin`);
  }

  site.log("NEXT LOSS of all");
  unplug(members);
  expectReturn(site, members, "the cluster does not resume after a power cut");
}

function expectReturn(site: Site, nodes: readonly Computer[], failure: string): void {
  start(nodes);
  expect(site, () => site.isWhole && site.running.length === site.members.length, failure);
}

function expect(site: Site, isMet: () => boolean, failure: string): void {
  site.settle();
  if (isMet()) return;

  site.wait(PATIENCE_MS);
  if (!isMet()) throw new Violation("weaker-than-new", `${failure}: ${describeWait(site)}`);
}
