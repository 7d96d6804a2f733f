// Calls a plugin function as a node does, with bounded waiting, and checks the rules that apply to every call.

import { readFileSync } from "node:fs";
import type { DollarContext } from "../../standard/zx/command.ts";
import { spellDeed } from "./capability-call.ts";
import { Broken, type Work } from "./finding.ts";
import { turn, type Watch, WatchedCall } from "./recorded-context.ts";
import { CALL_RULES } from "./rules.ts";
import { placeOfTrace, placeOfWork, spellPlace } from "./source-location.ts";
import { stillHere, threadClock, unwatch, watch } from "./watchdog.ts";

/** Blocking the event loop for this long stalls all instances in the plugin's process. */
const BLOCKED_MS = 200;
/** Idle turns of the event loop, then pauses in real time, after which a call counts as hung. */
const QUIET_TURNS = 20;
const PAUSE_MS = 5;
const PATIENT_PAUSES = 100;

export type Outcome =
  | { readonly answer: unknown; readonly error?: undefined }
  | { readonly error: unknown; readonly answer?: undefined };

export interface Ended {
  readonly call: WatchedCall;
  readonly outcome: Outcome;
}

const places = new WeakMap<Work, string>();

/** Cached, because the inspector lookup is slow. */
function spelledPlaceOf(work: Work): string {
  const known = places.get(work);
  if (known !== undefined) return known;
  const place = placeOfWork(work);
  const spelled = place === undefined ? "" : `\n  at:   ${spellPlace(place)}`;
  places.set(work, spelled);
  return spelled;
}

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const CLOCK = threadClock();

/** CPU time of this thread; undefined if the system does not report it. */
function ownMs(): number | undefined {
  return CLOCK === undefined ? undefined : Number(readFileSync(CLOCK, "utf8").split(" ")[0]) / 1_000_000;
}

/** Measures how long the event loop was blocked. */
class Blocking {
  readonly #beganMs = ownMs();
  #wallMs = performance.now();
  #usedMs = usedMs();
  #longestMs = 0;

  /** Capped by this thread's CPU time: other threads may have used some of the process's. */
  get longestMs(): number {
    if (this.#longestMs <= BLOCKED_MS) return this.#longestMs;
    const nowMs = ownMs();
    if (nowMs === undefined || this.#beganMs === undefined) return this.#longestMs;
    return Math.min(this.#longestMs, nowMs - this.#beganMs);
  }

  look(): void {
    const [wallMs, used] = [performance.now(), usedMs()];
    // On a busy machine, wall time alone would blame an idle plugin.
    this.#longestMs = Math.max(this.#longestMs, Math.min(wallMs - this.#wallMs, used - this.#usedMs));
    this.#wallMs = wallMs;
    this.#usedMs = used;
    stillHere();
  }
}

/** Calls `work` with an intercepted context. Throws Violation if it breaks a rule of CALL_RULES. `name`: the function's name in findings. */
export async function callPlugin<Context extends DollarContext>(
  name: string,
  work: Work,
  world: Context,
  how: Watch,
  invoke: (context: Context) => unknown,
): Promise<Ended> {
  const call = new WatchedCall(how);
  const { law, why } = CALL_RULES["lets-others-run"];
  watch(`lets-others-run: ${law}\n  seen: \`${name}\` never lets go${spelledPlaceOf(work)}\n  why:  ${why}`);
  const blocking = new Blocking();
  let outcome: Outcome | undefined;
  const end = (ending: Outcome): void => {
    outcome ??= ending;
    call.finish();
  };
  const begin = async (): Promise<unknown> => await invoke(call.context(world));
  call.clock.run(begin).then(
    (answer) => end({ answer }),
    (error: unknown) => end({ error }),
  );
  try {
    await untilEnded(name, work, call, blocking, () => outcome !== undefined || (how.isTimed && call.timedOut));
    // The timeout is the finding, whatever the call does afterwards.
    if (how.isTimed && call.timedOut) end({ error: call.signal.reason });
  } finally {
    call.clock.close();
    unwatch();
  }
  // Lets unawaited work surface.
  await turn();
  await turn();
  const last = call.deeds.at(-1);
  if (blocking.longestMs > BLOCKED_MS) {
    const after = last === undefined ? "" : `, after \`${spellDeed(last)}\``;
    throw new Broken(
      "lets-others-run",
      `\`${name}\` computed for ${Math.round(blocking.longestMs)} ms in one piece${after}`,
      { work },
    );
  }
  const [broken] = call.broken.filter(() => how.isTrial !== true);
  if (broken !== undefined) throw broken;
  if (outcome === undefined) throw new Error("a call that has ended has an outcome");
  return { call, outcome };
}

async function untilEnded(
  name: string,
  work: Work,
  call: WatchedCall,
  blocking: Blocking,
  ended: () => boolean,
): Promise<void> {
  let seen = 0;
  let quiet = 0;
  while (!ended()) {
    await (quiet < QUIET_TURNS ? turn() : pause());
    blocking.look();
    quiet = call.progress === seen && !call.deaf ? quiet + 1 : 0;
    seen = call.progress;
    if (quiet >= QUIET_TURNS && !ended() && (await jump(call, (quiet - QUIET_TURNS) * PAUSE_MS))) quiet = 0;
    if (quiet < QUIET_TURNS + PATIENT_PAUSES && !call.deaf) continue;
    const last = call.deeds.at(-1);
    if (call.signal.aborted) {
      const seen = `\`${name}\` did not end when \`ctx.signal\` fired`;
      const where =
        last !== undefined && placeOfTrace(last.trace) !== undefined ? { trace: last.trace, work } : { work };
      throw new Broken("obeys-the-signal", seen, where);
    }
    // The call hangs. In a cluster, it would time out now.
    call.abort("The deadline has passed.");
    quiet = 0;
  }
}

/** Advances the clock of a call that has been idle for `idleMs` of real time. Returns whether that woke it. */
async function jump(call: WatchedCall, idleMs: number): Promise<boolean> {
  const patienceMs = call.clock.patienceMs();
  if (call.timedOut || patienceMs === undefined || idleMs + 1 < patienceMs) return false;
  if (await call.clock.advance()) return true;
  call.timedOut = true;
  call.abort("The deadline has passed.");
  return true;
}

function pause(): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, PAUSE_MS));
}
