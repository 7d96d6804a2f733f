// Converts a corosync.conf to a node configuration.

import { given } from "../../kernel/objects.ts";
import { noFailoverText } from "../../model/two-nodes.ts";
import { type CorosyncFacts, corosyncFacts, wholeNumber } from "./corosync-facts.ts";
import { parseCorosyncFile } from "./corosync-file.ts";
import { keepCorosync } from "./corosync-kept.ts";
import { corosyncFindings, wantsLogFile } from "./corosync-keys.ts";
import { type Finding, type Imported, taken } from "./findings.ts";
import type { Machine } from "./machine.ts";
import { findMembers, type ImportWishes } from "./members.ts";
import { asName, LOG_FILE, type NodeFile } from "./node-file.ts";
import { finishNodeFile, replacing } from "./node-result.ts";

function quorumOf(facts: CorosyncFacts): NodeFile["quorum"] {
  const { twoNode, hasDevice, votes, value, isOn } = facts;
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

function logOf(facts: CorosyncFacts): NodeFile["log"] {
  const debug = facts.value("logging.debug");
  const log = given({
    level: debug === undefined || /^(off|no)$/i.test(debug) ? undefined : ("debug" as const),
    file: wantsLogFile(facts) ? LOG_FILE : undefined,
  });
  return Object.keys(log).length === 0 ? undefined : log;
}

/** Findings for defaults that apply without a line in the file. */
function defaults(facts: CorosyncFacts): readonly Finding[] {
  if (facts.value("totem.token") !== undefined) return [];
  const says = `"detectionTimeoutMs" is ${facts.detectionMs}, as Corosync ${facts.generation} has it for this cluster.`;
  return [{ text: "token", ...taken(says) }];
}

/** Many two-node clusters relied on no-quorum-policy=ignore, which is in the CIB and not in this file. */
function twoNodeStep(facts: CorosyncFacts, nodes: number, keeps: boolean): string | undefined {
  if (nodes !== 2 || facts.twoNode || (keeps && facts.hasDevice)) return undefined;
  const remedy = keeps ? 'Set "two_node: 1" in corosync.conf, or add a quorum device.' : undefined;
  return noFailoverText(quorumOf(facts)?.autoTieBreaker === true, remedy);
}

const NO_LIST =
  'The file has no "nodelist", so it does not say which nodes there are. Give each node\'s name and address: --address n1=IP --address n2=IP';

export async function importCorosync(text: string, wishes: ImportWishes, machine: Machine): Promise<Imported> {
  const file = parseCorosyncFile(text);
  const facts = corosyncFacts(file, wishes.addresses.size, wishes.keeps);
  const members = await findMembers(facts.nodes, wishes.addresses, machine, {
    versions: facts.ipVersions,
    rings: facts.rings,
  });
  const gaps = facts.listed || wishes.addresses.size > 0 ? members.gaps : [NO_LIST];
  const cluster = asName(facts.value("totem.cluster_name") ?? "cluster");
  const found = {
    members: members.nodes,
    cluster,
    wishes,
    machine,
    ...given({ firstStep: twoNodeStep(facts, members.nodes.length, wishes.keeps) }),
  };
  if (wishes.keeps) return finishNodeFile({ ...found, ...keepCorosync(file, facts, gaps) });
  const device = facts.value("resources.watchdog_device");
  return finishNodeFile({
    ...found,
    findings: [...corosyncFindings(file, facts), ...defaults(facts)],
    gaps,
    rest: given({
      detectionTimeoutMs: facts.detectionMs,
      quorum: quorumOf(facts),
      watchdog: device === undefined || device === "" || device === "off" ? undefined : { device },
      log: logOf(facts),
    }),
    lastStep: replacing("Corosync"),
  });
}
