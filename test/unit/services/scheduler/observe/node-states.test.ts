// Tests a member's presence, and the reason to fence it, for every combination of what its node_state can say. An
// outcome is written as PRESENCE, or PRESENCE/REASON. The time is 1000 s after the epoch.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { define, observe } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const TIMEOUT = "property node-pending-timeout=60s";
const NO_FENCING = "property stonith-enabled=false";
const SHUTDOWN = "score shutdown n1 900";
const TERMINATE = "score terminate n1 true";

function observed(lines: readonly string[]) {
  const cib = cibFromLines(['<node id="n1" uname="n1"/>', "primitive bmc stonith:ipmi", ...lines].join("\n"));
  const { nodes, distrusted, recheckAtEpochSeconds } = observe(define(cib, { nowEpochSeconds: 1000, md5Hex }));
  const node = nodes[0] ?? assert.fail("no node");
  const reason = distrusted.get(node)?.kind;
  return { node, outcome: reason === undefined ? node.presence : `${node.presence}/${reason}`, recheckAtEpochSeconds };
}

/** The words are in_ccm, crmd, join and expected; "-" omits one. */
function state(words: string): string {
  const values = words.split(/ +/);
  const pairs = ["in_ccm", "crmd", "join", "expected"].map((name, index) => `${name}=${values[index]}`);
  return `state n1 remote_node=false ${pairs.filter((pair) => !pair.endsWith("=-")).join(" ")}`;
}

const REQUESTS = [[], [TERMINATE], [SHUTDOWN], [TERMINATE, SHUTDOWN]];
/** The further lines of the cluster for each column of node-states.txt. */
const COLUMNS = [...REQUESTS, ...REQUESTS.map((lines) => [NO_FENCING, ...lines])];

test("every combination in node-states.txt has its outcome", () => {
  const table = readFileSync(new URL("node-states.txt", import.meta.url), "utf8");
  const rows = table.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  assert.equal(rows.length, 4 * 2 * 5 * 2);

  for (const row of rows) {
    const [words = "", ...outcomes] = row.split(/ *\| */);
    for (const [index, lines] of COLUMNS.entries()) {
      const { node, outcome } = observed([TIMEOUT, state(words), ...lines]);
      assert.equal(outcome, outcomes[index], `${words}: ${lines.join(", ")}`);
      assert.equal(node.expectedUp, words.endsWith("member") && !lines.includes(SHUTDOWN), words);
    }
  }
});

const UP = state("true online member member");

const EDGES: readonly (readonly [description: string, lines: string[], outcome: string])[] = [
  ["no node_state", [], "offline/never-seen"],
  ["no node_state, no fencing", [NO_FENCING], "offline"],
  ["no node_state, no startup fencing", ["property startup-fencing=false"], "offline"],
  ["no in_ccm, no startup fencing", ["property startup-fencing=false", state("- - - -")], "offline/never-seen"],
  ["words instead of times", [UP], "online"],
  ["in_ccm=false", [state("false online member member")], "offline/lost"],
  ["crmd=offline", [state("true offline member member")], "online/manager-lost"],
  ["crmd=true", [state("true true member member")], "online/manager-lost"],
  ["no crmd", [state("true - member member")], "online/manager-lost"],
  ["an unknown join", [state("true online Member member")], "online/refused"],
  ["no expected", [state("true online member -")], "pending"],
  ["terminate as a time", [UP, "score terminate n1 900"], "online/requested"],
  ["terminate=0", [UP, "score terminate n1 0"], "online"],
  ["terminate=false", [UP, "score terminate n1 false"], "online"],
  ["joining without a timeout", [state("900 0 down down")], "pending"],
  ["joining since an unknown time", [TIMEOUT, state("true 0 down down")], "pending"],
  ["joining with in_ccm=1", [TIMEOUT, state("1 0 down down")], "pending"],
  ["joining, at the timeout", [TIMEOUT, state("940 0 down down")], "online/pending-too-long"],
  ["joining, just before the timeout", [TIMEOUT, state("941 0 down down")], "pending, recheck at 1001"],
  [
    "a timeout of 60.4 s",
    ["property node-pending-timeout=60400ms", state("940 0 down down")],
    "online/pending-too-long",
  ],
  [
    "a timeout of 60.5 s",
    ["property node-pending-timeout=60500ms", state("940 0 down down")],
    "pending, recheck at 1001",
  ],
  ["the manager is up before the timeout", [TIMEOUT, state("990 995 down down")], "pending"],
  [
    "a timeout that cannot fence",
    [TIMEOUT, NO_FENCING, SHUTDOWN, state("990 0 down member")],
    "offline, recheck at 1050",
  ],
];

for (const [description, lines, expected] of EDGES) {
  test(`node state: ${description}`, () => {
    const { outcome, recheckAtEpochSeconds } = observed(lines);
    assert.equal(
      recheckAtEpochSeconds === undefined ? outcome : `${outcome}, recheck at ${recheckAtEpochSeconds}`,
      expected,
    );
  });
}
