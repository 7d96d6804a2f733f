// A node with resources on a share that stops responding. The hung share is a FUSE mount without a server, in the
// node's own mount namespace.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, dummy, pairs, processesOf } from "../lab/cluster.ts";
import { prefixedMachines } from "../lab/machine.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", { "/dev/fuse": "linux-image", nsenter: "util-linux" });

function service(id: string, parameters: Readonly<Record<string, string>>, startTimeout: string): string {
  return `<primitive id="${id}" class="ocf" provider="systole" type="process">
<instance_attributes id="${id}-parameters">${pairs(id, parameters)}</instance_attributes>
<operations><op id="${id}-start" name="start" interval="0" timeout="${startTimeout}"/>
<op id="${id}-monitor" name="monitor" interval="1s" timeout="30s" on-fail="stop"/></operations></primitive>`;
}

test("a share that hangs stops neither the node nor resources elsewhere", { skip, timeout: 300_000 }, async (t) => {
  const fuse = openSync("/dev/fuse", "r+");
  // Closing the device fails the calls that hang.
  t.after(() => closeSync(fuse));
  const cluster = await Cluster.create(t, { nodes: 1, machines: prefixedMachines(() => ["unshare", "--mount"]) });
  const node = cluster.node("n1");
  const at = (...names: string[]) => join(cluster.directory, ...names);
  const give = (resources: string) =>
    cluster.give(node, configuration(cluster, { resources, fencing: "", options: { "stonith-enabled": "false" } }));
  await cluster.startAll();

  const { pid } = (await cluster.client(node).call("status", {})).node;
  const mount = (type: string, options: string, point: string) =>
    execFileSync("nsenter", [`--target=${pid}`, "--mount", "mount", "-ci", "-t", type, "-o", options, "share", point], {
      stdio: ["ignore", "ignore", "inherit", fuse],
    });
  const seconds = `600.${process.pid}`;
  mkdirSync(at("programs"));
  writeFileSync(at("programs/app"), `#!/bin/sh\npwd\nexec sleep ${seconds}\n`, { mode: 0o755 });
  writeFileSync(at("script"), `#!${at("share/app")}\n`, { mode: 0o755 });
  for (const share of ["share", "other"]) {
    for (const name of [share, `${share}-upper`, `${share}-work`]) mkdirSync(at(name));
    mount(
      "overlay",
      `lowerdir=${at("programs")},upperdir=${at(`${share}-upper`)},workdir=${at(`${share}-work`)}`,
      at(share),
    );
  }
  const on = (share: string) => ({ program: at(share, "app"), directory: at(share), logFile: at(share, "log") });

  const early = service("early", on("share"), "60s");
  await give(early);
  await cluster.runs(node, "early");
  await eventually(() => readFileSync(at("share-upper/log"), "utf8") === `${at("share")}\n`, "it writes its log file");

  // From here on, `share` hangs. `other` keeps working.
  mount("fuse", "fd=3,rootmode=40000,user_id=0,group_id=0", at("share"));
  const sleep = { program: "sleep", arguments: "600" };

  // Resources that each reach the hung share in another way.
  const hung = Object.entries({
    program: { program: at("share/app") },
    interpreter: { program: at("script") },
    directory: { ...sleep, directory: at("share") },
    path: { ...sleep, environment: `PATH=${at("share")}:/usr/bin` },
    secret: { ...sleep, environment: `secret:file:${at("share/secret")}` },
    // More than libuv has threads.
    ...Object.fromEntries([1, 2, 3, 4, 5].map((n) => [`log${n}`, { ...sleep, logFile: at("share", `log${n}`) }])),
  });
  const before = early + hung.map(([id, parameters]) => service(id, parameters, "3s")).join("");
  await give(before);
  const hasFailed = (id: string) => cluster.status(node)?.failures.some(({ resource }) => resource === id);
  await cluster.until("the starts time out", () => ["program", "directory", "log5"].every(hasFailed) || undefined);

  for (const app of await processesOf(cluster, node, `sleep ${seconds}`)) process.kill(app, "SIGKILL");
  await cluster.until("a crash is noticed although its log file hangs", () => hasFailed("early") || undefined);

  await give(before + dummy("local") + service("elsewhere", on("other"), "60s"));
  for (const id of ["local", "elsewhere"]) await cluster.runs(node, id);
  const logs = (id: string) => cluster.systole(node, "resource", "logs", id, "--json");
  assert.match((await logs("early")).out, /"file-unreadable"/);
  await eventually(async () => (await logs("elsewhere")).out.includes(at("other")), "a log on another share is read");
  assert.equal((await cluster.client(node).call("status", {})).node.pid, pid);
});
