// Detects the format of an input file from its content, and names the right command for formats that cannot be
// imported.

import { isIP } from "node:net";
import { basename } from "node:path";
import { foreignFile } from "../../formats/foreign.ts";
import { NAME } from "../../model/node-list.ts";
import { parseWordLines, type WordLine } from "./heartbeat-file.ts";
import { DIRECTIVES, SIGNS_OF_HA_CF } from "./heartbeat-keys.ts";
import { nameAmong } from "./local-host.ts";

export type Kind = "corosync.conf" | "ha.cf" | "haresources" | "keepalived.conf";

/** Files that users pass by mistake. The first match wins. */
const OTHERS: readonly { readonly sign: RegExp; readonly is: string }[] = [
  {
    sign: /^<\?xml[^>]*>\s*<cluster[\s>]|^<cluster[\s>]/,
    is: 'a cluster.conf of CMAN. Let pcs make a corosync.conf of it ("pcs config import-cman"), and import that',
  },
  {
    sign: /^(<\?xml[^>]*>\s*)?(<!--[\s\S]*?-->\s*)*<(cib|configuration)[\s>]/,
    is: 'a CIB. Give it to the cluster with "systole cib apply FILE"',
  },
  { sign: /^</, is: "XML, but not a CIB. Check the file" },
  {
    sign: /^auth\s+\d+$/m,
    is: 'the authkeys of Heartbeat. Systole needs a key of its own: "systole key new FILE"',
  },
  {
    sign: /^[0-9a-f]{64}\s*$/i,
    is: 'a cluster key of Systole. Name it as "keyFile" in the configuration of each node',
  },
  { sign: /^\s*(global|common|resource\s+\S+)\s*\{/m, is: "a configuration of DRBD. It stays as it is" },
  {
    sign: /^\s*SBD_[A-Z_]+=/m,
    is: "the configuration of sbd. Systole uses watchdogs itself: docs/operate/watchdog.md",
  },
  { sign: /^\s*PCMK_\w+=/m, is: "the environment of Pacemaker. Systole needs none of it" },
];

/** The sections that identify a corosync.conf. `logging` and `quorum` do not, because other programs have them too. */
const SECTION = /^\s*(totem|nodelist)\s*\{/m;

const KEEPALIVED_BLOCK = /^\s*(@\S+ )?(global_defs|vrrp_\w+|virtual_server)\b[^\n{]*\s*\{/m;

/** A resource in haresources: an address or a script, with or without `::` and arguments. */
const RESOURCE = /^([\w.@/-]+(::.*)?|[\da-f:]+(\/\S*)?)$/i;
/** `Filesystem::/dev/sda`, but not the IPv6 address `fe80::1`. */
const WITH_ARGUMENTS = /^(?![\da-f]{1,4}:)[a-z][\w.-]*::[^:]/i;
const NO_SERVICE_ADDRESS = /^(0\.|127\.|::1?$)/;
/** Directives of other programs that look like a node with an address. */
const NO_NODE =
  /^(nameserver|server|peer|pool|allow|deny|restrict|bind|listen\w*|address|gateway|host\w*|remote|route)$/i;

/** Other formats also have `logfile` or `keepalive`, so most lines must be Heartbeat directives. */
function isHaCf(lines: readonly WordLine[]): boolean {
  const directives = lines.map(({ words }) => (words[0] ?? "").toLowerCase());
  const known = directives.filter((directive) => DIRECTIVES.includes(directive));
  return known.length * 2 > directives.length && known.some((directive) => SIGNS_OF_HA_CF.includes(directive));
}

function isResourceLine({ words: [node = "", ...resources] }: WordLine): boolean {
  const isNode = new RegExp(NAME).test(node) && isIP(node) === 0;
  return isNode && resources.every((word) => RESOURCE.test(word));
}

/**
 * Whether the lines look like haresources. Any two words form a valid line, so further evidence is required: a script
 * with arguments, this machine's name, or a service address on every line.
 */
function hasSignOfHaresources(lines: readonly WordLine[], hostName: string): boolean {
  const nodes = lines.map(({ words }) => words[0] ?? "");
  const hasAddress = ({ words }: WordLine) =>
    words.some((word) => isIP(word.split("/")[0] ?? "") !== 0 && !NO_SERVICE_ADDRESS.test(word));
  return (
    lines.some(({ words }) => words.some((word) => WITH_ARGUMENTS.test(word))) ||
    (nameAmong(hostName, nodes) !== undefined && lines.every(({ words }) => words.length > 1)) ||
    (lines.every(hasAddress) && !nodes.some((node) => NO_NODE.test(node)))
  );
}

/**
 * Detects the format. For any other file, `other` completes the sentence "FILE is …". The file name only breaks ties.
 */
export function kindOf(
  text: string,
  file: string,
  hostName: string,
): { readonly kind: Kind } | { readonly other: string } {
  const lines = parseWordLines(text);
  // Without comments and blank lines, on which the patterns would backtrack.
  const start = lines.map(({ words }) => words.join(" ")).join("\n");

  if (SECTION.test(start)) return { kind: "corosync.conf" };
  const hasOnlyIncludes = /keepalived/i.test(basename(file)) && /^include[rmwba]? /m.test(start);
  if (KEEPALIVED_BLOCK.test(start) || hasOnlyIncludes) return { kind: "keepalived.conf" };

  if (lines.length === 0) return { other: "empty, or has only comments. Name the file that your cluster uses" };
  const other = OTHERS.find(({ sign }) => sign.test(start))?.is;
  if (other !== undefined) return { other };
  if (isHaCf(lines)) return { kind: "ha.cf" };

  const foreign = foreignFile(start);
  const isNamed = /haresources/i.test(basename(file));
  const malformed = lines.find((line) => !isResourceLine(line));
  if (malformed === undefined && isNamed) return { kind: "haresources" };
  if (foreign !== undefined) return { other: foreign };
  if (malformed === undefined && hasSignOfHaresources(lines, hostName)) return { kind: "haresources" };
  if (lines.every(({ words }) => words[0]?.toLowerCase() === "node")) return { kind: "ha.cf" };

  if (malformed !== undefined && isNamed)
    return {
      other: `not a haresources file: line ${malformed.line} is not a node name followed by resources. Correct it`,
    };
  const hint = malformed === undefined ? " (a haresources as plain as this must have that name)" : "";
  return { other: `none of these: corosync.conf, ha.cf, haresources, keepalived.conf. Check what it is${hint}` };
}
