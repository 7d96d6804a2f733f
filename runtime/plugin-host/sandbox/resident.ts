// A plugin's process as the rest of the host knows it: it is there, or it is being started again. When a guest ends in any
// way but by the host, the next one is started (restarts.ts), and is given the calls that the last one did not begin or that may be
// repeated. A process that was asked whether it still turns gets no call before it has answered.
//
// The first guest says what the plugin is; a later one that says anything else runs other code, and is not used.

import { createHash } from "node:crypto";
import { given, isRecord } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { errorText } from "../../os/errors.ts";
import { setBounded } from "../bounded-map.ts";
import type { Caller } from "../capabilities/context.ts";
import { API_VERSIONS } from "../catalogue/api-version.ts";
import { checkManifest, type Manifest } from "../catalogue/manifest.ts";
import { checkClosed } from "../package/closed-check.ts";
import { PluginError } from "../plugin-error.ts";
import type { MemoryWatch } from "./memory-watch.ts";
import type { GuestProgram } from "./program.ts";
import { Restarts } from "./restarts.ts";
import { GuestFailure, GuestGone, GuestSession } from "./session.ts";
import { watchGuest } from "./watch-guest.ts";
import type { LoadAnswer } from "./wire.ts";

/** Made once: an error takes a trace of the stack, and every attempt ends. */
const ATTEMPT_ENDED = new Error("The process that began this is gone, or has answered.");

/**
 * Functions that only look, or bring about what may be so already: when nobody knows how far one came, it is called again. All others
 * are, when the last process certainly did not begin them.
 */
const REPEATABLE: ReadonlySet<string> = new Set([
  "monitor",
  "stop",
  "promotion.demote",
  "power",
  "setPower",
  "check",
  "identity",
  "read",
]);
/** Those whose failure costs a node: they go to no process that may be stuck in another call. */
const DECISIVE: ReadonlySet<string> = new Set(["stop", "promotion.demote", "power", "setPower"]);
/** So many processes may end in a call before that is its answer. */
const MAXIMUM_ATTEMPTS = 3;
/** So often a plugin is looked at anew because the machine gave it no time. */
const MAXIMUM_LATE_STARTS = 5;
const LATE_START_PAUSE_MS = 1_000;

/** What a plugin's process needs of its surroundings. */
export interface ResidentSurroundings {
  /** The program for a heap of so many MiB. Rejects with PluginError when no plugin may be started. */
  readonly program: (heapMiB: number) => Promise<GuestProgram>;
  /** An empty folder. */
  readonly folder: string;
  /** Lets only so many guests start at a time: they would take each other's time to answer. */
  readonly startTurn: <Result>(start: () => Promise<Result>) => Promise<Result>;
  readonly log: (level: "debug" | "info" | "warn" | "error", text: string) => void;
  /** It ended and is started again. `text`: a sentence. */
  readonly onEnded: (text: string) => void;
  /** It was closed for good. */
  readonly onClosed?: () => void;
  /** Versions of the plugin API that run here; those of this release if not given. */
  readonly apis?: readonly number[];
  /** Comments behind the source, when it runs in a debugger. Then nothing but the heap limits its memory, and it is started only once. */
  readonly debugComments?: string;
  /** The source may import what it likes: `program` holds nothing back. */
  readonly fullTrust?: true;
}

type LogLevel = "debug" | "info" | "warn" | "error";

/** Instances whose secrets are known here. */
const REMEMBERED_INSTANCES = 1_000;
/** Before a plugin has said how much it needs. */
const FIRST_LIMIT_MIB = 128;
/** In a debugger, which holds objects as well. */
const DEBUG_LIMIT_MIB = 1_024;

/** One plugin of this node in its process. Its source is looked at before it runs for the first time: it cannot change here. */
export class Resident {
  /** `agents/dummy`, `Plugin ./mine.ts`. */
  readonly #shown: string;
  readonly #source: string;
  readonly #around: ResidentSurroundings;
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
  /** By resource. */
  readonly #redactors = new Map<string, (text: string) => string>();
  readonly #restarts = new Restarts(() => this.#startAgain());
  /** Resolves when there is perhaps a process that takes calls. */
  #change = changes();

