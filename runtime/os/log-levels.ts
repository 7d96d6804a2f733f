// The level of a log: the configured one, which a temporary one overrides until it expires.

import { nowMs } from "./clock.ts";

/** Least severe first. */
export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** A week. A level that is to last longer belongs in the node's file. */
export const MAX_LOG_LIFETIME_MS = 7 * 24 * 60 * 60_000;

export class LogLevels {
  configured: LogLevel;
  readonly #nowMs: () => number;
  #temporary: { readonly level: LogLevel; readonly untilMs: number } | undefined;

  constructor(configured: LogLevel, clock = nowMs) {
    this.configured = configured;
    this.#nowMs = clock;
  }

  /** Without a level, ends the temporary one. */
  override(level: LogLevel | undefined, lifetimeMs: number): void {
    this.#temporary = level && { level, untilMs: this.#nowMs() + lifetimeMs };
  }

  state(): { readonly level: LogLevel; readonly configured: LogLevel; readonly remainingMs?: number } {
    const { configured } = this;
    const temporary = this.#temporary;
    const remainingMs = temporary === undefined ? 0 : Math.ceil(temporary.untilMs - this.#nowMs());
    return temporary && remainingMs > 0
      ? { level: temporary.level, configured, remainingMs }
      : { level: configured, configured };
  }

  allows(level: LogLevel): boolean {
    return LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf(this.state().level);
  }
}
