// Runs the agent calls that a remote node's daemon gets from its owner (the member that holds the connection). Each
// call runs only once, even if the owner repeats it after a broken link, or the next owner replays its operation. See
// "No operation is lost or run twice" in docs/internals/remote-nodes.md.

import { type AgentCall, type AgentOutcome, type PluginAbort, type PluginCall, TAKES_DOUBT } from "../calls.ts";
import { ACTIVATIONS } from "../executor/rules.ts";
import type { Diagnosis, Operation } from "../operation.ts";
import type { DaemonMessage, OwnerMessage } from "./contract.ts";

/**
 * How many further pongs must arrive before an outcome counts as received. One is not enough, because an owner also
 * sends a pong unasked when its timeout changes.
 */
const SPARE_PONGS = 8;

export interface DaemonCallsDeps {
  perform(effect: PluginCall<"resource-agent"> | PluginAbort<"resource-agent">): void;
  /** Drops the message unless an owner is attached. */
  send(message: DaemonMessage): void;
  allowsActivation(needsLease: boolean): boolean;
}

interface Call {
  /** The call under an id of the daemon, because two owners may use the same id. */
  readonly call: AgentCall;
  readonly operation: Operation | undefined;
  readonly needsLease: boolean;
  /** The present owner's id for it. Undefined for a call of a former owner. */
  ownerId: number | undefined;
  outcome: AgentOutcome | undefined;
  isAborted?: true;
  /** The number of pings before its outcome was last sent. */
  pingsBefore?: number;
}

export class DaemonCalls {
  readonly #deps: DaemonCallsDeps;
  /** By the daemon's id. */
  readonly #running = new Map<number, Call>();
  /** Calls that wait until an abandoned call of the same resource has ended: a former owner's, or an aborted one. */
  #waiting: Call[] = [];
  /**
   * The last finished call of each resource. An executor makes one call at a time for each, so it repeats no earlier
   * one.
   */
  readonly #ended = new Map<string, Call>();
  /** By resource: the last call that changed its state, until the result of its operation is committed. */
  readonly #unsettled = new Map<string, Call>();
  #lastId = 0;
  /** False for an owner below `FEATURES.doubts`. */
  #ownerTakesDoubt = false;
  #pings = 0;
  #answeredPings = 0;

