// What the other nodes lose when a member leaves: their quorum, or the means to fence one another.

import { type JoinedReport, membersOf, type QuorumInput, survivorsOf } from "../../advice/forecast/survivors.ts";
import { someNames } from "../../advice/forecast/wording.ts";
import { type Problem, problemLine } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import { type Moment, momentAt } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { isTrue } from "../../model/values/text.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import { INCARNATION } from "../../services/controller/status/node-states.ts";
import { fenceTargets, usableLevels } from "../../services/fence-coverage.ts";
import type { ApplyOptions } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { observationsOf } from "../diagnostics/observations.ts";

/** The members that have announced their stop, by a transient attribute. */
export function stoppingNodes({ nodes, standing, cib }: StatusReport): StatusReport["nodes"] {
  return nodes.filter(({ id }) => {
    const member = standing?.view.members.find((entry) => entry.id === id);
    // For a moment, a node that has returned still has the attributes of its previous incarnation.
    const recorded = nodeState(cib, `${id}`)?.attributes[INCARNATION];
    if (member === undefined || Number(recorded ?? member.incarnation) !== member.incarnation) return false;
    const attribute = (name: string) => transientAttribute(cib, `${id}`, name);
    return isTrue(attribute("maintenance")) || Number(attribute("shutdown")) > 0;
  });
}

/**
 * Collects what a prediction of quorum needs. Missing parts are tolerated, because a node must be stoppable whatever
 * its peers do. Undefined before the node has joined.
 */
export async function quorumInputOf(
  connection: Connection,
  { standing, ...rest }: StatusReport,
): Promise<QuorumInput | undefined> {
  if (standing === undefined) return undefined;
  const report = { ...rest, standing };

  const observations = report.arbiter?.votes ? await observationsOf(connection).catch(() => []) : [];
  return { report, moment: momentAt(report.epochMs, localZone), observations };
}

export async function warnOfDeparture(
  connection: Connection,
  report: StatusReport,
  name: string,
  onDanger: ApplyOptions["onDanger"],
): Promise<void> {
  const input = onDanger && (await quorumInputOf(connection, report));
  const dangers = input === undefined ? [] : departureDangers(input, name);
  if (dangers.length > 0) await onDanger?.(dangers.map(problemLine));
}

/** The loss of quorum or fencing if the node `name` leaves. Nodes that have announced their stop count as gone. */
export function departureDangers(input: QuorumInput, name: string): Problem[] {
  const { report, moment } = input;
  const node = membersOf(report).find((member) => member.name === name);
  if (node === undefined || !report.standing.quorate) return [];

  const { nodes, outlook } = survivorsOf(input, node, stoppingNodes(report));
  const staying = nodes.map((survivor) => survivor.name);
  if (outlook.code === "kept")
    return fencingDangers(report, moment, name, staying).map((text) => problem("fencing-lost", text, name));
  if (outlook.code === "last-node") return [];

  const { noQuorumPolicy, maintenance } = propertiesOf(report.cib, moment);
  const keepsServices = noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
  const managed = keepsServices ? "Nothing is started or recovered there" : "Services stop there";
  const effect =
    maintenance && (noQuorumPolicy === "stop" || noQuorumPolicy === "demote")
      ? "Services keep running in maintenance, which cannot be ended"
      : managed;
  const votes = `${outlook.votes} of ${outlook.expectedVotes} votes`;
  const text = `Without ${name}, quorum ${outlook.code === "unknown" ? "may be" : "is"} lost on ${someNames(staying)} (${votes}). ${effect} until it is back (no-quorum-policy is ${noQuorumPolicy}).`;
  return [problem("quorum-lost", text, name)];
}

function fencingDangers({ cib }: JoinedReport, moment: Moment, leaving: string, staying: readonly string[]): string[] {
  if (!propertiesOf(cib, moment).fencingEnabled) return [];
  const isFenceable = (target: string, members: readonly string[]): boolean => {
    const callers = members.filter((name) => name !== target);
    return usableLevels(cib, moment, target, callers).gap === undefined;
  };

  const exposed = fenceTargets(cib, moment, staying.length < 2 ? [] : staying).filter(
    (target) => !isFenceable(target, staying) && isFenceable(target, [...staying, leaving]),
  );
  if (exposed.length === 0) return [];
  return [
    `Without ${leaving}, no node can fence ${someNames(exposed)}. If such a node fails, its services are not recovered.`,
  ];
}
