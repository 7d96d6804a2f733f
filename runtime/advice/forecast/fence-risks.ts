// Finds the weaknesses of fence devices that work now: an outage that takes a device down together with its target, and
// delays or timeouts that are shorter than the time that the device needs to cut the power.

import type { Element } from "../../kernel/cib/element.ts";
import { traitsOf } from "../../model/plugins/traits.ts";
import { deviceTimeoutMs, type FenceDevice } from "../../services/fencer/devices.ts";
import { shortHeadStart, switchMs, turnMs } from "../../services/fencer/fence-race.ts";
import type { LostNode, QuorumInput } from "./survivors.ts";
import type { Remark } from "./types.ts";

type Levels = readonly (readonly FenceDevice[])[];

const SECOND_LEVEL = 'Add a second fencing level, such as a watchdog: "systole fence level add".';

/**
 * The outages that can take a device down, widest first. Each also defeats the devices that fail with a later entry.
 * `caveat` is appended to the readiness verdict.
 */
const OUTAGES = [
  {
    failsWith: "zone",
    code: "zone-not-covered",
    text: `The loss of an instance is covered, but not an outage of its zone: the cloud cannot confirm a fence then, and nothing fails over. ${SECOND_LEVEL}`,
    caveat: "An outage of a whole zone is not covered.",
  },
  {
    failsWith: "power",
    code: "bmc-only",
    text: "A BMC cannot fence a server that has lost all power, and nothing fails over then. Add a fencing level with another kind of device.",
  },
  {
    failsWith: "host",
    code: "host-not-covered",
    text: `The loss of a guest is covered, but not the loss of its host: nothing fails over while that host, or a management server that ran on it, is down. ${SECOND_LEVEL}`,
    caveat: "The loss of a guest's host is not covered.",
  },
];

/** `levels`: those that can fence the target now. */
export function fenceRisks(input: QuorumInput, target: LostNode, levels: Levels): Remark[] {
  return [
    ...outageRisks(input.report.cib, levels),
    ...(target.remote === undefined ? raceRisks(input) : []),
    ...levels.flat().flatMap(timeoutRisks),
  ];
}

/** A short sentence for each outage that the warnings exclude from a verdict. */
export function outageCaveats(warnings: readonly Remark[]): string[] {
  const codes = new Set(warnings.map(({ code }) => code));
  return OUTAGES.filter(({ code }) => codes.has(code)).flatMap(({ caveat }) => caveat ?? []);
}

/** The narrowest outage that defeats every level. A level fails with any of its devices. */
function outageRisks(cib: Element, levels: Levels): Remark[] {
  const ranks = levels.map((level) =>
    OUTAGES.findLastIndex(({ failsWith }) =>
      level.some(({ type }) => traitsOf(`stonith:${type}`, cib).failsWith === failsWith),
    ),
  );

  const outage = OUTAGES[Math.min(...ranks)];
  return outage === undefined ? [] : [{ code: outage.code, text: outage.text }];
}

/**
 * Warns if two nodes can power each other off in a partition: the head start that the delays give one of them is
 * shorter than the time that a fence takes.
 */
function raceRisks({ report, moment }: QuorumInput): Remark[] {
  // Corosync's detection timeout is not reported.
  const { cib, nodes, quorum, detectionTimeoutMs = 0 } = report;
  const setup = { cib, nodes, detectionTimeoutMs };
  const headStart = quorum?.twoNode === true ? shortHeadStart(setup, moment) : undefined;
  if (headStart === undefined) return [];

  const needed = seconds(turnMs(setup));
  const remedy = {
    "device-delay": `Remove pcmk_delay_base and pcmk_delay_max, or give the nodes delays that differ by ${needed} or more.`,
    "priority-delay": `Raise priority-fencing-delay to ${needed} or more.`,
  }[headStart.source];
  const text = `In a partition, the two nodes can power each other off: the head start is ${seconds(headStart.durationMs)}, but a fence can take ${seconds(switchMs(setup))}. ${remedy}`;
  return [{ code: "short-head-start", text }];
}

function timeoutRisks(device: FenceDevice): Remark[] {
  const { id, slowSwitchMs = 0 } = device;
  return (["off", "reboot"] as const)
    .filter((action) => deviceTimeoutMs(device, action, Number.POSITIVE_INFINITY) < slowSwitchMs)
    .map((action) => ({
      code: "short-fence-timeout",
      text: `${id} can take ${seconds(slowSwitchMs)} to cut the power, which is longer than its pcmk_${action}_timeout. Raise or remove that timeout.`,
    }));
}

function seconds(durationMs: number): string {
  return `${Math.ceil(durationMs / 1_000)} s`;
}
