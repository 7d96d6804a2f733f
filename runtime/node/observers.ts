// The fault boundary around observers: the parts of a node that only report, such as metrics and the event history. An
// exception disables the observer and releases what it holds, and a new instance starts later. The node goes on. See
// docs/internals/observers.md.

import { backoff } from "../kernel/backoff.ts";
import type { Timers } from "../kernel/driver.ts";
import { createController, unlessAborted } from "../os/deadline.ts";
import { errorText, SystoleError } from "../os/errors.ts";
import { type Log, redactOrWithhold, stackOf } from "../os/log.ts";
import type { RpcMethod, RpcParams, RpcResult } from "../protocol/peer/rpc.ts";
import type { ProblemEntry } from "../services/alerts/problems/list.ts";
import type { PluginOutcome, ResourceIdentity } from "../services/calls.ts";
import type { DisturbingPlan, OutageQuery, OwnEvent } from "../services/messages.ts";
import type { Boundary, Guarded } from "../services/observers.ts";
import type { OperationResult } from "../services/operation.ts";
import type { PeerRpc } from "./rpc/peer-rpc.ts";

export const FIRST_RESTART_MS = 5_000;
export const MAX_RESTART_MS = 60_000;
/** The backoff starts over for an observer that has worked this long. */
export const STABLE_MS = 600_000;
/** The length of an error in the status. The log has the whole error. */
const MAX_ERROR_CHARACTERS = 300;

/** What a node tells its observers. A method may be asynchronous. */
export interface ObserverListener {
  /** The CIB, the quorum state or the attached remote nodes have changed. Also called after a restart. */
  changed?(): void;
  event?(event: OwnEvent): void;
  /** An operation has ended on this node. The same result may be repeated. */
  result?(result: OperationResult): void;
  /** A recurring monitor has ended on this node. Only a changed outcome is also a result. */
  monitored?(resource: ResourceIdentity, outcome: PluginOutcome, tookMs: number): void;
  /** An attribute of this node has been set. */
  attribute?(name: string, value: string | null): void;
  planned?(plan: DisturbingPlan): void;
  outagesWanted?(query: OutageQuery): void;
  problemsWanted?(id: number): void;
  /** The list of problems has changed. */
  problemsChanged?(entries: readonly ProblemEntry[]): void;
}

export interface ObserversDeps {
  readonly timers: Pick<Timers, "after" | "nowMs">;
  readonly log: Pick<Log, "write">;
  readonly redact: (text: string) => string;
  /** An observer has been disabled or restarted. */
  readonly onChange: () => void;
}

/** The lifetime of one instance of an observer. Once it is closed, nothing runs through it. */
export class ObserverScope {
  /** Timers that end with the scope. A callback may be asynchronous. */
  readonly timers: ObserversDeps["timers"];
  /** Disables the observer. */
  readonly fail: (error: unknown) => void;
  readonly #controller = createController();
  readonly signal = this.#controller.signal;
  readonly #listeners: ObserverListener[] = [];
  readonly #releases = new Set<() => unknown>();

  constructor({ after, nowMs }: ObserversDeps["timers"], onFailure: (error: unknown) => void) {
    this.fail = (error) => {
      if (!this.signal.aborted) onFailure(error);
    };
    this.timers = {
      nowMs,
      after: (delayMs, call) => {
        const cancelTimer = after(delayMs, () => {
          cancel();
          this.run(call);
        });
        const cancel = (): void => {
          this.#releases.delete(cancel);
          cancelTimer();
        };
        this.onClose(cancel);
        return cancel;
      },
    };
  }

