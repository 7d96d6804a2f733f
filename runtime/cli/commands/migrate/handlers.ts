// Implements `systole migrate` and `systole migrate back`: begins or resumes the handover, and reports how it has
// ended. The command runs on every node; by default, the first starts the others over SSH. A journal on each node
// records the progress, so that an interrupted handover can be resumed.

import { once } from "node:events";
import { createServer } from "node:net";
import {
  checkBack,
  pacemakerTarget,
  reviveSystole,
  systoleSource,
} from "../../../migration/pacemaker/handover/back.ts";
import { checkForward, pacemakerSource, systoleTarget } from "../../../migration/pacemaker/handover/forward.ts";
import { type Journal, readJournal, writeJournal } from "../../../migration/pacemaker/handover/journal.ts";
import { onlineNodes, recoveryAdvice, requireDispensable } from "../../../migration/pacemaker/handover/lost-nodes.ts";
import type { Host } from "../../../migration/pacemaker/handover/managers.ts";
import { requirePacemaker } from "../../../migration/pacemaker/handover/pacemaker.ts";
import { Peers, shellText } from "../../../migration/pacemaker/handover/peers.ts";
import { conclude, handOver, type Outcome, survivors } from "../../../migration/pacemaker/handover/sequence.ts";
import { LocalNode } from "../../../migration/pacemaker/handover/systole.ts";
import { containerBootId } from "../../../os/boot-id.ts";
import { nowMs } from "../../../os/clock.ts";
import { EXIT, errorText, refused, SystoleError, systemCode } from "../../../os/errors.ts";
import { poll } from "../../../os/poll.ts";
import { callerOf } from "../../caller.ts";
import { askYes } from "../../confirm.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { printResult } from "../../session.ts";
import { ownCommand } from "../cluster/setup.ts";
import type { ChoiceFlags } from "./choice-options.ts";
import { choicesOf } from "./choices.ts";
import { formatCheck } from "./format-check.ts";
import { flagsOf, wordsOf } from "./words.ts";

export interface MigrateFlags extends ChoiceFlags {
  readonly json?: true;
  readonly yes?: true;
  readonly ssh: string | false;
  readonly without?: string;
  /** Another node has started this command, and concludes the handover. */
  readonly follow?: true;
}

/** How long to wait for the other nodes. An operator may have to walk there to run the command. */
const WAIT_TIMEOUT_MS = 15 * 60_000;
const POLL_INTERVAL_MS = 500;
/** Shorter waits are not reported. */
const QUIET_WAIT_MS = 10_000;
/** After this time, the command says that the handover takes longer than expected. */
const LONG_RUN_MS = 90_000;
/** How long to wait for the lock. A command that an interrupted run has started on this node takes a moment to end. */
const LOCK_TIMEOUT_MS = 5_000;
/** The lock is an abstract socket, which the kernel frees when the process ends. */
const LOCK = "\0systole-migrate";

const MEANWHILE = "They keep running, but do not fail over until the end.";

const WITHOUT =
  "If a node is lost for good, make sure that it is off, and run this on the others again with --without NODE.";

const LEAVE_COMMANDS = {
  Systole: "systole maintenance off",
  Pacemaker: "crm_attribute --name maintenance-mode --update false",
};

export async function runMigrate(io: CliIo, flags: MigrateFlags): Promise<void> {
  const local = await enter(io, flags);
  const earlier = readJournal();
  if (earlier?.direction === "back" && earlier.done !== "loaded")
    throw refused("migration-blocked", `A return to Pacemaker is under way. Finish it with "systole migrate back".`);

  const isBegun = earlier?.direction === "forward" && local.config !== undefined;
  const journal = isBegun ? earlier : await beginForward(io, flags);
  requirePacemaker(journal.done);

  const words = wordsOf(flags);
  if (words.length > 0 && words.join() !== journal.words.join())
    say(io, flags, `The options of the first run apply: ${shellText(journal.words) || "none"}.`);

  const choices = await choicesOf(io, flagsOf(journal.words));
  const lost = await confirmLost(io, flags, local, journal);
  await run(io, flags, journal, {
    lost,
    source: pacemakerSource(journal, choices),
    target: systoleTarget(local, journal, choices, lost),
  });
}