  constructor(deps: DaemonCallsDeps) {
    this.#deps = deps;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  get isActivating(): boolean {
    return [...this.#running.values()].some(({ call }) => ACTIVATIONS.has(call.verb));
  }

  /** The operations whose results are not known to be committed. The next owner replays them. */
  get unsettled(): Operation[] {
    return [...this.#unsettled.values()].flatMap(({ operation }) => operation ?? []);
  }

  /**
   * Abandons the former owner's calls. Only monitors are aborted: other calls run to their end, because an abort would
   * leave the service half started or stopped.
   */
  ownerChanged(): void {
    this.#waiting = [];
    this.#ended.clear();
    for (const call of this.#unsettled.values()) call.ownerId = undefined;

    for (const running of this.#running.values()) {
      running.ownerId = undefined;
      if (running.call.verb === "monitor") this.#abort(running, "another member has taken the connection over");
    }
  }

  begin({ call: requested, operation, needsLease }: Extract<OwnerMessage, { type: "call" }>): void {
    const { [TAKES_DOUBT]: takesDoubt, ...meta } = requested.meta;
    this.#ownerTakesDoubt = takesDoubt !== undefined;

    const isKnown = this.repeatOutcome(requested) || this.#find(requested.id) !== undefined;
    if (isKnown) return;

    const earlier = this.#unsettled.get(requested.resource.id);
    if (earlier !== undefined && isReplayOf(earlier, requested, operation)) {
      earlier.ownerId = requested.id;
      if (earlier.outcome !== undefined) this.#report(earlier, earlier.outcome);
      return;
    }

    this.#lastId += 1;
    const call = { ...requested, meta, id: this.#lastId };
    this.#waiting.push({ call, operation, needsLease: needsLease === true, ownerId: requested.id, outcome: undefined });
    this.#startWaiting();
  }

  /** Sends the outcome again if this call has already ended. Returns false if it has not. */
  repeatOutcome({ id, resource }: AgentCall): boolean {
    const ended = this.#ended.get(resource.id);
    if (ended?.ownerId !== id || ended.outcome === undefined) return false;

    this.#report(ended, ended.outcome);
    return true;
  }

  abort(ownerId: number, why: string): void {
    const found = this.#find(ownerId);
    if (found !== undefined && this.#running.has(found.call.id)) {
      this.#abort(found, why);
      return;
    }

    this.#waiting = this.#waiting.filter((waiting) => waiting !== found);
    this.#deps.send({ type: "outcome", id: ownerId, outcome: { outcome: "unknown", reason: why } });
  }

  ended(id: number, outcome: AgentOutcome): void {
    const running = this.#running.get(id);
    if (running === undefined) return;

    this.#running.delete(id);
    running.outcome = outcome;
    this.#report(running, outcome);
    this.#startWaiting();
  }

  diagnose({ callId, text }: Diagnosis): void {
    const ownerId = this.#running.get(callId)?.ownerId;
    if (ownerId !== undefined) this.#deps.send({ type: "diagnosis", callId: ownerId, text });
  }

  /** Forgets a resource's last operation, because its result is committed. */
  settle(resource: string, transitionKey: string): void {
    if (this.#unsettled.get(resource)?.operation?.transitionKey === transitionKey) this.#unsettled.delete(resource);
  }

  /**
   * Counts all pings of the previous link as answered, because their pongs will never come. That is safe: the owner
   * repeats its open calls before its first pong.
   */
  attached(): void {
    this.#answeredPings = this.#pings;
  }

  pingSent(): void {
    this.#pings += 1;
  }

  /** Forgets the outcomes that the owner has received: a link keeps the order of its messages. */
  pongReceived(): void {
    this.#answeredPings = Math.min(this.#pings, this.#answeredPings + 1);

    // Keep the outcome of a start or promotion until the resource's next call: an owner without quorum repeats such a
    // call only later.
    for (const [resource, { call, pingsBefore = 0 }] of this.#ended)
      if (pingsBefore + SPARE_PONGS < this.#answeredPings && !ACTIVATIONS.has(call.verb)) this.#ended.delete(resource);
  }

  #startWaiting(): void {
    const abandoned = [...this.#running.values()].filter(
      ({ ownerId, isAborted }) => ownerId === undefined || isAborted,
    );
    const busy = new Set(abandoned.map(({ call }) => call.resource.id));
    const ready = this.#waiting.filter(({ call }) => !busy.has(call.resource.id));
    this.#waiting = this.#waiting.filter(({ call }) => busy.has(call.resource.id));

    for (const next of ready) {
      const { call, operation, ownerId } = next;
      if (ACTIVATIONS.has(call.verb) && !this.#deps.allowsActivation(next.needsLease)) {
        if (ownerId !== undefined) this.#deps.send({ type: "deferred", id: ownerId });
        continue;
      }

      this.#running.set(call.id, next);
      if (operation !== undefined) this.#unsettled.set(call.resource.id, next);
      this.#deps.perform({ type: "plugin-call", kind: "resource-agent", call });
    }
  }

  #report(ended: Call, outcome: AgentOutcome): void {
    if (ended.ownerId === undefined) return;

    ended.pingsBefore = this.#pings;
    this.#ended.set(ended.call.resource.id, ended);
    const { doubt: _, ...older } = outcome;
    this.#deps.send({ type: "outcome", id: ended.ownerId, outcome: this.#ownerTakesDoubt ? outcome : older });
  }

  #abort(running: Call, why: string): void {
    running.isAborted = true;
    this.#deps.perform({ type: "plugin-abort", kind: "resource-agent", id: running.call.id, why });
  }

  #find(ownerId: number): Call | undefined {
    return [...this.#running.values(), ...this.#waiting].find((call) => call.ownerId === ownerId);
  }
}

function isReplayOf(earlier: Call, { verb }: AgentCall, operation: Operation | undefined): boolean {
  const isSame = earlier.operation?.transitionKey === operation?.transitionKey && earlier.call.verb === verb;
  return isSame && earlier.ownerId === undefined;
}
