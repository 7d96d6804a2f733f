// The body of a response with server-sent events, with a bounded backlog.

/** A page that is this far behind is better served by a new snapshot, which it gets when it reconnects. */
export const MAX_BACKLOG_BYTES = 4 * 1024 * 1024;

/** `subscribe` is called when the body is first read, so a response that is never sent leaves no subscription. */
export function eventStream(subscribe: (listener: (json: string) => void) => () => void): ReadableStream<Uint8Array> {
  const backlog: Uint8Array[] = [];
  let backlogBytes = 0;
  let isEnded = false;
  let unsubscribe: (() => void) | undefined;
  let wake = (): void => {};

  const end = (): void => {
    isEnded = true;
    backlog.length = 0;
    unsubscribe?.();
  };

  const add = (json: string): void => {
    // The first messages arrive before `subscribe` has returned, and are accepted at any size.
    if (unsubscribe !== undefined && backlogBytes > MAX_BACKLOG_BYTES) {
      end();
      return;
    }

    const chunk = Buffer.from(`data: ${json}\n\n`);
    backlog.push(chunk);
    backlogBytes += chunk.length;
    wake();
  };

  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    if (isEnded) return controller.close();
    unsubscribe ??= subscribe(add);
    if (backlog.length === 0) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }

    backlogBytes = 0;
    controller.enqueue(Buffer.concat(backlog.splice(0)));
  };

  return new ReadableStream({ pull, cancel: end }, { highWaterMark: 0 });
}
