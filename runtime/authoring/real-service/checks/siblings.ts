// The check of `systole conform --real` with a "sibling", a second instance of the service on the same machine. A stop
// of the first instance must leave the sibling running.

import { recordEvidence } from "../../../../sdk/testing/conformance/evidence.ts";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { type Checks, violation } from "../bench.ts";
import { formatParts, leadersOf, without } from "../service.ts";

export const SIBLING_CHECKS: Checks = {
  "stops-no-other": async (bench) => {
    const { resource, sibling, service } = bench;
    if (sibling === undefined) throw new NotChecked("no sibling was given");
    await bench.ensureServing();
    const own = service.parts();

    const probed = await sibling.probe();
    if (probed.state !== "stopped")
      throw violation("stopped-at-first", "for the sibling, when only the first instance ran", probed.text);
    const notStarted = await sibling.operate("start");
    if (notStarted !== undefined) {
      await bench.reset();
      throw new NotChecked(`for the sibling, ${notStarted}`);
    }
    if (bench.agent.cluster.roleOf(resource.id) === "promoted" && (await sibling.awaitCandidacy()))
      await sibling.operate("promote");

    const when = "beside a sibling";
    // The top processes of the sibling: those that have appeared since its start.
    const others = without(leadersOf(service.parts()), own);
    const failure = await resource.operate("stop");
    recordEvidence();
    const lost = without(others, service.parts());
    const { isActive, text } = await sibling.monitor();
    if (!isActive) {
      const ended = lost.length === 0 ? "" : `\`stop\` ended ${formatParts(lost)}, and `;
      throw violation("stops-no-other", when, `${ended}the sibling's ${text}`);
    }
    if (failure !== undefined) throw violation("stops-no-other", when, failure);

    const notStopped = await sibling.operate("stop");
    if (notStopped !== undefined) throw violation("stops-no-other", "for the sibling", notStopped);
    const left = await service.lasting();
    if (left.length > 0) throw violation("stop-leaves-nothing", when, `\`stop\` left ${formatParts(left)}`);
  },
};
