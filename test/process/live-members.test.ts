// A pair changes its addresses, gets a new machine, grows to three nodes and shrinks again, while a client uses its
// service.
//
// The first argument of `run`, `does` and `ip` is the machine's number; `does` also asserts success (machines.ts).

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { EXIT } from "../../runtime/os/errors.ts";
import { eventually } from "../eventually.ts";
import { attempt, runSync } from "../lab/command.ts";
import { requires } from "../lab/requires.ts";
import { machines } from "./machines.ts";

const SERVICE = "192.0.2.100";
/** Serves, and ends with its stdin. */
const SERVER = `require("node:net").createServer((c) => c.end()).listen(8080, () => console.log("ready"));
  process.stdin.resume().on("end", process.exit);`;
const CLIENT = `setInterval(() => {
    const c = require("node:net").connect(8080, "${SERVICE}", () => console.log("served")).resume();
    c.on("error", (error) => console.log(error.code));
  }, 50);
  process.stdin.resume().on("end", process.exit);`;

/** Four empty machines. Machine 4 is the replacement for machine 2, so both are the node n2. */
function site(t: TestContext) {
  const all = machines(t, 4, (id) => (id === 4 ? "n2" : `n${id}`));
  const { networks, run, folder } = all;
  const file = (id: number) => join(folder(id), "node.json");
  const ip = (id: number, verb: "add" | "del", ...addresses: readonly string[]): void => {
    for (const [link, address] of addresses.entries()) {
      const prefix = address.includes(":")
        ? [`${address}/64`, ...(verb === "add" ? ["nodad"] : [])]
        : [`${address}/24`];
      runSync([...networks.enter(id), "ip", "address", verb, ...prefix, "dev", `link${link}`]);
    }
  };
  /** Runs JavaScript in a machine's network, or in the hub between them. Returns its growing list of output lines. */
  const script = (place: number | "hub", code: string): string[] => {
    const [command, ...rest] = networks.enter(place);
    const child = spawn(command, [...rest, process.execPath, "-e", code]);
    t.after(() => child.kill());
    const lines: string[] = [];
    createInterface(child.stdout).on("line", (line) => lines.push(line));
    return lines;
  };
  const shows = (id: number, text: RegExp) =>
    eventually(async () => text.test((await run(id, "status")).out), `${text} on machine ${id}`);
  const linksIn = (id: number) => loadConfig(file(id)).nodes.map(({ links }) => links.map(({ address }) => address));
  return { ...all, file, ip, script, shows, linksIn };
}

type Site = ReturnType<typeof site>;

const renumbered = (host: number) => [`fd00:99::${host}`, `10.99.3.${host}`];
const flagsFor = (host: number) => renumbered(host).flatMap((address) => ["--address", address]);
const tokenIn = (text: string) => /systole cluster join (\S+)/.exec(text)?.[1] ?? "";

async function setUpPair({ does, place, addresses, shows, networks, powerDomain, folder }: Site): Promise<void> {
  const flags = ["--two-node", "--detection-timeout", "3s", "--set", "persistTimeoutMs=20000"];
  const metrics = ["--set", "metrics.address=10.99.2.1", "--set", "metrics.port=7406"];
  const token = tokenIn(await does(1, "cluster", "init", "shop", ...place(1), ...addresses(1), ...flags, ...metrics));
  await does(2, "cluster", "join", token, ...place(2), ...addresses(2));
  await shows(1, /quorum \(2 of 2 votes\)/);

  networks.addServiceLink(1);
  await does(1, "property", "set", "stonith-action", "off");
  await does(1, "fence-device", "create", "power", "process-power", "--param", `value=${powerDomain("{node}")}`);
  const parameters = [`address=${SERVICE}`, "prefix=24", "device=eth0"].flatMap((pair) => ["--param", pair]);
  assert.match(await does(1, "resource", "create", "vip", "ip-address", ...parameters), /runs on n1/);
  writeFileSync(join(folder(1), "value"), "a password of the cluster");
  await does(1, "secret", "set", "password", "--file", join(folder(1), "value"));
}

