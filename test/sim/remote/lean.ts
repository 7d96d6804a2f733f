// Makes a quick seed with remote nodes cheap. Other seeds test the members among themselves, so here they do little but
// own connections and fail.

import type { Random } from "../../../runtime/sim/random.ts";
import { CLONE, GROUP, PROMOTABLE_CLONE, primitiveNames } from "../configuration.ts";
import type { Dials } from "../dials.ts";

/** The members' heartbeats and timeouts are this many times as long. */
const SLOWER = 2;

/** One plain service remains, and one of the group, the clone and the promotable clone. */
export function withLeanMembers(dials: Dials, random: Random): Dials {
  const { network, disk } = dials;
  return {
    ...dials,
    network: { ...network, links: 1, lossRate: Math.min(network.lossRate, 0.02) },
    disk: { ...disk, realStore: false },
    heartbeatIntervalMs: SLOWER * dials.heartbeatIntervalMs,
    detectionTimeoutMs: SLOWER * dials.detectionTimeoutMs,
    mainSilenceMs: SLOWER * dials.mainSilenceMs,
    fragmentBytes: 1_200,
    changeIntervalMs: 10_000,
    faultIntervalMs: 2 * dials.faultIntervalMs,
    omitted: [...primitiveNames(dials).slice(1), ...random.shuffled([GROUP, CLONE, PROMOTABLE_CLONE]).slice(1)],
  };
}
