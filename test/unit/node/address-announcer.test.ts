// Tests when a node announces a virtual IP again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { initialQuorumState } from "../../../runtime/kernel/cib/formation.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { OWNER } from "../../../runtime/model/status/nodes.ts";
import { AddressAnnouncer, ANNOUNCE_AFTER_MS } from "../../../runtime/node/address-announcer.ts";

const SCRIPT = 'provider="heartbeat" type="IPaddr2"';
const PLUGIN = 'provider="systole" type="ip-address"';

/** A holder with a name is a remote node of node 1. */
function clusterOf(mode: string, memberIds: readonly number[], holders: readonly (number | string)[], site = {}) {
  const { agent = SCRIPT, maintenance = false, isQuorate = true } = site;
  const remote = (id) => (typeof id === "string" ? `remote_node="true" in_ccm="true" ${OWNER}="1.1.1"` : "");
  const started = '<lrm_rsc_op id="vip_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"/>';
  const states = holders.map(
    (id) =>
      `<node_state id="${id}" ${remote(id)}><lrm id="${id}"><lrm_resources><lrm_resource id="vip" class="ocf" ${agent}>${started}</lrm_resource></lrm_resources></lrm></node_state>`,
  );
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="u" name="systole-unfenced" value="${mode}"/><nvpair id="m" name="maintenance-mode" value="${maintenance}"/></cluster_property_set></crm_config>
<resources><primitive id="vip" class="ocf" ${agent}><instance_attributes id="i"><nvpair id="ip" name="${agent === SCRIPT ? "ip" : "address"}" value="192.0.2.10"/></instance_attributes></primitive></resources>
</configuration><status>${states.join("")}</status></cib>`);
  const members = memberIds.map((id) => ({ id, incarnation: 1, featureLevel: 6, primaryNumber: 1, seniority: 1 }));
  const standing = initialQuorumState({ id: { number: 1, proposer: 1 }, members, departures: [] }, 1);
  return { cib, standing: { ...standing, established: true, primary: isQuorate } };
}

/**
 * `mode` is the value of systole-unfenced. The returned function shows node 1 the members and the nodes that hold the
 * address, and returns what node 1 then announces.
 */
function announcerIn(mode: string, site = {}) {
  const host = clusterOf(mode, [1], [], site);
  const announced: string[] = [];
  const announcer = new AddressAnnouncer({
    self: { id: 1, name: "n1" },
    host,
    announce: (addresses, remote) => void announced.push([...addresses, ...(remote ? [remote] : [])].join(" on ")),
    moment: () => momentAt(0),
    timers: {
      after(_ms, work) {
        work();
        return () => undefined;
      },
    },
  });
  return (members: readonly number[], holders: readonly (number | string)[]): string[] => {
    Object.assign(host, clusterOf(mode, members, holders, site));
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

test("it announces nothing that it has lost, and no address of a script outside the unfenced mode", () => {
  assert.deepEqual(announcerIn("true")([1, 2], [2]), []);
  assert.deepEqual(announcerIn("false")([1, 2], [1]), []);
});

test("the address of a plugin is announced in any mode, also on a remote node", () => {
  const show = announcerIn("false", { agent: PLUGIN });
  show([1], [1]);
  assert.deepEqual(show([1, 2], [1]), ANNOUNCED);
  assert.deepEqual(show([1], [1]), []);
  assert.deepEqual(new Set(show([1], ["r1"])), new Set(["192.0.2.10 on r1"]));
});

test("nothing is announced in a maintenance or without quorum", () => {
  for (const site of [{ maintenance: true }, { isQuorate: false }])
    assert.deepEqual(announcerIn("false", { agent: PLUGIN, ...site })([1, 2], [1]), []);
});
