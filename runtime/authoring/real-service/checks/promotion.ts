// Checks of the promoted role, in a cluster of one node. `operate` acts and reads the result back, as the cluster does,
// while `call` only calls the agent's function (../resource.ts).

import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Bench, type Checks, needing, violation } from "../bench.ts";

const PROMOTE = "promotion.promote";

async function ensurePromoted(bench: Bench): Promise<void> {
  if (bench.resource.mayRun && (await bench.resource.monitor()).state === "promoted") return;
  await bench.ensureRunning();
  if (!(await bench.resource.awaitCandidacy())) throw new NotChecked("a single instance gets no promotion score");

  const failure = await bench.resource.operate("promote");
  if (failure !== undefined) throw violation("promote-works", "", failure);
}

export const PROMOTION_CHECKS: Checks = {
  "promote-needs-a-service": needing(PROMOTE, async (bench) => {
    await bench.ensureStopped();
    if ((await bench.resource.call("promote")) === undefined)
      throw violation("promote-needs-a-service", "for a stopped service", "`promote` succeeded");
  }),

  "starts-unpromoted": needing(PROMOTE, (bench) => bench.ensureRunning()),

  "promote-works": needing(PROMOTE, async (bench) => {
    await ensurePromoted(bench);

    const failure = await bench.resource.call("promote");
    if (failure !== undefined) throw violation("promote-works", "when it was repeated", failure);
    await bench.expect("promoted", "promote-works", "after a second `promote`");
  }),

  "demote-works": needing(PROMOTE, async (bench) => {
    await ensurePromoted(bench);

    const failure = (await bench.resource.operate("demote")) ?? (await bench.resource.call("demote"));
    if (failure !== undefined) throw violation("demote-works", "", failure);
    await bench.expect("running", "demote-works", "after a second `demote`");
  }),

  "restarts-unpromoted": needing(PROMOTE, async (bench) => {
    await ensurePromoted(bench);
    if (bench.service.parts().length === 0) throw new NotChecked("the service has no process, address or mount");

    await bench.service.destroy();
    recordEvidence();
    bench.agent.cluster.setRole(bench.resource.id, undefined);
    await bench.start("recovers-from-a-crash", "after the promoted service was killed", "restarts-unpromoted");
  }),
};
