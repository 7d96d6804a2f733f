// Adds, lists, exports and tests recipients of problems on a real node.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { ALERTMANAGER, Alertmanager } from "../lab/alertmanager.ts";
import { Cluster } from "../lab/cluster.ts";
import { runSync } from "../lab/command.ts";
import { requires } from "../lab/requires.ts";
import { runCommand } from "../process/in-process.ts";

const skip = requires(ALERTMANAGER);
const PAGE = readFileSync(`${ROOT}docs/operate/pagers.md`, "utf8");
const ROUTING_KEY = "0123456789abcdef0123456789abcdef";

const fileIn = (name: string): string => PAGE.split(`<!-- file: ${name} -->`)[1]?.split(/```\w*\n/)[1] ?? "";

test("recipients of problems are added, listed, exported and tested", { skip }, async (t) => {
  const manager = await Alertmanager.start(t, { route: { group_wait: "30s" } });
  const cluster = await Cluster.create(t, { nodes: 1 });
  await cluster.startAll();
  const [node] = cluster.nodes;
  assert.ok(node);
  const run = async (words: string, ...more: string[]) => {
    const { code, out, err } = await runCommand(cluster, node, ...words.split(" "), ...more);
    assert.equal(code, 0, `${words}: ${out}${err}`);
    return out;
  };

  await run(`alert add central alertmanager --to ${manager.url}`);
  await run("alert test central");
  const states = () => manager.notifications().filter(({ labels }) => labels["problem"] === "test/n1");
  await eventually(() => states().length === 2, "the test is notified");
  assert.deepEqual(
    states().map(({ status }) => status),
    ["firing", "resolved"],
  );

  const port = await freePort();
  const log = `alert add log syslog --problems --heartbeat 1min --param address=127.0.0.1 --param port=${port} --param transport=udp`;
  await run(log);
  await run(`${log} --if-missing`);
  assert.equal(JSON.parse(await run("alert test log --json")).sent[0].unconfirmed, true);

  const body = `body=${fileIn("pagerduty.json")}`;
  await run(
    `alert add pager webhook --problems --to http://127.0.0.1:${port}/ --param secret=${ROUTING_KEY} --param`,
    body,
  );
  await run(
    `alert add teams webhook --problems --to http://127.0.0.1:${port}/ --param`,
    `body=${fileIn("teams.json")}`,
  );
  const listed: { problems?: true; heartbeat?: string }[] = JSON.parse(await run("alert list --json"));
  assert.deepEqual(
    listed.map(({ problems, heartbeat }) => `${problems} ${heartbeat}`),
    ["true undefined", "true 1min", "true undefined", "true undefined"],
  );

  const exported = await run("config export");
  assert.match(exported, /problems: true,\s+heartbeat: "1min"/);
  assert.ok(exported.includes("{{secret}}") && !exported.includes(ROUTING_KEY), exported);
  const file = join(cluster.directory, "cluster.ts");
  writeFileSync(file, exported);
  await run(`config apply ${file}`);
  assert.equal(await run("config export"), exported);

  const routes = join(cluster.directory, "alertmanager.yml");
  writeFileSync(routes, fileIn("alertmanager.yml"));
  const receiverOf = (label: string) =>
    runSync(["amtool", "config", "routes", "test", `--config.file=${routes}`, label]).trim();
  assert.deepEqual(["alertname=SystoleHeartbeat", "severity=critical", "severity=warning"].map(receiverOf), [
    "dead-mans-switch",
    "pager",
    "chat",
  ]);
});
