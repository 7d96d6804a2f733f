// Logs the source position and code frame of a plugin's errors. The reason in `status` stays one line.

import { isAgentError } from "../../../../sdk/errors.ts";
import type { Level } from "./console.ts";
import type { Position, Stacks } from "./stack.ts";

const MAX_CAUSES = 4;
const MAX_SUMMARY_CHARACTERS = 4_096;
const MAX_POSITIONS = 10;
/** Bounds the cache that suppresses repeated failures. */
const MAX_REMEMBERED = 1_000;
/** The functions that do not recur. Each of their failures is logged, whereas a monitor's repeated failure is not. */
const OPERATION = /^(start|stop|reload|promotion\.(promote|demote)|(migration|actions)\..+)$/;

interface ErrorDescription {
  /** `TypeError: x is not a function`. */
  readonly summary: string;
  /** The innermost position in the plugin's own files, else in a library. */
  readonly at: string | undefined;
  /** Positions, code frame and causes; every line begins with a line break. */
  readonly details: string;
  /** The error is an AgentError or a denial. That is no bug, so only its position is logged. */
  readonly isExpected: boolean;
}

function summaryOf(error: unknown): string {
  const text = isAgentError(error) ? error.message : String(error);
  return text.slice(0, MAX_SUMMARY_CHARACTERS).replace(/\r?\n/g, " ");
}

function describe(error: unknown, stacks: Stacks): ErrorDescription {
  const chain = [error];
  for (let last = error; last instanceof Error && last.cause !== undefined && chain.length <= MAX_CAUSES; ) {
    last = last.cause;
    chain.push(last);
  }

  const traces = chain.map((one) => (one instanceof Error ? stacks.positions(String(one.stack)) : []));
  const isOwn = (position: Position): boolean => position.isOwn;
  const trace = traces.find((positions) => positions.some(isOwn)) ?? traces.flat();
  const own = trace.find(isOwn);
  const shown = trace.filter((position, at) => at < MAX_POSITIONS || position === own);

  const summary = summaryOf(error);
  const causes = chain.slice(1).filter((cause) => !summary.includes(summaryOf(cause)));
  const lines = [
    ...shown.flatMap((one) => [`at ${one.text}`, ...(one === own ? one.frame().map((line) => `  ${line}`) : [])]),
    ...causes.map((cause) => `caused by ${summaryOf(cause)}`),
  ];

  return {
    summary,
    at: (own ?? trace[0])?.text,
    details: lines.map((line) => `\n  ${line}`).join(""),
    isExpected:
      isAgentError(error) || (error instanceof Error && isAgentError(error.cause) && error.cause.denied === true),
  };
}

/** The repeated failure of a recurring function is logged in full once, and then as one line at debug level. */
export class ErrorLog {
  readonly #stacks: Stacks;
  readonly #write: (level: Level, text: string, call?: number) => void;
  /** The position of the last failure, by what failed. */
  readonly #last = new Map<string, string>();

  constructor(stacks: Stacks, write: (level: Level, text: string, call?: number) => void) {
    this.#stacks = stacks;
    this.#write = write;
  }

  /**
   * Logs the error that a function has thrown. An error without a position is skipped: the call's reason says it all.
   */
  callFailed(call: number, resource: string, member: string, error: unknown): void {
    const { summary, at, details, isExpected } = this.#describe(error);
    if (at === undefined) return;
    const isNew = OPERATION.test(member) || this.#isNew(`${resource} ${member}`, at);
    if (isNew && !isExpected) this.#write("error", `${member} threw ${summary}${details}`, call);
    else this.#write(isNew ? "warn" : "debug", `${member} failed at ${at}: ${summary}`, call);
  }

  callSucceeded(resource: string, member: string): void {
    if (this.#last.size > 0) this.#last.delete(`${resource} ${member}`);
  }

  /** Logs an error that the module has thrown at its top level, and returns its position. */
  loadFailed(error: unknown): string | undefined {
    const { summary, at, details } = this.#describe(error);
    if (at !== undefined) this.#write("error", `Loading threw ${summary}${details}`);
    return at;
  }

  /** Logs an error that belongs to no call. `what` names its kind, such as "Uncaught exception". */
  uncaught(level: Level, what: string, error: unknown, resource = ""): void {
    const { summary, at, details } = this.#describe(error);
    if (this.#isNew(`${resource} ${what} ${at ?? summary.slice(0, 100)}`, ""))
      this.#write(level, `${what}: ${summary}${details}`);
    else this.#write("debug", `${what}${at === undefined ? "" : ` at ${at}`}: ${summary}`);
  }

  #isNew(key: string, at: string): boolean {
    if (this.#last.get(key) === at) return false;
    if (this.#last.size >= MAX_REMEMBERED) this.#last.clear();
    this.#last.set(key, at);
    return true;
  }

  /** Like `describe`, but never throws: even reading a value that a plugin has thrown can run the plugin's code. */
  #describe(error: unknown): ErrorDescription {
    try {
      return describe(error, this.#stacks);
    } catch {
      return { summary: "a value that cannot be read", at: undefined, details: "", isExpected: false };
    }
  }
}
