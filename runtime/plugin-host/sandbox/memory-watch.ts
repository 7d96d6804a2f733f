// Polls the memory use of a plugin's process (the guest): often while it is busy or growing, rarely while idle. The
// polls of all guests fall on the same instants, so more plugins cause no more wakeups.

import { alignedDelayMs } from "../../os/timers.ts";

export const BUSY_POLL_MS = 100;
/** An idle guest that starts to allocate is noticed within this time. */
export const IDLE_POLL_MS = 500;
/** A smaller increase between two polls does not count as growth. */
const GROWTH_BYTES = 1024 * 1024;

export interface MemoryWatchOptions {
  /** Current use in bytes. First called shortly after the guest's start. */
  readonly sample: () => number;
  readonly limitBytes: number;
  readonly busy: () => boolean;
  /** Called once when the limit is exceeded. Polling then stops. */
  readonly onExceeded: (bytes: number) => void;
}

export interface MemoryWatch {
  /** Schedules an early poll, because the guest gets work. */
  pollSoon(): void;
  /** Cancels that poll. Most calls finish first, and cost less than the poll. */
  cancelPoll(): void;
  stop(): void;
}

export function watchMemory({ sample, limitBytes, busy, onExceeded }: MemoryWatchOptions): MemoryWatch {
  let timer: NodeJS.Timeout | undefined;
  let stepMs = BUSY_POLL_MS;
  let last = 0;
  let stopped = false;
  let earlyPoll: NodeJS.Timeout | undefined;

  const cancelPoll = (): void => {
    clearTimeout(earlyPoll);
    earlyPoll = undefined;
  };
  const arm = (delayMs: number): void => {
    clearTimeout(timer);
    timer = setTimeout(poll, delayMs).unref();
  };

  const poll = (): void => {
    cancelPoll();
    clearTimeout(timer);
    const bytes = sample();
    if (bytes > limitBytes) {
      stopped = true;
      onExceeded(bytes);
      return;
    }
    stepMs = busy() || bytes - last >= GROWTH_BYTES ? BUSY_POLL_MS : IDLE_POLL_MS;
    last = bytes;
    arm(alignedDelayMs(stepMs));
  };

  arm(BUSY_POLL_MS);
  return {
    pollSoon() {
      if (stopped || stepMs === BUSY_POLL_MS) return;
      earlyPoll ??= setTimeout(poll, BUSY_POLL_MS).unref();
    },
    cancelPoll,
    stop() {
      stopped = true;
      cancelPoll();
      clearTimeout(timer);
    },
  };
}
