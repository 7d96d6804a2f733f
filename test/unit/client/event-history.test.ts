// Reading more events than one response holds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readEventHistory } from "../../../runtime/client/diagnostics/events.ts";
import { MAX_EVENTS } from "../../../runtime/protocol/peer/events.ts";

test("no event is lost or repeated where a page ends within a millisecond", async () => {
  // Seven events share each millisecond, so no page ends between two milliseconds.
  const recorded = Array.from({ length: 2.5 * MAX_EVENTS }, (_, index) => ({ index, epochMs: Math.floor(index / 7) }));
  const call = async (_method, { untilEpochMs, limit }) => ({
    events: recorded.filter(({ epochMs }) => epochMs <= untilEpochMs).slice(-limit),
    silent: [],
  });

  const { events } = await readEventHistory({ call }, 0, 1_000);
  assert.deepEqual(events, recorded);
});
