// Polls a guest's memory use: often while it is busy or growing, rarely while idle. All polls are aligned, so more plugins cause no more wakeups.

export const BUSY_LOOK_MS = 100;
/** An idle guest that starts to allocate is noticed within this time. */
export const QUIET_LOOK_MS = 500;
/** A smaller increase between two polls does not count as growth. */
const GROWTH_BYTES = 1024 * 1024;

export interface MemoryWatched {
  /** Current use in bytes. First called shortly after the guest's start. */
  readonly look: () => number;
  readonly limitBytes: number;
  readonly busy: () => boolean;
  /** Called once when the limit is exceeded. Polling then stops. */
  readonly excess: (bytes: number) => void;
}

export interface MemoryWatch {
  /** Schedules an early poll, because the guest gets work. */
  stir(): void;
  /** Cancels that poll. Most calls finish first, and cost less than the poll. */
  rest(): void;
  stop(): void;
}

export function watchMemory({ look, limitBytes, busy, excess }: MemoryWatched): MemoryWatch {
  let timer: NodeJS.Timeout | undefined;
  let stepMs = BUSY_LOOK_MS;
  let last = 0;
  let stopped = false;
  let stirred: NodeJS.Timeout | undefined;
  const rest = (): void => {
    clearTimeout(stirred);
    stirred = undefined;
  };
  const arm = (delayMs: number): void => {
    clearTimeout(timer);
    timer = setTimeout(turn, delayMs).unref();
  };
  /** Aligned with all other watches. */
  const armNext = (): void => arm(stepMs - (Date.now() % stepMs));
  const turn = (): void => {
    rest();
    clearTimeout(timer);
    const bytes = look();
    if (bytes > limitBytes) {
      stopped = true;
      excess(bytes);
      return;
    }
    stepMs = busy() || bytes - last >= GROWTH_BYTES ? BUSY_LOOK_MS : QUIET_LOOK_MS;
    last = bytes;
    armNext();
  };
  arm(BUSY_LOOK_MS);
  return {
    stir() {
      if (stopped || stepMs === BUSY_LOOK_MS) return;
      stirred ??= setTimeout(turn, BUSY_LOOK_MS).unref();
    },
    rest,
    stop() {
      stopped = true;
      rest();
      clearTimeout(timer);
    },
  };
}
