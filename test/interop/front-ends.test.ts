// Runs pcs, crmsh and other front ends on a live cluster: the short chapters (lists of commands) of
// test/soak/front-ends. `npm run soak -- front-ends` runs all chapters, also against Pacemaker.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requires } from "../lab/requires.ts";
import { Testbed } from "../lab/testbed.ts";
import { ADMINISTRATION } from "../soak/front-ends/administration.ts";
import { ANSIBLE, MONITORING } from "../soak/front-ends/automation.ts";
import { play, prepareCluster } from "../soak/front-ends/judge.ts";
import { SYSTOLE } from "../soak/front-ends/systole.ts";
import { WALK_THROUGH } from "../soak/front-ends/walk-through.ts";

const skip = requires("namespaces", {
  pcs: "pcs",
  crm: "crmsh",
  ha_cluster_exporter: "prometheus-hacluster-exporter",
  apache2: "apache2-bin",
  curl: "curl",
  xmllint: "libxml2-utils",
});

test("Debian's pcs, crmsh and ha_cluster_exporter work on a live cluster", { skip }, async (t) => {
  const lab = await Testbed.start(t, "systole");
  await prepareCluster(lab);
  for (const chapter of [WALK_THROUGH, ANSIBLE, MONITORING, SYSTOLE, ADMINISTRATION])
    for await (const { command, fault } of play(lab, chapter))
      assert.ok(fault === undefined, `${chapter.name}: ${command}\n${fault}`);
});
