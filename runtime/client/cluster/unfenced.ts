// Switches the unfenced mode.

import { quorumConfigOf } from "../../advice/forecast/survivors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { unfencedEdits, unfencedObstacle } from "../../model/unfenced.ts";
import { refused } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { admitUnfenced } from "../../services/unfenced.ts";
import { Change } from "../change/change.ts";
import { queryReport, type Session } from "../session.ts";

export interface UnfencedOptions {
  /** Allows resources that are not stateless, including resources that are added later. */
  readonly force?: boolean | undefined;
}

/**
 * Switches the unfenced mode, in which a node that is alone runs all services without a fence. Switching it off needs
 * all nodes, and is refused if a pair would lose its failover.
 */
export function setUnfenced(session: Session, wanted: boolean, { force = false }: UnfencedOptions = {}): Change {
  return new Change(session, {
    edit: (cib) => unfencedEdits(cib, wanted, { force }),
    // The coordinator checks this too, but a preview does not get there.
    check: async (before, after) => {
      const obstacle = wanted ? unfencedObstacle(after, before) : await exitObstacle(session, before, after);
      if (obstacle !== undefined) throw refused("unfenced-mode", `Nothing was changed: ${obstacle}`);
      return [];
    },
  });
}

async function exitObstacle(session: Session, previous: Element, next: Element): Promise<string | undefined> {
  const { standing, ...report } = await queryReport(session);
  if (standing === undefined) return undefined;

  const quorum = (cib: Element) => quorumConfigOf({ ...report, standing, cib }, momentNow());
  const admitted = admitUnfenced({ previous, next }, standing, quorum);
  return "code" in admitted ? admitted.text : undefined;
}
