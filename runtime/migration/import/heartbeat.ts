// Converts an ha.cf to a node configuration.

import { given } from "../../kernel/objects.ts";
import { type Imported, type ImportNote, taken } from "./findings.ts";
import { heartbeatTime, parseWordLines, type WordLine } from "./heartbeat-file.ts";
import { type HeartbeatSettings, heartbeatFindings, isOff } from "./heartbeat-keys.ts";
import { heartbeatNodes } from "./heartbeat-media.ts";
import { AS_MEMBER, KEPT, missingLinks, missingManager } from "./heartbeat-transport.ts";
import type { LocalHost } from "./local-host.ts";
import { findMembers, type ImportRequest } from "./members.ts";
import { asName } from "./node-file.ts";
import { finishNodeFile, replacing } from "./node-result.ts";

/** Heartbeat's default `deadtime`. Source: ha.cf(5) and Heartbeat's example file. */
const DEADTIME_MS = 30_000;
const DETECTION_MS = { least: 50, most: 300_000 } as const;
const INTERVAL_MS = { least: 5, most: 60_000 } as const;

/** The value of a directive. If it is repeated, the last occurrence wins. */
function lastValue(lines: readonly WordLine[], directive: string): string | undefined {
  return lines.findLast(({ words }) => words[0]?.toLowerCase() === directive)?.words[1];
}

function timesOf(lines: readonly WordLine[]): Pick<HeartbeatSettings, "detectionMs" | "intervalMs"> {
  const deadtime = heartbeatTime(lastValue(lines, "deadtime")) ?? DEADTIME_MS;
  const detectionMs = Math.min(DETECTION_MS.most, Math.max(DETECTION_MS.least, deadtime));
  const interval = heartbeatTime(lastValue(lines, "keepalive"));
  const fits = interval !== undefined && interval >= INTERVAL_MS.least && interval <= INTERVAL_MS.most;
  return { detectionMs, intervalMs: fits && interval * 3 <= detectionMs ? interval : undefined };
}

const NO_NODES =
  'The file has no "node" line, so it does not say which nodes there are. Give each node\'s name and address: --address n1=IP --address n2=IP';

/** Findings for defaults that apply without a line in the file. */
function defaults(lines: readonly WordLine[], { detectionMs, nodes }: HeartbeatSettings): readonly ImportNote[] {
  const two =
    '"twoNode" is on: one of two nodes continues alone, after it has fenced the other. This needs a fence device for each.';
  return [
    ...(nodes === 2 ? [{ text: "two nodes", ...taken(two) }] : []),
    ...(lastValue(lines, "deadtime") === undefined
      ? [{ text: "deadtime", ...taken(`"detectionTimeoutMs" is ${detectionMs}, as in Heartbeat.`) }]
      : []),
  ];
}

export async function importHeartbeat(text: string, request: ImportRequest, local: LocalHost): Promise<Imported> {
  const lines = parseWordLines(text);
  const found = await heartbeatNodes(lines, request.node, local);
  const members = await findMembers(found, request.addresses, local);
  const settings = { ...timesOf(lines), nodes: members.nodes.length, droppedLinks: members.droppedLinks };

  const manager = lastValue(lines, "pacemaker") ?? lastValue(lines, "crm");
  const missing = request.keepsTransport ? [...missingManager(manager), ...missingLinks(settings)] : [];
  const watchdog = lastValue(lines, "watchdog");
  const realTime = lastValue(lines, "realtime");
  const debug = lastValue(lines, "debug") ?? "0";

  return finishNodeFile({
    findings: [...heartbeatFindings(lines, settings, request.keepsTransport ? KEPT : {}), ...defaults(lines, settings)],
    gaps: [...(members.nodes.length === 0 && members.gaps.length === 0 ? [NO_NODES] : members.gaps), ...missing],
    members: members.nodes,
    cluster: asName(lastValue(lines, "cluster") ?? "cluster"),
    rest: given({
      transport: request.keepsTransport ? { name: "heartbeat" as const } : undefined,
      heartbeatIntervalMs: settings.intervalMs,
      detectionTimeoutMs: settings.detectionMs,
      quorum: members.nodes.length === 2 ? { twoNode: true } : undefined,
      realTimePriority: realTime === undefined ? undefined : !isOff(realTime),
      watchdog: watchdog === undefined ? undefined : { device: watchdog },
      log: debug === "0" ? undefined : { level: "debug" as const },
    }),
    lastStep: request.keepsTransport ? AS_MEMBER : replacing("Heartbeat"),
    request,
    local,
  });
}
