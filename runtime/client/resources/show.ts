// Describes resources and fence devices. Secrets are redacted for root too, because this output gets pasted into tickets.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { parameterSets } from "../../model/cib/parameter-sets.ts";
import { type ConfiguredResource, fenceDevicesOf, isResource, readResource } from "../../model/cib/resources.ts";
import { refusedDevice } from "../../model/edits/fence-level.ts";
import { findResource } from "../../model/edits/plan.ts";
import { createCibRedactor, isDistinctive } from "../../model/secrets.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { orThrow } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { momentNow } from "../../os/time-zone.ts";
import { redact } from "../../plugin-host/cib-support.ts";
import { unpackCluster } from "../../services/scheduler/cluster.ts";
import { agentsBelow, knownAgents } from "../config/known-agents.ts";
import type { Connection } from "../connection.ts";
import { withRedactedTexts } from "../redacted.ts";
import { queryReport } from "../session.ts";
import { statusOfReport } from "../status-of-report.ts";
import { resourceDetails, withMembers } from "./details.ts";

/** Without an id, all resources or all devices. */
export async function describeResources(
  connection: Connection,
  id?: string,
  of: "resources" | "devices" = "resources",
) {
  const report = await queryReport(connection);
  const names = await secretNames(connection, report.cib, chosen(report.cib, id, of));
  const redactor = createCibRedactor(childNamed(report.cib, "configuration") ?? element("configuration"), names);
  const cib = redactor.shown(report.cib);
  const secrets = redactor.secrets.filter(isDistinctive);
  const status = withRedactedTexts(statusOfReport(report), (text) => redact(text, secrets));
  const { nowEpochSeconds, zoneMinutes } = momentNow();
  const cluster = unpackCluster(cib, {
    nowEpochSeconds,
    timeZoneOffsetMinutes: zoneMinutes,
    md5Hex,
    secretsRemoved: true,
  });
  return {
    status,
    resources: chosen(cib, id, of).map((resource) => resourceDetails(resource, { cib, cluster, status })),
  };
}

function chosen(cib: Element, id: string | undefined, of: "resources" | "devices"): readonly ConfiguredResource[] {
  const configuration = configurationAt(cib, momentNow());
  const written = childNamed(configuration.element, "resources")?.children ?? [];
  const all = written.filter(isResource).map((one) => readResource(configuration, one));
  if (id === undefined) return of === "devices" ? fenceDevicesOf(configuration) : all;
  const place = orThrow((of === "devices" ? refusedDevice(cib, id) : undefined) ?? findResource(cib, id));
  return all.flatMap(withMembers).filter((one) => one.id === place.element.attributes["id"]);
}

/** The parameters that agents declare secret. If a plugin cannot be queried, all of its parameters count. */
async function secretNames(
  connection: Connection,
  cib: Element,
  resources: readonly ConfiguredResource[],
): Promise<ReadonlySet<string>> {
  const used = resources.flatMap(withMembers).flatMap(({ config }) => agentsBelow(config));
  const agents = await knownAgents(connection, used);
  const namesOf = (resource: ConfiguredResource): string[] => {
    const { provider, type = "" } = resource.config.attributes;
    const { parameters } = agents(resource.config.attributes);
    if (parameters !== undefined) return parameters.flatMap((one) => (one.type === "secret" ? [one.name] : []));
    const isPlugin = provider === "systole" || (type.startsWith("systole:") && type !== WATCHDOG);
    return isPlugin ? resources.flatMap(withMembers).flatMap((one) => parameterNames(one, cib)) : [];
  };
  return new Set(resources.flatMap(withMembers).flatMap(namesOf));
}

function parameterNames({ config }: ConfiguredResource, cib: Element): string[] {
  const { parameters, conditionalParameters } = parameterSets(config, configurationAt(cib, momentNow()).input);
  return [parameters, ...Object.values(conditionalParameters)].flatMap((values) => Object.keys(values));
}
