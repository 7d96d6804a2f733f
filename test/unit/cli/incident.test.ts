// `systole incident`, and how the client reads a long history.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { IncidentList } from "../../../runtime/client/diagnostics/incidents.ts";
import type { HistoryEvent } from "../../../runtime/model/incidents/types.ts";
import { allPages } from "../../docs/pages.ts";
import { at, LOSS, RECOVERY } from "../model/incidents/histories.ts";
import { FakeNode } from "./fake-node.ts";

const options = { timeout: 120_000 };
const ID = "20241219-220314-n2";
const LIST = "incident --since 2024-01-01 --json";

async function nodeWith(t: TestContext, events: readonly HistoryEvent[]): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  t.mock.method(node.events, "recent", () => events);
  return node;
}

function noise(count: number): HistoryEvent[] {
  return Array.from({ length: count }, (_, index) => at(10_000 + Math.floor(index / 7), "note filler"));
}

test("an incident is printed as in the manual, and names the nodes that did not answer", options, async (t) => {
  const node = await nodeWith(t, [...LOSS, ...RECOVERY]);
  const { blocks = [] } = allPages().find(({ path }) => path === "docs/incidents.md") ?? {};
  const manual = blocks.find(({ language }) => language === "console")?.text.replace(/^\$.*\n/, "") ?? assert.fail();
  const { out } = await node.run(`incident ${ID}`, { columns: 100 });
  assert.equal(out.slice(0, manual.length), manual);
  assert.match(out.slice(manual.length), /\bn3\b/);
  for (const id of ["20241219-230314-n2", "99999999-999999-x", "web"])
    assert.equal(JSON.parse((await node.run(`incident ${id} --json`)).out).error.code, "no-such-incident");
});

test(
  "an incident is found behind several pages of events, and a history that is too long says so",
  options,
  async (t) => {
    const listOf = async (events: readonly HistoryEvent[]): Promise<IncidentList> =>
      JSON.parse((await (await nodeWith(t, [...LOSS, ...RECOVERY, ...events])).run(LIST)).out);
    const [short, long, tooLong] = [await listOf([]), await listOf(noise(1_990)), await listOf(noise(21_000))];
    assert.deepEqual([short.incidents.at(-1)?.id, short.truncated], [ID, false]);
    assert.deepEqual(long, short);
    assert.deepEqual([tooLong.incidents.some(({ id }) => id === ID), tooLong.truncated], [false, true]);
  },
);

test(
  "a node that does not say who recorded an event is refused, because its history may contradict itself",
  options,
  async (t) => {
    const node = await nodeWith(
      t,
      LOSS.map(({ recordedBy: _, ...event }) => event),
    );
    assert.equal(JSON.parse((await node.run(LIST)).out).error.code, "node-too-old");
  },
);
