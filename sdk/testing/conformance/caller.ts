// Calls a plugin function as a node does, with bounded waiting, and checks the rules that apply to every call.

import { readFileSync } from "node:fs";
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises";
import type { DollarContext } from "../../standard/zx/command.ts";
import { lackOf } from "../unscripted.ts";
import { formatCall, hasReplyCode } from "./capability-call.ts";
import { recordEvidence, recordLack } from "./evidence.ts";
import { type PluginFunction, Violation } from "./finding.ts";
import { CallRecorder, type RecorderOptions } from "./recorded-context.ts";
import { CALL_RULES } from "./rules.ts";
import { formatLocation, locationOfFunction } from "./source-location.ts";
import { armWatchdog, disarmWatchdog, feedWatchdog, threadClock } from "./watchdog.ts";

/**
 * A node restarts a sandbox that is blocked for this long. A lower limit would count the compiler's work on a slow
 * machine against the plugin.
 */
const BLOCKED_MS = 1_000;
/** Idle turns of the event loop, then pauses in real time, after which a call counts as hung. */
const QUIET_TURNS = 20;
const PAUSE_MS = 5;
const MAX_IDLE_PAUSES = 100;

export type Outcome =
  | { readonly answer: unknown; readonly error?: undefined }
  | { readonly error: unknown; readonly answer?: undefined };

export interface CallResult {
  readonly call: CallRecorder;
  readonly outcome: Outcome;
}

const places = new WeakMap<PluginFunction, { readonly at?: string }>();