async function changeAddresses({ run, does, ip, linksIn, networks, background, file, shows }: Site): Promise<void> {
  const before = linksIn(1);
  assert.match((await run(1, "member", "address", "n2", "10.99.1.22", "10.99.2.2")).err, /not have the address/);
  ip(2, "add", "10.77.0.2");
  assert.match((await run(1, "member", "address", "n2", "10.77.0.2", "10.99.2.2")).err, /receives nothing/);
  ip(2, "del", "10.77.0.2");
  assert.deepEqual([linksIn(1), linksIn(2)], [before, before]);

  for (const id of [1, 2]) ip(id, "add", ...renumbered(id));
  await does(2, "member", "address", "n1", "FD00:99:0::1", "10.99.3.1", "n2", ...renumbered(2));
  for (const id of [1, 2]) ip(id, "del", `10.99.1.${id}`, `10.99.2.${id}`);
  for (const id of [1, 2]) assert.deepEqual(linksIn(id), [renumbered(1), renumbered(2)]);
  const scrape = `fetch("http://10.99.3.1:7406/metrics").then(({ ok }) => process.exit(ok ? 0 : 1))`;
  assert.equal((await attempt([...networks.enter(2), process.execPath, "-e", scrape])).code, 0);

  // n2 boots with other addresses than its file has.
  await does(2, "stop");
  ip(2, "del", ...renumbered(2));
  ip(2, "add", ...renumbered(22));
  background(2, "node", file(2));
  await shows(1, /quorum \(1 of 2 votes\)/);
  await does(1, "member", "address", "n2", ...renumbered(22));
  await shows(2, /quorum \(2 of 2 votes\)/);
  await eventually(() => [1, 2].every((id) => `${linksIn(id)[1]}` === `${renumbered(22)}`), "both files");
}

async function replaceMachine({ run, does, ip, cutPower, shows, file, folder, linksIn }: Site): Promise<void> {
  assert.equal((await run(1, "member", "replace", "n2")).code, EXIT.failed, "n2 runs");
  await cutPower(2);
  await shows(1, /quorum \(1 of 2 votes\)/);
  const token = await eventually(
    async () => tokenIn((await run(1, "member", "replace", "n2")).out) || undefined,
    "the fence of n2",
  );

  ip(4, "add", ...renumbered(4));
  await does(4, "cluster", "join", token, "--dir", folder(4), ...flagsFor(4));
  await shows(4, /quorum \(2 of 2 votes\)/);
  const { id, name } = loadConfig(file(4)).self;
  assert.deepEqual([id, name, linksIn(1)[1]], [2, "n2", renumbered(4)]);
  const secrets = join(folder(4), "state", "secrets");
  await eventually(() => existsSync(secrets) && readdirSync(secrets).length > 0, "the secret");

  assert.equal((await run(2, "node", file(2))).code, EXIT.config, "the old machine is told to stop");
}

async function growAndShrink({ does, ip, place, shows, file }: Site): Promise<void> {
  ip(3, "add", ...renumbered(3));
  await does(3, "cluster", "join", tokenIn(await does(4, "cluster", "invite")), ...place(3), ...flagsFor(3));
  await shows(3, /quorum \(3 of 3 votes\)/);

  await does(3, "stop");
  await shows(1, /quorum \(2 of 3 votes\)/);
  await does(1, "member", "remove", "n3");
  await shows(1, /quorum \(2 of 2 votes\)/);
  assert.doesNotMatch(readFileSync(file(4), "utf8"), /n3/);
}

test("the survivor of a pair without twoNode replaces the other only on the operator's word", {
  skip: requires("namespaces"),
}, async (t) => {
  const { run, does, place, addresses, folder, cutPower, shows, ip } = site(t);
  const token = tokenIn(
    await does(1, "cluster", "init", "shop", ...place(1), ...addresses(1), "--detection-timeout", "3s"),
  );
  await does(2, "cluster", "join", token, ...place(2), ...addresses(2));
  await shows(1, /quorum \(2 of 2 votes\)/);
  await cutPower(2);
  await shows(1, /1 of 2/);
  assert.match((await run(1, "member", "replace", "n2")).err, /--accept-loss/);

  await does(1, "fence", "confirm", "n2", "--yes");
  const next = tokenIn(await does(1, "member", "replace", "n2", "--accept-loss"));
  ip(2, "del", "10.99.1.2", "10.99.2.2");
  ip(4, "del", "10.99.1.4", "10.99.2.4");
  ip(4, "add", "10.99.1.2", "10.99.2.2");
  await does(4, "cluster", "join", next, "--dir", folder(4), ...addresses(2));
  await shows(4, /quorum \(2 of 2 votes\)/);
});

test("a pair is renumbered, repaired, grown and shrunk under a client, and still fails over", {
  skip: requires("namespaces"),
}, async (t) => {
  const machines = site(t);
  const { script, does, cutPower, shows, folder } = machines;
  const fences = () => readFileSync(join(folder(1), "node.log"), "utf8").match(/"code":"fenced"/g)?.length ?? 0;
  await setUpPair(machines);
  const server = script(1, SERVER);
  await eventually(() => server.length > 0, "the server");
  const answers = script("hub", CLIENT);

  await changeAddresses(machines);
  assert.equal(fences(), 0);
  await replaceMachine(machines);
  await growAndShrink(machines);
  assert.equal(fences(), 1);

  await cutPower(4);
  await eventually(() => fences() === 2, "the fence of the new machine");
  await shows(1, /quorum \(1 of 2 votes\)/);
  await does(1, "property", "set", "stonith-action", "reboot");
  assert.deepEqual([...new Set(answers)], ["served"]);
});
