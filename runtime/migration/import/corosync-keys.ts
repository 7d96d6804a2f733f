// The import rule for each key of corosync.conf.
// Source: corosync.conf(5), votequorum(5), corosync-qdevice(8).

import { didYouMean } from "../../model/nearest.ts";
import type { CorosyncFile, Entry } from "./corosync-file.ts";
import { type CorosyncSettings, isOn, ringOf, wholeNumber } from "./corosync-settings.ts";
import { changed, type ImportNote, type Judgement, taken, unneeded, unsupported } from "./findings.ts";
import { PORT } from "./members.ts";
import { asName, LOG_FILE, STATE_DIRECTORY } from "./node-file.ts";

type Rule = Judgement | ((entry: Entry, settings: CorosyncSettings) => Judgement);

const PROTOCOL = unneeded("This tunes Corosync's own protocol.");
const ENCRYPTED = unneeded("Systole always encrypts.");
const NEW_KEY = changed("A Corosync key has another format. Create a new one (see below).");
const NETWORK = unneeded("The nodes have fixed addresses.");
const IGNORED = unneeded("Corosync 3 ignores this, too.");
const IN_LOG = unneeded("The log always includes this.");

const OWN_PROTOCOL =
  "version config_version cluster_uuid clear_node_high_bit vsftype token_warning token_retransmit hold consensus merge downcheck " +
  "token_retransmits_before_loss_const join send_join fail_recv_const seqno_unchanged_const heartbeat_failures_allowed " +
  "max_network_delay window_size max_messages miss_count_const netmtu knet_pmtud_interval knet_mtu block_unlisted_ips " +
  "cancel_token_hold_on_retransmit knet_compression_model knet_compression_threshold knet_compression_level threads " +
  "rrp_problem_count_timeout rrp_problem_count_threshold rrp_problem_count_mcast_threshold rrp_token_expired_timeout " +
  "rrp_autorecovery_check_timeout";

const OF_LINKS =
  "linknumber ringnumber knet_link_priority knet_ping_interval knet_ping_timeout knet_ping_precision knet_pong_count knet_transport ttl";

/** The same rule for several keys of a section. `keys` is separated by spaces. */
function all(section: string, keys: string, judge: Rule): Record<string, Rule> {
  return Object.fromEntries(keys.split(" ").map((key) => [`${section}.${key}`, judge]));
}

function expectedVotes({ value }: Entry, { votes, hasDevice }: CorosyncSettings): Judgement {
  if (hasDevice) return unneeded("The cluster counts the vote of an arbiter by itself.");
  const expected = wholeNumber(value);
  if (expected === votes) return unneeded("This is the sum of the nodes' votes.");
  if (expected === undefined || expected < votes || expected >= 2 * votes)
    return unsupported(`The nodes have ${votes} votes together, and these count.`);
  return taken(`"expectedVotes" is ${expected}.`);
}

function twoNode({ value }: Entry, { twoNode: possible, hasDevice }: CorosyncSettings): Judgement {
  if (!isOn(value)) return unneeded("This is off, as in Systole.");
  if (possible) return taken('"twoNode" is on. It needs a fence device for each node: docs/operate/fencing.md.');
  if (hasDevice) return unneeded("The quorum device takes its place.");
  return unsupported("This applies only to exactly two nodes with one vote each.");
}

function waitForAll({ value }: Entry, settings: CorosyncSettings): Judgement {
  if (isOn(value)) return taken('"waitForAll" is on.');
  if (!settings.twoNode) return unneeded("This is off, as in Systole.");
  return unsupported("It stays on with two nodes. Otherwise a node that was fenced could start alone with old data.");
}

function token(_entry: Entry, { detectionMs, coefficientMs }: CorosyncSettings): Judgement {
  const explanation = `"detectionTimeoutMs" is ${detectionMs}: a node that is silent for that long has failed.`;
  if (coefficientMs === 0) return taken(explanation);
  return changed(`${explanation} Corosync, too, adds ${coefficientMs} ms for the nodes beyond two.`);
}

function nodeId({ value }: Entry): Judgement {
  const id = wholeNumber(value);
  if (id !== undefined && id >= 1 && id < 2 ** 31) return taken(`"id" is ${id}.`);
  return changed("An id goes from 1 to 2147483647. The node gets the lowest that is free.");
}

function logFile(_entry: Entry, settings: CorosyncSettings): Judgement {
  return wantsLogFile(settings) ? changed(`"log.file" is ${LOG_FILE}, so that both logs stay apart.`) : JOURNAL;
}

