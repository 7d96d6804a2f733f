// The connection to the node that is patched. It outlasts restarts of that node, and changes of the coordinator.

import { setTimeout as sleep } from "node:timers/promises";
import { problemLine } from "../../advice/problem.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { problem, restated } from "../../advice/table.ts";
import { type ErrorCode, SystoleError } from "../../os/errors.ts";
import { DEFAULT_SOCKET } from "../../os/paths.ts";
import { thisUser } from "../caller.ts";
import type { WaitOptions } from "../change/types.ts";
import { connectApi } from "../connection.ts";
import { quorumInputOf } from "../nodes/departure.ts";
import { type Obstacle, temporary } from "../resources/rolling-steps.ts";
import { createSession, type Session } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { Snapshot } from "../wait/snapshot.ts";
import { RETRY, type State } from "./obstacles.ts";

/** Polling can be slow, because a turn takes tens of seconds, and should be, because every waiting node polls. */
const POLL_MS = 750;

/** An attempt that fails with one of these is repeated. */
const TEMPORARY_ERRORS: ReadonlySet<ErrorCode> = new Set([
  "not-running",
  "connection-lost",
  "no-answer",
  "no-coordinator",
  "coordinator-changed",
  "no-quorum",
  "unavailable",
  "unknown",
  "busy",
  "timeout",
  "vetoed",
  "veto-unknown",
] as const);

export interface LinkOptions extends Pick<WaitOptions, "signal" | "onProgress"> {
  /** The control socket of the node on this machine. Default: `SYSTOLE_SOCKET`, or else the standard path. */
  readonly socket?: string;
  /** Recorded in the history. */
  readonly who?: string;
}

export interface RetryOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** How long an obstacle that is marked as final must last before the wait fails. */
  readonly graceMs?: number;
  /** How long there must be no obstacle before the wait succeeds. */
  readonly stableMs?: number;
}

/** One try of a step, which returns what prevents it, if anything. It must be safe to repeat, also after a success. */
export type Attempt = (state: State, session: Session) => Obstacle | undefined | Promise<Obstacle | undefined>;

export class Link {
  readonly options: LinkOptions;
  #session: Session | undefined;
  #reported = "";

  constructor(options: LinkOptions) {
    this.options = options;
  }

  async session(): Promise<Session> {
    const { socket = process.env["SYSTOLE_SOCKET"] || DEFAULT_SOCKET, who = thisUser() } = this.options;
    if (this.#session !== undefined) return this.#session;

    this.#session = createSession(await connectApi(socket), who);
    void this.#session.closed.then(() => {
      this.#session = undefined;
    });
    return this.#session;
  }

  close(): void {
    this.#session?.close();
  }

  /**
   * Repeats the attempt until it meets no obstacle.
   * @throws SystoleError `not-spared` at a final obstacle, `still-working` at the timeout, `interrupted`
   */
  async until({ timeoutMs, signal, graceMs = 0, stableMs = 0 }: RetryOptions, attempt: Attempt): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    let last: { readonly isFinal: boolean | undefined; readonly sinceMs: number } | undefined;

    while (!signal?.aborted) {
      const obstacle = await this.#try(attempt);
      const nowMs = performance.now();
      if (last === undefined || last.isFinal !== obstacle?.isFinal)
        last = { isFinal: obstacle?.isFinal, sinceMs: nowMs };

      const lastedMs = nowMs - last.sinceMs;
      if (obstacle === undefined && lastedMs >= stableMs) return;

      const text = obstacle && problemLine(obstacle.problem);
      const data = { problem: obstacle?.problem };
      if (obstacle?.isFinal && lastedMs >= graceMs) throw new SystoleError("not-spared", text ?? "", { data });
      if (obstacle !== undefined && nowMs >= untilMs)
        throw new SystoleError("still-working", `The wait has timed out. ${text || this.#reported}`.trim(), { data });

      if (text && text !== this.#reported) {
        this.#reported = text;
        this.options.onProgress?.({ kind: "waiting", text: `Waiting: ${text}` });
      }
      // Random, so that the losers of a race do not collide again.
      await sleep(POLL_MS * (0.5 + Math.random()));
    }
    throw new SystoleError("interrupted", "It was interrupted.");
  }

  async #try(attempt: Attempt): Promise<Obstacle | undefined> {
    try {
      const session = await this.session();
      const { node } = session.hello;
      const report = await session.call("status", { pending: true }, { timeoutMs: QUERY_TIMEOUT_MS });
      const input = await quorumInputOf(session, report);
      if (!input?.report.standing.established) return temporary(restated("not-primary", "The cluster is forming."));

      return await attempt({ ...input, node, now: new Snapshot(report.cib, statusOfReport(report)) }, session);
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      if (error.code === "stale") return RETRY;
      if (TEMPORARY_ERRORS.has(error.code)) return temporary(problem("still-working", error.message));
      throw error;
    }
  }
}
