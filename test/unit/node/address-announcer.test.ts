// Tests when a node of the unfenced mode announces a virtual IP again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { initialQuorumState } from "../../../runtime/kernel/cib/formation.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { AddressAnnouncer, ANNOUNCE_AFTER_MS } from "../../../runtime/node/address-announcer.ts";

function clusterOf(mode: string, memberIds: readonly number[], holders: readonly number[]) {
  const started = '<lrm_rsc_op id="vip_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"/>';
  const states = holders.map(
    (id) =>
      `<node_state id="${id}"><lrm id="${id}"><lrm_resources><lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2">${started}</lrm_resource></lrm_resources></lrm></node_state>`,
  );
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="u" name="systole-unfenced" value="${mode}"/></cluster_property_set></crm_config>
<resources><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i"><nvpair id="ip" name="ip" value="192.0.2.10"/></instance_attributes></primitive></resources>
</configuration><status>${states.join("")}</status></cib>`);
  const members = memberIds.map((id) => ({ id, incarnation: 1, featureLevel: 6, primaryNumber: 1, seniority: 1 }));
  const standing = initialQuorumState({ id: { number: 1, proposer: 1 }, members, departures: [] }, 1);
  return { cib, standing: { ...standing, established: true } };
}

/**
 * `mode` is the value of systole-unfenced. The returned function shows node 1 the members and the nodes that hold the
 * address, and returns what node 1 then announces.
 */
function announcerIn(mode: string) {
  const host = clusterOf(mode, [1], []);
  const announced: string[] = [];
  const announcer = new AddressAnnouncer({
    self: { id: 1, name: "n1" },
    host,
    announce: (address) => void announced.push(address),
    warn: assert.fail,
    moment: () => momentAt(0),
    timers: {
      after(_ms, work) {
        work();
        return () => undefined;
      },
    },
  });
  return (members: readonly number[], holders: readonly number[]): string[] => {
    Object.assign(host, clusterOf(mode, members, holders));
    announcer.changed();
    return announced.splice(0);
  };
}

const ANNOUNCED = ANNOUNCE_AFTER_MS.map(() => "192.0.2.10");

test("after a partition it announces once the other node has stopped the address, and not before or again", () => {
  const show = announcerIn("true");
  show([1], [1]);
  assert.deepEqual(show([1, 2], [1, 2]), []);
  assert.deepEqual(show([1, 2], [1]), ANNOUNCED);
  assert.deepEqual(show([1, 2], [1]), []);
});

test("it announces when a node returns without the address, which it may have had", () => {
  const show = announcerIn("true");
  show([1], [1]);
  assert.deepEqual(show([1, 2], [1]), ANNOUNCED);
});

test("it announces nothing that it has lost, and nothing outside the mode", () => {
  assert.deepEqual(announcerIn("true")([1, 2], [2]), []);
  assert.deepEqual(announcerIn("false")([1, 2], [1]), []);
});
