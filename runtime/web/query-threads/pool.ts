// Distributes queries over threads, so that none blocks the feed. Bounds their number, and lets identical ones share a
// result.

import { concurrencyLimit } from "../../os/concurrency.ts";
import { SystoleError } from "../../os/errors.ts";
import type { QueryName } from "../queries/table.ts";
import { type QueryRequest, QueryThread } from "./thread.ts";

/**
 * The queries that run the scheduler, for seconds in a large cluster. Each kind has its own thread, which runs one
 * query at a time.
 */
const EXPENSIVE: readonly QueryName[] = ["whatIf", "resource"];
/** The other queries mostly wait for the node, so several run at once. Each takes one of the node's 32 client slots. */
const CONCURRENT_CHEAP_QUERIES = 6;
export const MAX_PENDING_QUERIES = 64;

type Thread = Pick<QueryThread, "answer" | "stop">;

interface Lane {
  readonly thread: Thread;
  readonly limit: ReturnType<typeof concurrencyLimit>;
}

interface Run {
  readonly result: Promise<unknown>;
  /** The latest revision that a caller has asked for. It is fixed once the query has started. */
  revision: number;
  hasStarted: boolean;
}

export class QueryPool {
  readonly #cheap: Lane;
  readonly #expensive: ReadonlyMap<string, Lane>;
  /** The latest run of each request. */
  readonly #runs = new Map<string, Run>();
  #pending = 0;
  #isClosed = false;

  constructor(createThread = (): Thread => new QueryThread()) {
    const lane = (concurrency: number): Lane => ({ thread: createThread(), limit: concurrencyLimit(concurrency) });
    this.#cheap = lane(CONCURRENT_CHEAP_QUERIES);
    this.#expensive = new Map(EXPENSIVE.map((name) => [name, lane(1)]));
  }

  /**
   * `revision` differs after each change of the cluster: a query that began before a change is not shared after it.
   * @throws SystoleError `too-many-requests`, or the query's own
   */
  answer(request: QueryRequest, revision: number): Promise<unknown> {
    const key = JSON.stringify(request);
    const known = this.#runs.get(key);
    if (known !== undefined && (!known.hasStarted || known.revision === revision)) {
      known.revision = revision;
      return known.result;
    }

    if (this.#pending >= MAX_PENDING_QUERIES) {
      const text = `The console's server is busy with ${MAX_PENDING_QUERIES} queries. Try again in a moment.`;
      return Promise.reject(new SystoleError("too-many-requests", text));
    }

    const start = async (): Promise<unknown> => {
      // Identical queries take turns, so that a burst of changes does not multiply them.
      await known?.result.catch(() => {});
      return await this.#execute(request, run);
    };
    const result = start().finally(() => {
      this.#pending -= 1;
      if (this.#runs.get(key) === run) this.#runs.delete(key);
    });

    const run: Run = { result, revision, hasStarted: false };
    this.#pending += 1;
    this.#runs.set(key, run);
    return result;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#cheap, ...this.#expensive.values()].map(({ thread }) => thread.stop()));
  }

  #execute(request: QueryRequest, run: Run): Promise<unknown> {
    const { thread, limit } = this.#expensive.get(request.name) ?? this.#cheap;
    return limit(async () => {
      if (this.#isClosed) throw new SystoleError("stopping", "The console's server is stopping.");
      run.hasStarted = true;
      return await thread.answer(request);
    });
  }
}
