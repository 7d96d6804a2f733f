// Switches the unfenced mode.

import { FEATURES } from "../../kernel/release.ts";
import { unfencedEdits, unfencedObstacle } from "../../model/unfenced.ts";
import { refused } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Session } from "../session.ts";

export interface UnfencedOptions {
  /** The mode takes resources that are not stateless, also later. */
  readonly force?: boolean | undefined;
}

/** Without a fence, a node that is alone runs all services. Switching it off needs all nodes. */
export function setUnfenced(session: Session, wanted: boolean, { force = false }: UnfencedOptions = {}): Change {
  return new Change(session, {
    edit: (cib) => unfencedEdits(cib, wanted, { force }),
    // The coordinator checks this too, but a preview does not get there, and a node of an older release would accept
    // it.
    check: async (before, after) => {
      if (wanted && (session.hello.featureLevel ?? 0) < FEATURES.unfencedMode)
        throw refused(
          "node-too-old",
          "This node runs an older release, which has no unfenced mode. Upgrade all nodes first.",
        );
      const obstacle = unfencedObstacle(after, before);
      if (obstacle !== undefined) throw refused("unfenced-mode", `Nothing was changed: ${obstacle}`);
      return [];
    },
  });
}
