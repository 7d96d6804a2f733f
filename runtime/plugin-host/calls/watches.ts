// Turns events of the machine, such as the exit of a process or the loss of an address, into early monitors. An event
// decides nothing: only the monitor says whether a service has failed.
//
// While the events of a service keep coming, their monitors are delayed more and more, so a flapping link degrades to
// polling. A stop resets this backoff: the coordinator already delays the starts of a crash loop, and a delayed event
// would show a dead service as running.

import { posix } from "node:path";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import type { Watch } from "../../../sdk/watch.ts";
import { backoff } from "../../kernel/backoff.ts";
import { nowMs } from "../../os/clock.ts";
import { lives, processFacts } from "../../os/processes/find.ts";
import { watchExit } from "../../os/watch/descriptors.ts";
import { watchMounts } from "../../os/watch/mounts.ts";
import { watchNetwork } from "../../os/watch/network.ts";
import type { Cancel, Source } from "../../os/watch/source.ts";
import { watchUnits } from "../../os/watch/units.ts";

/** So many events in a row trigger a monitor without delay. */
const PROMPT_EVENTS = 5;
const FIRST_DELAY_MS = 1_000;
const MAX_DELAY_MS = 60_000;
/** An event counts as the next in a row unless this much time has passed after the previous one's delay. */
const QUIET_MS = 60_000;

/** What a running service has to be watched by. */
export interface Watched {
  readonly watches: readonly Watch[];
  /** The service's daemon. "ended" means that it is recorded, but has exited. */
  readonly daemon?: ProcessIdentity | "ended" | undefined;
}

interface Subscription {
  readonly cancels: readonly (Cancel | undefined)[];
  /** The list of watches, as text. */
  readonly list: string;
  /** The parts of the service that are gone. */
  readonly lost: Set<Watch>;
  /**
   * The parts that were already gone when the agent last reported the service as running. Their loss proves nothing.
   */
  readonly dispensable: Set<Watch>;
  readonly daemon: Watched["daemon"];
  isOutdated: boolean;
}

interface Streak {
  readonly count: number;
  readonly endsMs: number;
}

/** Reports each change of a condition, which is true while the service is healthy. */
function watchCondition<State>(from: Source<State>, holds: (state: State) => boolean, onEvent: () => void): Cancel {
  let before = true;
  return from((state) => {
    if (holds(state) === before) return;
    before = !before;
    onEvent();
  });
}

/** Reports the exit of a process. `isAlive` is asked after subscribing, so that no exit falls between the two. */
function watchProcess(pid: number, isAlive: () => boolean, onEvent: () => void): Cancel | undefined {
  const cancel = watchExit(pid, onEvent);
  if (isAlive()) return cancel;

  cancel?.();
  const report = setImmediate(onEvent);
  return () => clearImmediate(report);
}

function subscribe(watch: Watch, onEvent: () => void): Cancel | undefined {
  if ("process" in watch)
    return watchProcess(watch.process, () => processFacts(watch.process)?.ended === false, onEvent);
  if ("unit" in watch) return watchCondition(watchUnits, (units) => units.has(watch.unit), onEvent);
  if ("link" in watch) return watchCondition(watchNetwork, (network) => network.hasCarrier(watch.link), onEvent);
  if ("address" in watch) return watchCondition(watchNetwork, (network) => network.hasAddress(watch.address), onEvent);

  const point = posix.resolve(watch.mount);
  return watchCondition(watchMounts, (points) => points.has(point), onEvent);
}

export class Watches {
  readonly #onEvent: (resource: string, afterMs: number) => void;
  readonly #nowMs: () => number;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #daemons = new Map<string, Cancel | undefined>();
  readonly #streaks = new Map<string, Streak>();

  /** `onEvent` requests a monitor after a delay, which may be 0. */
  constructor(onEvent: (resource: string, afterMs: number) => void, clock = nowMs) {
    this.#onEvent = onEvent;
    this.#nowMs = clock;
  }

  /** Whether `follow` has to be called after a monitor that has found the service running. */
  isDue(resource: string, hasDaemon: boolean): boolean {
    const subscription = this.#subscriptions.get(resource);
    if (subscription === undefined || subscription.isOutdated) return true;
    return (typeof subscription.daemon === "object") !== hasDaemon;
  }

  /** Watches a running service. An unchanged list keeps its subscriptions, so a lasting loss is reported only once. */
  follow(resource: string, { watches, daemon }: Watched): void {
    const onEvent = (): void => this.#report(resource);
    const before = this.#subscriptions.get(resource);
    const list = JSON.stringify(watches);

    // The events of a condition alternate between its loss and its return. A lost carrier triggers a monitor, but does
    // not count as a lost part of the service.
    const lost = before?.list === list ? before.lost : new Set<Watch>();
    const subscribeTo = (watch: Watch) =>
      subscribe(watch, () => {
        if (!lost.delete(watch) && !("link" in watch)) lost.add(watch);
        onEvent();
      });

    const cancels = before?.list === list ? before.cancels : watches.map(subscribeTo);
    if (cancels !== before?.cancels) for (const cancel of before?.cancels ?? []) cancel?.();
    this.#subscriptions.set(resource, { cancels, list, lost, dispensable: new Set(lost), daemon, isOutdated: false });

    this.#daemons.get(resource)?.();
    this.#daemons.delete(resource);
    if (typeof daemon === "object")
      this.#daemons.set(
        resource,
        watchProcess(daemon.pid, () => lives(daemon), onEvent),
      );
    // The daemon has exited between the first monitor and this subscription, so that event was missed. After a later
    // monitor it is no event: an agent may rightly report a service as running without its daemon.
    else if (daemon === "ended" && before === undefined) onEvent();
  }

  /**
   * Whether a process, unit, address or mount of the service is gone. This is used only while its agent cannot be
   * called.
   */
  hasLost(resource: string): boolean {
    const { lost = [], dispensable } = this.#subscriptions.get(resource) ?? {};
    return [...lost].some((watch) => !dispensable?.has(watch));
  }

  /** Whether the agent has reported the service as running after the exit of its daemon, which may have forked. */
  outlivesDaemon(resource: string): boolean {
    return this.#subscriptions.get(resource)?.daemon === "ended";
  }

  /**
   * Makes the next monitor renew the watches, because an operation or an event may have changed what there is to watch.
   */
  invalidate(resource: string): void {
    const subscription = this.#subscriptions.get(resource);
    if (subscription !== undefined) subscription.isOutdated = true;
  }

  /** Ends the watches of a resource. Call it before a stop, so that the stop's effects are not taken for events. */
  end(resource: string): void {
    for (const cancel of this.#subscriptions.get(resource)?.cancels ?? []) cancel?.();
    this.#daemons.get(resource)?.();
    this.#subscriptions.delete(resource);
    this.#daemons.delete(resource);
    this.#streaks.delete(resource);
  }

  close(): void {
    for (const resource of this.#subscriptions.keys()) this.end(resource);
  }

  #report(resource: string): void {
    const atMs = this.#nowMs();
    const streak = this.#streaks.get(resource);
    const count = streak !== undefined && atMs < streak.endsMs ? streak.count : 0;
    const delayMs = count < PROMPT_EVENTS ? 0 : backoff(count - PROMPT_EVENTS, FIRST_DELAY_MS, MAX_DELAY_MS);
    this.#streaks.set(resource, { count: count + 1, endsMs: atMs + delayMs + QUIET_MS });

    this.invalidate(resource);
    this.#onEvent(resource, delayMs);
  }
}
