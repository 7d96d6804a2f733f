// Tests tickets without a record, as a status that dates from 0.1.0 has them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import { statesIn, type TicketState } from "../../../../runtime/model/records/ticket-record.ts";
import { Tickets } from "../../../../runtime/services/tickets/tickets.ts";

const EPOCH_SECONDS = 1_700_000_000;
const GRANTED = { granted: "true", "last-granted": `${EPOCH_SECONDS - 100}` };
const REVOKED = { ...GRANTED, granted: "false" };

function statusWith(state: TicketState | undefined) {
  const states = state === undefined ? [] : [element("ticket_state", { id: "paris", ...state })];
  return element("status", {}, [element("tickets", {}, states)]);
}

/** n2, whose coordinator is n1. */
class Member {
  readonly tickets = new Tickets({ self: 2, incarnation: 1, runId: "run" });
  /** The attributes that it has asked the coordinator to set. */
  readonly requested: unknown[] = [];
  nowMs = 0;

  constructor(state: TicketState) {
    this.step({ type: "wall-clock", epochMs: EPOCH_SECONDS * 1000 });
    this.joins(state);
  }

  step(input: Parameters<Tickets["step"]>[0]): void {
    for (const effect of this.tickets.step(input, this.nowMs))
      if (effect.type === "change")
        this.requested.push(...effect.request.edits.map((edit) => edit.edit === "set" && edit.attributes));
  }

  /** The member sees this state of the ticket in the CIB. */
  sees(state: TicketState | undefined): void {
    this.step({ type: "cib", cib: element("cib", {}, [statusWith(state)]) });
  }

  /** The member joins a view whose CIB has this state of the ticket. */
  joins(state: TicketState | undefined): void {
    const members = [1, 2].map((id) => ({ id, incarnation: 1, featureLevel: 6, primaryNumber: 1, seniority: 1 }));
    const standing = initialQuorumState({ id: { number: 1, proposer: 1 }, members, departures: [] }, 1);
    this.step({ type: "standing", standing });
    this.sees(state);
    this.step({ type: "standing", standing: { ...standing, established: true } });
  }

  /** The ticket's `granted` once this node has become the coordinator. */
  takesOver(state: TicketState | undefined): string | undefined {
    return statesIn(this.tickets.merge(statusWith(state), [], this.nowMs)).get("paris")?.["granted"];
  }
}

test("a member accepts a grant after the revocation that it knows, in its view or in its absence", () => {
  const member = new Member(REVOKED);
  member.sees(GRANTED);
  member.sees(REVOKED);
  const later = { granted: "true", "last-granted": `${EPOCH_SECONDS}` };
  member.joins(later);

  assert.deepEqual(member.requested, []);
  assert.equal(member.takesOver(later), "true");
});

test("a grant that the coordinator has lost does not come back later", () => {
  const member = new Member(GRANTED);
  member.joins(undefined);
  assert.deepEqual([member.requested, member.takesOver(undefined)], [[], undefined]);
});
