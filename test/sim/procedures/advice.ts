// Reads `systole status` of a simulated node, and follows the commands in it.

import { problemsOf } from "../../../runtime/advice/checks/status.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { given } from "../../../runtime/kernel/objects.ts";
import { effectiveQuorum } from "../../../runtime/kernel/quorum/effective.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { recordedRules } from "../../../runtime/model/records/quorum.ts";
import type { Problem } from "../../../runtime/model/status/problem-schema.ts";
import { quorumUnder, recountVotes } from "../../../runtime/services/validation.ts";
import type { Computer } from "../computer.ts";
import { acceptLoss, changeRoster, confirmOff, remove, replace, setMode } from "./commands.ts";
import { changesOn, restartWith, start } from "./machines.ts";
import type { Site } from "./site.ts";

/** What a healthy host adds to the report of a node that has run for long. */
const HOST_REPORT = {
  cluster: "sim",
  node: { incarnation: 1, pid: 1, featureLevel: FEATURE_LEVEL, version: "", startedEpochMs: 0 },
  transport: { name: "udp", links: [], peers: [] },
  plugins: { confinement: "sandboxed", held: "", used: [] },
  inFlight: [],
  operations: [],
  acceptsLoss: false,
  longestLagMs: 0,
  stateDirectory: "",
  stopping: false,
} as const;

/** The problems of `systole status --full`, with their causes and fixes. */
function problemsOn(site: Site, node: Computer): Problem[] {
  const machine = site.machineOf(node);
  if (machine?.standing === undefined) return [];

  const { cib, standing, fencingHistory, fencingProblems, arbiter } = machine;
  const { votes } = node.settings;
  const rules = effectiveQuorum(quorumUnder(cib, votes), standing.view);
  const { quorumVotes: neededVotes, twoNode, waitForAll, tieBreaker } = rules;
  const status = statusOfReport({
    ...HOST_REPORT,
    node: { ...HOST_REPORT.node, id: node.id, name: node.name },
    epochMs: node.clock.epochMs(site.nowMs),
    nodes: votes.nodes,
    standing: recountVotes(standing, cib, votes),
    quorum: { neededVotes, twoNode, waitForAll, autoTieBreaker: tieBreaker !== undefined },
    cib,
    fencingHistory,
    fencingProblems,
    ...given({ arbiter }),
  });
  return problemsOf(status);
}

export function statusText(site: Site, node: Computer): string {
  return textOf(problemsOn(site, node));
}

function textOf(problems: readonly Problem[]): string {
  const texts = problems.flatMap(({ message, title, cause, fix, command }) => [message ?? title, cause, fix, command]);
  return [...new Set(texts)].filter(Boolean).join(" ");
}

export interface Advice {
  readonly name: string;
  readonly follow: () => void;
}

interface AdviceRule {
  readonly pattern: RegExp;
  /** Undefined if a truthful operator cannot do it now. `operand` is the pattern's group. */
  readonly action: (site: Site, node: Computer, operand: string) => (() => void) | undefined;
}

/** An action on a machine that does not run. */
function onAbsent(act: (site: Site, absent: Computer, via: Computer) => void): AdviceRule["action"] {
  return (site, via, name) => {
    const absent = site.nodes.find((node) => node.name === name && node.life === undefined);
    return absent && (() => act(site, absent, via));
  };
}

/** The least dangerous first. All machines that can run have been started, but a fence may have switched one off. */
const RULES: readonly AdviceRule[] = [
  {
    pattern: /Power (n\d+) on/g,
    action(site, _via, name) {
      const nodes = site.switchedOff.filter((node) => node.name === name);
      if (nodes.length === 0) return undefined;

      return () => {
        start(nodes);
        site.settle();
      };
    },
  },
  {
    pattern: /systole member address (n\d+ [\d.:]+)/g,
    action(site, via, operands) {
      const [name = "", address = "", port] = operands.split(/[ :]/);
      const isRight = site.running.some(
        (node) => node.name === name && node.settings.addresses.onMachine.includes(`${address}:${port}`),
      );
      const nodes = [{ name, links: [{ address, port: Number(port) }] }];
      return isRight ? () => changeRoster(site, { command: "address", nodes }, via) : undefined;
    },
  },
  {
    pattern: /check "quorum.expectedVotes" in the files/g,
    action: (site, node) => () =>
      restartWith(site, [node], ({ settings }) => {
        settings.rules = { ...settings.rules, expectedVotes: undefined };
      }),
  },
  {
    pattern: /systole fence confirm (n\d+)/g,
    action: onAbsent((site, absent, via) => confirmOff(site, via, absent)),
  },
  { pattern: /systole member remove (n\d+)/g, action: onAbsent(remove) },
  { pattern: /systole member replace (n\d+)/g, action: onAbsent(replace) },
  {
    pattern: /systole cib recover --accept-loss(?:" on (n\d+))?/g,
    action: (site, via, name) => {
      const node = site.running.find((named) => named.name === name) ?? via;
      // A node that runs is not lost. One that has never joined, and is unknown here, has nothing to contribute.
      const outsiders = site.running.filter((other) => !site.sideOf(node).includes(other));
      const isAwaited = (other: Computer) => node.settings.knows(other.id) || changesOn(other).length > 0;
      return outsiders.some(isAwaited) ? undefined : () => acceptLoss(site, node);
    },
  },
];

/** Settles files that disagree and an unfinished change of the mode, if the status reports them with a command. */
export function followModeAdvice(site: Site): void {
  const problems = site.console === undefined ? [] : problemsOn(site, site.console);
  const text = textOf(problems.filter(({ code }) => code === "quorum-files-differ" || code === "quorum-changing"));
  const [, operand] = /systole cluster quorum ([\w-]+)/.exec(text) ?? [];
  if (operand === undefined) return;

  site.log(`status: ${text}`);
  // Before the first record, the status leaves the choice to the operator.
  const isOpen = recordedRules(site.cib) === undefined;
  const mode = site.modes.findLast((candidate) => isOpen || candidate === operand);
  if (mode !== undefined) setMode(site, mode);
}

/** What the running nodes advise, in the order in which the operator tries it. */
export function adviceOf(site: Site): Advice[] {
  const statuses = site.running.map((node) => ({
    node,
    text: `${statusText(site, node)} ${site.listEvents.get(node.id) ?? ""}`,
  }));
  for (const { node, text } of statuses) site.log(`${node.name}: status: ${text}`);

  return RULES.flatMap(({ pattern, action }) =>
    statuses.flatMap(({ node, text }) =>
      [...text.matchAll(pattern)].flatMap(([command, operand = ""]) => {
        const follow = action(site, node, operand);
        return follow === undefined ? [] : [{ name: `${node.name}: ${command}`, follow }];
      }),
    ),
  );
}
