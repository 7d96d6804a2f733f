// `resource show` and `fence-device show`. Secrets are redacted for root too: this output gets pasted into tickets.

import { withRedactedTexts } from "../../../api/redacted.ts";
import type { ApiClient } from "../../../client/connection.ts";
import { statusOfReport } from "../../../client/status-of-report.ts";
import { childNamed, type Element, element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { parameterSets } from "../../../model/cib/parameter-sets.ts";
import { type ConfiguredResource, fenceDevicesOf, isResource, readResource } from "../../../model/cib/resources.ts";
import { refusedDevice } from "../../../model/edits/fence-level.ts";
import { findResource } from "../../../model/edits/plan.ts";
import { createBlotter, isDistinctive } from "../../../model/secrets.ts";
import { WATCHDOG } from "../../../model/watchdog.ts";
import { md5Hex } from "../../../os/md5.ts";
import { momentNow } from "../../../os/time-zone.ts";
import { redact } from "../../../plugin-host/catalogue/redact.ts";
import { readCluster } from "../../../services/scheduler/cluster.ts";
import { agentsBelow, knownAgents } from "../../config/known-agents.ts";
import { refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderDetails } from "../../render/resource.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { QUERY_TIMEOUT_MS } from "../../timeouts.ts";
import { resourceDetails, withMembers } from "./details.ts";

/** Without an id, all resources or all devices. */
export async function showResources(
  io: CliIo,
  options: SessionOptions,
  id: string | undefined,
  of: "resources" | "devices",
): Promise<void> {
  const { report, names } = await withClient(io, options, async (client) => {
    const answer = await client.call("status", {}, { timeoutMs: QUERY_TIMEOUT_MS });
    return { report: answer, names: await secretNames(client, answer.cib, chosen(answer.cib, id, of)) };
  });
  const blotter = createBlotter(childNamed(report.cib, "configuration") ?? element("configuration"), names);
  const cib = blotter.shown(report.cib);
  const secrets = blotter.secrets.filter(isDistinctive);
  const status = withRedactedTexts(statusOfReport(report), (text) => redact(text, secrets));
  const { nowEpochSeconds, zoneMinutes } = momentNow();
  const cluster = readCluster(cib, {
    nowEpochSeconds,
    timeZoneOffsetMinutes: zoneMinutes,
    md5Hex,
    secretsRemoved: true,
  });
  const all = chosen(cib, id, of).map((resource) => resourceDetails(resource, { cib, cluster, status }));
  if (options.json) return io.out(`${JSON.stringify(id === undefined ? all : all[0])}\n`);
  const texts = all.map((details) => renderDetails(details, status, renderOptions(io)).join("\n"));
  io.out(`${texts.join("\n\n") || `No ${of === "devices" ? "fence devices" : of} are configured.`}\n`);
}

function chosen(cib: Element, id: string | undefined, of: "resources" | "devices"): readonly ConfiguredResource[] {
  const configuration = configurationAt(cib, momentNow());
  const written = childNamed(configuration.element, "resources")?.children ?? [];
  const all = written.filter(isResource).map((one) => readResource(configuration, one));
  if (id === undefined) return of === "devices" ? fenceDevicesOf(configuration) : all;
  const place = (of === "devices" ? refusedDevice(cib, id) : undefined) ?? findResource(cib, id);
  if ("refused" in place) throw refused(place.code ?? "not-found", place.refused);
  return all.flatMap(withMembers).filter((one) => one.id === place.element.attributes["id"]);
}

/** What the agents call secret. Of a plugin that cannot be asked, every parameter could be one. */
async function secretNames(
  client: ApiClient,
  cib: Element,
  resources: readonly ConfiguredResource[],
): Promise<ReadonlySet<string>> {
  const used = resources.flatMap(withMembers).flatMap(({ config }) => agentsBelow(config));
  const agents = await knownAgents(client, used);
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
