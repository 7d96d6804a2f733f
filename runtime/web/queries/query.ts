// A query: data that a view reads on demand. It gets a read-only connection, so no result can contain a secret.

import type { Static, TSchema } from "typebox";
import type { Cluster } from "../../client/mod.ts";
import { checkedInput } from "../input.ts";

export interface Query<Params, Result> {
  /** Typed, for callers in this process and for the page's types. The result must survive JSON. */
  run(cluster: Cluster, params: Params): Promise<Result>;
  /** Validates the body of a request first. */
  answer(cluster: Cluster, input: unknown): Promise<Result>;
}

export function defineQuery<Schema extends TSchema, Result>(
  schema: Schema,
  run: (cluster: Cluster, params: Static<Schema>) => Promise<Result>,
): Query<Static<Schema>, Result> {
  return { run, answer: async (cluster, input) => run(cluster, checkedInput(schema, input)) };
}
