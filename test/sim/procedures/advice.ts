// Reads `systole status` of a simulated node, and follows the commands in it.

import { problemsOf } from "../../../runtime/model/status/problems/problems.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import type { Computer } from "../computer.ts";
import { acceptLoss, confirmOff, remove, replace, setMode } from "./commands.ts";
import { restartWith } from "./machines.ts";
import { MODES } from "./sequence.ts";
import type { Site } from "./site.ts";

/** The problems of `systole status --full`, with their causes and fixes. */
export function statusText(site: Site, node: Computer): string {
  const machine = site.machineOf(node);
  if (machine?.standing === undefined) return "";

  const status = clusterStatus(machine.cib, machine.standing, {
    epochMs: node.clock.epochMs(site.nowMs),
    localNode: node.name,
    nodes: node.settings.votes.nodes,
    fencingHistory: machine.fencingHistory,
  });
  const texts = problemsOf(status).flatMap(({ message, title, cause, fix, command }) => [
    message ?? title,
    cause,
    fix,
    command,
  ]);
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

/** The least dangerous first. Advice to start a node is missing, because all that can run have been started. */
const RULES: readonly AdviceRule[] = [
  {
    pattern: /systole fence confirm (n\d+)/g,
    action: onAbsent((site, absent, via) => confirmOff(site, via, absent)),
  },
  {
    pattern: /start this node again/gi,
    action: (site, node) => () => restartWith(site, [node], () => undefined),
  },
  {
    pattern: /systole cluster quorum ([a-z-]+)/g,
    action(site, _node, operand) {
      const mode = MODES.find((candidate) => candidate === operand);
      return mode && (() => setMode(site, mode));
    },
  },
  { pattern: /systole member remove (n\d+)/g, action: onAbsent(remove) },
  { pattern: /systole member replace (n\d+)/g, action: onAbsent(replace) },
  {
    pattern: /systole cib recover --accept-loss/g,
    // A node that runs is not lost.
    action: (site, node) => (site.sideOf(node).length < site.running.length ? undefined : () => acceptLoss(site, node)),
  },
];

/** What the running nodes advise, in the order in which the operator tries it. */
export function adviceOf(site: Site): Advice[] {
  const statuses = site.running.map((node) => ({ node, text: statusText(site, node) }));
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
