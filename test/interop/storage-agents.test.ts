// Checks the metadata of the distribution's fence agents. No device is accessed.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { FenceAgents } from "../../runtime/plugin-host/classes/fence-agents.ts";

const DIRECTORY = "/usr/sbin";
/** Whether each agent cuts a node off from its storage, instead of switching its power. */
const AGENTS = { fence_scsi: true, fence_mpath: true, fence_brocade: true, fence_sanbox2: true, fence_ipmilan: false };

const agents = new FenceAgents([DIRECTORY], "n1");
const { signal } = new AbortController();

for (const [type, cutsOff] of Object.entries(AGENTS)) {
  const skip = !existsSync(`${DIRECTORY}/${type}`) && `${type} is not installed (Debian: package fence-agents)`;
  test(`${type} ${cutsOff ? "cuts nodes off from their storage" : "switches power"}`, { skip }, async () => {
    assert.equal(await agents.cutsOff(type, { signal, childEnvironment: {} }), cutsOff);
  });
}

const noKdump =
  !existsSync(`${DIRECTORY}/fence_kdump`) && "fence_kdump is not installed (Debian: package fence-agents)";
test("fence_kdump cannot confirm a fence, so it is refused", { skip: noKdump }, async () => {
  await assert.rejects(agents.cutsOff("fence_kdump", { signal, childEnvironment: {} }), /no action on or status/);
});
