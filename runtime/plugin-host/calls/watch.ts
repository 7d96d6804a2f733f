// Calls of a plugin with everything that it did in them, for its author: `systole dev` asks for them. Nothing is kept when nobody has asked lately.

import { KINDS, referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import { type PluginWish, written } from "../capabilities/call-trace.ts";

/** Who has not asked for so long looks no longer. */
const LOOKS_ON_MS = 20_000;
/** A question without news is answered after this time. */
const NO_NEWS_MS = 5_000;
/** Calls that are kept for the next question, and deeds of one call. */
const MAXIMUM_CALLS = 100;
const MAXIMUM_DEEDS = 100;
const MAXIMUM_LOG_LINES = 200;
const LONGEST_TEXT = 1_000;

/** One use of `ctx`, as the author would write it. */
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
  /** How many deeds of the call came before it. */
  readonly afterDeeds: number;
}

/** A line of the node's log. That of a plugin's `console` has no resource, and names the plugin as messages do. */
type LogLine = Omit<SeenLogLine, "afterDeeds"> & { readonly plugin?: string; readonly resource?: string };

/** One call of a plugin. */
export interface SeenCall {
  readonly subject: string;
  readonly verb: string;
  readonly tookMs: number;
  /** `running`, `done`, `error`, ... */
  readonly outcome: string;
  readonly reason?: string;
  readonly good: boolean;
  readonly deeds: readonly SeenDeed[];
  /** Deeds that were too many. */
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

/** What a question is answered with. `last`: from there on the next question asks. */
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

/** What a call came to, whatever the kind of plugin. */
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

/** The calls of one node. */
export class CallWatch {
  #askedMs = Number.NEGATIVE_INFINITY;
  #last = 0;
  #kept: Kept[] = [];
  /** Of the calls under way, by what they are for. */
  readonly #underWay = new Map<string, UnderWay>();
  /** By plugin: what it has written to `console` between its calls. The next call shows it. */
  readonly #between = new Map<string, SeenLogLine[]>();
  readonly #waiting = new Set<() => void>();

  /** Whether somebody looks on. */
  get looksOn(): boolean {
    return performance.now() - this.#askedMs < LOOKS_ON_MS;
  }

  /** A call begins; gives back its outcome. */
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

  /** A plugin has done something, or was not allowed to. */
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

  /** A line of the log. One of `console` belongs to no call, and goes to the plugin's newest. */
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

  /** The calls of a plugin after that number; waits a while for one. Without a number: from now on. */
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
