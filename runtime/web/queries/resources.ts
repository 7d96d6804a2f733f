// The queries of a resource's page.

import * as Type from "typebox";
import { inspectResource } from "../../client/resources/inspect.ts";
import { closed } from "../../model/values/schema.ts";
import { defineQuery } from "./query.ts";

export const resource = defineQuery(closed({ id: Type.String({ maxLength: 1_024 }) }), (cluster, { id }) =>
  inspectResource(cluster.connection, id),
);

/** Those of the feed, which all viewers share, lack the output of services. */
export const failedOperations = defineQuery(closed({}), async (cluster) => (await cluster.status()).failedOperations);
