// Tracks the running call of a plugin function, for the standard APIs: the sandbox's versions of `fetch`, `node:fs`,
// `node:net` and so on. They have no privileges of their own: each is a layer over that call's `ctx`.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Dns } from "../grants/names.ts";
import type {
  BaseContext,
  FileReader,
  FileWriter,
  Http,
  Spawn,
  TcpClient,
  TcpServer,
  Udp,
  UnixClient,
} from "../mod.ts";
import { AgentError, isAgentError } from "../mod.ts";
import type { Shell } from "../shell.ts";
import { toSystemError } from "./errors.ts";

/** A context with every capability. Those that are not granted reject with a denial. */
export interface StandardContext extends BaseContext<unknown> {
  readonly spawn: Spawn;
  readonly shell: Shell;
  readonly fs: FileReader & FileWriter;
  readonly http: Http;
  readonly tcp: TcpClient & TcpServer;
  readonly udp: Udp;
  readonly unix: UnixClient;
  readonly dns: Dns;
}

const storage = new AsyncLocalStorage<Call | undefined>();

/** One invocation of a plugin function. It owns what the standard APIs open during it, and cleans up when it ends. */
export class Call {
  readonly context: StandardContext;
  readonly #onFailure: (error: unknown) => void;
  readonly #cleanups = new Set<() => void>();
  readonly #unfinished = new Set<Promise<unknown>>();
  #ended = false;
  #usedStandardApi = false;
  /** The last connection or request that was denied. Libraries tend to report such an error as something else. */
  denial: string | undefined;

  constructor(context: StandardContext, onFailure: (error: unknown) => void) {
    this.context = context;
    this.#onFailure = onFailure;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** Whether it has used a standard API that reaches the host. */
  get usedStandardApi(): boolean {
    return this.#usedStandardApi;
  }

  /** Runs `work`, and all that it starts, as part of this call. */
  run<Result>(work: () => Result): Result {
    return storage.run(this, work);
  }

  /** Runs a callback within this call. An exception fails the call. */
  guard(work: () => void): void {
    try {
      this.run(work);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Emits a stream event, unless the call has ended. Returns whether there was a listener. */
  emit(emit: () => boolean): boolean {
    let hasListener = false;
    if (!this.#ended) {
      this.guard(() => {
        hasListener = emit();
      });
    }
    return hasListener;
  }

  /** Fails the call now, whatever its function catches or returns later. */
  fail(error: unknown): void {
    this.#onFailure(error);
  }

  /** Registers a cleanup for the end of the call. Returns a function that unregisters it. */
  onEnd(cleanup: () => void): () => void {
    this.#cleanups.add(cleanup);
    return () => void this.#cleanups.delete(cleanup);
  }

  /**
   * Registers work that must be done before the call succeeds, as a process of Node.js finishes its writes before it
   * exits.
   */
  waitFor(work: Promise<unknown>): void {
    const remove = (): void => void this.#unfinished.delete(work);
    this.#unfinished.add(work);
    work.then(remove, remove);
  }

  /** Resolves when all work of `waitFor` is done. */
  async idle(): Promise<void> {
    while (this.#unfinished.size > 0) await Promise.allSettled(this.#unfinished);
  }

  /** Converts the failure of a connection or request, and records a denial. */
  networkError(error: unknown, details: object = {}): Error {
    if (isAgentError(error) && error.denied === true) this.denial = error.message;
    return toSystemError(error, details);
  }

  /** Records that the call has used a standard API that reaches the host. */
  use(): this {
    this.#usedStandardApi = true;
    return this;
  }

  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const cleanup of this.#cleanups) cleanup();
    this.#cleanups.clear();
  }
}

/** The call that started the running code; it may have ended. Undefined at the top level of a module. */
export function findCall(): Call | undefined {
  return storage.getStore();
}

/** The running call. Throws a denial outside of one. `api`: the name for the message, such as `fetch`. */
export function currentCall(api: string): Call {
  const call = storage.getStore();
  if (call !== undefined && !call.ended) return call.use();
  const when = call === undefined ? "outside of a call" : "after its call had ended";
  throw new AgentError(
    "privileges",
    `${api} was used ${when}. Use it inside a function of the plugin, and await it there. Create clients there too: a client cannot be shared between calls.`,
    { denied: true },
  );
}
