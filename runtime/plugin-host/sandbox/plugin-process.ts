// Supervises one plugin's process. After an unexpected exit it starts another (restarts.ts), and retries the calls that
// had not begun or are idempotent. A process gets no calls while a ping is unanswered.
//
// The first process defines the manifest, and a later process with a different manifest is refused. An agent's process
// may also exit because it is idle (residency.ts).
//
// The process is called the guest, and a session is the protocol with one guest (session.ts). README.md shows how the
// files of this directory build on each other.

import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { given, isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { withResolvers } from "../../os/concurrency.ts";
import { createController, unlessAborted } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import type { LogLevel } from "../../os/log.ts";
import { setBounded } from "../bounded-map.ts";
import type { Caller } from "../capabilities/context.ts";
import { API_VERSIONS } from "../catalogue/api-version.ts";
import { checkManifest, type Manifest } from "../catalogue/manifest.ts";
import { redact } from "../catalogue/redact.ts";
import { checkClosed } from "../package/closed-check.ts";
import { PluginError } from "../plugin-error.ts";
import { IdleExit, type IdleExitDeps, KEEP_BRIEFLY_MS, KEEP_MS } from "./idle-exit.ts";
import { trimSoon } from "./memory.ts";
import type { MemoryWatch } from "./memory-watch.ts";
import type { GuestProgram } from "./program.ts";
import { Restarts } from "./restarts.ts";
import { GuestFailure, GuestGone, GuestSession } from "./session.ts";
import { watchGuest } from "./watch-guest.ts";
import type { LoadResponse } from "./wire.ts";

/** The abort reason of every attempt. It is shared, because creating an error captures a stack trace, which is slow. */
const ATTEMPT_ENDED = new Error("The call has ended, or its process has exited.");

/**
 * Read-only or idempotent functions, which are retried after a crash. Others are retried only if they certainly had not
 * begun.
 */
const IDEMPOTENT: ReadonlySet<string> = new Set([
  "monitor",
  "preflight",
  "restartCheck",
  "strayCheck",
  "paths",
  "stop",
  "promotion.demote",
  "power",
  "setPower",
  "check",
  "identity",
  "read",
]);
/** Functions whose failure gets a node fenced. A busy process must answer a ping before it gets one. */
const CRITICAL: ReadonlySet<string> = new Set(["stop", "promotion.demote", "power", "setPower"]);
const MAXIMUM_ATTEMPTS = 3;
/** Attempts at the first start while the machine is too busy. */
const MAXIMUM_LATE_STARTS = 5;
const LATE_START_PAUSE_MS = 1_000;

export interface PluginProcessDeps {
  /** Builds the command line of a guest. Rejects with PluginError if no plugin may be started. */
  readonly program: (heapMiB: number) => Promise<GuestProgram>;
  /** An empty working directory. */
  readonly directory: string;
  /** Limits concurrent starts, which would compete for CPU time. */
  readonly startTurn: <Result>(start: () => Promise<Result>) => Promise<Result>;
  /** `text` may have several lines. `origin`: a resource for which this plugin was called. */
  readonly log: (level: LogLevel, text: string, origin?: string) => void;
  /** Reports, in a sentence, that the process has exited and is being restarted. */
  readonly onEnded: (text: string) => void;
  readonly onClosed?: () => void;
  /** Supported plugin API versions. Default: this release's. */
  readonly apis?: readonly number[];
  /** Appended to the source for a debugger. Then only the heap is limited, and the process is started only once. */
  readonly debugComments?: string;
  /** The source may import anything, and `program` is unconfined. */
  readonly fullTrust?: true;
}

/** How many distinct sets of secrets are remembered, to redact them from `console` output. */
const MAX_SECRET_SETS = 1_000;
/** How many resources are remembered as callers: far more than a node runs. */
const MAX_CALLERS = 10_000;
/** The memory limit of the first process, which runs before the manifest is known. */
const FIRST_LIMIT_MIB = 128;
/** The memory limit under a debugger, which retains objects too. */
const DEBUG_LIMIT_MIB = 1_024;

/** One plugin and its current process, if any. The source never changes, and is checked before its first run. */
export class PluginProcess {
  /** The plugin's name in messages: `agents/dummy`, `Plugin ./mine.ts`. */
  readonly #shown: string;
  readonly #source: string;
  readonly #deps: PluginProcessDeps;
  #session: GuestSession | undefined;
  #watch: MemoryWatch | undefined;
  #starting: Promise<GuestSession> | undefined;
  #manifest: Manifest | undefined;
  #limitMiB: number;
  #calls = 0;
  /** Calls that wait for a process. */
  #waiting = 0;
  #lastEnd = "";
  #closed = false;
  #idleExit: IdleExit | undefined;
  #isIdle = false;
  #hasFailedToResume = false;
  #exiting: Promise<void> | undefined;
  #resuming: Promise<void> | undefined;
  readonly #secretSets = new Map<string, readonly string[]>();
  /** The resources for which the plugin was called. It may write to the logs of these only. */
  readonly #callers = new Map<string, true>();
  readonly #restarts = new Restarts(() => this.#restart());
  /** Resolves when a process may have become available. */
  #change = withResolvers();

  constructor(shown: string, source: string, deps: PluginProcessDeps) {
    this.#shown = shown;
    this.#source = source;
    this.#deps = deps;
    this.#limitMiB = deps.debugComments === undefined ? FIRST_LIMIT_MIB : DEBUG_LIMIT_MIB;
  }

  get #apis(): readonly number[] {
    return this.#deps.apis ?? API_VERSIONS;
  }

  get busy(): boolean {
    return this.#calls > 0;
  }

  get pid(): number | undefined {
    return this.#session?.pid;
  }

  /** Whether the plugin takes calls. False while its process is restarted after an unexpected exit. */
  get isReady(): boolean {
    return this.#isIdle || this.pid !== undefined;
  }

  /** Whether the process has exited because it had nothing to do. The next call starts it again. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** From now on, the process exits when it has had no calls for a while, unless it is needed. */
  exitWhenIdle({ timers, isNeeded }: Omit<IdleExitDeps, "exit">): void {
    this.#idleExit = new IdleExit({
      timers,
      isNeeded: () => this.busy || this.#resuming !== undefined || !this.isReady || isNeeded(),
      exit: () => {
        this.#isIdle = true;
        this.#exiting = this.#stopSession();
      },
    });
    this.#idleExit.keepFor(KEEP_MS);
  }

  /**
   * Starts the process if it has exited for being idle, and keeps it for at least `keepMs`. If it cannot start, this
   * rejects with PluginError, as if the plugin were not installed. The next call then tries again.
   */
  resume(keepMs = KEEP_MS): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#idleExit?.keepFor(keepMs);
    if (!this.#isIdle) return Promise.resolve();

    this.#resuming ??= this.#startAfterIdle().finally(() => {
      this.#resuming = undefined;
    });
    return this.#resuming;
  }

  async #startAfterIdle(): Promise<void> {
    try {
      await this.#startFirst();
      this.#hasFailedToResume = false;
    } catch (error) {
      const text = `The process of ${this.#shown} cannot be started: ${oneLine(errorText(error), 300)}.`;
      if (!this.#closed && !this.#hasFailedToResume) this.#deps.onEnded(text);
      this.#hasFailedToResume = true;
      throw new PluginError("plugin-import", text, { isTransient: this.#closed, cause: error });
    }
  }

  /** Starts the first process and returns the manifest. Rejects with PluginError, and then leaves nothing running. */
  async describe(): Promise<Manifest> {
    try {
      if (this.#deps.fullTrust !== true) await checkClosed(Buffer.from(this.#source), this.#shown);
      await this.#startFirst();
      // The memory limit is fixed at a process's start, so a manifest with another limit needs a new process.
      const isFinal = this.#deps.debugComments !== undefined;
      if (!isFinal && this.#manifest !== undefined && this.#manifest.memoryLimitMiB !== this.#limitMiB) {
        this.#limitMiB = this.#manifest.memoryLimitMiB;
        await this.#stopSession();
        await this.#start();
      }
    } catch (error) {
      await this.close();
      throw this.#asPluginError(error);
    }
    if (this.#manifest === undefined) throw new PluginError("plugin-import", `${this.#shown} returned no manifest.`);
    return this.#manifest;
  }

  /**
   * Runs a plugin function (see GuestSession.call). Waits for an available process until the call ends, and retries in
   * a new one where that is safe.
   */
  async call(member: string, args: readonly unknown[], contextAt: number, caller: Caller): Promise<unknown> {
    const { signal } = caller;
    // The guest announces the beginning of a call that is not idempotent. Without that message, a retry is safe.
    const announce = !IDEMPOTENT.has(member);
    const keepMs = caller.isCheck ? KEEP_BRIEFLY_MS : KEEP_MS;

    this.#calls += 1;
    try {
      if (this.#isIdle) await unlessAborted(this.resume(keepMs), signal);
      for (let attempts = 1; ; ) {
        if (this.#session?.busy === true && CRITICAL.has(member)) this.#session.ping();
        const session = this.#session?.isAvailable === true ? this.#session : await this.#available(signal);
        signal.throwIfAborted();
        this.#watch?.pollSoon();

        // Everything that an attempt has started ends with it.
        const attempt = createController(signal);
        const context = caller.contextOf(attempt.signal);
        const { params, node, resource, placement, secrets } = context;
        const leftMs = context.remainingMs();
        const remainingMs = Number.isFinite(leftMs) ? leftMs : undefined;
        setBounded(this.#secretSets, JSON.stringify(secrets), secrets, MAX_SECRET_SETS);
        if (!this.#callers.has(resource)) setBounded(this.#callers, resource, true, MAX_CALLERS);

        try {
          const request = { member, arguments: args, contextAt, params, node, resource, announce, remainingMs };
          return await session.call({ ...request, placement }, context);
        } catch (error) {
          if (!(error instanceof GuestGone)) throw error;
          // The process has died. A call that had not begun is always repeated, and an idempotent one a few times.
          const again = !error.begun || (!announce && attempts < MAXIMUM_ATTEMPTS);
          if (signal.aborted || !again) throw this.#gone(error.message, attempts);
          if (error.begun) attempts += 1;
        } finally {
          attempt.abort(ATTEMPT_ENDED);
        }
      }
    } finally {
      this.#calls -= 1;
      if (this.#calls === 0) this.#watch?.cancelPoll();
      if (!this.#closed) this.#idleExit?.keepFor(keepMs);
    }
  }

  #gone(why: string, attempts: number): GuestGone {
    const often = attempts === 1 ? "" : ` (attempt ${attempts} of this call)`;
    return new GuestGone(`The process of ${this.#shown} ${why}${often}.`);
  }

  /** `console` output belongs to no call, so the secrets of every instance are redacted. */
  #log(level: LogLevel, text: string, origin = ""): void {
    let clean = text;
    for (const secrets of this.#secretSets.values()) clean = redact(clean, secrets);
    this.#deps.log(level, clean, this.#callers.has(origin) ? origin : undefined);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#restarts.stop();
    this.#idleExit?.stop();
    this.#changed();
    await this.#starting?.catch(() => undefined);
    await Promise.all([this.#stopSession(), this.#exiting]);
    this.#deps.onClosed?.();
  }

  #changed(): void {
    const { resolve } = this.#change;
    this.#change = withResolvers();
    resolve();
  }

  /** Waits for a guest that accepts calls, until the signal fires. */
  async #available(signal: AbortSignal): Promise<GuestSession> {
    signal.throwIfAborted();
    const gone = (): GuestGone =>
      new GuestGone(
        `The process of ${this.#shown} ${this.#closed ? "is being ended" : `is not running: the last one ${this.#lastEnd}`}.`,
      );
    let onAbort = (): void => undefined;
    const aborted = new Promise<never>((_, reject) => {
      onAbort = () => reject(gone());
      signal.addEventListener("abort", onAbort, { once: true });
    });
    this.#waiting += 1;
    this.#restarts.hasten();
    try {
      while (!this.#closed) {
        if (this.#session?.isAvailable === true) return this.#session;
        await Promise.race([this.#change.promise, aborted]);
      }
      throw gone();
    } finally {
      this.#waiting -= 1;
      signal.removeEventListener("abort", onAbort);
    }
  }

  /** Starts a process when none runs, and retries a start that fails only because the machine is busy. */
  async #startFirst(): Promise<void> {
    for (let starts = 1; ; starts += 1) {
      try {
        await this.#start();
        return;
      } catch (error) {
        if (!(error instanceof GuestGone && error.late) || starts >= MAXIMUM_LATE_STARTS || this.#closed) throw error;
        this.#deps.onEnded(`${this.#shown} ${error.message}; it is started again.`);
        await sleep(LATE_START_PAUSE_MS);
      }
    }
  }

  async #start(): Promise<GuestSession> {
    this.#starting = this.#deps.startTurn(() => this.#startSession());
    try {
      return await this.#starting;
    } finally {
      this.#starting = undefined;
      this.#changed();
    }
  }

  async #startSession(): Promise<GuestSession> {
    const program = await this.#deps.program(this.#limitMiB);
    if (this.#closed) throw new GuestGone("is being ended");

    const session = new GuestSession(program, this.#deps.directory, {
      log: (level, text, origin) => this.#log(level, text, origin),
      onPong: () => this.#changed(),
      ended: (why) => {
        watch?.stop();
        cancelTrim?.();
        this.#ended(session, why);
      },
    });

    const isBusy = (): boolean => this.busy || this.#session !== session;
    // In a debugger, nothing but the heap is limited.
    const watch = this.#deps.debugComments === undefined ? watchGuest(session, this.#limitMiB, isBusy) : undefined;
    const { pid } = session;
    const cancelTrim = pid !== undefined && program.confinement === "sandboxed" ? trimSoon(pid, isBusy) : undefined;

    try {
      const { debugComments } = this.#deps;
      const request = {
        name: this.#shown,
        source: this.#source,
        kinds: PLUGIN_KINDS,
        apis: this.#apis,
        ...given({ debugComments }),
      };
      this.#accept(await session.load(request));
    } catch (error) {
      session.end("was refused");
      throw error;
    }

    this.#session = session;
    this.#isIdle = false;
    this.#watch = watch;
    this.#restarts.began();
    return session;
  }

  /** Verifies the guest's response to `load`. */
  #accept(response: unknown): void {
    const loaded = readLoadResponse(response);
    const digest = createHash("sha512").update(this.#source).digest("hex");
    if (loaded?.digest !== digest)
      throw new PluginError(
        "plugin-import",
        `${this.#shown}: its process has loaded a different bundle than it was given.`,
      );
    const manifest = checkManifest(loaded.summary, this.#shown, this.#apis);
    if (this.#manifest === undefined) this.#manifest = manifest;
    else if (JSON.stringify(manifest) !== JSON.stringify(this.#manifest))
      throw new PluginError("plugin-manifest", `${this.#shown} has a different definition each time it is loaded.`);
  }

  async #stopSession(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.close();
  }

  /** Restarts the process if the current one has exited unexpectedly. */
  #ended(session: GuestSession, why: string): void {
    this.#lastEnd = why;
    if (this.#session !== session) return;
    this.#session = undefined;
    if (!this.#closed) this.#scheduleRestart(why);
  }

  #scheduleRestart(why: string): void {
    const pauseMs = this.#restarts.ended(this.#waiting > 0);
    const when = pauseMs === 0 ? "at once" : `in ${pauseMs} ms`;
    this.#deps.onEnded(`The process of ${this.#shown} ${oneLine(why, 300)}; it is started again ${when}.`);
  }

  #restart(): void {
    this.#start().catch((error: unknown) => {
      this.#lastEnd = `could not be started: ${errorText(error)}`;
      if (!this.#closed) this.#scheduleRestart(this.#lastEnd);
    });
  }

  #asPluginError(error: unknown): PluginError {
    if (error instanceof PluginError) return error;
    if (error instanceof GuestFailure) {
      const code = error.code === "plugin-syntax" || error.code === "plugin-manifest" ? error.code : "plugin-import";
      return new PluginError(code, `${this.#shown} failed while it was loaded: ${error.message}.`);
    }
    return new PluginError("plugin-import", `${this.#shown} ${errorText(error)}.`, { isTransient: true, cause: error });
  }
}

function readLoadResponse(response: unknown): LoadResponse | undefined {
  if (!isRecord(response) || typeof response["digest"] !== "string" || !isRecord(response["summary"])) return undefined;
  const { branded, kind, api, spec, functions, warnings } = response["summary"];
  const texts = (list: unknown): string[] => (Array.isArray(list) ? list.map(String) : []);
  const summary = {
    branded: branded === true,
    kind,
    api,
    spec,
    functions: texts(functions),
    warnings: texts(warnings),
  };
  return { digest: response["digest"], summary };
}
