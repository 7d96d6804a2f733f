// The node's end of the file helper, the process that makes file system calls that may hang (helper-main.ts). Starts it
// on demand, sends it calls, and ends it when it is idle.

import { EventEmitter } from "node:events";
import { nowMs } from "../clock.ts";
import { concurrencyLimit, withResolvers } from "../concurrency.ts";
import { type Helper, startHelper } from "../processes/helpers.ts";
import { type Arguments, type Call, type CallName, callHere, type Results } from "./calls.ts";
import { type FileOutcome, type FileRequest, type FromHelper, PROTOCOL } from "./helper-protocol.ts";

/** An idle helper ends after this time, which is longer than the usual intervals of monitors. */
const IDLE_MS = 90_000;
/** The pause after a failed start. The cause, such as an upgrade or a lack of memory, is unlikely to go away sooner. */
const RETRY_MS = 60_000;
/** Enough for 15 file systems to hang at once. */
const THREADS = 64;
export const ENDED = { code: "EIO", message: "the node's file helper has ended" };

export class HelperProcess {
  /** Resolves with true when the helper is ready, and with false if it ends before that. */
  readonly started: Promise<boolean>;
  hasEnded = false;
  readonly #helper: Helper<FileRequest>;
  /** One listener for each pending call, by its id. */
  readonly #replies = new EventEmitter();
  readonly #idleTimer: NodeJS.Timeout;
  #lastId = 0;
  #openFiles = 0;

  /** `args`: see helper-main.ts. */
  constructor(args: readonly string[]) {
    const { promise, resolve } = withResolvers<boolean>();
    this.started = promise;

    const start = { args: [PROTOCOL, ...args], env: { UV_THREADPOOL_SIZE: `${THREADS}` } };
    this.#helper = startHelper(start, (message: FromHelper) => {
      if (message === "ready") resolve(true);
      else this.#replies.emit(`${message.id}`, message.outcome);
    });
    this.#idleTimer = setTimeout(() => this.#endIfIdle(), IDLE_MS).unref();

    const onEnd = (): void => {
      resolve(false);
      this.#end();
    };
    this.#helper.process.on("error", onEnd).on("exit", onEnd);
    this.#helper.channel?.on("close", onEnd);
  }

  get pid(): number | undefined {
    return this.#helper.process.pid;
  }

  /** Lets this process exit while the helper lives. */
  unref(): void {
    this.#helper.process.unref();
    this.#helper.channel?.unref();
  }

  /** The pending calls end when the helper is gone, which takes as long as one of them cannot be interrupted. */
  kill(): void {
    this.#helper.process.kill("SIGKILL");
  }

  async request<Name extends CallName>(name: Name, args: Arguments[Name]): Promise<FileOutcome<Name>> {
    this.#lastId += 1;
    const id = this.#lastId;
    const outcome = await new Promise<FileOutcome<Name>>((resolve) => {
      if (this.hasEnded) return resolve(ENDED);
      this.#replies.once(`${id}`, resolve);
      this.#helper.send({ id, name, args });
    });

    this.#idleTimer.refresh();
    return outcome;
  }

  async call<Name extends CallName>(name: Name, args: Arguments[Name]): Promise<Results[Name]> {
    const outcome = await this.request(name, args);
    if (name === "close") this.#openFiles -= 1;
    if ("code" in outcome) throw systemError(outcome);
    if (name === "open") this.#openFiles += 1;
    return outcome.result;
  }

  #endIfIdle(): void {
    if (this.#openFiles === 0 && this.#replies.eventNames().length === 0) this.#end();
  }

  #end(): void {
    this.hasEnded = true;
    this.kill();
    for (const id of this.#replies.eventNames()) this.#replies.emit(id, ENDED);
  }
}

export function systemError({ code, message }: typeof ENDED): Error {
  return Object.assign(new Error(message), { code });
}

/**
 * Returns a function that makes calls in a helper. If no helper can start, `onProblem` is told, and the node makes the
 * calls itself, one at a time. With `unref`, the helper does not keep this thread alive.
 */
export function openFileHelper(onProblem: (text: string) => void, { unref = false } = {}): Call {
  const oneAtATime = concurrencyLimit(1);
  let helper: HelperProcess | undefined;
  let retryAtMs = 0;

  const onFailedStart = (): void => {
    retryAtMs = nowMs() + RETRY_MS;
    onProblem(
      "The file helper cannot start, so one file system that hangs may hold up other resources. Restart the node if Systole or Node.js was upgraded.",
    );
  };

  const start = (): void => {
    try {
      helper = new HelperProcess([`${process.pid}`]);
      if (unref) helper.unref();
      void helper.started.then((isReady) => isReady || onFailedStart());
    } catch {
      onFailedStart();
    }
  };

  return async (name, args) => {
    // The node closes a file itself if it has opened it, which it does while no helper can start.
    const [path] = args;
    if (name === "close" && path.startsWith(`/proc/${process.pid}/`))
      return await oneAtATime(() => callHere(name, args));
    // The helper that opened this file has ended. In the present helper, the same descriptor is another file.
    if (name === "close" && !path.startsWith(`/proc/${helper?.pid}/`)) throw systemError(ENDED);
    if (name !== "close" && helper?.hasEnded !== false && nowMs() >= retryAtMs) start();

    const chosen = helper;
    if (chosen !== undefined && (await chosen.started)) return await chosen.call(name, args);
    return await oneAtATime(() => callHere(name, args));
  };
}
