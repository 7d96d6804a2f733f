// The Redis agent takes over a real server that a site has configured and started itself.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { REQUESTED_RELOAD } from "../../runtime/services/calls.ts";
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

test("a start loads the newest data", { skip }, async (t) => {
  const root = mkdtempSync(join(tmpdir(), "systole-redis-"));
  const agents = new AgentHarness();
  t.after(async () => {
    await agents.close();
    rmSync(root, { recursive: true });
  });

  const serve = async (id: string, settings: string) => {
    const [directory, configuration, port] = [join(root, id), join(root, `${id}.conf`), `${await freePort()}`];
    const common = 'bind 127.0.0.1\nsave ""\nreplica-read-only no\nenable-protected-configs yes';
    mkdirSync(directory);
    writeFileSync(configuration, `${common}\ndir ${directory}\n${settings}\n`);
    const named = (name: string) => agents.resource("redis", { configuration, port, user: "root" }, name);
    const resource = named(id);
    await resource.does("start");

    const cli = (input: string) => spawnSync("redis-cli", ["-p", port], { input, encoding: "utf8" }).stdout.trim();
    // Stops the server and starts `successor`. Resolves with the value of the key, followed by the names of the files
    // that the agent has set aside.
    const outcome = async (successor = resource) => {
      await resource.does("stop");
      await successor.does("start");
      return [cli("GET key"), ...readdirSync(directory).flatMap((name) => /.*(?=\.kept-)/.exec(name)?.[0] ?? [])];
    };
    const ageAppendOnlyFile = () => {
      const parts = join(directory, "appendonlydir");
      for (const name of readdirSync(parts)) utimesSync(join(parts, name), 1_000, 1_000);
    };
    return { resource, named, cli, outcome, ageAppendOnlyFile };
  };

  await t.test("the append-only file, until it is turned off", async () => {
    const { cli, outcome, ageAppendOnlyFile } = await serve("off", "appendonly yes");
    cli('SET key old\nCONFIG SET save "3600 1"');
    ageAppendOnlyFile();
    assert.deepEqual(await outcome(), ["old"]);

    cli("CONFIG SET appendonly no\nSET key new");
    assert.deepEqual(await outcome(), ["new", "appendonlydir"]);
  });

  // The pause outlasts the time that an idle server gets for an answer.
  const PAUSE = "CLIENT PAUSE 4000 ALL";

  await t.test("the append-only file of a server that was slow at its stop, and nothing is kept", async () => {
    const { cli, outcome, resource, ageAppendOnlyFile } = await serve("slow", "appendonly yes\nsave 3600 1");
    await resource.state();
    cli("SET key old");
    ageAppendOnlyFile();
    cli(PAUSE);
    assert.deepEqual(await outcome(), ["old"]);
  });

  await t.test("the memory of a slow server whose append-only file was turned off", async () => {
    const { cli, outcome, resource, ageAppendOnlyFile } = await serve("slow-off", "appendonly yes");
    await resource.state();
    cli("SET key old\nCONFIG SET appendonly no\nSET key new");
    ageAppendOnlyFile();
    cli(PAUSE);
    assert.deepEqual(await outcome(), ["new", "appendonlydir"]);
  });

  await t.test("the append-only file of a server that refuses the agent, and its snapshot is kept", async () => {
    const { cli, outcome, resource, ageAppendOnlyFile } = await serve("refusing", "appendonly yes\nsave 3600 1");
    await resource.state();
    await eventually(() => Number.parseInt(cli("TIME"), 10) > Number(cli("LASTSAVE")), "a later second has begun");
    cli("SET key old\nCONFIG SET requirepass other");
    ageAppendOnlyFile();
    assert.deepEqual(await outcome(), ["old", "dump.rdb"]);
  });

  await t.test("the later snapshot of an unknown server", async () => {
    const { cli, named, outcome, ageAppendOnlyFile } = await serve("unknown", "appendonly yes");
    cli("SET key old\nCONFIG SET appendonly no\nSET key new\nSAVE");
    ageAppendOnlyFile();
    assert.deepEqual(await outcome(named("successor")), ["new", "appendonlydir"]);
  });

  await t.test("an append-only file that was turned on", async () => {
    const { cli, outcome } = await serve("on", "");
    cli("SET key old\nSAVE\nCONFIG SET appendonly yes");
    await eventually(() => cli("INFO").includes("aof_rewrite_in_progress:0"), "the rewrite");
    cli("SET key new");
    assert.deepEqual(await outcome(), ["new"]);
  });

  await t.test("the first append-only file, during which Redis ignores a stop", async () => {
    const { cli, outcome } = await serve("initial", `logfile ${root}/initial.log`);
    cli("SET key new\nCONFIG SET rdb-key-save-delay 2000000\nCONFIG SET appendonly yes");
    assert.deepEqual(await outcome(), ["new"]);
    assert.match(readFileSync(`${root}/initial.log`, "utf8"), /can't exit.*ready to exit/s);
  });

  await t.test("nothing, if the data is in another directory", async () => {
    const { cli, resource } = await serve("moved", "");
    cli(`CONFIG SET dir ${root}\nSET key new\nSAVE`);
    await resource.does("stop");
    await resource.does("start");
    assert.deepEqual([await resource.state(), cli("PING")], ["running", ""], "it waits for a primary");
  });
});

test("a reload applies the changed directives, and keeps the agent's own", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-redis-"));
  const [configuration, included] = [join(directory, "redis.conf"), join(directory, "site.conf")];
  const port = `${await freePort()}`;
  const agents = new AgentHarness();
  t.after(async () => {
    await agents.close();
    rmSync(directory, { recursive: true });
  });
  const cli = (...words: string[]) =>
    spawnSync("redis-cli", ["-p", port, ...words], { encoding: "utf8" }).stdout.trim();
  const live = (...names: string[]) => names.map((name) => cli("CONFIG", "GET", name).split("\n")[1]);
  writeFileSync(configuration, `bind 127.0.0.1\ndir ${directory}\nhz 10\ninclude ${included}\n`);
  writeFileSync(included, 'save ""\ntimeout 100\n');
  const resource = agents.resource("redis", { configuration, port, user: "root" });
  await resource.does("start");
  const reload = (...lines: string[]) => {
    writeFileSync(included, lines.join("\n"));
    return resource.call("reload", { meta: { [REQUESTED_RELOAD]: "true" } });
  };

  cli("CONFIG", "SET", "hz", "20");
  const applied = ["maxmemory 64mb", "save 900 1", 'save "300" 10'];
  const refused = ["databases 4", "requirepass kiwi", "replica-read-only no", "replicaof 127.0.0.1 2"];
  const changed = await reload(...applied, ...refused);
  assert.equal(changed.outcome, "done", changed.reason);
  assert.match(changed.reason, /: databases, replica-read-only, requirepass, timeout\..*: replicaof\./);
  assert.deepEqual(live("maxmemory", "save", "hz"), ["67108864", "900 1 300 10", "20"]);
  assert.deepEqual(live("databases", "replica-read-only", "replicaof"), ["16", "yes", "127.0.0.1 1"]);

  const invalid = await reload("maxmemory 32mb", "requirepass kiwi plum");
  assert.equal(invalid.outcome, "error");
  assert.match(invalid.reason, /line 2.*requirepass.*wrong number of arguments/);
  assert.doesNotMatch(invalid.reason, /kiwi/);
  assert.deepEqual([await resource.state(), ...live("maxmemory")], ["running", "67108864"]);

  const { outcome, reason } = await reload(...applied, "timeout 100");
  assert.deepEqual([outcome, reason], ["done", ""]);
});
