// Converts what keepalived tracks (scripts, processes and interfaces) to commands for the agent script-check.
//
// `report.judge` records for the import report what has become of a statement (report.ts).

import { shellWords } from "../../../model/command-line.ts";
import { changed, type Judgement, taken, unneeded, unsupported } from "../findings.ts";
import type { Report } from "./report.ts";
import { judgeScript, type Script, type ScriptRules } from "./scripts.ts";
import { entriesOf, numberIn, type Statement, statementNamed, statementsNamed } from "./statements.ts";

export interface Check extends Script {
  readonly name: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** How many successes in a row make the check pass; `fall` is the same for failures. */
  readonly rise: number;
  readonly fall: number;
}

export interface Weight {
  /** 0: a failure bans the node. Positive: added while the check succeeds. Negative: added while it fails. */
  readonly weight: number;
  /** Inverts the effect. */
  readonly isReversed: boolean;
}

/** A check as one instance or sync group tracks it. */
export interface Track extends Weight {
  readonly check: Check;
}

export interface CheckContext extends ScriptRules {
  readonly report: Report;
}

const EACH_SECOND = { intervalMs: 1_000, timeoutMs: 5_000, rise: 1, fall: 1 } as const;
const MAX_SECONDS = 86_400;
const MAX_RESULTS = 1_000;
const MAX_WEIGHT = 254;
/** The kernel truncates the name of a process. */
const MAX_PROCESS_NAME = 15;
const NO_WEIGHT: Weight = { weight: 0, isReversed: false };
const IGNORED_WEIGHT = unneeded("keepalived ignores a weight here: in a sync group, or with priority 255.");
const PARTIAL_WEIGHT = changed(
  "Left out: keepalived applies it to this member only, which moves no running group. To fail over, track it in the sync group.",
);

/** Reads `weight N [reverse]` anywhere in the statement. */
function weightIn(statement: Statement | undefined, otherwise: Weight): Weight {
  const at = statement?.words.indexOf("weight") ?? -1;
  if (statement === undefined || at < 0) return otherwise;

  const direction = statement.words[at + 2];
  return {
    weight: Math.trunc(numberIn(statement, at + 1, -MAX_WEIGHT, MAX_WEIGHT)),
    isReversed: direction === undefined ? otherwise.isReversed : direction === "reverse",
  };
}

/**
 * The weight of a tracked interface for a whole sync group. keepalived logs that it ignores such a weight, but applies
 * it to the member that has it. A backup takes the group over only if it outranks all members, so the smallest weight
 * decides. Undefined if a member has no such weight.
 */
function sharedWeight(entry: Statement, members: readonly Statement[]): number | undefined {
  const { weight, isReversed } = weightIn(entry, NO_WEIGHT);
  const sign = Math.sign(weight);
  const sizes = members.map(({ block }) => {
    const counterpart = entriesOf(block, "track_interface").find(({ words }) => words[0] === entry.words[0]);
    const found = weightIn(counterpart, NO_WEIGHT);
    return found.isReversed === isReversed ? found.weight * sign : 0;
  });

  const smallest = Math.min(...sizes);
  return smallest > 0 ? smallest * sign : undefined;
}

/** Converts a `vrrp_script` to a check. If it cannot be converted, returns the verdict for the report instead. */
function scriptTrack(name: string, { block }: Statement, context: CheckContext): Track | Judgement {
  const { report } = context;
  const scriptLine = statementNamed(block, "script");
  const userLine = statementNamed(block, "user");
  const [, text = "", ...dropped] = scriptLine?.words ?? [];
  const { script, judgement } = judgeScript(text, userLine?.words.slice(1) ?? [], context);
  const says =
    dropped.length > 0 ? "Only the first word counts, as in keepalived: it has no quotes." : 'This is "command".';
  report.judge(scriptLine, judgement ?? taken(says));
  if (script === undefined) return changed("This check is left out with its script.");

  const setting = (keyword: string, least: number, most: number, says: string): number | undefined => {
    const statement = statementNamed(block, keyword);
    report.judge(statement, taken(says));
    return statement && numberIn(statement, 1, least, most);
  };
  const interval = setting("interval", 0.001, MAX_SECONDS, "This is the interval of the monitor.") ?? 1;
  const timeout = setting("timeout", 0, MAX_SECONDS, 'This is "timeout".') || interval;
  const rise = Math.trunc(setting("rise", 1, MAX_RESULTS, 'This is "rise".') ?? 1);
  const fall = Math.trunc(setting("fall", 1, MAX_RESULTS, 'This is "fall".') ?? 1);

  report.judge(userLine, taken('This is "user".'));
  report.judge(statementNamed(block, "init_fail"), changed("The first result counts, without waiting for rise."));

  const times = { intervalMs: Math.round(interval * 1_000), timeoutMs: Math.ceil(timeout * 1_000) };
  const check = { name, ...script, ...times, rise, fall };
  return { ...weightIn(statementNamed(block, "weight"), NO_WEIGHT), check };
}

