// Tests what a member's observation tells of the fence devices that it distrusts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FEATURES } from "../../../../runtime/kernel/release.ts";
import { collectObservations, serveObservations } from "../../../../runtime/node/rpc/observations.ts";
import { distrustByText } from "../../../../runtime/protocol/older-texts.ts";
import { formatDistrust } from "../../../../runtime/services/fencer/trust.ts";
import { service, settledCluster, snapshotOf } from "../../advice/forecast/fixtures.ts";
import { rpcNetwork } from "./network.ts";

const DISTRUSTED = { device: "pdu", target: "n3" };
const { cib, standing } = snapshotOf(settledCluster({ count: 2, resources: service("web") })).report;

/** What n1, which has this feature level, hears from n2. */
async function heardAt(level: number) {
  const members = standing.view.members.map((member) =>
    member.id === 1 ? { ...member, featureLevel: level } : member,
  );
  const view = { ...standing.view, members };
  const { node } = rpcNetwork(2);
  serveObservations(node(2), {
    machine: {
      cib,
      standing: { ...standing, view },
      arbiter: undefined,
      fencingProblems: [formatDistrust(DISTRUSTED)],
      distrustedDevices: [DISTRUSTED],
    },
    preflightAgeMs: () => 0,
    powers: { latest: { readings: [], isComplete: true, ageMs: 0 } },
    monitor: { checkSoon: () => {} },
  });

  const [heard] = await collectObservations(
    node(1),
    { ...view, members: members.filter(({ id }) => id === 2) },
    String,
  );
  return heard?.observation ?? assert.fail("n2 is silent");
}

test("a member lists the devices that it distrusts", async () => {
  assert.deepEqual((await heardAt(FEATURES.distrustedDevices)).distrustedDevices, [DISTRUSTED]);
});

test("beside an older member, which would drop the list, it sends only the text that such a member reads", async () => {
  const observation = await heardAt(FEATURES.distrustedDevices - 1);
  assert.equal("distrustedDevices" in observation, false);
  assert.notEqual(distrustByText(observation.fencingProblems, "pdu"), undefined);
  assert.equal(distrustByText(observation.fencingProblems, "pd"), undefined);
});
