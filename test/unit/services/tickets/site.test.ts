// Tests a service that only one of several sites may run: its ticket across merges, restarts, reboots and wrong clocks.
//
// `Cluster` (../cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running. booth is the ticket manager that grants a ticket to one
// site at a time, as a lease that it renews.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { type TicketAction, ticketEdits, ticketPath, ticketsOf } from "../../../../runtime/model/edits/ticket.ts";
import { Cluster, EPOCH_MS } from "../cluster.ts";

const SETTLE_MS = 3000;
const LEASE_MS = 60_000;
const HOUR_MS = 3_600_000;
const ALL = [1, 2, 3];

/** Three nodes, of which n1 coordinates. `web` prefers n3, and keeps running without quorum. */
class Site extends Cluster {
  #requests = 0;

  constructor() {
    const pairs = `<nvpair id="o-f" name="stonith-enabled" value="false"/><nvpair id="o-q" name="no-quorum-policy" value="freeze"/>`;
    const options = `<crm_config><cluster_property_set id="o">${pairs}</cluster_property_set></crm_config><nodes/>`;
    const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
    const ticket = `<rsc_ticket id="t" rsc="web" ticket="paris"/><rsc_location id="l" rsc="web" node="n3" score="50"/>`;
    super(3, `${options}<resources>${web}</resources><constraints>${ticket}</constraints>`);
    this.start(...ALL);
    this.split(ALL);
  }

  /** Forms these views, and lets them settle. `split(ALL)` merges all nodes. */
  split(...views: number[][]): void {
    for (const view of views) this.view(view);
    this.run(SETTLE_MS);
  }

  edit(by: number, edits: readonly CibEdit[]): void {
    const id = `request ${++this.#requests}`;
    this.input(by, { type: "change", request: { id, who: "test", why: "test", edits } });
    this.run(SETTLE_MS);
    assert.equal(this.answers.get(id)?.outcome, "done");
  }

  ask(by: number, action: TicketAction): void {
    const made = ticketEdits(this.node(by).machine.cib, "paris", action, Math.floor((EPOCH_MS + this.nowMs) / 1000));
    assert.ok("edits" in made);
    this.edit(by, made.edits);
  }

  /** Grants or renews the ticket as booth does, on a node whose clock is `aheadMs` fast. */
  lease(by: number, leaseMs = LEASE_MS, { aheadMs = 0, term = "1" } = {}): void {
    const expires = `${Math.floor((EPOCH_MS + this.nowMs + aheadMs + leaseMs) / 1000)}`;
    this.edit(by, [{ edit: "set", path: ticketPath("paris"), attributes: { granted: "true", expires, term } }]);
  }

  /** Sets the wall clock of a node `aheadMs` fast. `stalledMs` is a time for which the node was frozen. */
  setClock(id: number, aheadMs: number, stalledMs = 0): void {
    this.input(id, { type: "wall-clock", epochMs: EPOCH_MS + this.nowMs + aheadMs, stalledMs });
  }

  restart(...ids: number[]): void {
    for (const id of ids) this.silence(id);
    this.start(...ids);
  }

  reboot(...ids: number[]): void {
    for (const id of ids) this.kill(id);
    for (const id of ids) this.boot(id);
  }

  /** The starts and stops of `web` during `act`. */
  during(act: () => void): string[] {
    const before = this.actions.length;
    act();
    return this.actions.slice(before).map(({ action }) => action);
  }

  assertGranted(granted: boolean): void {
    const seen = this.nodes.map(({ machine }) => ticketsOf(machine.cib)[0]?.granted);
    assert.deepEqual(seen, [granted, granted, granted]);
    assert.equal(this.where("web").length, Number(granted));
  }
}

