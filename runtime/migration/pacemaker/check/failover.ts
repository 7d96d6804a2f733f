// Judges whether the converted cluster can act after the loss of a node: its quorum, and its fencing.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import { childrenNamed, type Element, withChildren } from "../../../kernel/cib/element.ts";
import { effectiveQuorum, holdsQuorumAlone } from "../../../kernel/quorum/effective.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { promiseEdits, watchdogUse } from "../../../model/watchdog.ts";
import { modeIn } from "../../../node/config/config.ts";
import type { ConfigFile } from "../../../protocol/config-schema.ts";
import { usableLevels } from "../../../services/fence-coverage.ts";
import type { CorosyncSettings } from "../../import/corosync-settings.ts";
import type { Conversion } from "../types.ts";

const REMEDY = "Correct the fence devices in Pacemaker first.";

export interface FailoverInput {
  readonly conversion: Conversion;
  readonly nodeFile: ConfigFile;
  readonly corosync: CorosyncSettings;
  /** Pacemaker's CIB, for the attributes that fencing levels may target. */
  readonly surveyed: Element;
  readonly moment: Moment;
}

export interface FailoverVerdict {
  readonly canFailOver: boolean;
  /** How, or why not. */
  readonly text: string;
}

function keepsQuorum({ nodeFile, corosync }: FailoverInput, lost: string): boolean {
  const { quorum = {}, transport } = nodeFile;
  const hasCorosync = transport?.name === "corosync";
  const nodes = nodeFile.nodes.map(({ id, name, votes = 1 }) => ({ id, name, votes }));
  const rules = effectiveQuorum(
    {
      nodes,
      ...(quorum.expectedVotes !== undefined && { expectedVotes: quorum.expectedVotes }),
      mode: hasCorosync && corosync.twoNode && nodes.length === 2 ? "fence" : modeIn(quorum, nodes),
      acceptLoss: false,
      fencing: true,
    },
    undefined,
  );

  const survivors = nodes.filter(({ name }) => name !== lost);
  const isHalf = 2 * survivors.reduce((sum, { votes }) => sum + votes, 0) === rules.expectedVotes;
  const hasThirdVote = quorum.arbiter !== undefined || (hasCorosync && corosync.hasDevice);
  const ids = survivors.map(({ id }) => id);
  return holdsQuorumAlone(rules, ids) || (isHalf && hasThirdVote);
}

/** The CIB as it will be when each node has armed its watchdog. */
function armed({ conversion: { cib }, surveyed, nodeFile, moment }: FailoverInput): Element {
  const use = watchdogUse(cib, moment);
  const edited = applyEdits(
    cib,
    use === undefined ? [] : nodeFile.nodes.flatMap(({ id }) => promiseEdits(cib, `${id}`, use)),
  );
  const result = edited.ok ? edited.cib : cib;
  return withChildren(result, [...result.children, ...childrenNamed(surveyed, "status")]);
}

export function failoverVerdict(input: FailoverInput, lost: string): FailoverVerdict {
  const { mode } = input.conversion;
  if (mode === "none") return { canFailOver: false, text: "No way to fail over has been chosen." };
  if (mode === "unfenced") return { canFailOver: true, text: "The others continue without fencing." };
  if (!keepsQuorum(input, lost))
    return { canFailOver: false, text: "The other nodes have no quorum. Give each node one vote, or add an arbiter." };
  if (mode === "majority") return { canFailOver: true, text: `Fencing is disabled, so ${lost} is assumed to be off.` };

  const callers = input.nodeFile.nodes.map(({ name }) => name).filter((name) => name !== lost);
  const { levels, gap } = usableLevels(armed(input), input.moment, lost, callers);
  if (gap !== undefined) return { canFailOver: false, text: `${lost} cannot be fenced. ${gap.advice.cause} ${REMEDY}` };
  const devices = (levels[0] ?? []).map(({ id }) => id).join(" and ");
  return { canFailOver: true, text: `${lost} is fenced by ${devices}.` };
}
