// crm_resource and crm_failcount on a file. test/interop/crm-resource.test.ts compares them with Pacemaker's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { clearEdits, moveEdits } from "../../../runtime/model/edits/move.ts";
import { tool } from "../../../runtime/pacemaker-tools/programs/crm_resource.ts";
import { failedTargets } from "../../../runtime/pacemaker-tools/resource/cleanup.ts";
import { clusterOf, requireResource } from "../../../runtime/pacemaker-tools/resource/state.ts";
import { cibFile, RESOURCE_CIB } from "./resource-fixture.ts";

/** The ids of the constraints that moves and bans have left in a CIB. */
const moves = (text: string): string[] =>
  [...text.matchAll(/<rsc_location id="(cli-[^"]*)"/g)].map(([, id]) => id ?? "");

test("queries", async (t) => {
  const { run } = cibFile(t);
  for (const [line, expected] of [
    ["-l", "web\noff\nfirst\nsecond\ndb:0\ndb:1\n"],
    ["-r db -W", "resource db is running on: n2\nresource db is running on: n1 Promoted\n"],
    ["-r group -WQ", "n1\n"],
    ["-r web -g fake", "inherited\n"],
    ["-r db -m -g promotable", "true\n"],
    ["-Y -r off", "Resource off is not running\nConfiguration specifies 'off' should remain stopped\n"],
    ["crm_failcount -G -r web -N n1", "scope=status  name=fail-count-web value=3\n"],
    ["crm_failcount -Gq -r web -N n1 -n monitor -I 10s", "2\n"],
    ["crm_failcount -Gq -r web -N n2", "0\n"],
  ] as const)
    assert.deepEqual(await run(line), { code: 0, out: expected, err: "" }, line);
  assert.match((await run("-r second -A")).out, /\* web \(score=INFINITY, id=with-web\)\n.*Locations:\n.*id=web-home/);
  assert.match((await run("-r web -q")).out, /Resource XML:\n<primitive [^>]*type="Dummy"/);
  assert.match((await run("-r web -w")).out, /template="base"/);
  assert.doesNotMatch((await run("-O -r web")).out, /monitor/);
  assert.match((await run("-o -r web")).out, /web_monitor_10000 \(node=n1, call=2, rc=7/);
});

test("a refused call changes nothing", async (t) => {
  const { run, text } = cibFile(t);
  for (const [line, code] of [
    ["-W", 64],
    ["-r none -W", 105],
    ["-r web -M -N n9", 105],
    ["-r web -M -N n1", 108],
    ["-r off -B", 64],
    ["-r db:0 -B -N n1", 2],
    ["-r web -B -u 1h", 64],
    ["-r web -B -u P-1D", 64],
    ["-r web -p fake", 64],
    ["-r off -p target-role -v Started", 109],
    ["-r web -p other -v 1 -i db-port", 108],
    ["-r off -D -t group", 105],
    ["-r web -C", 64],
    ["-r web --restart", 64],
    ["-r web --force-promote", 64],
    ["--wait -T soon", 64],
    ["--wait -T 1", 124],
    ["-r web stray", 64],
    ["crm_failcount -r web -N n1 -v 5", 64],
  ] as const)
    assert.equal((await run(line)).code, code, line);
  assert.equal(text(), RESOURCE_CIB);
});

test("a meta attribute is written where it takes effect", async (t) => {
  const { run } = cibFile(t);
  const owners = async (line: string) =>
    [...(await run(line)).out.matchAll(/^\w+ '(\w+)' option/gm)].map(([, id]) => id);
  assert.deepEqual(await owners("-r group -m -p target-role -v Stopped"), ["first", "group"]);
  assert.equal((await run("-r first -m -g target-role")).out, "Stopped\n");
  assert.deepEqual(await owners("-r group -m -d target-role"), ["first", "group"]);
  assert.deepEqual(await owners("-r db -m -p is-managed -v false"), ["dbs"]);
  assert.deepEqual(await owners("-r db -m -p priority -v 1 --force"), ["db"]);
  assert.deepEqual(await owners("-r dbs -m -p priority -v 2"), ["db"]);
  assert.deepEqual(await owners("-r web -m -p is-managed -v false --recursive"), ["web", "group"]);
});

test("an agent's calls run in the node, and its new values are marked", async (t) => {
  const { run, text } = cibFile(t);
  const agent = { OCF_RESOURCE_INSTANCE: "db:0" };
  for (const line of ["-z -p cpu -v 4", "-p position -v 7", "-p port -v 1", "-B -r db:0 -N n1 -Q"]) {
    assert.equal(tool("crm_resource", line.split(" ")).placement, "node-for-agents", line);
    assert.equal((await run(line, agent)).code, 0, line);
  }
  assert.equal((await run("-Q -z -g cpu", agent)).out, "4\n");
  await run("-r db -p size -v 1");
  const marked = [...text().matchAll(/id="systole-agent-[^"]*" name="(\w+)"/g)].map(([, name]) => name);
  assert.deepEqual(marked.sort(), ["cpu", "position"]);
  assert.deepEqual(moves(text()), ["cli-ban-db-on-n1"]);
});

test("moves and bans", async (t) => {
  const { run, text } = cibFile(t);
  for (const [line, expected] of [
    ["-r web -B -N n2", ["cli-ban-web-on-n2"]],
    ["-r web -M -N n2", ["cli-prefer-web"]],
    ["-r web -M -N n2 -f -u PT1H", ["cli-prefer-web", "cli-ban-web-on-n1"]],
    ["-U --expired", ["cli-prefer-web", "cli-ban-web-on-n1"]],
    ["-r web -U -N n1", ["cli-prefer-web"]],
    ["-r web -U -N n1 -f", []],
    ["-r dbs -M --master", ["cli-ban-dbs-on-n1"]],
  ] as const) {
    assert.equal((await run(line)).code, 0, line);
    assert.deepEqual(moves(text()), expected, line);
  }
  assert.match(text(), /rsc="dbs" role="Promoted"/);
});

test("the constraints of systole and of crm_resource are cleared by each other", async (t) => {
  const ban = moveEdits(parseXml(RESOURCE_CIB), "web", { from: "n2", until: "2020-01-01T00:00:00Z" });
  assert.ok("edits" in ban);
  const banned = applyEdits(parseXml(RESOURCE_CIB), ban.edits);
  assert.ok(banned.ok);
  const { run, text } = cibFile(t, formatXml(banned.cib));
  await run("-r web -B -N n1 -u P1D");
  assert.equal((await run("-U -e -r web")).out, "Removing constraint: cli-ban-web-on-n2\n");
  const cleared = clearEdits(parseXml(text()), "web", "n1");
  assert.ok("edits" in cleared);
  assert.equal(cleared.edits.length, 1);
});

test("a cleanup covers only what has failed", () => {
  const cib = parseXml(RESOURCE_CIB);
  const targets = (id?: string, node?: string, operation?: string) =>
    failedTargets(cib, {
      resource: id === undefined ? undefined : requireResource(clusterOf(cib), id),
      node,
      operation,
    });
  assert.deepEqual(targets(), [{ resource: "web", node: "n1" }]);
  assert.deepEqual([targets("group"), targets("web", "n2"), targets("web", undefined, "start_0")], [[], [], []]);
  assert.deepEqual(targets("web", "n1", "promote_0"), [{ resource: "web", node: "n1", operation: "promote_0" }]);
});