/** The source location of a function, for a finding. Cached, because the inspector lookup is slow. */
function describeLocation(work: PluginFunction): { readonly at?: string } {
  const known = places.get(work);
  if (known !== undefined) return known;
  const place = locationOfFunction(work);
  const spelled = place === undefined ? {} : { at: formatLocation(place) };
  places.set(work, spelled);
  return spelled;
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

const CLOCK = threadClock();

/** CPU time of this thread; undefined if the system does not report it. */
function threadCpuMs(): number | undefined {
  return CLOCK === undefined ? undefined : Number(readFileSync(CLOCK, "utf8").split(" ")[0]) / 1_000_000;
}

/** Measures how long the event loop was blocked. */
class BlockingMeter {
  readonly #beganMs = threadCpuMs();
  #wallMs = performance.now();
  #usedMs = processCpuMs();
  #longestMs = 0;

  /**
   * The longest block. A result over the limit is capped by this thread's CPU time, because the samples include that of
   * other threads.
   */
  get longestMs(): number {
    if (this.#longestMs <= BLOCKED_MS) return this.#longestMs;
    const nowMs = threadCpuMs();
    if (nowMs === undefined || this.#beganMs === undefined) return this.#longestMs;
    return Math.min(this.#longestMs, nowMs - this.#beganMs);
  }

  sample(): void {
    const wallMs = performance.now();
    const used = processCpuMs();
    // On a busy machine, wall time alone would blame an idle plugin.
    this.#longestMs = Math.max(this.#longestMs, Math.min(wallMs - this.#wallMs, used - this.#usedMs));
    this.#wallMs = wallMs;
    this.#usedMs = used;
    feedWatchdog();
  }
}

/**
 * Calls `work` with an intercepted context. Throws Violation if it breaks a rule of CALL_RULES. `name`: the function's
 * name in findings.
 */
export async function callPlugin<Context extends DollarContext>(
  name: string,
  work: PluginFunction,
  world: Context,
  options: RecorderOptions,
  invoke: (context: Context) => unknown,
): Promise<CallResult> {
  const call = new CallRecorder(options);
  const { law, why } = CALL_RULES["lets-others-run"];
  armWatchdog({ rule: "lets-others-run", law, seen: `\`${name}\` never yields`, why, ...describeLocation(work) });
  const blocking = new BlockingMeter();

  let outcome: Outcome | undefined;
  const end = (ending: Outcome): void => {
    outcome ??= ending;
    call.finish("error" in ending);
  };
  const begin = async (): Promise<unknown> => await invoke(call.context(world));
  call.clock.run(begin).then(
    (answer) => end({ answer }),
    (error: unknown) => end({ error }),
  );

  try {
    await untilEnded(name, work, call, blocking, () => outcome !== undefined || (options.isTimed && call.timedOut));
    // After a timeout, the outcome is that timeout, whatever the call does afterwards.
    if (options.isTimed && call.timedOut) end({ error: call.signal.reason });
  } finally {
    call.clock.close();
    disarmWatchdog();
  }

  // Lets unawaited work surface.
  await nextTurn();
  await nextTurn();
  call.closeConnections();
  await nextTurn();

  const last = call.requests.at(-1);
  if (blocking.longestMs > BLOCKED_MS) {
    const after = last === undefined ? "" : `, after \`${formatCall(last)}\``;
    throw new Violation(
      "lets-others-run",
      `\`${name}\` computed for ${Math.round(blocking.longestMs)} ms without yielding${after}`,
      work,
    );
  }

  const [broken] = call.violations.filter(() => options.isTrial !== true);
  if (broken !== undefined) throw broken;
  if (outcome === undefined) throw new Error("a call that has ended has an outcome");
  recordCall(call, options);
  return { call, outcome };
}

/** Records the rules that this call has exercised (evidence.ts), and the fake that its last request lacked, if any. */
function recordCall({ requests, signal }: CallRecorder, { aborted, isTimed, isTrial, secrets }: RecorderOptions): void {
  const isDisturbed = aborted === true || requests.some(({ isFaulted }) => isFaulted);
  if (isDisturbed) recordEvidence();

  const last = requests.findLast((request) => lackOf(request.error) ?? (hasReplyCode(request) && request.reply));
  recordLack(isDisturbed || isTrial === true ? undefined : lackOf(last?.error));

  if (signal.aborted && !isTimed) recordEvidence("obeys-the-signal");
  if (isTrial === true) return;

  for (const rule of ["lets-others-run", "declares-what-it-uses", "awaits-its-work", "keeps-parameters"])
    recordEvidence(rule);
  if (secrets.length > 0) recordEvidence("keeps-secrets");
}

/**
 * Waits until the call ends. Whenever the plugin is idle, its virtual clock jumps to the next timer. A call that stays
 * idle without a timer is aborted, and violates `obeys-the-signal` if it still does not end.
 */
async function untilEnded(
  name: string,
  work: PluginFunction,
  call: CallRecorder,
  blocking: BlockingMeter,
  hasEnded: () => boolean,
): Promise<void> {
  let seen = 0;
  // Rounds without progress. The first QUIET_TURNS are turns of the event loop, and the later ones real pauses.
  let quiet = 0;
  while (!hasEnded()) {
    await (quiet < QUIET_TURNS ? nextTurn() : pause(PAUSE_MS));
    blocking.sample();
    quiet = call.progress === seen && !call.ignoresSignal ? quiet + 1 : 0;
    seen = call.progress;
    if (quiet >= QUIET_TURNS && !hasEnded() && (await advanceClock(call, (quiet - QUIET_TURNS) * PAUSE_MS))) quiet = 0;
    if (quiet < QUIET_TURNS + MAX_IDLE_PAUSES && !call.ignoresSignal) continue;

    if (call.signal.aborted) {
      const seen = `\`${name}\` did not end when \`ctx.signal\` fired`;
      throw new Violation("obeys-the-signal", seen, call.requests.at(-1)?.trace, work);
    }

    // The call hangs. In a cluster, it would time out now.
    call.abort("The deadline has passed.");
    quiet = 0;
  }
}

/** Advances the clock of a call that has been idle for `idleMs` of real time. Returns whether that woke it. */
async function advanceClock(call: CallRecorder, idleMs: number): Promise<boolean> {
  const requiredIdleMs = call.clock.requiredIdleMs();
  if (call.timedOut || requiredIdleMs === undefined || idleMs + 1 < requiredIdleMs) return false;
  if (await call.clock.advance()) return true;
  call.timedOut = true;
  call.abort("The deadline has passed.");
  return true;
}
