// Admission of changes that concern the unfenced mode. It runs on the coordinator, so it holds for every front end.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { ConfigurationProblem, QuorumState } from "../kernel/messages.ts";
import { literalValue } from "../model/cib/attribute-sets.ts";
import { configSection, configuredNodes } from "../model/cib/sections.ts";
import { isUnfenced, unfencedObstacle } from "../model/unfenced.ts";
import { committedArbiter, committedVoters, votersText } from "./controller/voters.ts";
import { EXPECTED_VOTES } from "./validation.ts";

export function refusedByUnfencedMode(
  { previous, next }: { readonly previous: Element; readonly next: Element },
  standing: QuorumState | undefined,
): ConfigurationProblem | undefined {
  if (standing === undefined || childNamed(previous, "configuration") === childNamed(next, "configuration"))
    return undefined;

  const was = isUnfenced(previous);
  const is = isUnfenced(next);
  const text =
    (was && !is ? refusedExit(previous, standing) : undefined) ??
    (standing.unfenced === true ? refusedVotes(previous, next) : undefined) ??
    unfencedObstacle(next, previous);
  return text === undefined ? undefined : { code: "unfenced-mode", text };
}

/** An absent node would stay in the mode, and run services whenever it is alone. */
function refusedExit(cib: Element, { view }: QuorumState): string | undefined {
  const absent = [...(committedVoters(cib) ?? [])]
    .filter(([id, votes]) => votes > 0 && !view.members.some((member) => member.id === id))
    .map(
      ([id]) => configuredNodes(cib).find(({ attributes }) => attributes["id"] === `${id}`)?.attributes["uname"] ?? id,
    );
  if (absent.length === 0) return undefined;
  return `The unfenced mode cannot end without ${absent.join(", ")}: a node that misses this still runs services when it is alone. Start all nodes first, or remove a lost one with "systole member remove".`;
}

/** A lone node could otherwise vote itself into a primary view. */
function refusedVotes(previous: Element, next: Element): string | undefined {
  const expected = (cib: Element) =>
    literalValue(configSection(cib, "crm_config"), "cluster_property_set", EXPECTED_VOTES);
  if ([votersText, committedArbiter, expected].every((read) => read(previous) === read(next))) return undefined;
  return "A node that is alone cannot change the votes, not even with --accept-loss. Start the other nodes first.";
}
