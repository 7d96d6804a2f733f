// Tries the changed parameters of a running service on a standby node, before the service is stopped for them.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import type { ConfiguredResource } from "../../model/cib/resources.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { prerequisitesOf } from "../../model/dependencies.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { qualified } from "../../model/records/preflight/suppliers.ts";
import { hasStartParameters, identityOf, presencesIn, startMeta } from "../../model/records/preflight/targets.ts";
import { definitionOn, preflightOf, primitivesById } from "../../model/records/preflight.ts";
import { SystoleError } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";
import { differingPrimitives } from "./data-warnings.ts";
import type { CibPair } from "./types.ts";

/** They are checked one after the other, while the operator waits. */
const MAX_RESOURCES = 8;

interface Trial {
  readonly resource: ConfiguredResource;
  readonly node: string;
}

/** Each standby is ready with the present parameters, so a failure is due to the new ones. */
function trialsOf({ before, after }: CibPair, moment: Moment): Trial[] {
  const present = primitivesById(configurationAt(before, moment));
  const nodes = allNodes(before).map(({ name }) => ({ name, presences: presencesIn(findNodeState(before, name)) }));

  return differingPrimitives(after, before).flatMap((resource) => {
    const { id } = resource;
    const former = present.get(id);
    const isRunning = nodes.some(({ presences }) => presences.get(id) === "running");
    if (former === undefined || !isRunning || hasStartParameters(resource)) return [];

    const node = nodes.find(
      ({ name, presences }) =>
        presences.get(id) === "stopped" && preflightOf(before, id, name, moment).state === "ready",
    )?.name;
    if (node === undefined) return [];

    const definitions = [definitionOn(before, former, node, moment), definitionOn(after, resource, node, moment)];
    const [old, next] = definitions.map(({ parameters }) => JSON.stringify([...parameters]));
    return old === next ? [] : { resource, node };
  });
}

async function failureOf(connection: Connection, cib: Element, { resource, node }: Trial, moment: Moment) {
  const definition = definitionOn(cib, resource, node, moment);
  const parameters = Object.fromEntries(definition.parameters);
  const params = { node, resource: identityOf(definition), parameters, meta: startMeta(cib, resource, node) };

  // An older node, or a user who may not run agents, must not fail the change.
  const finding = await connection
    .call("preflight", params, { timeoutMs: CHECKUP_TIMEOUT_MS })
    .catch((error: unknown) => {
      if (error instanceof SystoleError) return undefined;
      throw error;
    });
  if (finding === undefined) return undefined;

  const primitives = primitivesById(configurationAt(cib, moment));
  const suppliers = [...prerequisitesOf(cib, resource.id)].flatMap((id) => primitives.get(id) ?? []);
  const absent = suppliers.map((supplier) => definitionOn(cib, supplier, node, moment));
  const { state, reason } = qualified(finding, absent);
  return state === "not-ready" ? reason : undefined;
}

export async function unusableParameters(connection: Connection, change: CibPair): Promise<Problem[]> {
  const moment = momentNow();
  const warnings: Problem[] = [];
  for (const trial of trialsOf(change, moment).slice(0, MAX_RESOURCES)) {
    const reason = await failureOf(connection, change.after, trial, moment);
    if (reason === undefined) continue;

    const text = `With the new parameters, ${trial.resource.id} would fail to start on ${trial.node}: ${reason}`;
    warnings.push(problem("parameters-unusable", text, trial.resource.id));
  }
  return warnings;
}
