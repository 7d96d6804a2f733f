// Retries a late start, which is a start of a plugin's process that timed out because the machine was busy. It retries
// until the call's deadline, because a refusal would be reported as "not installed".

import { unlessAborted } from "../../os/deadline.ts";
import { PluginError } from "../plugin-error.ts";
import { GuestGone } from "./session.ts";

const PAUSE_MS = 500;

/** Waits between two attempts. Resolves early if the signal fires. */
function pause(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, PAUSE_MS);
    signal.addEventListener("abort", end, { once: true });
  });
}

function isLate(error: unknown): boolean {
  return error instanceof PluginError && error.cause instanceof GuestGone && error.cause.late;
}

/** Calls `load` again after each late start, until the signal fires. Without a signal, it tries only once. */
export async function retryLateStart<Result>(load: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
  if (signal === undefined) return await load();
  for (;;) {
    try {
      return await unlessAborted(load(), signal);
    } catch (error) {
      if (signal.aborted || !isLate(error)) throw error;
      await pause(signal);
      if (signal.aborted) throw error;
    }
  }
}
