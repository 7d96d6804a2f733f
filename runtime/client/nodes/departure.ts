// What the other nodes lose when a member leaves: their quorum, or the means to fence one another.

import { type Moment, momentAt } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { usableLevels } from "../../services/fence-coverage.ts";
import { type JoinedReport, membersOf, survivorsOf } from "../what-if/survivors.ts";
import { someNames } from "../what-if/wording.ts";
import { stoppingNodes } from "./quorum-loss.ts";

/** Nodes that have announced their stop count as gone. */
export function departureDangers({ standing, ...rest }: StatusReport, name: string): string[] {
  if (standing?.quorate !== true) return [];
  const report = { ...rest, standing };
  const node = membersOf(report).find((member) => member.name === name);
  if (node === undefined) return [];

  const moment = momentAt(report.epochMs, localZone);
  const stopping = stoppingNodes(report).filter(({ id }) => id !== node.id);
  const { nodes, outlook } = survivorsOf({ report, moment }, node, stopping);
  const staying = nodes.map((one) => one.name);
  if (outlook.code === "kept") return fencingDangers(report, moment, name, staying);
  if (outlook.code === "last-node") return [];

  const { noQuorumPolicy } = propertiesOf(report.cib, moment);
  const keepsServices = noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
  const effect = keepsServices ? "Nothing is started or recovered there" : "Services stop there";
  const votes = `${outlook.votes} of ${outlook.expectedVotes} votes`;
  return [
    `Without ${name}, quorum ${outlook.code === "unknown" ? "may be" : "is"} lost on ${someNames(staying)} (${votes}). ${effect} until it is back (no-quorum-policy is ${noQuorumPolicy}).`,
  ];
}

function fencingDangers({ cib }: JoinedReport, moment: Moment, leaving: string, staying: readonly string[]): string[] {
  if (!propertiesOf(cib, moment).fencingEnabled || staying.length < 2) return [];
  const isFenceable = (target: string, members: readonly string[]): boolean => {
    const callers = members.filter((name) => name !== target);
    return usableLevels(cib, moment, target, callers).gap === undefined;
  };

  const exposed = staying.filter(
    (target) => !isFenceable(target, staying) && isFenceable(target, [...staying, leaving]),
  );
  if (exposed.length === 0) return [];
  return [
    `Without ${leaving}, no node can fence ${someNames(exposed)}. If such a node fails, its services are not recovered.`,
  ];
}
