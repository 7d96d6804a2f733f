// Runs drills on a cluster of the lab, and reads what they leave behind.

import assert from "node:assert/strict";
import { allProofs, failedDrills } from "../../runtime/advice/standbys/evidence.ts";
import { listIncidents } from "../../runtime/client/diagnostics/incidents.ts";
import { renewChecks } from "../../runtime/client/diagnostics/renewal.ts";
import type { DrillPlan, DrillResult } from "../../runtime/client/drill/types.ts";
import { createSession, queryCib } from "../../runtime/client/session.ts";
import { idOf } from "../../runtime/model/cib/elements.ts";
import { moveConstraints } from "../../runtime/model/edits/move.ts";
import { runToCompletion } from "../../runtime/model/steps.ts";
import { momentNow } from "../../runtime/os/time-zone.ts";
import type { Cluster } from "../lab/cluster.ts";

export const outcomes = ({ steps }: DrillResult) => steps.map(({ node, outcome }) => `${node} ${outcome}`);

export function operatorOf(cluster: Cluster) {
  const first = cluster.node("n1");
  const session = createSession(cluster.client(first), "test");
  const cib = async () => (await queryCib(session)).cib;

  return {
    session,
    sh: (script: string) => cluster.sh(first, script),
    moves: async (id: string) => moveConstraints(await cib(), id).map(idOf),
    incidents: async (sinceEpochMs = 0) =>
      (await listIncidents(session)).incidents.filter(({ faults }) =>
        faults.some(({ epochMs }) => epochMs >= sinceEpochMs),
      ),
    failed: async () => failedDrills(await cib(), momentNow()).map(({ fault }) => fault.node),
    async proven(id: string) {
      await renewChecks(session);
      const proofs = runToCompletion(allProofs(await cib(), momentNow()));
      return proofs.filter(({ resource }) => resource === id).map(({ node }) => node);
    },
    async drill(words: string, exitCode: number): Promise<DrillPlan & DrillResult> {
      const result = await cluster.attempt(first, `systole drill ${words} --yes --json`);
      assert.equal(result.code, exitCode, JSON.stringify(result));
      return JSON.parse(result.out);
    },
  };
}
