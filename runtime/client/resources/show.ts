// Describes resources and fence devices. Secrets are redacted for root too, because this output gets pasted into
// tickets.

import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { type ConfiguredResource, fenceDevicesOf, readResources } from "../../model/cib/resources.ts";
import { refusedDevice } from "../../model/edits/fence-level.ts";
import { findResource } from "../../model/edits/plan.ts";
import { createCibRedactor, isDistinctive } from "../../model/secrets.ts";
import { orThrow } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { define } from "../../services/scheduler/read.ts";
import { secretNames } from "../config/secret-names.ts";
import type { Connection } from "../connection.ts";
import { withRedactedTexts } from "../redacted.ts";
import { queryReport } from "../session.ts";
import { type Readings, resourceDetails, withMembers } from "./details.ts";

/** Without an id, all resources or all devices. */
export async function describeResources(
  connection: Connection,
  id?: string,
  of: "resources" | "devices" = "resources",
) {
  const report = await queryReport(connection);
  const readings = await redactedReadings(connection, report, chosen(report.cib, id, of));
  return {
    status: readings.status,
    resources: chosen(readings.cib, id, of).map((resource) => resourceDetails(resource, readings)),
  };
}

/** Asks only the agents of these resources which parameters are secret. */
export async function redactedReadings(
  connection: Connection,
  report: StatusReport,
  resources: readonly ConfiguredResource[],
): Promise<Readings> {
  // Pass the resources as one group, so that if an agent cannot be queried, the parameters of all are hidden.
  const configs = resources.flatMap(withMembers).map(({ config }) => config);
  const names = await secretNames(connection, [element("group", {}, configs)]);
  const redactor = createCibRedactor(childNamed(report.cib, "configuration") ?? element("configuration"), names);
  const cib = redactor.shown(report.cib);
  const secrets = redactor.secrets.filter(isDistinctive);
  const status = withRedactedTexts(statusOfReport(report), (text) => redact(text, secrets));
  const definitions = define(cib, { ...scheduleOptionsAt(Date.now()), secretsRemoved: true });
  return { cib, definitions, status };
}

/** @throws SystoleError `not-found` */
export function chosen(
  cib: Element,
  id: string | undefined,
  of: "resources" | "devices" = "resources",
): readonly ConfiguredResource[] {
  const configuration = configurationAt(cib, momentNow());
  const all = readResources(configuration);
  if (id === undefined) return of === "devices" ? fenceDevicesOf(configuration) : all;
  const place = orThrow((of === "devices" ? refusedDevice(cib, id) : undefined) ?? findResource(cib, id));
  return all.flatMap(withMembers).filter((resource) => resource.id === place.element.attributes["id"]);
}