async function beginForward(io: CliIo, flags: MigrateFlags): Promise<Journal> {
  const { journal, report } = await checkForward(await choicesOf(io, flags), {
    node: flags.node,
    words: wordsOf(flags),
  });
  say(io, flags, formatCheck(report, renderOptions(io)).trimEnd());
  await confirm(io, flags, `Hand the services of ${journal.nodes.join(", ")} over to Systole? ${MEANWHILE}`);
  writeJournal(journal);
  return journal;
}

export async function runBack(io: CliIo, flags: MigrateFlags): Promise<void> {
  const local = await enter(io, flags);
  const earlier = readJournal();
  const journal = earlier?.direction === "back" ? earlier : await beginBack(io, flags, local, earlier);

  await reviveSystole(local, journal);
  const lost = await confirmLost(io, flags, local, journal);
  await run(io, flags, journal, {
    lost,
    source: systoleSource(local, journal, lost),
    target: pacemakerTarget(local, journal, lost),
  });
}

async function beginBack(
  io: CliIo,
  flags: MigrateFlags,
  local: LocalNode,
  earlier: Journal | undefined,
): Promise<Journal> {
  const { journal, findings } = await checkBack(local, earlier, lostOf(flags));
  for (const { text } of findings) say(io, flags, text);
  await confirm(io, flags, `Hand the services of ${journal.nodes.join(", ")} back to Pacemaker? ${MEANWHILE}`);
  writeJournal(journal);
  return journal;
}

function lostOf({ without }: MigrateFlags): string[] {
  return [...new Set(without?.split(","))].sort();
}

/**
 * Has the operator confirm that the nodes of `--without` are off, and returns them. The answer is not kept in the
 * journal: a node that was off at one run may be on at the next.
 */
async function confirmLost(io: CliIo, flags: MigrateFlags, local: LocalNode, journal: Journal): Promise<string[]> {
  const lost = lostOf(flags);
  if (lost.length === 0) return lost;

  requireDispensable(lost, journal, await onlineNodes(local, journal));
  await confirm(
    io,
    flags,
    `Is ${lost.join(", ")} off, and will it stay off? If not, services run twice and data is lost.`,
  );
  if (await local.isRunning()) say(io, flags, recoveryAdvice("Systole", lost));
  return lost;
}

/** Requires root, and takes the lock that makes this the only handover on the machine. */
async function enter(io: CliIo, flags: MigrateFlags): Promise<LocalNode> {
  if (process.getuid?.() !== 0)
    throw new SystoleError("socket-permission", "A migration needs root. Nothing was changed.");
  // A command that another node has started exits when the connection closes. An interruption is safe at any point.
  const abandon = (): void => {
    io.err("systole: The connection to the node that has started this command is closed.\n");
    io.exit(EXIT.failed);
  };
  if (flags.follow) process.stdin.on("end", abandon).resume().unref?.();

  const lock = async () => {
    const server = createServer().listen(LOCK).unref();
    return once(server, "listening").catch((error: unknown) => {
      if (systemCode(error) !== "EADDRINUSE") throw error;
    });
  };
  if ((await poll(lock, { intervalMs: POLL_INTERVAL_MS, timeoutMs: LOCK_TIMEOUT_MS })) === undefined)
    throw new SystoleError("already-running", `"systole migrate" is running on this node already.`);

  return new LocalNode({ command: ownCommand(), who: callerOf(io) });
}

function say(io: CliIo, { json, follow }: MigrateFlags, text: string): void {
  if (!follow) (json ? io.err : io.out)(`${text}\n`);
}

async function confirm(io: CliIo, { yes }: MigrateFlags, question: string): Promise<void> {
  if (yes) return;
  if (!io.inIsTerminal)
    throw new SystoleError(
      "usage",
      "There is no terminal to ask for confirmation, so nothing was changed. To continue, add --yes.",
    );
  if (!(await askYes(io, question))) throw refused("not-confirmed", "Nothing was changed.");
}

