// Tests a service that only one of several sites may run: it follows the ticket, and the ticket survives the coordinator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type TicketAction, ticketEdits } from "../../../runtime/model/edits/ticket.ts";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3000;

test("a resource that needs a ticket runs while the ticket is granted, whichever node coordinates", () => {
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
  const ticket = `<rsc_ticket id="t" rsc="web" ticket="paris"/><rsc_location id="l" rsc="web" node="n3" score="50"/>`;
  const cluster = new Cluster(3, `${options}<resources>${web}</resources><constraints>${ticket}</constraints>`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  const ask = (by: number, ticketAction: TicketAction): void => {
    const made = ticketEdits(cluster.node(by).machine.cib, "paris", ticketAction, 1_700_000_000);
    assert.ok("edits" in made);
    const id = `${ticketAction} by ${by}`;
    cluster.input(by, { type: "change", request: { id, who: "test", why: ticketAction, edits: made.edits } });
    cluster.run(SETTLE_MS);
    assert.equal(cluster.answers.get(id)?.outcome, "done");
  };
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), []);
  ask(2, "grant");
  assert.deepEqual(cluster.where("web"), ["n3"]);
  ask(1, "standby");
  assert.deepEqual(cluster.where("web"), []);
  ask(1, "activate");
  assert.deepEqual(cluster.where("web"), ["n3"]);
  cluster.kill(1);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n3"]);
  ask(3, "revoke");
  assert.deepEqual(cluster.where("web"), []);
});
