// Tests the feed, through which the web server pushes the status to the console's pages, against fake nodes on real
// control sockets.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { applyPatch } from "../../../../runtime/console/data/patch.ts";
import type { FeedMessage, Snapshot } from "../../../../runtime/web/contract.ts";
import { Feed } from "../../../../runtime/web/feed.ts";
import { eventually } from "../../../eventually.ts";
import { FakeNode, NOON_EPOCH_MS } from "../../cli/fake-node.ts";

const TEST = { timeout: 200_000 };

/** `reads` counts the reads of the status. The next `formingReads` of them find a view that is not yet established. */
async function startNode(t: TestContext) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const state = { node, reads: 0, quorate: true, formingReads: 0 };
  node.editOverview = (status) => {
    state.reads += 1;
    state.formingReads -= 1;
    return { ...status, quorum: { ...status.quorum, quorate: state.quorate, established: state.formingReads < 0 } };
  };
  return state;
}

function openFeed(t: TestContext, ...nodes: { node: FakeNode }[]): Feed {
  const feed = new Feed(nodes.map(({ node }) => node.socket));
  t.after(() => feed.close());
  return feed;
}

function openPage(feed: Feed) {
  const messages: FeedMessage[] = [];
  const close = feed.subscribe((json) => messages.push(JSON.parse(json)));
  const of = <Type extends FeedMessage["type"]>(type: Type) =>
    messages.filter((message): message is Extract<FeedMessage, { type: Type }> => message.type === type);
  const snapshot = () =>
    of("patch").reduce<Snapshot | undefined>(
      (before, { patch }) => applyPatch(before, patch),
      of("snapshot")[0]?.snapshot,
    );
  const hasLink = (state: string) => eventually(() => of("link").at(-1)?.link.state === state, `the link is ${state}`);
  return { of, snapshot, hasLink, close };
}

test("all pages share one read, which is sent only if it differs, with its events in one message", TEST, async (t) => {
  const source = await startNode(t);
  const feed = openFeed(t, source);
  const pages = Array.from({ length: 10 }, () => openPage(feed));
  const page = openPage(feed);
  await page.hasLink("connected");
  assert.equal(source.reads, 1);

  for (const text of ["a", "b", "c"])
    source.node.events.add({ epochMs: NOON_EPOCH_MS, kind: "view", code: "view", text, severity: "info" });
  const { events } = await eventually(() => page.of("events")[0], "the events arrive");
  assert.equal(events.map(({ text }) => text).join(), "a,b,c");
  assert.deepEqual(page.of("patch"), []);

  source.node.setProperty("maintenance-mode", "true");
  source.node.events.changed();
  await eventually(() => page.snapshot()?.status.maintenance, "the change arrives");
  for (const other of [...pages, openPage(feed)]) assert.deepEqual(other.snapshot(), page.snapshot());
  assert.equal(page.of("snapshot").length, 1);
});

test("the moment in which a view is formed is not shown, unless it lasts", TEST, async (t) => {
  const source = await startNode(t);
  const page = openPage(openFeed(t, source));
  await page.hasLink("connected");
  source.formingReads = 1;
  source.node.setProperty("maintenance-mode", "true");
  source.node.events.changed();
  await eventually(() => page.snapshot()?.status.maintenance, "the change arrives");
  assert.doesNotMatch(JSON.stringify(page.of("patch")), /established/);

  source.formingReads = Number.POSITIVE_INFINITY;
  source.node.events.changed();
  await eventually(() => page.snapshot()?.status.quorum.established === false, "a formation that lasts is shown");
});

test("nothing is read without a page, and the next page gets no old state", TEST, async (t) => {
  const source = await startNode(t);
  const feed = openFeed(t, source);
  const first = openPage(feed);
  await first.hasLink("connected");
  first.close();
  source.node.setProperty("maintenance-mode", "true");
  source.node.events.changed();
  // Far longer than a push takes: it starts the query thread.
  assert.ok(Array.isArray(await feed.query("recentEvents", {})));
  assert.equal(source.reads, 1);
  const second = openPage(feed);
  await second.hasLink("connected");
  assert.equal(second.of("snapshot")[0]?.snapshot.status.maintenance, true);

  await assert.rejects(feed.query("unknown", {}), { code: "not-found" });
  await assert.rejects(feed.query("recentEvents", { extra: 1 }), { code: "usage" });
});

test("it prefers a node with quorum, takes any that is left, and says when there is none", TEST, async (t) => {
  const [first, second] = [await startNode(t), await startNode(t)];
  const feed = openFeed(t, first, second);
  const page = openPage(feed);
  await page.hasLink("connected");
  assert.equal(feed.socket(), first.node.socket);

  first.quorate = false;
  first.node.events.changed();
  await eventually(() => feed.socket() === second.node.socket, "the second node is followed");
  assert.equal(page.snapshot()?.status.quorum.quorate, true);

  await second.node.stop();
  await eventually(() => page.snapshot()?.status.quorum.quorate === false, "the first node is followed");
  await page.hasLink("connected");

  await first.node.stop();
  await page.hasLink("lost");
  assert.throws(() => feed.socket(), { code: "not-running" });
});
