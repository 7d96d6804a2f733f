// Tests one-line administration commands on real nodes. Each returns when the cluster has carried it out.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { Cluster, type ClusterNode, PROGRAM } from "../lab/cluster.ts";
import { operatorChanges } from "../lab/history.ts";
import { runCommand } from "./in-process.ts";

/** Starts three nodes without fencing, and returns a runner for commands that must succeed. */
async function begin(t: Parameters<typeof Cluster.create>[0]): Promise<{
  readonly cluster: Cluster;
  readonly one: ClusterNode;
  readonly run: (...args: readonly string[]) => Promise<string>;
}> {
  const cluster = await Cluster.create(t);
  const [one] = cluster.nodes;
  assert.ok(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const run = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await runCommand(cluster, one, ...args);
    assert.equal(code, 0, `systole ${args.join(" ")}\n${out}${err}`);
    return out;
  };
  await run("property", "set", "stonith-enabled", "false");
  return { cluster, one, run };
}

test("commands on three nodes", async (t) => {
  const { cluster, one, run } = await begin(t);
  const lastChange = async () => (await operatorChanges(cluster.client(one))).at(-1) ?? assert.fail();

  await t.test("a service is added, runs, and is removed without any XML", async () => {
    const args = ["--param", "program=sleep", "--param", "arguments=1000", "--on", "n2,n3"];
    assert.match(await run("resource", "create", "web", "process", ...args), /"web" runs on n2 now\.\n$/);

    assert.match(await run("resource", "delete", "web"), /"web" is now disabled.*\n"web" is deleted\.\n/);
    assert.doesNotMatch(await run("cib", "query", "--section", "configuration"), /"web/);
    assert.match((await lastChange()).why, /"web" is deleted/);
  });

  await t.test("a restart happens in place, including dependents", async () => {
    await run("resource", "create", "store", "dummy", "--group", "site");
    await run("resource", "create", "api", "dummy", "--group", "site");
    const since = cluster.watch.events.length;
    const [, home = ""] =
      /runs on (n\d) now/.exec(await run("resource", "restart", "store", "--reason", "new key")) ?? [];
    const plan = await run("resource", "restart", "store", "--plan");
    assert.match(plan, /^store: .* s of downtime \(estimate\)\.$/m);
    const reason = await cluster.event("the reason", since, { code: "because", resource: "store" });
    assert.equal(reason.text, `store is restarted on ${home}, because a restart was requested`);
    await cluster.event("api runs again", since, { code: "start-done", resource: "api", node: home });
    const texts = cluster.watch.events.slice(since).map(({ text }) => text);
    assert.match((await lastChange()).why, /new key \("store" will be restarted/);
    assert.ok(!texts.some((text) => text.includes("is moved")), texts.join("\n"));
  });

  await t.test("with --wait, a change returns when its transition is done, and fails if that fails", async () => {
    const slow = ["dummy", "--param", "delay=1s", "--on", "n2,n3"];
    assert.match(await run("resource", "create", "db", ...slow, "--wait"), /"db" runs on n2 now/);
    assert.match(await run("standby", "n2", "--wait"), /^Done\.\n$/m);
    assert.match(await run("resource", "list"), /db .*Started n3\n/);
    const standby = `${(await lastChange()).number}`;
    assert.match(await run("cib", "undo", standby, "--plan"), /^db: .* of downtime/m);
    await run("constraint", "add", "db never-on n3", "--wait");
    assert.match(await run("resource", "list"), /db .*Stopped/);
    assert.equal(JSON.parse(await run("constraint", "remove", "db", "never-on", "n3", "--wait", "--json")).ok, true);
    assert.match(await run("resource", "list"), /db .*Started n3\n/);

    await run("resource", "create", "web", "process", "--param", "program=sleep", "--param", "arguments=1000");
    const broken = await cluster.systole(one, "resource", "update", "web", "--param", "program=/none/such", "--wait");
    assert.equal(broken.code, 1, broken.out);
    assert.match(broken.err, /Failed: \w+ of web on [\s\S]*\/none\/such is not installed/);
  });

  await t.test("the creation of a service that cannot start fails", async () => {
    const missing = await cluster.systole(one, "resource", "create", "bad", "process", "--param", "program=/none/such");
    assert.equal(missing.code, 1);
    assert.match(missing.err, /Failed: \w+ of bad on [\s\S]*\/none\/such is not installed/);
  });
});

test("bash completes commands with the script that the program prints", () => {
  const script = `systole() { "${process.execPath}" "${PROGRAM}" "$@"; }
    source <(systole completion bash)
    complete -p systole
    COMP_LINE="systole resource resta"; COMP_POINT=\${#COMP_LINE}
    _systole
    echo "\${COMPREPLY[*]}"`;
  const output = execFileSync("bash", ["--norc", "-c", script], { encoding: "utf8" });
  assert.equal(output, "complete -o default -F _systole systole\nrestart\n");
});
