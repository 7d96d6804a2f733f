// Patches the node on this machine without an outage, in turn with the other nodes. See docs/operate/patch.md.
//
// One node at a time has the turn (turn.ts). It is drained (put in standby), runs the operator's command, may reboot,
// and returns to service. A run that fails while it waits, or is interrupted before the command, withdraws, so the
// other nodes go on. Any other failure halts the patching: the node keeps the turn until an operator aborts it.

import { randomUUID } from "node:crypto";
import { type PatchTurn, patchRecordOf } from "../../model/records/patch-turn.ts";
import { containerBootId } from "../../os/boot-id.ts";
import { errorText, hasCode, SystoleError } from "../../os/errors.ts";
import type { Applied } from "../change/types.ts";
import { requireWholeCib } from "../cib/whole.ts";
import { usage } from "../errors.ts";
import { snapshotOf } from "../wait/snapshot.ts";
import { Link, type LinkOptions } from "./link.ts";
import { quorumObstacle } from "./obstacles.ts";
import { readRecord, writeRecord } from "./record.ts";
import { retreat } from "./retreat.ts";
import { PHASE_MS, Turn, WRITE_TIMEOUT_MS } from "./turn.ts";

/** The default wait for the turn: a night's maintenance window. */
const QUEUE_TIMEOUT_MS = 4 * 3_600_000;

export interface PatchOptions extends LinkOptions {
  /** Runs while the node is drained. It fails by throwing; every node and alert then shows the error's message. */
  readonly run: () => Promise<void>;
  /** Requests the reboot. `finishPatch` must be called after it, as systole-patch.service does. */
  readonly reboot?: () => Promise<void>;
  /** How long to wait for the turn. Default: 4 hours. */
  readonly timeoutMs?: number;
}

export interface PatchResult {
  readonly node: string;
  /** `rebooting`: the node still has the turn. `unchanged`: there was no turn to finish or abort. */
  readonly state: "patched" | "rebooting" | "aborted" | "unchanged";
  readonly summary: string;
}

/**
 * @throws SystoleError `patch-failed` if this node halts the patching, and `patch-halted` if another has. Without
 * having called `run`: `not-spared`, `still-working` at the timeout, `interrupted`
 */
export async function patchNode(options: PatchOptions): Promise<PatchResult> {
  const { run, reboot, timeoutMs = QUEUE_TIMEOUT_MS } = options;
  if (typeof run !== "function" || (reboot !== undefined && typeof reboot !== "function") || !(timeoutMs > 0))
    throw usage("patchNode(options): run and reboot must be functions, and timeoutMs a positive number.");

  return await withLink(options, async (link, node) => {
    const turn = new Turn(link, { id: randomUUID(), node });

    const drain = await turn.take(timeoutMs).catch((error: unknown) => withdraw(turn, error));
    try {
      await turn.drain(drain);
      await turn.beginSpared("running", drain);
    } catch (error) {
      if (options.signal?.aborted) return withdraw(turn, new SystoleError("interrupted", "It was interrupted."));
      await undrain(turn, options);
      if (hasCode(error, "patch-halted")) throw error;

      // Pass only the error's text: the details of a failed wait would wrongly say that the standby stays in force.
      const failure = await turn.halt(`The command was not run. ${errorText(error)}`);
      await retreat(link, snapshotOf(drain.before), node);
      throw failure;
    }

    return haltOnFailure(turn, async () => {
      options.onProgress?.({ kind: "step", text: `${node} is drained. Running the command.` });
      await run();
      if (reboot === undefined) return finish(turn);

      await prepareReboot(turn, drain, options);
      await reboot();
      return { node, state: "rebooting", summary: `${node} is rebooting. It passes the turn on when it is back.` };
    });
  });
}

