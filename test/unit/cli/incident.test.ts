// `systole incident` and `systole availability`, and how the client reads a long history.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MarkSet } from "../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../runtime/advice/history/availability/replayer.ts";
import type { HistoryEvent } from "../../../runtime/advice/history/incidents/types.ts";
import type { IncidentList } from "../../../runtime/client/diagnostics/incidents.ts";
import { allPages } from "../../docs/pages.ts";
import { FakeNode } from "./fake-node.ts";

const options = { timeout: 120_000 };
const ID = "20241219-220314-n2";
const LIST = "incident --since 2024-01-01 --json";
/** When n2 was last heard. */
const START_EPOCH_MS = Date.UTC(2024, 11, 19, 22, 3, 13);

function at(afterMs: number, kind: string, code: string, more: Partial<HistoryEvent> = {}): HistoryEvent {
  return { epochMs: START_EPOCH_MS + afterMs, kind, code, text: code, severity: "info", ...more };
}

async function nodeWith(t: TestContext, events: readonly HistoryEvent[]): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  t.mock.method(node.events, "recent", () => events);
  return node;
}

function noise(count: number): HistoryEvent[] {
  return Array.from({ length: count }, (_, index) => at(10_000 + Math.floor(index / 7), "note", "filler"));
}

/** A node that has recorded the loss of n2. `resource` ran on n2 for 1,000 s, and then moved to n3. */
async function recordingNode(t: TestContext, resource: string, later: readonly HistoryEvent[] = []): Promise<FakeNode> {
  const node = await nodeWith(t, [
    at(1_600, "operation", "start", { node: "n3", resource }),
    at(1_900, "operation", "start-done", { node: "n3", resource, durationMs: 298 }),
    ...later,
  ]);
  const text = "n2 is no longer a member (silent, 1000 ms after its last message)";
  const between = (fromMs: number, toMs = fromMs) => ({
    earliestEpochMs: START_EPOCH_MS + fromMs,
    epochMs: START_EPOCH_MS + toMs,
  });
  const lost = { node: "n2", by: "n1", isQuorate: true, overdueEpochMs: START_EPOCH_MS + 11_000 } as const;
  const marks = new MarkSet();
  marks.add([
    { kind: "up", resource, node: "n2", ...between(-1_000_000) },
    { kind: "lost", ...lost, text, ...between(0, 1_000) },
    { kind: "fence", node: "n2", cause: "lost", text: "", ...between(1_010, 1_600) },
    { kind: "up", resource, node: "n3", ...between(1_900) },
  ]);
  node.record = new Replayer(marks).record;
  node.fences = [{ target: "n2", action: "off", state: "done", epochMs: START_EPOCH_MS + 1_010, durationMs: 590 }];
  return node;
}

test("availability is shown for a period, with the incident of each outage", options, async (t) => {
  const node = await recordingNode(t, "basket");
  const period = "--since 2024-01-01 --until 2024-12-19T22:19:53Z";
  const { out } = await node.run(`availability basket ${period}`, { columns: 120 });
  assert.match(out, /^basket +up +99\.905 to 99\.985 % +300 ms to 1\.9 s \(1\) +none$/m);
  assert.match(out, new RegExp(`^basket .* ${ID}$`, "m"));

  const codeOf = async (words: string) => JSON.parse((await node.run(`availability ${words} --json`)).out).error?.code;
  assert.deepEqual([await codeOf("nothing"), await codeOf("--since 1h --until 2h")], ["not-found", "invalid-date"]);
});

test("an incident is printed as in the manual, and names the nodes that did not answer", options, async (t) => {
  const node = await recordingNode(t, "web");
  const { blocks = [] } = allPages().find(({ path }) => path === "docs/operate/incidents.md") ?? {};
  const manual = blocks.find(({ language }) => language === "console")?.text.replace(/^\$.*\n/, "") ?? assert.fail();
  const { out } = await node.run(`incident ${ID}`, { columns: 100 });
  assert.equal(out.slice(0, manual.length), manual);
  assert.match(out.slice(manual.length), /\bn3\b/);
  for (const id of ["20241219-230314-n2", "99999999-999999-x", "web"])
    assert.equal(JSON.parse((await node.run(`incident ${id} --json`)).out).error.code, "no-such-incident");
});

test("steps are found behind several pages of events, and a history that is too long says so", options, async (t) => {
  const listOf = async (events: readonly HistoryEvent[]): Promise<IncidentList> =>
    JSON.parse((await (await recordingNode(t, "web", events)).run(LIST)).out);
  const summaryOf = ({ incidents, truncated }: IncidentList) => ({
    ids: incidents.map(({ id }) => id),
    hasStart: incidents[0]?.steps.some(({ kind }) => kind === "start"),
    truncated,
  });

  const [short, long, tooLong] = [await listOf([]), await listOf(noise(1_990)), await listOf(noise(21_000))];
  assert.deepEqual(summaryOf(short), { ids: [ID], hasStart: true, truncated: false });
  assert.deepEqual(long, short);
  assert.deepEqual(summaryOf(tooLong), { ids: [ID], hasStart: false, truncated: true });
});

test("a group is one service, and no incident recovers while the group stays down", options, async (t) => {
  const node = await nodeWith(t, []);
  const on = (resource: string, seconds: number) => {
    const epochMs = START_EPOCH_MS + seconds * 1_000;
    return { resource, node: "n2", epochMs, earliestEpochMs: epochMs };
  };
  const failed = { kind: "down", cause: "failed", text: "" } as const;
  const marks = new MarkSet();
  marks.add([
    { kind: "up", ...on("basket", 0) },
    { kind: "up", ...on("till", 0) },
    { ...failed, ...on("till", 100) },
    { ...failed, ...on("basket", 300) },
    { kind: "up", ...on("basket", 310) },
  ]);
  node.record = new Replayer(marks).record;

  const command = "availability --since 2024-01-01 --until 2024-12-19T22:19:53Z";
  const { services, groups } = JSON.parse((await node.run(`${command} --json`)).out);
  assert.deepEqual([services.length, groups[0].unplanned], [2, { minMs: 900_000, maxMs: 900_000, outages: 1 }]);
  assert.deepEqual((await node.run(command, { columns: 120 })).out.match(/^(desk|basket|till)/gm), ["desk"]);

  const { incidents }: IncidentList = JSON.parse((await node.run(LIST)).out);
  assert.deepEqual(
    incidents.map(({ state }) => state),
    ["open", "open"],
  );
});
