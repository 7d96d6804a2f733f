// Which results of a preflight leave the verdict in doubt, and what a drill settles.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import type { Preflight } from "../../../../runtime/model/records/preflight.ts";
import { basisOf, resultEdits } from "../../../../runtime/model/records/proofs.ts";
import { location, lossOf, observedSnapshot, service, settledCluster } from "./fixtures.ts";

const WEB = { resources: service("web"), constraints: location("web", "n1", 100) + location("web", "n2", 50) };
/** The check cannot tell by design: only a start can. */
const LIMIT: Preflight = { state: "unknown", reason: "Its disk is not mounted.", needsStart: true };
const DOUBT: Preflight = { state: "unknown", reason: "The check has timed out." };
const DEFECT: Preflight = { state: "not-ready", reason: "The program is missing." };

test("a limit of the check is no doubt, and a proof settles a doubt but no defect", { timeout: 120_000 }, () => {
  const cluster = settledCluster(WEB);

  /**
   * The verdict on the loss of n1, its basis, and the codes of the doubts and warnings. `onStandby` is the preflight
   * result of n2, and `provenOn` a node on which a drill has succeeded.
   */
  const judged = (onStandby: Preflight, provenOn?: string): string => {
    const { report, ...rest } = observedSnapshot(cluster, { n2: onStandby });
    const moment = momentAt(report.epochMs);
    const results = (provenOn === undefined ? [] : [provenOn]).map((node) => ({
      node,
      epochMs: 0,
      basis: basisOf(report.cib, ["web"], node, moment) ?? assert.fail(),
    }));
    const edited = applyEdits(report.cib, resultEdits(report.cib, { id: "web", primitives: ["web"], results }, moment));
    assert.ok(edited.ok);

    const { verdict, effects, doubts, warnings } = lossOf({ ...rest, report: { ...report, cib: edited.cib } }, "n1");
    return [verdict, effects[0]?.basis ?? "none", ...[...doubts, ...warnings].map(({ code }) => code)].join(" ");
  };

  assert.equal(judged(LIMIT), "survives none preflight-unavailable");
  assert.equal(judged(LIMIT, "n2"), "survives proven");
  assert.equal(judged(DOUBT), "unknown none preflight-unknown");
  assert.equal(judged(DOUBT, "n2"), "survives proven");
  assert.equal(judged(DOUBT, "n3"), "unknown none preflight-unknown");
  assert.equal(judged(DEFECT, "n2"), "unknown checked preflight");
});
