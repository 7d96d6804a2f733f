// Calls one function of a plugin as a node does, and never waits for ever. What must hold in every call is looked after here, whatever the call is for.

import { readFileSync } from "node:fs";
import type { DollarContext } from "../../standard/zx/command.ts";
import { spellDeed } from "./capability-call.ts";
import { Broken, type Work } from "./finding.ts";
import { turn, type Watch, WatchedCall } from "./recorded-context.ts";
import { CALL_RULES } from "./rules.ts";
import { placeOfTrace, placeOfWork, spellPlace } from "./source-location.ts";
import { stillHere, threadClock, unwatch, watch } from "./watchdog.ts";

/** A plugin that lets nothing else run for so long holds up all others in its process. */
const BLOCKED_MS = 200;
/** Turns without any deed after which a call waits for something that never comes; then pauses between them, in real time. */
const QUIET_TURNS = 20;
const PAUSE_MS = 5;
const PATIENT_PAUSES = 100;

/** How a call ended. */
export type Outcome =
  | { readonly answer: unknown; readonly error?: undefined }
  | { readonly error: unknown; readonly answer?: undefined };

/** An ended call. */
export interface Ended {
  readonly call: WatchedCall;
  readonly outcome: Outcome;
}

const places = new WeakMap<Work, string>();

/** Looked up once: the engine is asked for it, which takes a moment. */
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

/** Processor time of this thread alone; undefined where the system does not tell. */
function ownMs(): number | undefined {
  return CLOCK === undefined ? undefined : Number(readFileSync(CLOCK, "utf8").split(" ")[0]) / 1_000_000;
}

/** Notices when nothing else could run. */
class Blocking {
  readonly #beganMs = ownMs();
  #wallMs = performance.now();
  #usedMs = usedMs();
  #longestMs = 0;

  /** The longest time in one piece. Other threads of this process may have used some of it, when this one had to wait. */
  get longestMs(): number {
    if (this.#longestMs <= BLOCKED_MS) return this.#longestMs;
    const nowMs = ownMs();
    if (nowMs === undefined || this.#beganMs === undefined) return this.#longestMs;
    return Math.min(this.#longestMs, nowMs - this.#beganMs);
  }

  look(): void {
    const [wallMs, used] = [performance.now(), usedMs()];
    // Both: on a busy machine the clock alone would accuse a plugin that did nothing.
    this.#longestMs = Math.max(this.#longestMs, Math.min(wallMs - this.#wallMs, used - this.#usedMs));
    this.#wallMs = wallMs;
    this.#usedMs = used;
    stillHere();
  }
}

/**
 * Calls `work` with a watched context made from `world`. Throws Broken for what no call may do; otherwise tells how the call ended.
 * `name`: as the author writes it.
 */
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
    // The finding is that it was late, whatever it does afterwards.
    if (how.isTimed && call.timedOut) end({ error: call.signal.reason });
  } finally {
    call.clock.close();
    unwatch();
  }
  // What was begun and not awaited shows now.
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
    // It waits for something that does not come. In a cluster, its deadline passes now.
    call.abort("The deadline has passed.");
    quiet = 0;
  }
}

/** Moves the clock of a call that has been idle for `idleMs` of real time. Returns whether that gave it something to do. */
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