  constructor(shown: string, source: string, around: ResidentSurroundings) {
    this.#shown = shown;
    this.#source = source;
    this.#around = around;
    this.#limitMiB = around.debugComments === undefined ? FIRST_LIMIT_MIB : DEBUG_LIMIT_MIB;
  }

  get #apis(): readonly number[] {
    return this.#around.apis ?? API_VERSIONS;
  }

  /** Whether somebody waits for it. */
  get busy(): boolean {
    return this.#calls > 0;
  }

  /** The process, while there is one. */
  get pid(): number | undefined {
    return this.#session?.pid;
  }

  /** Starts it for the first time and says what the plugin is. Rejects with PluginError; then nothing runs. */
  async describe(): Promise<Manifest> {
    try {
      if (this.#around.fullTrust !== true) await checkClosed(Buffer.from(this.#source), this.#shown);
      await this.#startFirst();
      const isFinal = this.#around.debugComments !== undefined;
      if (!isFinal && this.#manifest !== undefined && this.#manifest.memoryLimitMiB !== this.#limitMiB) {
        this.#limitMiB = this.#manifest.memoryLimitMiB;
        await this.#stopSession();
        await this.#start();
      }
    } catch (error) {
      await this.close();
      throw this.#asPluginError(error);
    }
    if (this.#manifest === undefined) throw new PluginError("plugin-import", `${this.#shown} said nothing of itself.`);
    return this.#manifest;
  }

  /**
   * Runs a function of the plugin; see GuestSession.call. Waits for a process that takes calls, but not past the end of the call, and goes to
   * the next one when that may be done.
   */
  async call(member: string, args: readonly unknown[], contextAt: number, caller: Caller): Promise<unknown> {
    const { lifetime } = caller;
    const announce = !REPEATABLE.has(member);
    this.#calls += 1;
    try {
      for (let attempts = 1; ; ) {
        if (this.#session?.busy === true && DECISIVE.has(member)) this.#session.check();
        const session = this.#session?.answers === true ? this.#session : await this.#available(lifetime.signal);
        lifetime.throwIfOver();
        this.#watch?.stir();
        // What an attempt has started ends with it.
        const context = caller.contextOf(lifetime.part());
        const { params, node, resource } = context;
        const leftMs = context.remainingMs();
        const remainingMs = Number.isFinite(leftMs) ? leftMs : undefined;
        setBounded(this.#redactors, resource, context.redact, REMEMBERED_INSTANCES);
        try {
          const request = { member, arguments: args, contextAt, params, node, resource, announce, remainingMs };
          return await session.call(request, context);
        } catch (error) {
          if (!(error instanceof GuestGone)) throw error;
          const again = !error.begun || (!announce && attempts < MAXIMUM_ATTEMPTS);
          if (lifetime.isOver || !again) throw this.#gone(error.message, attempts);
          if (error.begun) attempts += 1;
        } finally {
          context.lifetime.end(ATTEMPT_ENDED);
        }
      }
    } finally {
      this.#calls -= 1;
      if (this.#calls === 0) this.#watch?.rest();
    }
  }

  #gone(why: string, attempts: number): GuestGone {
    const often = attempts === 1 ? "" : `, as ${attempts - 1} before it that were given the same call`;
    return new GuestGone(`The process of ${this.#shown} ${why}${often}.`);
  }

  /** What is written to `console` belongs to no call: the secrets of every instance are blotted out of it. */
  #log(level: LogLevel, text: string): void {
    let clean = text;
    for (const redact of this.#redactors.values()) clean = redact(clean);
    this.#around.log(level, clean);
  }

  /** Ends it for good. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#restarts.stop();
    this.#changed();
    await this.#starting?.catch(() => undefined);
    await this.#stopSession();
    this.#around.onClosed?.();
  }

  #changed(): void {
    const { resolve } = this.#change;
    this.#change = changes();
    resolve();
  }

  /** A guest that takes calls, when there is one before the signal fires. */
  async #available(signal: AbortSignal): Promise<GuestSession> {
    signal.throwIfAborted();
    const gone = (): GuestGone =>
      new GuestGone(
        `The process of ${this.#shown} ${this.#closed ? "is being ended" : `is not there: the last one ${this.#lastEnd}`}.`,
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
        if (this.#session?.answers === true) return this.#session;
        await Promise.race([this.#change.promise, aborted]);
      }
      throw gone();
    } finally {
      this.#waiting -= 1;
      signal.removeEventListener("abort", onAbort);
    }
  }

  /** A machine that is too busy says nothing about a plugin: then it is started again, some times. */
  async #startFirst(): Promise<void> {
    for (let starts = 1; ; starts += 1) {
      try {
        await this.#start();
        return;
      } catch (error) {
        if (!(error instanceof GuestGone && error.late) || starts >= MAXIMUM_LATE_STARTS || this.#closed) throw error;
        this.#around.onEnded(`${this.#shown} ${error.message}; it is started again.`);
        await new Promise((resolve) => setTimeout(resolve, LATE_START_PAUSE_MS));
      }
    }
  }

  async #start(): Promise<GuestSession> {
    this.#starting = this.#around.startTurn(() => this.#startSession());
    try {
      return await this.#starting;
    } finally {
      this.#starting = undefined;
      this.#changed();
    }
  }

  async #startSession(): Promise<GuestSession> {
    const program = await this.#around.program(this.#limitMiB);
    if (this.#closed) throw new GuestGone("is being ended");
    const session = new GuestSession(program, this.#around.folder, {
      log: (level, text) => this.#log(level, text),
      turned: () => this.#changed(),
      ended: (why) => {
        watch?.stop();
        this.#ended(session, why);
      },
    });
    const isBusy = (): boolean => this.busy || this.#session !== session;
    // In a debugger, nothing but the heap is limited.
    const watch = this.#around.debugComments === undefined ? watchGuest(session, this.#limitMiB, isBusy) : undefined;
    try {
      const { debugComments } = this.#around;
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
    this.#watch = watch;
    this.#restarts.began();
    return session;
  }

  /** What a guest says that it has loaded. */
  #accept(answer: unknown): void {
    const loaded = readLoadAnswer(answer);
    const digest = createHash("sha512").update(this.#source).digest("hex");
    if (loaded?.digest !== digest)
      throw new PluginError("plugin-import", `${this.#shown}: its process has loaded other bytes than it was given.`);
    const manifest = checkManifest(loaded.summary, this.#shown, this.#apis);
    if (this.#manifest === undefined) this.#manifest = manifest;
    else if (JSON.stringify(manifest) !== JSON.stringify(this.#manifest))
      throw new PluginError("plugin-manifest", `${this.#shown} defines something else each time it is loaded.`);
  }

  async #stopSession(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.close();
  }

  /** A guest has ended. If it was the one at work, and not by the host's wish, there will be another. */
  #ended(session: GuestSession, why: string): void {
    this.#lastEnd = why;
    if (this.#session !== session) return;
    this.#session = undefined;
    if (!this.#closed) this.#again(why);
  }

  #again(why: string): void {
    const pauseMs = this.#restarts.ended(this.#waiting > 0);
    const when = pauseMs === 0 ? "at once" : `in ${pauseMs} ms`;
    this.#around.onEnded(`The process of ${this.#shown} ${oneLine(why, 300)}; it is started again ${when}.`);
  }

  #startAgain(): void {
    this.#start().catch((error: unknown) => {
      this.#lastEnd = `could not be started: ${errorText(error)}`;
      if (!this.#closed) this.#again(this.#lastEnd);
    });
  }

  #asPluginError(error: unknown): PluginError {
    if (error instanceof PluginError) return error;
    if (error instanceof GuestFailure) {
      const code = error.code === "plugin-syntax" ? "plugin-syntax" : "plugin-import";
      return new PluginError(code, `${this.#shown} failed while it was loaded: ${error.message}.`);
    }
    return new PluginError("plugin-import", `${this.#shown} ${errorText(error)}.`, { passing: true, cause: error });
  }
}

/** A moment that comes once. */
function changes(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

/** The answer to `load`, if it is one. */
function readLoadAnswer(answer: unknown): LoadAnswer | undefined {
  if (!isRecord(answer) || typeof answer["digest"] !== "string" || !isRecord(answer["summary"])) return undefined;
  const { branded, kind, api, spec, functions } = answer["summary"];
  const names = Array.isArray(functions) ? functions.map(String) : [];
  return { digest: answer["digest"], summary: { branded: branded === true, kind, api, spec, functions: names } };
}
