// Records plugin calls with their capability calls and log lines for `systole dev`. Nothing is recorded unless a client has polled recently.

import { KINDS, referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import { type PluginWish, written } from "../capabilities/call-trace.ts";

/** Recording stops this long after the last poll. */
const LOOKS_ON_MS = 20_000;
/** A long poll returns empty after this time. */
const NO_NEWS_MS = 5_000;
const MAXIMUM_CALLS = 100;
const MAXIMUM_DEEDS = 100;
const MAXIMUM_LOG_LINES = 200;
const LONGEST_TEXT = 1_000;

/** One capability call, formatted as source code. */
export interface SeenDeed {
  readonly text: string;
  readonly tookMs: number;
  readonly result?: string;
  readonly failure?: { readonly denied: boolean; readonly text: string };
}

/** A line that the plugin has logged, or written to `console`. */
export interface SeenLogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly text: string;
  /** The number of capability calls before it. */
  readonly afterDeeds: number;
}

/** A line of the node's log. One from `console` has no resource, and names the plugin as messages do. */
type LogLine = Omit<SeenLogLine, "afterDeeds"> & { readonly plugin?: string; readonly resource?: string };

export interface SeenCall {
  readonly subject: string;
  readonly verb: string;
  readonly tookMs: number;
  /** `running`, `done`, `error`, ... */
  readonly outcome: string;
  readonly reason?: string;
  readonly good: boolean;
  readonly deeds: readonly SeenDeed[];
  /** The number of omitted capability calls. */
  readonly more: number;
  /** Absent if it is empty. */
  readonly log?: readonly SeenLogLine[];
}

interface UnderWay {
  /** The plugin, as messages name it. */
  readonly shown: string;
  readonly deeds: SeenDeed[];
  readonly log: SeenLogLine[];
  more: number;
}

interface Kept {
  readonly number: number;
  readonly kind: SandboxedKind;
  readonly plugin: string;
  readonly call: SeenCall;
}

/** The response to a poll. `last` is the cursor for the next one. */
export interface CallNews {
  readonly calls: readonly SeenCall[];
  readonly last: number;
}

const BAD: ReadonlySet<unknown> = new Set(["error", "timeout", "unknown", "failed", "refused", "gone"]);

function short(text: string): string {
  return text.length > LONGEST_TEXT ? `${text.slice(0, LONGEST_TEXT)}…` : text;
}

function shownName(kind: SandboxedKind, plugin: string): string {
  const prefix = KINDS[kind].prefixes.find((one) => plugin.startsWith(one)) ?? "";
  return `Plugin ${referenceOf(kind, plugin.slice(prefix.length))}`;
}

function endOf(outcome: object): Pick<SeenCall, "outcome" | "reason" | "good"> {
  const said: unknown =
    Reflect.get(outcome, "state") ?? Reflect.get(outcome, "power") ?? Reflect.get(outcome, "outcome");
  const reason: unknown = Reflect.get(outcome, "reason");
  return {
    outcome: String(said),
    good: !BAD.has(said),
    ...(typeof reason === "string" ? { reason: short(reason) } : {}),
  };
}

export class CallWatch {
  #askedMs = Number.NEGATIVE_INFINITY;
  #last = 0;
  #kept: Kept[] = [];
  /** Calls in flight, by subject. */
  readonly #underWay = new Map<string, UnderWay>();
  /** By plugin: `console` output between calls. The next call shows it. */
  readonly #between = new Map<string, SeenLogLine[]>();
  readonly #waiting = new Set<() => void>();

  get looksOn(): boolean {
    return performance.now() - this.#askedMs < LOOKS_ON_MS;
  }

  /** Records a call, and passes its outcome through. */
  follow<Outcome extends object>(
    kind: SandboxedKind,
    verb: string,
    { subject, plugin }: { readonly subject: string; readonly plugin: string },
    outcome: Promise<Outcome>,
  ): Promise<Outcome> {
    if (!this.looksOn) return outcome;
    const beganMs = performance.now();
    const shown = shownName(kind, plugin);
    const done: UnderWay = { shown, deeds: [], log: this.#between.get(shown) ?? [], more: 0 };
    this.#between.delete(shown);
    this.#underWay.set(subject, done);
    void outcome.then((end) => {
      if (this.#underWay.get(subject) === done) this.#underWay.delete(subject);
      const tookMs = performance.now() - beganMs;
      const { deeds, more, log } = done;
      this.#keep(kind, plugin, { subject, verb, tookMs, ...endOf(end), deeds, more, ...(log.length > 0 && { log }) });
    });
    return outcome;
  }

  wish({ resource, name, args, tookMs, result, failure }: PluginWish): void {
    const call = this.#underWay.get(resource);
    if (call === undefined) return;
    if (call.deeds.length >= MAXIMUM_DEEDS) {
      call.more += 1;
      return;
    }
    call.deeds.push({
      text: short(`${name}(${args.map(written).join(", ")})`),
      tookMs,
      ...(result === undefined || result === null ? {} : { result: short(written(result)) }),
      ...(failure === undefined ? {} : { failure: { ...failure, text: short(failure.text) } }),
    });
  }

  /** A line from `console` belongs to no call, and is attached to the plugin's newest. */
  log({ level, text, plugin, resource }: LogLine): void {
    if (plugin === undefined || !this.looksOn) return;
    const call =
      resource === undefined
        ? [...this.#underWay.values()].findLast(({ shown }) => shown === plugin)
        : this.#underWay.get(resource);
    if (call === undefined && resource !== undefined) return;
    const lines = call?.log ?? this.#between.get(plugin) ?? [];
    if (call === undefined) this.#between.set(plugin, lines);
    if (lines.length < MAXIMUM_LOG_LINES) lines.push({ level, text: short(text), afterDeeds: call?.deeds.length ?? 0 });
  }

  /** Long poll for a plugin's calls after the cursor. Without a cursor, it returns the current one. */
  async after(kind: SandboxedKind, name: string, after?: number): Promise<CallNews> {
    this.#askedMs = performance.now();
    if (after === undefined) return { calls: [], last: this.#last };
    const names = [name, ...KINDS[kind].prefixes.map((prefix) => prefix + name)];
    const news = (): Kept[] =>
      this.#kept.filter((one) => one.number > after && one.kind === kind && names.includes(one.plugin));
    const endMs = performance.now() + NO_NEWS_MS;
    while (news().length === 0 && performance.now() < endMs) await this.#change(endMs - performance.now());
    return { calls: news().map(({ call }) => call), last: this.#last };
  }

  #keep(kind: SandboxedKind, plugin: string, call: SeenCall): void {
    this.#last += 1;
    this.#kept = [...this.#kept, { number: this.#last, kind, plugin, call }].slice(-MAXIMUM_CALLS);
    for (const wake of this.#waiting) wake();
  }

  #change(mostMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, mostMs).unref();
      this.#waiting.add(wake);
    });
  }
}