const JOURNAL = changed("The log goes to the journal: journalctl -u systole.");

/** `logging.debug` may also be "trace". */
export function wantsDebug(value: string | undefined): boolean {
  return value !== undefined && !/^(off|no)$/i.test(value);
}

/** Whether Corosync logs only to a file. */
export function wantsLogFile(settings: CorosyncSettings): boolean {
  return (
    settings.isOn("logging.to_logfile") &&
    settings.value("logging.to_syslog") !== undefined &&
    !settings.isOn("logging.to_syslog")
  );
}

const TOTEM: Readonly<Record<string, Rule>> = {
  ...all("totem", OWN_PROTOCOL, PROTOCOL),
  "totem.cluster_name": ({ value }) =>
    asName(value) === value
      ? taken(`"cluster" is ${value}.`)
      : changed(`"cluster" is ${asName(value)}: a name has letters, digits, ".", "_" and "-".`),
  "totem.transport": changed("The nodes use Systole's own transport, udp. It encrypts and can use several networks."),
  "totem.token": token,
  "totem.token_coefficient": (_entry, { coefficientMs }) =>
    coefficientMs === 0
      ? unneeded("This counts only with three nodes or more.")
      : taken('This is part of "detectionTimeoutMs".'),
  ...all("totem", "crypto_cipher crypto_hash crypto_model crypto_type crypto_accept crypto_compat secauth", ENCRYPTED),
  ...all("totem", "keyfile key", NEW_KEY),
  ...all("totem", "link_mode rrp_mode", unneeded("Systole uses all networks at once.")),
  "totem.ip_version": (_entry, { ipVersions }) =>
    taken(`Host names are resolved to ${ipVersions.map((version) => `IPv${version}`).join(", or else ")}.`),
  "totem.nodeid": unneeded("The ids are in the list of nodes."),
  ...all("totem.interface", OF_LINKS, PROTOCOL),
  ...all("totem.interface", "bindnetaddr broadcast mcastaddr", NETWORK),
  "totem.interface.mcastport": changed(`Systole uses UDP port ${PORT}. Open it between the nodes.`),
};

const QUORUM: Readonly<Record<string, Rule>> = {
  "quorum.provider": unneeded("Systole counts votes itself."),
  "quorum.expected_votes": expectedVotes,
  "quorum.votes": taken('This is "votes" of each node that has no other.'),
  "quorum.two_node": twoNode,
  "quorum.wait_for_all": waitForAll,
  "quorum.auto_tie_breaker": ({ value }, { hasDevice, twoNode: two }) => {
    if (!isOn(value)) return unneeded("This is off, as in Systole.");
    return hasDevice || two ? unneeded("Another setting already breaks the tie.") : taken('"autoTieBreaker" is on.');
  },
  "quorum.auto_tie_breaker_node": ({ value }) =>
    value === "lowest"
      ? unneeded("The lowest id always decides.")
      : unsupported("The lowest id always decides. Give that node the lowest id."),
  ...all("quorum", "last_man_standing last_man_standing_window allow_downscale", ({ value }) =>
    value === "0"
      ? unneeded("This is off, as in Systole.")
      : unsupported("It can lose changes. Remove a node that is permanently gone from all configuration files."),
  ),
  "quorum.expected_votes_tracking": unneeded("The cluster itself remembers whose votes count."),
};

const OTHERS: Readonly<Record<string, Rule>> = {
  "nodelist.node.name": taken("This is the name of the node."),
  "nodelist.node.nodeid": nodeId,
  "nodelist.node.quorum_votes": taken('This is "votes" of the node.'),
  "logging.debug": ({ value }) =>
    wantsDebug(value) ? taken('"log.level" is debug.') : unneeded("This is off, as in Systole."),
  "logging.logfile": logFile,
  "logging.to_logfile": (entry, settings) =>
    isOn(entry.value) ? logFile(entry, settings) : unneeded("This is off, as in Systole."),
  "logging.to_syslog": ({ value }, settings) =>
    isOn(value) || !wantsLogFile(settings) ? JOURNAL : taken("The log goes to a file."),
  ...all("logging", "to_stderr syslog_facility syslog_priority logfile_priority", (_entry, settings) =>
    wantsLogFile(settings) ? unneeded("The log goes to a file.") : JOURNAL,
  ),
  ...all("logging", "timestamp fileline function_name blackbox tags", IN_LOG),
  ...all(
    "system",
    "qb_ipc_type priority move_to_root_cgroup allow_knet_handle_fallback",
    unneeded("Systole sets its priority itself."),
  ),
  "system.sched_rr": ({ value }) => taken(`"realTimePriority" is ${isOn(value)}.`),
  "system.state_dir": changed(`"stateDirectory" is ${STATE_DIRECTORY}. Each program needs its own.`),
  "resources.watchdog_device": ({ value }) =>
    value === "" || value === "off"
      ? unneeded("No watchdog is used until the CIB says so.")
      : taken(`"watchdog.device" is ${value}. It is used when the CIB says so: docs/operate/watchdog.md.`),
};