test("a resource that needs a ticket runs while the ticket is granted, whichever node coordinates", () => {
  const site = new Site();
  assert.deepEqual(site.where("web"), []);
  site.ask(2, "grant");
  assert.deepEqual(site.where("web"), ["n3"]);
  site.ask(1, "standby");
  assert.deepEqual(site.where("web"), []);
  site.ask(1, "activate");
  assert.deepEqual(site.where("web"), ["n3"]);

  site.kill(1);
  site.split([2, 3]);
  assert.deepEqual(site.where("web"), ["n3"]);
  site.ask(3, "revoke");
  assert.deepEqual(site.where("web"), []);
});

const WITHDRAWALS: Record<string, (site: Site) => void> = {
  "a revocation": (site) => site.ask(3, "revoke"),
  "a standby": (site) => site.ask(3, "standby"),
  "a cleanup": (site) => site.edit(3, [{ edit: "delete", path: ticketPath("paris") }]),
};
const AFTERWARDS: Record<string, (site: Site) => void> = {
  nothing: () => {},
  "a crash of its node": (site) => site.restart(3),
  "a reboot of its node": (site) => site.reboot(3),
  "a restart of all nodes": (site) => site.restart(...ALL),
};

for (const [withdrawal, withdraw] of Object.entries(WITHDRAWALS)) {
  for (const [event, happen] of Object.entries(AFTERWARDS)) {
    test(`${withdrawal} without quorum, followed by ${event}, survives the merge`, () => {
      const site = new Site();
      site.ask(1, "grant");
      site.split([1], [2], [3]);
      withdraw(site);
      assert.deepEqual(site.where("web"), []);

      happen(site);
      assert.deepEqual(
        site.during(() => site.split(ALL)),
        [],
      );
    });
  }

  test(`${withdrawal} of a ticket that a reboot has ended outweighs the grant of a node that was stopped`, () => {
    const site = new Site();
    site.ask(1, "grant");
    site.silence(1);
    site.reboot(2, 3);
    site.split([2, 3]);
    assert.equal(ticketsOf(site.node(3).machine.cib)[0]?.granted, false);
    withdraw(site);

    site.start(1);
    site.split(ALL);
    site.assertGranted(false);
  });
}

test("a revocation outweighs the renewals of another partition, and a later grant outweighs it", () => {
  const site = new Site();
  site.split([1, 2], [3]);
  site.ask(3, "revoke");
  for (let renewal = 0; renewal < 3; renewal++) site.lease(1);
  site.split(ALL);
  site.assertGranted(false);

  site.split([1, 2], [3]);
  site.lease(1);
  site.split(ALL);
  site.assertGranted(true);
});

test("a node that was stopped during a revocation does not bring the grant back to nodes that have rebooted", () => {
  const site = new Site();
  site.ask(1, "grant");
  site.silence(1);
  site.split([2, 3]);
  site.ask(2, "revoke");

  site.reboot(2, 3);
  site.start(1);
  site.split(ALL);
  site.assertGranted(false);
});

test("a node that was stopped since a revocation does not revoke a grant after the reboot of the others", () => {
  const site = new Site();
  site.ask(1, "grant");
  site.ask(1, "revoke");
  site.silence(1);
  site.split([2, 3]);
  site.ask(2, "grant");
  site.reboot(2, 3);
  site.split([2, 3]);
  site.ask(2, "grant");

  site.start(1);
  site.split(ALL);
  site.assertGranted(true);
});

test("a ticket survives a restart of all nodes and a reboot of some, but not a reboot of all", () => {
  const site = new Site();
  site.ask(1, "grant");
  site.restart(...ALL);
  assert.deepEqual(
    site.during(() => site.split(ALL)),
    [],
  );
  site.reboot(1, 2);
  assert.deepEqual(
    site.during(() => site.split(ALL)),
    [],
  );
  site.assertGranted(true);

  site.reboot(...ALL);
  site.split(ALL);
  site.assertGranted(false);
});

