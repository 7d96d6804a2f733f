// All queries, by the name in `POST /api/query/NAME`.

import type { Cluster } from "../../client/mod.ts";
import { SystoleError } from "../../os/errors.ts";
import { changeDiff, changes } from "./changes.ts";
import { agents, constraintForm, createForm, editForm, propertiesForm } from "./forms.ts";
import { fencingReadiness, links, topology } from "./nodes.ts";
import { recentEvents, stopCauses } from "./overview.ts";
import { plugins, pluginVerification } from "./plugins.ts";
import { failedOperations, resource } from "./resources.ts";
import { availability, events, incident, incidents, openIncidents } from "./timeline.ts";
import { whatIf } from "./what-if.ts";

export const QUERIES = {
  agents,
  availability,
  changeDiff,
  changes,
  constraintForm,
  createForm,
  editForm,
  events,
  failedOperations,
  fencingReadiness,
  incident,
  incidents,
  links,
  openIncidents,
  plugins,
  pluginVerification,
  propertiesForm,
  recentEvents,
  resource,
  stopCauses,
  topology,
  whatIf,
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