const RULES: Readonly<Record<string, Rule>> = { ...TOTEM, ...QUORUM, ...OTHERS };

/** Sections with one verdict for all their keys. */
const SECTIONS: Readonly<Record<string, Judgement>> = {
  "quorum.device": unsupported(
    "Use an arbiter in its place: docs/operate/quorum.md. Until then, half of the nodes have no quorum.",
  ),
  "logging.logger_subsys": unsupported('There is one level for the whole log ("log.level").'),
  nozzle: unsupported("Create the tunnel with your system's network tools."),
  uidgid: unneeded("The groups systole and systole-admin control access to the node."),
  service: unneeded("Systole runs the services itself."),
  amf: IGNORED,
  event: IGNORED,
  aisexec: unneeded("Systole runs as the user that starts it."),
  "totem.interface.member": unsupported("Name the node that has this address: --address NAME=IP."),
};

const KNOWN_SECTIONS = [
  "totem",
  "totem.interface",
  "nodelist",
  "nodelist.node",
  "quorum",
  "logging",
  "system",
  "resources",
  "qb",
];
const SECRETS = ["totem.key"];

function ring(entry: Entry, settings: CorosyncSettings): Judgement | undefined {
  const number = ringOf(entry);
  if (number === undefined) return undefined;
  if (settings.wholeRings.includes(number)) return taken(`This is an address of the node, with UDP port ${PORT}.`);
  return unsupported(
    `Not every node has a ring${number}_addr, so this network is left out. Add the addresses that are missing.`,
  );
}

function judge(entry: Entry, settings: CorosyncSettings): Judgement {
  const rule = ring(entry, settings) ?? (Object.hasOwn(RULES, entry.path) ? RULES[entry.path] : undefined);
  if (rule !== undefined) return typeof rule === "function" ? rule(entry, settings) : rule;
  if (entry.section === 0) return unneeded("This is outside of all sections, where Corosync 3 ignores it, too.");
  const section = entry.path.slice(0, entry.path.lastIndexOf("."));
  const siblings = Object.keys(RULES).filter((path) => path.startsWith(`${section}.`));
  const hint = didYouMean(
    entry.key,
    siblings.map((path) => path.slice(section.length + 1)),
  );
  return unsupported(`This key is not known in "${section}", and it was left out.${hint}`);
}

/** The findings in line order. `override` replaces the verdict of some keys and sections. */
export function corosyncFindings(
  file: CorosyncFile,
  settings: CorosyncSettings,
  override: (path: string) => Judgement | undefined = () => undefined,
): readonly ImportNote[] {
  // A section that is not converted key by key gets one verdict, which also covers the sections inside it.
  const judgedAsWhole = new Set<number>();
  const findings: ImportNote[] = [];
  for (const { line, path, section, parent } of file.openings) {
    if (judgedAsWhole.has(parent)) judgedAsWhole.add(section);
    else if (!KNOWN_SECTIONS.includes(path)) {
      judgedAsWhole.add(section);
      const known = Object.hasOwn(SECTIONS, path) ? SECTIONS[path] : undefined;
      const explanation = override(path) ?? known ?? unsupported("This section is not known, and it was left out.");
      findings.push({ line, text: `${path.split(".").at(-1)} { ... }`, ...explanation });
    }
  }

  for (const entry of file.entries) {
    if (judgedAsWhole.has(entry.section)) continue;
    const value = SECRETS.includes(entry.path) ? "(secret)" : entry.value;
    findings.push({
      line: entry.line,
      text: `${entry.key}: ${value}`,
      ...(override(entry.path) ?? judge(entry, settings)),
    });
  }

  return findings.sort((first, second) => (first.line ?? 0) - (second.line ?? 0));
}