async function run(
  io: CliIo,
  flags: MigrateFlags,
  journal: Journal,
  managers: Pick<Host, "source" | "target" | "lost">,
): Promise<void> {
  const isForward = journal.direction === "forward";
  const without = managers.lost.length === 0 ? [] : [`--without=${managers.lost.join()}`];
  const command = ["systole", "migrate", ...(isForward ? journal.words : ["back"]), ...without];
  const report = (text: string): void => say(io, flags, text);
  const peers = new Peers();
  const waitFor: Host["waitFor"] = (missing) => awaitNodes(missing, peers, shellText(command), report);
  const host: Host = { ...managers, bootId: containerBootId, save: writeJournal, report, waitFor };

  if (journal.isFinished === true) return printOutcome(io, flags, host, await conclude(host, journal));

  const others = survivors(journal, managers.lost).filter((node) => node !== journal.node);
  if (flags.ssh !== false && !flags.follow) for (const node of others) peers.start(flags.ssh, node, command, report);

  // With --follow, the node that has started this command concludes the handover.
  if (flags.follow) return void (await handOver(host, journal));

  // A step that waits for a cluster manager to settle cannot name the node that it waits for, so a timer gives the
  // hint.
  const reminder = setTimeout(() => report(`This is taking longer than expected. ${WITHOUT}`), LONG_RUN_MS);
  const finish = async (): Promise<Outcome> => {
    const last = await handOver(host, journal);
    await peers.ended();
    return conclude(host, last);
  };
  const outcome = await finish()
    .catch((error: unknown) => Promise.reject(withNextSteps(error, isForward)))
    .finally(() => {
      clearTimeout(reminder);
      peers.close();
    });
  printOutcome(io, flags, host, outcome);
}

async function awaitNodes(
  missing: () => Promise<readonly string[]>,
  peers: Peers,
  command: string,
  report: Host["report"],
): Promise<void> {
  const startMs = nowMs();
  let nodes = "";
  let reported = "";
  const hasAll = async (): Promise<boolean> => {
    nodes = (await missing()).join(", ");
    if (nodes === "") return true;
    if (peers.failure !== undefined) throw peers.failure;

    if (nodes !== reported && nowMs() - startMs >= QUIET_WAIT_MS) {
      report(`Waiting for ${nodes}. Unless it is running there, run: ${command}\n${WITHOUT}`);
      reported = nodes;
    }
    return false;
  };

  if (await poll(hasAll, { intervalMs: POLL_INTERVAL_MS, timeoutMs: WAIT_TIMEOUT_MS })) return;
  throw refused(
    "timeout",
    `No response from ${nodes}. The command must run on every node, and the nodes must reach each other.`,
  );
}

/** Adds what the operator can do after a step has failed. */
function withNextSteps(error: unknown, isForward: boolean): unknown {
  if (!(error instanceof SystoleError) && systemCode(error) === "") return error;
  const known = error instanceof SystoleError ? error : refused("migration-step", errorText(error));

  const way = isForward
    ? `Run "systole migrate" again to resume, or "systole migrate back" to return.`
    : `Run "systole migrate back" again to resume.`;
  return refused(known.code, known.message, [...known.details, way, ...(known.code === "timeout" ? [WITHOUT] : [])]);
}

function printOutcome(io: CliIo, flags: MigrateFlags, { target: { name }, lost }: Host, outcome: Outcome): void {
  const leave = LEAVE_COMMANDS[name];
  if (outcome.state === "held") {
    const again =
      name === "Systole"
        ? `"systole migrate" again, or return with "systole migrate back"`
        : `"systole migrate back" again`;
    const text = `${name} has the services, but stays in maintenance: nothing is monitored or fails over.`;
    throw refused("migration-held", text, [
      ...outcome.obstacles,
      ...(lost.length === 0 ? [] : [recoveryAdvice(name, lost)]),
      `Correct this and run ${again}. To accept it: ${leave}`,
    ]);
  }

  const isKept = outcome.state === "kept-in-maintenance";
  const text = isKept
    ? `${name} has the services. The maintenance that you have entered stays on. To end it: ${leave}`
    : `Done. ${name} manages the services.`;
  printResult(io, flags, { manager: name, maintenance: isKept }, text);
}
