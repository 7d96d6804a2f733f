// Converts an ha.cf to a node configuration.

import { given } from "../../kernel/objects.ts";
import { changed, type Imported, type ImportNote, stays, taken, unsupported } from "./findings.ts";
import { heartbeatTime, parseWordLines, type WordLine } from "./heartbeat-file.ts";
import { type HeartbeatSettings, heartbeatFindings, isOff, type Rule } from "./heartbeat-keys.ts";
import { heartbeatNodes } from "./heartbeat-media.ts";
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

/** The verdict for a directive that the transport reads from ha.cf itself. */
const READ = stays("Systole reads this from ha.cf.");
const UNSUPPORTED_MEDIUM = unsupported(
  "The nodes of Systole do not use this. They need another line that both can use.",
);

/**
 * The rules that replace the usual ones with `--transport heartbeat`, where Systole nodes join a running Heartbeat
 * cluster.
 */
const KEPT: Readonly<Record<string, Rule>> = {
  node: changed('These are names in "nodes". Remove those that keep running Heartbeat: only nodes of Systole vote.'),
  ucast: READ,
  bcast: READ,
  mcast: READ,
  udpport: READ,
  ucast6: UNSUPPORTED_MEDIUM,
  mcast6: UNSUPPORTED_MEDIUM,
  serial: UNSUPPORTED_MEDIUM,
  autojoin: READ,
  compression: ([program = ""]) =>
    program === "bz2" ? unsupported('Write "compression zlib" into ha.cf on all machines.') : READ,
};

/** The last step in the report. */
const AS_MEMBER =
  "Stop Heartbeat on the nodes of Systole, and leave it running on the others: docs/topics/backends.md has all steps.";

/** The gap of a file that leaves the services to Heartbeat itself. `manager` is the value of `crm` or `pacemaker`. */
function missingManager(manager: string | undefined): readonly string[] {
  if (manager !== undefined && !isOff(manager)) return [];
  return [
    'The file has no "pacemaker respawn", so Heartbeat runs the services of haresources itself. It then stops them whenever another node returns from a network failure, even one that runs nothing. Leave out --transport, and move both machines: docs/topics/migrate.md.',
  ];
}

/**
 * The gap if a network lacks addresses. With this transport each network in ha.cf is a link, so none may be omitted.
 */
function missingLinks({ droppedLinks }: HeartbeatSettings): readonly string[] {
  if (droppedLinks === 0) return [];
  return ["Each network in the file needs an address of each node. Give them in the same order: --address NAME=IP,IP"];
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