function processTrack(name: string, { block }: Statement, { report }: CheckContext): Track | Judgement {
  const process = statementNamed(block, "process");
  const [, program, ...args] = process?.words ?? [];
  if (program === undefined || statementNamed(block, "param_match", "quorum_max") !== undefined)
    return unsupported("This check is not converted. Write a script-check: docs/reference/agents/script-check.md.");

  const fullCommand = statementNamed(block, "full_command");
  const quorumLine = statementNamed(block, "quorum");
  const quorum = quorumLine === undefined ? 1 : Math.trunc(numberIn(quorumLine, 1, 1, Number.MAX_SAFE_INTEGER));
  for (const statement of [process, fullCommand, quorumLine])
    report.judge(statement, taken("pgrep looks for it each second."));

  const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const search =
    fullCommand === undefined && args.length === 0
      ? `-x ${shellWords(literal(program.slice(0, MAX_PROCESS_NAME)))}`
      : `-f ${shellWords(`^${literal([program, ...args].join(" "))}${args.length === 0 ? "( |$)" : "$"}`)}`;
  // The states leave out zombies, as keepalived does.
  const command = `test "$(pgrep -c -r D,I,R,S,T,t ${search})" -ge ${quorum}`;

  const delay = (keyword: string): number => {
    const statement = statementNamed(block, "delay", keyword);
    report.judge(statement, taken("It is counted in checks, one a second."));
    return statement === undefined ? 1 : 1 + Math.ceil(numberIn(statement, 1, 0, MAX_RESULTS - 1));
  };
  const check = { name, command, ...EACH_SECOND, rise: delay("fork_delay"), fall: delay("terminate_delay") };
  return { ...weightIn(statementNamed(block, "weight"), NO_WEIGHT), check };
}

const KINDS = {
  track_script: { definedBy: "vrrp_script", read: scriptTrack },
  track_process: { definedBy: "vrrp_track_process", read: processTrack },
} as const;

/** The check definitions of one file. Each is reported as unused until something tracks it. */
export class Checks {
  readonly #statements: readonly Statement[];
  readonly #context: CheckContext;

  constructor(statements: readonly Statement[], context: CheckContext) {
    this.#statements = statements;
    this.#context = context;
    for (const definition of statementsNamed(statements, "vrrp_script", "vrrp_track_process"))
      context.report.judge(definition, unneeded("Nothing tracks it."));
  }

  /**
   * The checks that an instance or a sync group tracks.
   * @param allowsWeights False where keepalived ignores weights: for an instance in a sync group without
   * `sync_group_tracking_weight`, and for an address owner (priority 255).
   * @param members The instances of the same sync group. Empty for an address owner.
   */
  tracksOf({ block }: Statement, allowsWeights: boolean, members: readonly Statement[] = []): Track[] {
    const { report } = this.#context;
    return statementsNamed(block, "track_script", "track_process", "track_interface").flatMap((list) => {
      report.enter(list);
      return list.block.flatMap((entry) => {
        const track = this.#track(list.words[0], entry);
        if (track === undefined) return [];

        const isShared = list.words[0] === "track_interface" && members.length > 0;
        const shared = isShared ? sharedWeight(entry, members) : undefined;
        const weight = track.weight === 0 || allowsWeights ? track.weight : shared;
        if (weight === undefined) {
          report.judge(entry, isShared ? PARTIAL_WEIGHT : IGNORED_WEIGHT);
          return [];
        }

        report.judge(entry, taken(effectText({ ...track, weight })));
        return [{ ...track, weight }];
      });
    });
  }

  #track(list: string | undefined, entry: Statement): Track | undefined {
    const { report } = this.#context;
    const name = entry.words[0] ?? "";
    if (list !== "track_script" && list !== "track_process") {
      const command = `grep -qsx 1 ${shellWords(`/sys/class/net/${name}/carrier`)}`;
      return { ...weightIn(entry, NO_WEIGHT), check: { name: `${name}-carrier`, command, ...EACH_SECOND } };
    }

    const { definedBy, read } = KINDS[list];
    const definition = statementsNamed(this.#statements, definedBy).find(({ words }) => words[1] === name);
    if (definition === undefined) {
      report.judge(entry, unneeded(`There is no ${definedBy} of this name, so keepalived ignores it.`));
      return undefined;
    }

    const track = read(name, definition, this.#context);
    if ("verdict" in track) {
      for (const statement of [definition, entry]) report.judge(statement, track);
      return undefined;
    }

    report.enter(definition);
    report.judge(definition, taken("This is a clone of the agent script-check."));
    report.judge(statementNamed(definition.block, "weight"), taken("It applies where the check is tracked."));
    return { check: track.check, ...weightIn(entry, track) };
  }
}

function effectText({ weight, isReversed }: Weight): string {
  if (weight === 0) return `The addresses leave a node where this check ${isReversed ? "succeeds" : "fails"}.`;
  const condition = weight > 0 ? "succeeds" : "fails";
  return `A node's score ${weight > 0 === isReversed ? "falls" : "rises"} by ${Math.abs(weight)} while this check ${condition}.`;
}
