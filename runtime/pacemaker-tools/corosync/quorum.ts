// Membership and votes in the forms of corosync-quorumtool. An arbiter appears as a quorum device with one vote.

import { clockText } from "../../formats/status/results.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { ToolError } from "../exit-codes.ts";
import { addressesOf } from "./links.ts";

export interface QuorumFormat {
  /** Show the column Qdevice even if there is no arbiter. */
  readonly isParsable: boolean;
  readonly isHexadecimal: boolean;
  readonly names: "name" | "address" | "all-addresses";
  readonly order: "address" | "name" | "id";
}

type Standing = NonNullable<StatusReport["standing"]>;

function standingOf({ standing }: StatusReport): Standing {
  if (standing === undefined) throw new ToolError("error", "The node has not formed a membership yet. Ask again.");
  return standing;
}

/**
 * The arbiter as a quorum device; undefined without an arbiter. Its vote counts if the partition has quorum and either
 * reaches the arbiter, or has at most half of the votes, and so must owe its quorum to the arbiter.
 */
function arbiterOf(report: StatusReport): { readonly isAlive: boolean; readonly votes: number } | undefined {
  if (report.arbiter?.votes !== true) return undefined;
  const { quorate, votes, expectedVotes } = standingOf(report);
  const isAlive = report.arbiter.reachable === true;
  return { isAlive, votes: quorate && (isAlive || votes * 2 <= expectedVotes) ? 1 : 0 };
}

const formatId = (id: number, { isHexadecimal }: QuorumFormat): string =>
  isHexadecimal ? `0x${id.toString(16).padStart(8, "0")}` : `${id}`;

function section(title: string, rows: readonly (readonly [string, string | number])[]): string {
  const lines = rows.map(([name, value]) => `${`${name}:`.padEnd(18)}${value}\n`);
  return `${title}\n${"-".repeat(title.length)}\n${lines.join("")}`;
}

/** `-s` */
export function formatQuorum(report: StatusReport, format: QuorumFormat): string {
  const { view, quorate, votes, expectedVotes } = standingOf(report);
  const { quorum } = report;

  const arbiter = arbiterOf(report);
  const expected = expectedVotes + (arbiter === undefined ? 0 : 1);
  const flags = Object.entries({
    "2Node": quorum.twoNode,
    Quorate: quorate,
    WaitForAll: quorum.waitForAll,
    AutoTieBreaker: quorum.autoTieBreaker,
    Qdevice: arbiter !== undefined,
  });

  const general = section("Quorum information", [
    ["Date", clockText(report.epochMs / 1000)],
    ["Quorum provider", "systole"],
    ["Nodes", view.members.length],
    ["Node ID", formatId(report.node.id, format)],
    ["Ring ID", `${view.id.proposer.toString(16)}.${view.id.number.toString(16)}`],
    ["Quorate", quorate ? "Yes" : "No"],
  ]);
  const counts = section("Votequorum information", [
    ["Expected votes", expected],
    ["Highest expected", expected],
    ["Total votes", votes + (arbiter?.votes ?? 0)],
    ["Quorum", `${quorum.neededVotes} ${quorate ? " " : "Activity blocked"}`],
    ["Flags", flags.map(([name, isSet]) => (isSet ? `${name} ` : "")).join("")],
  ]);

  return `${general}\n${counts}${formatMembers(report, format)}`;
}

/** `-l` */
export function formatMembers(report: StatusReport, format: QuorumFormat): string {
  const arbiter = arbiterOf(report);
  const row = (id: string, votes: string | number, device: string, name: string): string => {
    const cells = format.isParsable || arbiter !== undefined ? [id, votes, device] : [id, votes];
    return `${cells.map((cell) => `${cell}`.padStart(10)).join(" ")} ${name}\n`;
  };
  // Corosync's flags: NR not registered, (N)A (not) alive, (N)V (not) voting, NMW no "master wins".
  const device = arbiter === undefined ? "NR" : `${arbiter.isAlive ? "A" : "NA"},${arbiter.votes > 0 ? "V" : "NV"},NMW`;
  const members = standingOf(report).view.members.map(({ id }) => {
    const { name = `${id}`, votes = 0 } = report.nodes.find((node) => node.id === id) ?? {};
    const addresses = addressesOf(report, id);
    return { id: `${id}`, number: id, name, votes, address: addresses[0] ?? "", "all-addresses": addresses.join(",") };
  });
  members.sort(
    (a, b) => a[format.order].localeCompare(b[format.order], "en", { numeric: true }) || a.number - b.number,
  );
  const rows = members.map((member) => {
    const name = `${member[format.names]}${member.number === report.node.id ? " (local)" : ""}`;
    return row(formatId(member.number, format), member.votes, device, name);
  });
  if (arbiter !== undefined)
    rows.push(row(formatId(0, format), arbiter.votes, "", arbiter.votes > 0 ? "Qdevice" : "Qdevice (votes 1)"));
  return `\n${section("Membership information", [])}${row("Nodeid", "Votes", "Qdevice", "Name")}${rows.join("")}`;
}
