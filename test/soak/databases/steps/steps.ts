// The administrator's steps, by name.

import type { Step } from "../administrator.ts";
import { POSTGRESQL, REDIS } from "../database.ts";
import type { Kind } from "../kinds.ts";
import { tearAppendOnlyFiles } from "./blackout.ts";
import { bulkLoad, bulkLoadWithFailover, slowReplayWithFailover } from "./loads.ts";
import {
  type Promotion,
  promote,
  promoteWithoutMaintenance,
  restartInMaintenance,
  restartWithoutMaintenance,
} from "./promotions.ts";
import { recoverToPointInTime, restoreOnReplica } from "./restores.ts";
import { recoverFromStaleNode } from "./stale-node.ts";

const isPostgresql = ({ database }: Kind) => database === POSTGRESQL;

function promotion(variant: Promotion): Step {
  return { mayDiverge: true, run: (administrator) => promote(administrator, variant) };
}

function pointInTime(cleansUp: boolean): Step {
  return {
    mayDiverge: true,
    appliesTo: isPostgresql,
    run: (administrator) => recoverToPointInTime(administrator, cleansUp),
  };
}

function staleNode(acceptsLoss: boolean): Step {
  return { mayDiverge: true, run: (administrator) => recoverFromStaleNode(administrator, acceptsLoss) };
}

export const STEPS: Readonly<Record<string, Step>> = {
  promote: promotion({ cleansUp: true }),
  "promote-no-cleanup": promotion({ cleansUp: false }),
  "promote-restarted": promotion({ cleansUp: true, restartsFirst: true }),
  "promote-before-stop": promotion({ cleansUp: true, overlaps: true }),
  "promote-no-maintenance": { mayDiverge: true, run: promoteWithoutMaintenance },
  restart: { mayDiverge: false, run: restartInMaintenance },
  "restart-no-maintenance": { mayDiverge: true, run: restartWithoutMaintenance },
  "backup-on-replica": { mayDiverge: false, appliesTo: isPostgresql, run: restoreOnReplica },
  "point-in-time": pointInTime(true),
  "point-in-time-no-cleanup": pointInTime(false),
  "stale-node": staleNode(false),
  "stale-node-accept-loss": staleNode(true),
  "bulk-load": { mayDiverge: false, appliesTo: isPostgresql, run: bulkLoad },
  "bulk-load-failover": { mayDiverge: false, appliesTo: isPostgresql, run: bulkLoadWithFailover },
  "slow-replay-failover": {
    mayDiverge: false,
    appliesTo: (kind, nodes) => isPostgresql(kind) && nodes > 2,
    run: slowReplayWithFailover,
  },
  "torn-log": {
    mayDiverge: false,
    healsUnaided: true,
    appliesTo: ({ database }) => database === REDIS,
    run: tearAppendOnlyFiles,
  },
};
