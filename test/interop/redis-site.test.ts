// The Redis agent takes over a real server that a site has configured and started itself.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";

const skip = requires("root", { "redis-server": "redis-server", "redis-cli": "redis-tools" });

test("a server keeps its included port and its unsaved keys, although appendonly is new", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-redis-"));
  const [configuration, included] = [join(directory, "redis.conf"), join(directory, "conf.d/site.conf")];
  const port = `${await freePort()}`;
  const cli = (...words: string[]) =>
    spawnSync("redis-cli", ["-p", port, ...words], { encoding: "utf8" }).stdout.trim();
  mkdirSync(join(directory, "conf.d"));
  writeFileSync(configuration, `bind 127.0.0.1\nsave ""\ndir ${directory}\ninclude conf.d/*.conf\n`);
  writeFileSync(included, `port ${port}\n`);

  const server = spawn("redis-server", [configuration], { stdio: "ignore" });
  const agents = new AgentHarness();
  t.after(async () => {
    server.kill("SIGKILL");
    await agents.close();
    rmSync(directory, { recursive: true });
  });
  await eventually(() => cli("SET", "key", "kept") === "OK", "a write");

  const unrelated = agents.resource("redis", { configuration: included, port, user: "root" }, "unrelated");
  await unrelated.does("stop");
  assert.deepEqual([await unrelated.state(), cli("PING")], ["stopped", "PONG"]);

  writeFileSync(included, `port ${port}\nappendonly yes\n`);
  const resource = agents.resource("redis", { configuration, user: "root", siteDefaults: "true" });
  const excluded = { meta: { systole_placement_excluded: "true" } };
  await resource.does("stop", excluded);
  assert.equal(await resource.state(excluded), "stopped");

  assert.match(await resource.state(), new RegExp(`pid ${server.pid}`));
  await resource.does("stop");
  await resource.does("start");
  assert.equal(cli("GET", "key"), "kept");

  writeFileSync(included, "port 1\n");
  assert.equal(await resource.state(), "running", "a changed port counts only from the next start");
});