test("a lease ends on time, whatever the clocks show, and however often the nodes restart", () => {
  const site = new Site();
  site.setClock(1, HOUR_MS);
  site.setClock(2, -HOUR_MS);
  const endMs = site.nowMs + LEASE_MS;
  site.lease(2, LEASE_MS, { aheadMs: -HOUR_MS });

  site.run(LEASE_MS / 3);
  site.edit(3, [{ edit: "set", path: ticketPath("paris"), attributes: { note: "no renewal" } }]);
  site.restart(...ALL);
  site.split(ALL);
  for (const id of ALL) site.setClock(id, id === 1 ? -HOUR_MS : HOUR_MS);
  site.run(endMs - site.nowMs - 1500);
  site.assertGranted(true);

  site.run(2000);
  site.assertGranted(false);
  assert.ok(site.whenEvent({ code: "ticket-expired" }));
});

test("an operator's grant names a running lease, which lasts until its `expires` is removed", () => {
  const site = new Site();
  const leaseEnd = () => ticketsOf(site.node(1).machine.cib)[0]?.leaseEndEpochSeconds;
  const end = Math.floor((EPOCH_MS + site.nowMs + LEASE_MS) / 1000);
  site.lease(2);

  const grant = ticketEdits(site.node(1).machine.cib, "paris", "grant", 0);
  assert.deepEqual("edits" in grant && [grant.edits, grant.notes.length, leaseEnd()], [[], 1, end]);

  site.edit(1, [{ edit: "set", path: ticketPath("paris"), attributes: { expires: null } }]);
  site.run(2 * LEASE_MS);
  assert.equal(leaseEnd(), undefined);
  site.assertGranted(true);
});

test("a lease runs on while the nodes are frozen", () => {
  const site = new Site();
  site.lease(1);
  for (const id of ALL) site.setClock(id, LEASE_MS, LEASE_MS);
  site.run(SETTLE_MS);
  site.assertGranted(false);
});

test("a ticket that has expired while the nodes were stopped starts nothing", () => {
  const site = new Site();
  site.lease(1);
  for (const id of ALL) site.silence(id);
  site.node(3).services.clear();
  site.run(LEASE_MS);

  site.start(...ALL);
  assert.deepEqual(
    site.during(() => site.split(ALL)),
    [],
  );
  site.assertGranted(false);
});

test("a grant that has expired already starts nothing, until it is renewed or an operator grants the ticket", () => {
  const site = new Site();
  assert.deepEqual(
    site.during(() => site.lease(2, -1000)),
    [],
  );
  site.lease(2);
  site.assertGranted(true);

  site.run(LEASE_MS);
  site.assertGranted(false);
  site.edit(2, [{ edit: "set", path: ticketPath("paris"), attributes: { granted: "true" } }]);
  site.run(HOUR_MS);
  site.assertGranted(true);
});

test("a manual ticket of booth never expires, unlike the first lease of another, which has the same term", () => {
  const site = new Site();
  site.lease(1, LEASE_MS, { term: "0" });
  site.run(LEASE_MS);
  site.assertGranted(false);

  site.ask(1, "grant");
  site.lease(1, -1000, { term: "0" });
  site.run(HOUR_MS);
  site.assertGranted(true);
});

test("the expiry on a node that was cut off does not revoke a ticket that the others have renewed", () => {
  const site = new Site();
  site.lease(3);
  site.split([1], [2, 3]);
  site.run(LEASE_MS / 2);
  site.lease(3, 10 * LEASE_MS);
  site.run(LEASE_MS);
  assert.equal(ticketsOf(site.node(1).machine.cib)[0]?.granted, false);

  assert.deepEqual(
    site.during(() => site.split(ALL)),
    [],
  );
  site.assertGranted(true);
});

test("an earlier configuration does not change a ticket", () => {
  const site = new Site();
  site.ask(1, "grant");
  const [configuration] = site.node(1).machine.cib.children;
  site.ask(1, "revoke");
  site.edit(1, [{ edit: "replace-configuration", element: configuration! }]);
  site.assertGranted(false);
});
