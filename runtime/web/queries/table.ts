// All queries, by the name in `POST /api/query/NAME`. Those that only call the client library are defined here.

import * as Type from "typebox";
import { listAgents } from "../../client/forms/agents.ts";
import { constraintForm } from "../../client/forms/constraint.ts";
import { propertiesForm } from "../../client/forms/properties.ts";
import { createForm, editForm } from "../../client/forms/resource.ts";
import type { Cluster } from "../../client/mod.ts";
import { pluginInventory } from "../../client/plugins/inventory.ts";
import { inspectResource } from "../../client/resources/inspect.ts";
import { closed } from "../../model/values/schema.ts";
import { SystoleError } from "../../os/errors.ts";
import { changeDiff, changes } from "./changes.ts";
import { fencingReadiness, links, topology } from "./nodes.ts";
import { recentEvents, stopCauses } from "./overview.ts";
import { defineQuery } from "./query.ts";
import { availability, events, incident, incidents, openIncidents } from "./timeline.ts";

const none = closed({});
const kind = Type.Enum(["resource-agent", "fence-device"]);
const name = Type.String({ minLength: 1, maxLength: 256 });

export const QUERIES = {
  availability,
  changeDiff,
  changes,
  events,
  fencingReadiness,
  incident,
  incidents,
  links,
  openIncidents,
  recentEvents,
  stopCauses,
  topology,

  agents: defineQuery(closed({ kind }), ({ connection }, params) => listAgents(connection, params.kind)),
  createForm: defineQuery(closed({ kind, agent: name }), ({ connection }, params) =>
    createForm(connection, params.kind, params.agent),
  ),
  editForm: defineQuery(closed({ id: name }), ({ connection }, { id }) => editForm(connection, id)),
  propertiesForm: defineQuery(none, ({ connection }) => propertiesForm(connection)),
  constraintForm: defineQuery(closed({ id: name }), ({ connection }, { id }) => constraintForm(connection, id)),

  resource: defineQuery(closed({ id: Type.String({ maxLength: 1_024 }) }), (cluster, { id }) =>
    inspectResource(cluster.connection, id),
  ),
  /** Only for other clients: the page gets the failed operations from the feed. */
  failedOperations: defineQuery(none, async (cluster) => (await cluster.status()).failedOperations),

  plugins: defineQuery(none, (cluster) => pluginInventory(cluster.connection)),
  /** Verifies the plugins in the lock. The node reads and evaluates each bundle again. */
  pluginVerification: defineQuery(none, (cluster) => cluster.plugins.verify()),

  /** Runs the scheduler for each node and reads real fence devices, so a view must not repeat it on each change. */
  whatIf: defineQuery(none, (cluster) => cluster.diagnostics.whatIf()),
};

export type QueryName = keyof typeof QUERIES;
export type QueryParams<Name extends QueryName> = Parameters<(typeof QUERIES)[Name]["run"]>[1];
export type QueryResult<Name extends QueryName> = Awaited<ReturnType<(typeof QUERIES)[Name]["run"]>>;

/** @throws SystoleError `not-found` for an unknown name, `usage` for invalid parameters */
export async function answerQuery(cluster: Cluster, name: string, input: unknown): Promise<unknown> {
  const query = new Map(Object.entries(QUERIES)).get(name);
  if (query === undefined) throw new SystoleError("not-found", "There is no such query. Reload the page.");
  return query.answer(cluster, input);
}
