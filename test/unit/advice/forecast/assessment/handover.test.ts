// A node learns the known faults from the other members.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Handover } from "../../../../../runtime/advice/forecast/assessment/handover.ts";
import type { Fault } from "../../../../../runtime/model/status/readiness-schema.ts";

const FAULT = { code: "fence-device", text: "", command: "" };
const MEMBER = { id: 2, incarnation: 1 };

/** A handover whose questions get these responses in turn. Undefined is a member that does not answer. */
function handoverWith(responses: (Fault[] | undefined)[]) {
  const asked: number[] = [];
  const adopted: Fault[] = [];
  const handover = new Handover({
    ask: async (member) => {
      asked.push(member);
      return responses.shift();
    },
    adopt: (faults) => adopted.push(...faults),
  });
  return { handover, asked, adopted };
}

test("a member is asked once each time that it joins", async () => {
  const { handover, asked, adopted } = handoverWith([[FAULT], [], []]);
  await Promise.all([handover.track([MEMBER]), handover.complete()]);
  await handover.track([MEMBER]);
  assert.deepEqual([asked, adopted, handover.isAwaited(MEMBER.id)], [[2], [FAULT], false]);

  const restarted = { ...MEMBER, incarnation: 2 };
  for (const peers of [[restarted], [], [restarted]]) await handover.track(peers);
  assert.deepEqual(asked, [2, 2, 2]);
});

test("a silent member is awaited, and asked again before the next assessment", async () => {
  const { handover, adopted } = handoverWith([undefined, [FAULT]]);
  await handover.track([MEMBER]);
  assert.equal(handover.isAwaited(MEMBER.id), true);

  await handover.complete();
  assert.deepEqual([handover.isAwaited(MEMBER.id), adopted], [false, [FAULT]]);
});
