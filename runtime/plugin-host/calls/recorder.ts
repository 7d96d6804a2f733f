// Records plugin calls with their capability calls and log lines for `systole dev`. Nothing is recorded unless a client
// has polled recently.

import { KINDS, referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import type { TracedCall, TracedCapabilityCall, TracedLogLine } from "../../model/plugins/schema.ts";
import { type CapabilityCall, formatValue } from "../capabilities/call-trace.ts";

/** Recording stops this long after the last poll. */
const RECORDING_MS = 20_000;
/** A long poll returns empty after this time. */
const LONG_POLL_MS = 5_000;
const MAXIMUM_CALLS = 100;
const MAX_CAPABILITY_CALLS = 100;
const MAXIMUM_LOG_LINES = 200;
const MAX_TEXT_LENGTH = 1_000;

/** A line of the node's log. A line from `console` has no resource, and its `plugin` is the name used in messages. */
type LogLine = Omit<TracedLogLine, "afterDeeds"> & { readonly plugin?: string; readonly resource?: string };

interface CallInProgress {
  readonly shown: string;
  /** The capability calls that it has made. */
  readonly deeds: TracedCapabilityCall[];
  readonly log: TracedLogLine[];
  /** The number of capability calls beyond the limit. */
  more: number;
}

interface RecordedCall {
  readonly number: number;
  readonly kind: SandboxedKind;
  readonly plugin: string;
  readonly call: TracedCall;
}

/** The response to a poll. `last` is the cursor for the next one. */
export interface TracedCalls {
  readonly calls: readonly TracedCall[];
  readonly last: number;
}

const FAILED_OUTCOMES: ReadonlySet<unknown> = new Set(["error", "timeout", "unknown", "failed", "refused", "gone"]);

function truncate(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;
}

function shownName(kind: SandboxedKind, plugin: string): string {
  const prefix = KINDS[kind].prefixes.find((one) => plugin.startsWith(one)) ?? "";
  return `Plugin ${referenceOf(kind, plugin.slice(prefix.length))}`;
}

function endOf(outcome: object): Pick<TracedCall, "outcome" | "reason" | "good"> {
  const output: unknown =
    Reflect.get(outcome, "state") ?? Reflect.get(outcome, "power") ?? Reflect.get(outcome, "outcome");
  const reason: unknown = Reflect.get(outcome, "reason");
  return {
    outcome: String(output),
    good: !FAILED_OUTCOMES.has(output),
    ...(typeof reason === "string" ? { reason: truncate(reason) } : {}),
  };
}

export class CallRecorder {
  #polledMs = Number.NEGATIVE_INFINITY;
  #last = 0;
  #recorded: RecordedCall[] = [];
  /** Calls in flight, by subject. */
  readonly #inProgress = new Map<string, CallInProgress>();
  /** By plugin: `console` output between calls. The next call shows it. */
  readonly #between = new Map<string, TracedLogLine[]>();
  readonly #waiting = new Set<() => void>();

  get isTracing(): boolean {
    return performance.now() - this.#polledMs < RECORDING_MS;
  }

  /** Records a call, and passes its outcome through. */
  follow<Outcome extends object>(
    kind: SandboxedKind,
    verb: string,
    { subject, plugin }: { readonly subject: string; readonly plugin: string },
    outcome: Promise<Outcome>,
  ): Promise<Outcome> {
    if (!this.isTracing) return outcome;
    const beganMs = performance.now();
    const shown = shownName(kind, plugin);
    const progress: CallInProgress = { shown, deeds: [], log: this.#between.get(shown) ?? [], more: 0 };
    this.#between.delete(shown);
    this.#inProgress.set(subject, progress);
    void outcome.then((end) => {
      if (this.#inProgress.get(subject) === progress) this.#inProgress.delete(subject);
      const tookMs = performance.now() - beganMs;
      const { deeds, more, log } = progress;
      this.#record(kind, plugin, { subject, verb, tookMs, ...endOf(end), deeds, more, ...(log.length > 0 && { log }) });
    });
    return outcome;
  }

  addCapabilityCall({ resource, name, args, tookMs, result, failure }: CapabilityCall): void {
    const call = this.#inProgress.get(resource);
    if (call === undefined) return;
    if (call.deeds.length >= MAX_CAPABILITY_CALLS) {
      call.more += 1;
      return;
    }
    call.deeds.push({
      text: truncate(`${name}(${args.map(formatValue).join(", ")})`),
      tookMs,
      ...(result === undefined || result === null ? {} : { result: truncate(formatValue(result)) }),
      ...(failure === undefined ? {} : { failure: { ...failure, text: truncate(failure.text) } }),
    });
  }

  /** Adds a log line to its call. A line from `console` belongs to no call, and goes to the plugin's newest. */
  log({ level, text, plugin, resource }: LogLine): void {
    if (plugin === undefined || !this.isTracing) return;
    const call =
      resource === undefined
        ? [...this.#inProgress.values()].findLast(({ shown }) => shown === plugin)
        : this.#inProgress.get(resource);
    if (call === undefined && resource !== undefined) return;
    const lines = call?.log ?? this.#between.get(plugin) ?? [];
    if (call === undefined) this.#between.set(plugin, lines);
    if (lines.length < MAXIMUM_LOG_LINES)
      lines.push({ level, text: truncate(text), afterDeeds: call?.deeds.length ?? 0 });
  }

  /** Long poll for a plugin's calls after the cursor. Without a cursor, it returns the current one. */
  async after(kind: SandboxedKind, name: string, after?: number): Promise<TracedCalls> {
    this.#polledMs = performance.now();
    if (after === undefined) return { calls: [], last: this.#last };
    const names = [name, ...KINDS[kind].prefixes.map((prefix) => prefix + name)];
    const newCalls = (): RecordedCall[] =>
      this.#recorded.filter((one) => one.number > after && one.kind === kind && names.includes(one.plugin));
    const endMs = performance.now() + LONG_POLL_MS;
    while (newCalls().length === 0 && performance.now() < endMs) await this.#waitForChange(endMs - performance.now());
    return { calls: newCalls().map(({ call }) => call), last: this.#last };
  }

  #record(kind: SandboxedKind, plugin: string, call: TracedCall): void {
    this.#last += 1;
    this.#recorded = [...this.#recorded, { number: this.#last, kind, plugin, call }].slice(-MAXIMUM_CALLS);
    for (const wake of this.#waiting) wake();
  }

  #waitForChange(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, timeoutMs).unref();
      this.#waiting.add(wake);
    });
  }
}
