// Selects the log lines of a plugin that are kept with its resource's output. A monitor runs for years, so an entry
// that it repeats is only counted, and its other entries are limited by a quota.

import { type AgentLevel, formatAgentLines } from "../../model/plugins/agent-lines.ts";
import { epochMs } from "../../os/clock.ts";
import { setBounded } from "../bounded-map.ts";

/** The verbs that reset an instance's history: afterwards no entry counts as repeated, and the quotas are unused. */
const OPERATIONS: ReadonlySet<string> = new Set([
  ...["start", "stop", "promote", "demote", "reload", "migrateTo", "migrateFrom", "action", "setPower"],
]);
/** The bytes that the calls of one verb may log per window. Errors have a separate quota of the same size. */
const OPERATION_QUOTA_BYTES = 128 * 1024;
const RECURRING_QUOTA_BYTES = 16 * 1024;
const WINDOW_MINUTES = 10;
/** Bounds the entries that deleted resources leave behind. A node has far fewer resources. */
const MAX_INSTANCES = 10_000;
const QUOTED_CHARACTERS = 200;

interface Entry {
  /** The number of the last call that has logged this entry. */
  call: number;
  repeats: number;
}

/** What the calls of one verb have logged. */
interface History {
  call: number;
  /** The entries that were written, and that every call since has repeated, by level and text. */
  readonly entries: Map<string, Entry>;
  readonly quotaBytes: number;
  windowEndsMs: number;
  usedBytes: { errors: number; others: number };
}

interface InstanceLog {
  /** The verb of the latest call. */
  verb: string;
  /** The history of each verb. Undefined until the instance logs something. */
  histories?: Map<string, History> | undefined;
}

export class AgentLog {
  readonly #append: (instance: string, text: string) => void;
  readonly #nowMs: () => number;
  readonly #instances = new Map<string, InstanceLog>();

  constructor(append: (instance: string, text: string) => void, nowMs = () => performance.now()) {
    this.#append = append;
    this.#nowMs = nowMs;
  }

  /** Notes that a call begins. Lines of an instance that has had no call are ignored. */
  begin(name: string, verb: string): void {
    const instance = this.#instances.get(name);
    if (instance === undefined) {
      setBounded(this.#instances, name, { verb }, MAX_INSTANCES);
      return;
    }

    instance.verb = verb;
    if (OPERATIONS.has(verb)) {
      for (const history of instance.histories?.values() ?? []) this.#forget(name, history, Number.POSITIVE_INFINITY);
      instance.histories = undefined;
    }

    const history = instance.histories?.get(verb);
    if (history === undefined) return;
    this.#forget(name, history, history.call);
    history.call += 1;
  }

  /**
   * Writes an entry, or only counts it if it is a repetition. `text` is already redacted, and may have several lines.
   */
  write(name: string, level: AgentLevel, text: string): void {
    const instance = this.#instances.get(name);
    if (instance === undefined) return;

    const history = historyOf(instance);
    const key = `${level} ${text}`;
    const entry = history.entries.get(key);
    if (entry !== undefined) {
      entry.call = history.call;
      entry.repeats += 1;
    } else if (this.#writeWithinQuota(name, history, level, text)) {
      history.entries.set(key, { call: history.call, repeats: 0 });
    }
  }

  /** Forgets the entries that were last logged before this call, and writes how often they were repeated. */
  #forget(name: string, history: History, beforeCall: number): void {
    for (const [key, { call, repeats }] of history.entries) {
      if (call >= beforeCall) continue;
      history.entries.delete(key);

      const [firstLine] = key.slice(key.indexOf(" ") + 1, QUOTED_CHARACTERS).split("\n");
      const times = repeats === 1 ? "once" : `${repeats} times`;
      if (repeats > 0) this.#writeWithinQuota(name, history, "info", `Repeated ${times}: ${firstLine}`);
    }
  }

  /**
   * Writes an entry, or returns false if the quota is used up. The entry that exceeds the quota is still written whole.
   */
  #writeWithinQuota(name: string, history: History, level: AgentLevel, text: string): boolean {
    if (this.#nowMs() >= history.windowEndsMs) {
      history.windowEndsMs = this.#nowMs() + WINDOW_MINUTES * 60_000;
      history.usedBytes = { errors: 0, others: 0 };
    }
    const quota = level === "error" ? "errors" : "others";
    if (history.usedBytes[quota] >= history.quotaBytes) return false;

    const time = new Date(epochMs()).toISOString();
    const lines = formatAgentLines({ time, level }, text);
    history.usedBytes[quota] += Buffer.byteLength(lines);
    this.#append(name, lines);

    if (history.usedBytes[quota] >= history.quotaBytes) {
      const note = `The agent logs too much. For up to ${WINDOW_MINUTES} minutes, further such lines are only in the node's log.`;
      this.#append(name, formatAgentLines({ time, level: "warn" }, note));
    }
    return true;
  }
}

function historyOf(instance: InstanceLog): History {
  const { verb } = instance;
  instance.histories ??= new Map();
  const history = instance.histories.get(verb) ?? {
    call: 0,
    entries: new Map(),
    quotaBytes: OPERATIONS.has(verb) ? OPERATION_QUOTA_BYTES : RECURRING_QUOTA_BYTES,
    windowEndsMs: Number.NEGATIVE_INFINITY,
    usedBytes: { errors: 0, others: 0 },
  };
  instance.histories.set(verb, history);
  return history;
}
