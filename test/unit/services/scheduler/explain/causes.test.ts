// Tests the cause that an explained plan gives for each action. Each test edits the XML of a cluster in which web runs
// on n1.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../../runtime/formats/xml.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const OPTIONS = { nowEpochSeconds: 1_000_600, md5Hex, explain: true };

function causesOf(lines: string, change: (xml: string) => string = (xml) => xml): string[] {
  const cib = parseXml(change(formatXml(cibFromLines(lines))));
  return schedule(cib, OPTIONS)
    .graph.synapses.filter(({ action }) => action.kind !== "pseudo" && action.operation !== "monitor")
    .map(({ action }) => `${action.operation} ${action.node}: ${action.cause?.code}: ${action.cause?.text}`)
    .sort();
}

const WEB = `nodes n1 n2
property stonith-enabled=false
<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
ran web start n1 0
ran web monitor n2 7`;

test("changed parameters cause a restart, and the candidates are named", () => {
  const digest = 'op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"';
  const other = 'op-digest="00000000000000000000000000000000"';
  const unnamed = "parameters-changed: its parameters have changed since it was started";
  assert.deepEqual(
    causesOf(WEB, (xml) => xml.replace(digest, other)),
    [`start n1: ${unnamed}`, `stop n1: ${unnamed}`],
  );
  const list = `${other} op-force-restart=" port " op-restart-digest="11111111111111111111111111111111"`;
  const named = "parameters-changed: a parameter that cannot be reloaded (port) has changed since it was started";
  assert.deepEqual(
    causesOf(WEB, (xml) => xml.replace(digest, list)),
    [`start n1: ${named}`, `stop n1: ${named}`],
  );
});

test("a stop names a changed agent, or the removal of the resource, as its cause", () => {
  const changed = causesOf(WEB, (xml) => xml.replace(/(<primitive [^>]*)type="Dummy"/, '$1type="Stateful"'));
  assert.ok(changed.includes("stop n1: agent-changed: its agent has changed"), changed.join("\n"));
  const gone = causesOf(WEB, (xml) => xml.replace(/<primitive [^>]*\/>/, ""));
  assert.ok(gone.includes("stop n1: removed: it is no longer configured"), gone.join("\n"));
});

test("a stop without quorum names the policy as its cause", () => {
  const causes = causesOf(WEB, (xml) => xml.replace('have-quorum="1"', 'have-quorum="0"'));
  assert.deepEqual(causes, ["stop n1: no-quorum: this partition has no quorum (no-quorum-policy stop)"]);
});
