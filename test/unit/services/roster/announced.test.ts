// Tests which addresses a node uses, and whose announcements and removal notices it follows.
//
// An announcement is the node list that a node sends to nodes outside its view. A later era (which a restore or a
// recovery begins) outranks any version of the roster. All nodes have one IP address here, so a port stands for an
// address.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Roster } from "../../../../runtime/model/records/roster.ts";
import {
  type Announcement,
  announcementOf,
  isRemovalBinding,
  mergeAnnouncement,
} from "../../../../runtime/services/roster/announced.ts";
import { contactsOf, type ListSources, ownNodes } from "../../../../runtime/services/roster/own-list.ts";

const at = (port: number) => [{ address: "192.0.2.1", port }];
/** The nodes n1, n2 and so on, with these ports. */
const list = (...ports: number[]) =>
  ports.map((port, index) => ({ id: index + 1, name: `n${index + 1}`, links: at(port) }));
const ROSTER: Roster = { version: 5, nodes: list(1, 2), lastId: 2, removed: [], unstarted: [], outdated: [] };
const NODE: ListSources = {
  self: 1,
  file: list(1, 2),
  roster: ROSTER,
  era: 4,
  announced: undefined,
  isCommitted: false,
  takesPeers: true,
};
const RESTORED: ListSources = { ...NODE, era: "restored" };

/** What the node knows after it has received these announcements. */
function after(sources: ListSources, ...announcements: Announcement[]): ListSources {
  const known = { ...sources };
  for (const next of announcements) known.announced = mergeAnnouncement(known, next);
  return known;
}

/** For each node, the ports at which it is contacted: first that of its entry, then the others. */
function portsOf(sources: ListSources): string[] {
  const nodes = ownNodes(sources);
  const contacts = contactsOf(sources, nodes);
  return nodes.map(({ id, links }) => {
    const others = contacts.find(({ node }) => node === id)?.others ?? [];
    return [links, ...others].flatMap((set) => set.map(({ port }) => port)).join(" ");
  });
}

test("a node uses the addresses of both its file and the roster, but none for two nodes", () => {
  const outdated = { ...ROSTER, outdated: [{ node: 1, entries: [2] }] };

  assert.deepEqual(portsOf({ ...NODE, file: list(11, 12) }), ["11 1", "12 2"]);
  assert.deepEqual(portsOf({ ...NODE, file: list(1, 12), roster: outdated }), ["1", "2 12"]);
  assert.deepEqual(portsOf({ ...NODE, file: list(2, 1) }), ["2", "1"]);
});

test("replayed announcements take no address away", () => {
  const older = { era: 4, version: 6, nodes: list(1, 12) };
  const partial = { era: 4, version: 7, nodes: list(1, 22) };
  const latest = { ...partial, nodes: list(1, 22, 3), otherLinks: [{ node: 3, links: at(13) }] };

  assert.deepEqual(portsOf(after(NODE, older, partial, latest, partial, older)), ["1", "22 2", "3 13"]);
});

test("a later era outranks any version", () => {
  const replaced = { ...NODE, roster: { ...ROSTER, replaced: [{ node: 2, generation: 3, links: at(9) }] } };
  const late = after(replaced, { era: 6, version: 1, nodes: list(1, 12) });

  assert.deepEqual(portsOf(after(NODE, { era: 0, version: 9, nodes: list(1, 12) })), ["1", "2"]);
  assert.deepEqual(contactsOf(late, ownNodes(late)), [{ node: 2, others: [at(2)] }]);

  const notices = [{ era: 0 }, { era: 0, version: 9 }, { era: 4 }, { era: 6, version: 1 }, { era: 4, version: 5 }];
  assert.deepEqual(
    notices.map((notice) => isRemovalBinding(NODE, notice)),
    [false, false, true, true, true],
  );
});

test("a missed replacement shuts the old machine out, but not at a restored node", () => {
  const announcement = { era: 4, version: 6, nodes: list(1, 12), generations: [{ node: 2, generation: 1 }] };
  const generationAt = (sources: ListSources) => contactsOf(sources, ownNodes(sources))[0]?.generation;

  assert.equal(generationAt(after(NODE, announcement)), 1);
  assert.equal(generationAt(after(RESTORED, announcement)), undefined);
});

test("restored nodes find each other, redirect no other node, and are stopped only by a quorum", () => {
  const announcement = announcementOf(RESTORED, list(1, 12));

  assert.deepEqual(portsOf(after(RESTORED, { era: 4, version: 9, nodes: list(1, 22) }, announcement)), [
    "1",
    "2 22 12",
  ]);
  assert.deepEqual(portsOf(after({ ...NODE, era: 0 }, announcement)), ["1", "2"]);
  assert.equal(isRemovalBinding(RESTORED, { era: 4, version: 9 }), false);
  assert.equal(isRemovalBinding(RESTORED, { era: 0 }), true);
});

test("a possible rival with a lower number only adds its new nodes and addresses", () => {
  const announcement = { era: 4, version: 9, nodes: list(1, 12, 3) };

  assert.deepEqual(portsOf(after(NODE, { ...announcement, era: 2 })), ["1", "2 12", "3"]);
  assert.deepEqual(portsOf(after(NODE, { ...announcement, era: 0 })), ["1", "2"]);
});
