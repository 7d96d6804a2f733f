// Converts a corosync.conf to a node configuration.

import { given } from "../../kernel/objects.ts";
import { noFailoverText } from "../../model/two-nodes.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import { parseCorosyncFile } from "./corosync-file.ts";
import { corosyncFindings, wantsDebug, wantsLogFile } from "./corosync-keys.ts";
import { type CorosyncSettings, corosyncSettings, wholeNumber } from "./corosync-settings.ts";
import { keepCorosync } from "./corosync-transport.ts";
import { type Imported, type ImportNote, taken } from "./findings.ts";
import type { LocalHost } from "./local-host.ts";
import { findMembers, type ImportRequest } from "./members.ts";
import { asName, LOG_FILE } from "./node-file.ts";
import { finishNodeFile, replacing } from "./node-result.ts";

function quorumOf(settings: CorosyncSettings): ConfigFile["quorum"] {
  const { twoNode, hasDevice, votes, value, isOn } = settings;
  const expected = wholeNumber(value("quorum.expected_votes"));
  const quorum = given({
    expectedVotes:
      !hasDevice && expected !== undefined && expected > votes && expected < 2 * votes ? expected : undefined,
    twoNode: twoNode || undefined,
    waitForAll: isOn("quorum.wait_for_all") || undefined,
    autoTieBreaker: (isOn("quorum.auto_tie_breaker") && !hasDevice && !twoNode) || undefined,
  });
  return Object.keys(quorum).length === 0 ? undefined : quorum;
}

function logOf(settings: CorosyncSettings): ConfigFile["log"] {
  const log = given({
    level: wantsDebug(settings.value("logging.debug")) ? ("debug" as const) : undefined,
    file: wantsLogFile(settings) ? LOG_FILE : undefined,
  });
  return Object.keys(log).length === 0 ? undefined : log;
}

/** Findings for defaults that apply without a line in the file. */
function defaults(settings: CorosyncSettings): readonly ImportNote[] {
  if (settings.value("totem.token") !== undefined) return [];
  const explanation = `"detectionTimeoutMs" is ${settings.detectionMs}, as Corosync ${settings.generation} has it for this cluster.`;
  return [{ text: "token", ...taken(explanation) }];
}

/**
 * A warning for two nodes without `two_node`, which would not fail over. Many such clusters relied on
 * no-quorum-policy=ignore, which is in the CIB and not in this file.
 */
function twoNodeStep(settings: CorosyncSettings, nodes: number, keepsTransport: boolean): string | undefined {
  if (nodes !== 2 || settings.twoNode || (keepsTransport && settings.hasDevice)) return undefined;
  const remedy = keepsTransport ? 'Set "two_node: 1" in corosync.conf, or add a quorum device.' : undefined;
  return noFailoverText(quorumOf(settings)?.autoTieBreaker === true, remedy);
}

const NO_LIST =
  'The file has no "nodelist", so it does not say which nodes there are. Give each node\'s name and address: --address n1=IP --address n2=IP';

export async function importCorosync(text: string, request: ImportRequest, local: LocalHost): Promise<Imported> {
  const file = parseCorosyncFile(text);
  const settings = corosyncSettings(file, request.addresses.size, request.keepsTransport);
  const members = await findMembers(settings.nodes, request.addresses, local, {
    versions: settings.ipVersions,
    rings: settings.rings,
  });

  const gaps = settings.listed || request.addresses.size > 0 ? members.gaps : [NO_LIST];
  const cluster = asName(settings.value("totem.cluster_name") ?? "cluster");
  const found = {
    members: members.nodes,
    cluster,
    request,
    local,
    ...given({ firstStep: twoNodeStep(settings, members.nodes.length, request.keepsTransport) }),
  };
  if (request.keepsTransport) return finishNodeFile({ ...found, ...keepCorosync(file, settings, gaps) });

  const device = settings.value("resources.watchdog_device");
  return finishNodeFile({
    ...found,
    findings: [...corosyncFindings(file, settings), ...defaults(settings)],
    gaps,
    rest: given({
      detectionTimeoutMs: settings.detectionMs,
      quorum: quorumOf(settings),
      realTimePriority: settings.value("system.sched_rr") === undefined ? undefined : settings.isOn("system.sched_rr"),
      watchdog: device === undefined || device === "" || device === "off" ? undefined : { device },
      log: logOf(settings),
    }),
    lastStep: replacing("Corosync"),
  });
}
