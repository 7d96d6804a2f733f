// The command line in a preview makes the same change as its action, when a shell and the real parser read it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { constraintForm } from "../../../runtime/client/forms/constraint.ts";
import { connect } from "../../../runtime/client/mod.ts";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { type ChangeAction, changeOf } from "../../../runtime/web/actions/changes.ts";
import { commandOf } from "../../../runtime/web/actions/commands.ts";
import type { Action } from "../../../runtime/web/actions/contract.ts";
import { FakeNode } from "../cli/fake-node.ts";

const HOSTILE = `a b 'c' $(d) \`e\` ;f *`;
const kind = "resource-agent";
const constraint = { subject: "web", isSubjectPromoted: false, isTargetPromoted: false };

const ACTIONS: readonly ChangeAction[] = [
  { action: "restart", resource: "web" },
  { action: "stop", resource: "web" },
  { action: "start", resource: "web" },
  { action: "move", resource: "web", to: "n2", lifetime: "30min" },
  { action: "move", resource: "database-clone", from: "n1", promoted: true },
  { action: "clear", resource: "web" },
  { action: "standby", node: "n2" },
  { action: "online", node: "n2" },
  { action: "maintenance", enabled: true, node: "n2" },
  { action: "maintenance", enabled: false, node: "n2" },
  { action: "maintenance", enabled: true },
  { action: "maintenance", enabled: false },
  {
    action: "create",
    kind,
    resource: "app",
    agent: "process",
    parameters: { program: "/bin/app", arguments: HOSTILE },
    meta: { priority: "5" },
    monitor: "3s",
    group: "desk",
    disabled: true,
  },
  { action: "create", kind, resource: "many", agent: "dummy", parameters: {}, meta: {}, clone: "clone" },
  { action: "update", kind, resource: "app", parameters: { arguments: "" }, meta: { priority: "" }, monitor: false },
  { action: "update", kind: "fence-device", resource: "power", parameters: { pcmk_host_map: "n1:1;n2:2" }, meta: {} },
  { action: "add-constraint", constraint: { ...constraint, verb: "avoids", target: "n2", score: "7" }, id: "mine" },
  { action: "add-constraint", constraint: { ...constraint, verb: "with", target: "database", isTargetPromoted: true } },
  { action: "add-constraint", constraint: { ...constraint, verb: "before", target: "desk", isSymmetrical: false } },
  { action: "remove-constraint", id: "mine" },
  { action: "undo", number: 20 },
  {
    action: "update",
    kind,
    resource: "web",
    parameters: {},
    meta: {},
    monitor: "7s",
    timeouts: { stop: "90s", monitor: "25s" },
  },
  { action: "properties", values: { "batch-limit": "7" } },
  { action: "properties", values: { "batch-limit": "" } },
  { action: "delete", kind, resource: "app" },
  { action: "delete", kind: "fence-device", resource: "power", force: true },
];

function shellWords(command: string, env: Readonly<Record<string, string>> = {}): string[] {
  const script = `systole() { printf '%s\\0' "$@"; }; ${command}`;
  return execFileSync("/bin/sh", ["-c", script], { encoding: "utf8", env, stdio: "pipe" }).split("\0").slice(0, -1);
}

/** A restart and the end of a move carry the time. */
function configurationText(cib: Element): string {
  return formatXml(childNamed(cib, "configuration") ?? cib, { indent: " " }).replace(/\d{4}-[\d-]+T[\d:.]+Z/g, "TIME");
}

test("each command line has the effect of its action", { timeout: 120_000 }, async (t) => {
  const node = await FakeNode.start();
  const cluster = await connect({ socket: node.socket });
  t.after(cluster.close);
  t.after(() => node.stop());
  const run = async (action: Action, ...flags: string[]) => {
    const { code, err } = await node.type([...shellWords(commandOf(action, () => false)), ...flags]);
    assert.equal(code, 0, err);
  };
  for (const action of ACTIONS) {
    const { edits, after } = await (await changeOf(cluster, action)).draft();
    assert.notEqual(edits.length, 0, JSON.stringify(action));
    await run(action, ...(["restart", "move", "create", "delete"].includes(action.action) ? ["--no-wait"] : []));
    assert.equal(configurationText(node.cib), configurationText(after), JSON.stringify(action));
    if (action.action !== "add-constraint" || action.id === undefined) continue;
    const form = await constraintForm(cluster.connection, action.id);
    assert.deepEqual([form.constraint, form.keptId], [action.constraint, action.id]);
  }
  await run({ action: "cleanup", resource: "web" });
  await run({ action: "fence", node: "n2", power: "reboot" }, "--yes");
  const requests = JSON.stringify(node.requests.slice(-2), ["request", "resource", "node", "action"]);
  assert.deepEqual(JSON.parse(requests), [
    { request: "cleanup", resource: "web" },
    { request: "fence", node: "n2", action: "reboot" },
  ]);
});

test("a secret is a shell variable, without which the command does not run", () => {
  const action = { action: "update", kind, resource: "db", parameters: { "db-pass": "hunter22" }, meta: {} } as const;
  const command = commandOf(action, () => true);
  assert.doesNotMatch(command, /hunter22/);
  assert.deepEqual(shellWords(command, { SECRET_DB_PASS: HOSTILE }).slice(-2), ["--param", `db-pass=${HOSTILE}`]);
  assert.throws(() => shellWords(command));
});