  /** An exception disables the observer, and so does the rejection of a promise that `work` returns. */
  run<Result>(work: () => Result): Result | undefined {
    if (this.signal.aborted) return undefined;
    try {
      const result = work();
      if (result instanceof Promise) result.catch(this.fail);
      return result;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  listen(listener: ObserverListener): void {
    if (!this.signal.aborted) this.#listeners.push(listener);
  }

  notify(tell: (listener: ObserverListener) => void): void {
    for (const listener of this.#listeners) this.run(() => tell(listener));
  }

  /** Serves a peer RPC method until the scope closes. A disabled observer does not respond. */
  serve<Method extends RpcMethod>(
    rpc: Pick<PeerRpc, "serve">,
    method: Method,
    respond: (params: RpcParams<Method>) => RpcResult<Method> | Promise<RpcResult<Method>>,
  ): void {
    this.run(() => this.onClose(rpc.serve(method, async (params) => this.run(() => respond(params)))));
  }

  onClose(release: () => unknown): void {
    this.#releases.add(release);
    if (this.signal.aborted) void this.close();
  }

  /** Never rejects. A release that fails does not prevent the others. */
  async close(): Promise<void> {
    const releases = [...this.#releases].reverse();
    this.#releases.clear();
    this.#listeners.length = 0;
    this.#controller.abort();
    await Promise.allSettled(releases.map(async (release) => release()));
  }
}

/** One observer, across its restarts. */
export class Attachment<Observer> implements Guarded<Observer> {
  readonly name: string;
  /** Set while it is disabled. */
  error: string | undefined;
  readonly #create: (scope: ObserverScope) => Observer;
  readonly #deps: ObserversDeps;
  #running: { readonly scope: ObserverScope; readonly observer: Observer } | undefined;
  #failures = 0;
  #cancelRestart: (() => void) | undefined;

  constructor(name: string, create: (scope: ObserverScope) => Observer, deps: ObserversDeps) {
    this.name = name;
    this.#create = create;
    this.#deps = deps;
    this.#start();
  }

  get scope(): ObserverScope | undefined {
    return this.#running?.scope;
  }

  run<Result>(use: (observer: Observer) => Result): Result | undefined {
    const running = this.#running;
    return running?.scope.run(() => use(running.observer));
  }

  /**
   * Like `run`, for a caller that waits for the result. A SystoleError is an expected failure, and disables nothing.
   * @throws SystoleError `observer-disabled`, also if the observer is disabled during the call.
   */
  async ask<Result>(use: (observer: Observer) => Promise<Result>): Promise<Result> {
    const running = this.#running;
    try {
      if (running !== undefined) return await unlessAborted(use(running.observer), running.scope.signal);
    } catch (error) {
      if (error instanceof SystoleError) throw error;
      running?.scope.fail(error);
    }
    const text = `The observer "${this.name}" is disabled on this node after an internal error. Ask another node, or try again in a minute.`;
    throw new SystoleError("observer-disabled", text);
  }

  async close(): Promise<void> {
    const { scope } = this;
    this.#running = undefined;
    this.#cancelRestart?.();
    await scope?.close();
  }

  #start(): void {
    const { timers } = this.#deps;
    const startedMs = timers.nowMs();
    const scope = new ObserverScope(timers, (error) => {
      if (timers.nowMs() - startedMs >= STABLE_MS) this.#failures = 0;
      this.#disable(error);
      void scope.close();
    });

    this.error = undefined;
    scope.run(() => {
      const observer = this.#create(scope);
      if (!scope.signal.aborted) this.#running = { scope, observer };
      return observer;
    });
  }

  #disable(error: unknown): void {
    const { timers, log, redact, onChange } = this.#deps;
    const delayMs = backoff(this.#failures, FIRST_RESTART_MS, MAX_RESTART_MS);
    this.#failures += 1;
    this.#running = undefined;
    this.error = redactOrWithhold(errorText(error), redact).slice(0, MAX_ERROR_CHARACTERS);

    this.#cancelRestart = timers.after(delayMs, () => {
      this.#start();
      this.scope?.notify((listener) => listener.changed?.());
      onChange();
    });

    const text = `The observer "${this.name}" has failed, and restarts in ${delayMs / 1_000} s. Failover is not affected. Please report this: ${stackOf(error)}`;
    log.write("error", text, { code: "observer-disabled", observer: this.name });
    onChange();
  }
}

/** All observers of a node. */
export class Observers implements Boundary {
  readonly #deps: ObserversDeps;
  readonly #all: Attachment<unknown>[] = [];

  constructor(deps: ObserversDeps) {
    this.#deps = deps;
  }

  attach<Observer>(name: string, start: (scope: ObserverScope) => Observer): Attachment<Observer> {
    const attachment = new Attachment(name, start, this.#deps);
    this.#all.push(attachment);
    return attachment;
  }

  get disabled(): { name: string; error: string }[] {
    return this.#all.flatMap(({ name, error }) => (error === undefined ? [] : { name, error }));
  }

  /** Never throws. `tell` must return the listener's result, which may be a promise. */
  notify(tell: (listener: ObserverListener) => void): void {
    for (const { scope } of this.#all) scope?.notify(tell);
  }

  /** Disables an observer for work that the host has done on its behalf. */
  fail(name: string, error: unknown): void {
    this.#all.find((attachment) => attachment.name === name)?.scope?.fail(error);
  }

  async close({ except }: { readonly except?: string } = {}): Promise<void> {
    await Promise.all(this.#all.filter(({ name }) => name !== except).map((attachment) => attachment.close()));
  }
}
