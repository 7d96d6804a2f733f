// Reads the server's queries (runtime/web/queries/) from a view.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { ApiFailure } from "../../web/contract.ts";
import type { QueryName, QueryParams, QueryResult } from "../../web/queries/table.ts";
import { sleep } from "./async.ts";
import { failureOf, request } from "./http.ts";
import { freshness } from "./state.ts";

export type Ask = <Name extends QueryName>(name: Name, params: QueryParams<Name>) => Promise<QueryResult<Name>>;

let ask: Ask = (name, params) => request(`query/${name}`, params);

/** Answers all queries with this function instead of the server. A saved report has no server. */
export function answerWith(other: Ask): void {
  ask = other;
}

export function query<Name extends QueryName>(name: Name, params: QueryParams<Name>): Promise<QueryResult<Name>> {
  return ask(name, params);
}

export interface QueryState<Result> {
  /** The latest result for these parameters. It stays during a reload, and after a failed one. */
  readonly data: Result | undefined;
  readonly failure: ApiFailure | undefined;
  readonly loading: boolean;
  reload(): void;
}

/** A burst of changes causes at most one request in this time. */
const MIN_INTERVAL_MS = 250;

/**
 * Runs a query, and runs it again when `version` changes, and when a lost connection is back. Requests never overlap.
 */
export function useQuery<Name extends QueryName>(
  name: Name,
  params: QueryParams<Name>,
  version: string | number = "",
): QueryState<QueryResult<Name>> {
  const [, setRenders] = useState(0);
  const loader = useMemo(
    () =>
      new Loader(
        () => query(name, params),
        () => setRenders((count) => count + 1),
      ),
    [name, JSON.stringify(params)],
  );
  const isStale = freshness.value.state === "stale";
  useEffect(() => (isStale && loader.data !== undefined ? undefined : loader.reload()), [loader, version, isStale]);
  useEffect(() => () => loader.dispose(), [loader]);
  return { data: loader.data, failure: loader.failure, loading: loader.loading, reload: () => loader.reload() };
}

class Loader<Result> {
  data: Result | undefined;
  failure: ApiFailure | undefined;
  loading = true;
  #running = false;
  #wanted = false;
  readonly #load: () => Promise<Result>;
  readonly #notify: () => void;

  constructor(load: () => Promise<Result>, notify: () => void) {
    this.#load = load;
    this.#notify = notify;
  }

  reload(): void {
    this.#wanted = true;
    this.loading = true;
    this.#notify();
    if (!this.#running) void this.#run();
  }

  dispose(): void {
    this.#wanted = false;
  }

  async #run(): Promise<void> {
    this.#running = true;
    while (this.#wanted) {
      this.#wanted = false;
      const startedMs = performance.now();
      try {
        this.data = await this.#load();
        this.failure = undefined;
      } catch (error) {
        this.failure = failureOf(error);
      }
      this.loading = this.#wanted;
      this.#notify();
      // Pause for at least as long as the query took, so that an expensive query cannot keep the node busy.
      const pauseMs = Math.max(MIN_INTERVAL_MS, performance.now() - startedMs);
      await sleep(pauseMs);
    }
    this.#running = false;
  }
}
