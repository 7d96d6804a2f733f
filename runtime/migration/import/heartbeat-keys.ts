// The import rule for each directive of ha.cf.
// Source: ha.cf(5).

import { didYouMean } from "../../model/nearest.ts";
import { changed, type ImportNote, type Judgement, taken, unneeded, unsupported } from "./findings.ts";
import type { WordLine } from "./heartbeat-file.ts";
import { PORT } from "./members.ts";

/** The effective settings of the file. */
export interface HeartbeatSettings {
  readonly nodes: number;
  readonly detectionMs: number;
  /** Undefined if the interval is too long for the detection timeout. */
  readonly intervalMs: number | undefined;
  /** The number of networks that are left out, because some node's address there is unknown. */
  readonly droppedLinks: number;
}

export type Rule = Judgement | ((words: readonly string[], settings: HeartbeatSettings) => Judgement);

export function isOff(value: string): boolean {
  return /^(off|no|false|n|0)$/i.test(value);
}

const NETWORK: Rule = (_words, { droppedLinks }) =>
  droppedLinks === 0
    ? changed(`The nodes send to each other's addresses, on UDP port ${PORT}. Open it between the nodes.`)
    : changed(
        `Not all addresses in the networks of the file are known, so ${droppedLinks === 1 ? "one network is" : `${droppedLinks} networks are`} left out. Give all addresses of each node: --address NAME=IP,IP`,
      );
const OWN_PROTOCOL = unneeded("This tunes Heartbeat's own protocol.");
const JOURNAL = changed("The log goes to the journal: journalctl -u systole.");
const PING = unsupported(
  "Use the agent ping, and a rule that keeps services off nodes without a network: docs/reference/agents/ping.md.",
);
const FENCING = unsupported(
  "Write a fence device for each node into the CIB: docs/operate/fencing.md. Two nodes need one.",
);
const CLIENTS = unneeded("The groups systole and systole-admin control access to the node.");
const PACEMAKER: Rule = ([value = ""]) =>
  isOff(value)
    ? changed("The services are in the file haresources: systole import haresources")
    : changed("The services are in the CIB. Save it while Heartbeat runs: cibadmin --query > cib.xml");

const RULES: Readonly<Record<string, Rule>> = {
  node: taken('These are names in "nodes".'),
  ucast: NETWORK,
  ucast6: NETWORK,
  bcast: NETWORK,
  mcast: NETWORK,
  mcast6: NETWORK,
  udpport: changed(`Systole uses UDP port ${PORT}. Open it between the nodes.`),
  serial: unsupported("Use a second network in its place."),
  baud: unneeded("There are no serial links."),
  deadtime: (_words, { detectionMs }) =>
    taken(`"detectionTimeoutMs" is ${detectionMs}: a node that is silent for that long has failed.`),
  keepalive: (_words, { intervalMs, detectionMs }) =>
    intervalMs === undefined
      ? changed(`Heartbeats come five times in the detection time of ${detectionMs} ms.`)
      : taken(`"heartbeatIntervalMs" is ${intervalMs}.`),
  warntime: unneeded("Systole has no such warning."),
  initdead: (_words, { nodes }) =>
    nodes === 2
      ? changed('The first start waits until both nodes are there, however long it takes ("twoNode").')
      : changed("The first start waits until more than half of the nodes are there, however long it takes."),
  autojoin: ([value = ""]) =>
    value.toLowerCase() === "none"
      ? taken('Only the nodes in "nodes" belong to the cluster.')
      : unsupported('Every node must be in "nodes". Add those that are missing: --address NAME=IP'),
  cluster: taken('This is "cluster".'),
  crm: PACEMAKER,
  pacemaker: PACEMAKER,
  auto_failback: ([value = ""]) =>
    isOff(value)
      ? changed("After the first start: systole defaults set resource-stickiness INFINITY")
      : unneeded("Services go back to their preferred node, unless the CIB says otherwise."),
  respawn: ([, program = ""]) =>
    /ipfail|pingd|dopd/.test(program)
      ? PING
      : unsupported("Make it a resource with the agent process: docs/reference/agents/process.md."),
  ping: PING,
  ping_group: PING,
  hbaping: PING,
  deadping: PING,
  stonith: FENCING,
  stonith_host: FENCING,
  watchdog: ([device = ""]) =>
    taken(`"watchdog.device" is ${device}. It is used when the CIB says so: docs/operate/watchdog.md.`),
  debug: ([level = "0"]) => (level === "0" ? unneeded("This is off, as in Systole.") : taken('"log.level" is debug.')),
  logfile: JOURNAL,
  debugfile: JOURNAL,
  logfacility: JOURNAL,
  use_logd: JOURNAL,
  conn_logd_time: JOURNAL,
  syslogmsgfmt: JOURNAL,
  apiauth: CLIENTS,
  crm_daemon_dir: unneeded("Systole runs the services itself."),
  crmd_spawns_pengine: unneeded("Systole runs the services itself."),
  realtime: ([value = ""]) => taken(`"realTimePriority" is ${!isOff(value)}.`),
  rtprio: unneeded("Systole sets its priority itself."),
  coredumps: unneeded("This is for developers of Heartbeat."),
  env: unneeded("This is for programs of Heartbeat."),
  nice_failback: changed("After the first start: systole defaults set resource-stickiness INFINITY"),
  ...Object.fromEntries(
    "compression compression_threshold traditional_compression hbgenmethod hopfudge msgfmt uuidfrom max_rexmit_delay memreserve autojoin_delay"
      .split(" ")
      .map((key) => [key, OWN_PROTOCOL]),
  ),
};

export const DIRECTIVES: readonly string[] = Object.keys(RULES);

/** The directives that identify an ha.cf. The excluded ones also occur in other formats. */
export const SIGNS_OF_HA_CF: readonly string[] = DIRECTIVES.filter(
  (key) => !["node", "cluster", "debug", "env", "ping"].includes(key),
);

/** How many words of these directives the report shows. The rest may be passwords. */
const SECRET_AFTER: Readonly<Record<string, number>> = { stonith_host: 3, stonith: 2 };

/** The findings in line order. `kept` overrides the rules of some directives. */
export function heartbeatFindings(
  lines: readonly WordLine[],
  settings: HeartbeatSettings,
  kept: Readonly<Record<string, Rule>> = {},
): readonly ImportNote[] {
  const rules = { ...RULES, ...kept };
  return lines.map(({ line, words }) => {
    const [directive = "", ...values] = words;
    const key = directive.toLowerCase();
    const shown = Object.hasOwn(SECRET_AFTER, key) ? (SECRET_AFTER[key] ?? 0) : words.length;
    const text = [...words.slice(0, shown), ...(words.length > shown ? ["(hidden)"] : [])].join(" ");
    const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
    const unknown = (): Judgement =>
      unsupported(`This directive is not known, and it was left out.${didYouMean(key, DIRECTIVES)}`);
    return {
      line,
      text,
      ...(rule === undefined ? unknown() : typeof rule === "function" ? rule(values, settings) : rule),
    };
  });
}