/** Finishes the turn that this node took before its last boot, if there is one. */
export function finishPatch(options: LinkOptions = {}): Promise<PatchResult> {
  return withLink(options, async (link, node) => {
    let recorded: PatchTurn | undefined;
    await link.until({ timeoutMs: PHASE_MS, signal: options.signal }, ({ now, report }) => {
      const { turn } = readRecord(now.cib);
      recorded = turn?.node === node && turn.halt === undefined && turn.bootId !== containerBootId() ? turn : undefined;
      // Without quorum, the phase may be an old one.
      return recorded === undefined || report.standing.primary ? undefined : quorumObstacle(node);
    });
    if (recorded === undefined) return { node, state: "unchanged", summary: `${node} has no turn to finish.` };

    const turn = new Turn(link, recorded);
    if (recorded.phase === "draining" || recorded.phase === "running")
      throw await turn.halt("The machine restarted before the command was seen to succeed.");
    return haltOnFailure(turn, () => finish(turn));
  });
}

/** Frees the turn, whichever node has it. That node may be half patched, so it stays in standby. */
export function abortPatch(options: LinkOptions = {}): Promise<PatchResult> {
  return withLink(options, async (link, localNode) => {
    let result: PatchResult = { node: localNode, state: "unchanged", summary: "No node has the turn." };
    let id: string | undefined;

    await link.until({ timeoutMs: WRITE_TIMEOUT_MS, signal: options.signal }, async ({ now }, session) => {
      requireWholeCib(now.cib);
      const turn = patchRecordOf(now.cib)?.turn;
      // A second attempt must not abort the next node's turn.
      id ??= turn?.id;
      if (turn?.id !== id) return undefined;

      if (turn !== undefined) {
        const { node, wasStandby } = turn;
        const isDrained = !wasStandby && now.status.nodes.some(({ name, standby }) => name === node && standby);
        const advice = isDrained ? ` It stays in standby. When it is fit for service: systole online ${node}` : "";
        result = { node, state: "aborted", summary: `The turn of ${node} is aborted.${advice}` };
      }
      await writeRecord(session, now.cib, { waiting: [] }, "Patching is aborted.");
      return undefined;
    });
    return result;
  });
}

async function withLink(options: LinkOptions, work: (link: Link, node: string) => Promise<PatchResult>) {
  const link = new Link(options);
  try {
    return await work(link, (await link.session()).hello.node);
  } finally {
    link.close();
  }
}

async function haltOnFailure(turn: Turn, work: () => Promise<PatchResult>): Promise<PatchResult> {
  try {
    return await work();
  } catch (error) {
    throw await turn.halt(error);
  }
}

async function finish(turn: Turn): Promise<PatchResult> {
  const { node } = turn;
  const standing = (await turn.finish()) ? "stays in standby, as it was before" : "is back in service";
  return { node, state: "patched", summary: `${node} is patched, and ${standing}.` };
}

/**
 * Begins the reboot phase. If the cluster cannot spare the node, returns it to service, which is safe because the
 * command has succeeded.
 */
async function prepareReboot(turn: Turn, drain: Applied, options: LinkOptions): Promise<void> {
  try {
    await turn.beginSpared("rebooting", drain);
  } catch (error) {
    if (!hasCode(error, "not-spared")) throw error;
    await undrain(turn, options);
    throw new SystoleError("not-spared", `The command has succeeded, but the reboot was left out. ${errorText(error)}`);
  }
}

/** Undoes the drain. If that fails, it only warns, so as not to hide the error that has led here. */
async function undrain(turn: Turn, { onProgress }: LinkOptions): Promise<void> {
  await turn.undrain().catch((error: unknown) => {
    onProgress?.({ kind: "warning", text: `${turn.node} may still be in standby: ${errorText(error)}` });
  });
}

/** Ends a run whose command has not begun, and lets the other nodes go on. */
async function withdraw(turn: Turn, cause: unknown): Promise<never> {
  const details: string[] = [];
  try {
    if (turn.claim === "turn") await turn.undrain();
    if (turn.claim !== undefined) await turn.leave();
  } catch (error) {
    const state = turn.claim === "turn" ? "still has the turn" : "is still in the queue";
    details.push(`"systole patch --status" shows whether it ${state}. It could not withdraw: ${errorText(error)}`);
  }

  if (!(cause instanceof SystoleError)) throw cause;
  const { code, message, category } = cause;
  throw new SystoleError(code, `${turn.node} was not patched. ${message}`, {
    category,
    details: [...cause.details, ...details],
  });
}
