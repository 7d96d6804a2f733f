// The clock for date rules. When a rule changes its result, the CIB is redistributed, so all components switch in the
// same step and none needs a timer.

import type { Element } from "../kernel/cib/element.ts";
import { type Configuration, configurationAt, nextRuleChange } from "../model/cib/configuration.ts";
import { lastWritten, type Moment, momentAt } from "../model/cib/moment.ts";
import type { ZoneOffset } from "../model/values/iso8601.ts";

export class RuleClock {
  readonly #zone: ZoneOffset;
  #epochOffsetMs = 0;
  #reading: Configuration;
  #deadlineMs: number | undefined;

  /** Until they get a time, the components read the CIB as of its last change. */
  constructor(zone: ZoneOffset, cib: Element) {
    this.#zone = zone;
    this.#reading = configurationAt(cib, lastWritten(cib));
  }

  setWallClock(epochMs: number, nowMs: number): void {
    this.#epochOffsetMs = epochMs - nowMs;
  }

  momentAt(nowMs: number): Moment {
    return momentAt(nowMs + this.#epochOffsetMs, this.#zone);
  }

  /** When `read` is next due. */
  deadlineMs(): number | undefined {
    return this.#deadlineMs;
  }

  /** Returns true if the effective configuration has changed since the last call. */
  read(cib: Element, nowMs: number): boolean {
    const moment = this.momentAt(nowMs);
    const before = this.#reading;
    this.#reading = configurationAt(cib, moment);
    const next = nextRuleChange(cib, moment);
    this.#deadlineMs = next === undefined ? undefined : Math.max(nowMs + 1, next * 1000 - this.#epochOffsetMs);
    return this.#reading !== before;
  }
}
