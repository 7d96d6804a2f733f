// Watches a part of the machine's state, such as its mounts, whose changes the kernel announces. The watch is open only
// while somebody listens, and each change is read once for all listeners.

export type Cancel = () => void;

/** Short enough for a lost carrier, and long enough for a read that keeps failing to cost little. */
export const RETRY_MS = 500;

export interface SourceSpec<State> {
  /** Starts to call `wake` after each change. Undefined if this system cannot. */
  readonly open: (wake: () => void) => Cancel | undefined;
  readonly read: () => State;
  /** The time between a change and the reading. It bounds the cost of a storm of changes. */
  readonly delayMs: number;
}

/**
 * Calls a listener with the state soon after it has subscribed, and after changes. It is never called on a system that
 * does not announce them.
 */
export type Source<State> = (listener: (state: State) => void) => Cancel;

export function source<State>({ open, read, delayMs }: SourceSpec<State>): Source<State> {
  const listeners = new Set<(state: State) => void>();
  let close: Cancel | undefined;
  let timer: NodeJS.Timeout | undefined;

  const notify = (): void => {
    timer = undefined;
    let state: State;
    try {
      state = read();
    } catch {
      // The read can fail, as for a lack of descriptors. The kernel does not announce the change again.
      timer = setTimeout(notify, RETRY_MS).unref();
      return;
    }
    for (const listener of [...listeners]) if (listeners.has(listener)) listener(state);
  };

  const wake = (): void => {
    timer ??= setTimeout(notify, delayMs).unref();
  };

  return (listener) => {
    listeners.add(listener);
    close ??= open(wake);
    if (close !== undefined) wake();

    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return;
      clearTimeout(timer);
      close?.();
      timer = undefined;
      close = undefined;
    };
  };
}
