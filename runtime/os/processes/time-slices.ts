// Gives threads a shorter time slice than that of SCHED_RR, which can be set only for the whole machine. A timer on the
// thread's CPU time sends it a signal, whose handler is sched_yield(2) itself. See docs/internals/time-slices.md.
//
// Sources: sched(7), timer_create(2), sigevent(3type).

import { constants } from "node:os";
import { tryOrUndefined } from "../best-effort.ts";
import { type Koffi, nativeCalls } from "../native-module.ts";

const SIGNAL = constants.signals.SIGVTALRM;
const SIGEV_THREAD_ID = 4;
const SIGEVENT_WORDS = 16;

interface Calls {
  readonly create: (clock: number, event: Int32Array, timer: [number]) => number;
  readonly set: (timer: number, flags: number, times: readonly number[], previous: null) => number;
  readonly remove: (timer: number) => number;
}

const timerCalls = nativeCalls((koffi) => tryOrUndefined(() => declareCalls(koffi)));

function declareCalls(koffi: Koffi): Calls | undefined {
  // The layout of struct sigevent depends on the size of a pointer.
  if (koffi.sizeof("void *") !== 8) return undefined;

  // Before glibc 2.34, the timers are not in the C library itself.
  const c = koffi.load("librt.so.1");
  if (c.func("intptr_t signal(int signal, void *handler)")(SIGNAL, c.symbol("sched_yield")) === -1) return undefined;
  return {
    create: c.func("int timer_create(int clock, int *event, _Out_ intptr_t *timer)"),
    set: c.func("int timer_settime(intptr_t timer, int flags, const long *times, long *previous)"),
    remove: c.func("int timer_delete(intptr_t timer)"),
  };
}

/** The id that pthread_getcpuclockid(3) would return. */
function cpuClockOf(thread: number): number {
  return (~thread << 3) | 6;
}

/** Returns a function that frees the timer, or undefined if the thread keeps the kernel's slice. */
export function limitTimeSlice(thread: number, sliceMs: number): (() => void) | undefined {
  const calls = timerCalls();
  const event = new Int32Array(SIGEVENT_WORDS);
  // struct sigevent: an unused value of two words, the signal, the kind of notification, and the thread.
  event.set([0, 0, SIGNAL, SIGEV_THREAD_ID, thread]);
  const timer: [number] = [0];
  if (calls?.create(cpuClockOf(thread), event, timer) !== 0) return undefined;

  // struct itimerspec: the interval and the first expiry, each in seconds and nanoseconds.
  calls.set(timer[0], 0, [0, sliceMs * 1e6, 0, sliceMs * 1e6], null);
  return () => calls.remove(timer[0]);
}
