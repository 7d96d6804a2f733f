// Tests third-party fence agents with small scripts: their input, and the interpretation of their results. Only an
// unambiguous "off" counts as off.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { FenceAgents } from "../../../../runtime/plugin-host/classes/fence-agents.ts";
import type { DeviceCall } from "../../../../runtime/services/calls.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-fence-"));
const programs = join(directory, "sbin");
const inputFile = join(directory, "heard");
mkdirSync(programs);
after(() => rmSync(directory, { recursive: true, force: true }));

const agents = new FenceAgents([join(directory, "missing"), programs], "n1");
const { signal } = new AbortController();

/** Installs an agent with the metadata `about`. For any other action, it saves its input and runs the script `rest`. */
function install(type: string, rest: string, about = `<parameter name="plug"/><action name="reboot"/>`): void {
  const path = join(programs, type);
  const metadata = `<resource-agent name="${type}">${about}</resource-agent>`;
  writeFileSync(
    path,
    `#!/bin/sh\ninput=$(cat)\nif [ "$input" = action=metadata ]; then echo '${metadata}'; exit 0; fi\necho "$input" > ${inputFile}\n${rest}\n`,
  );
  chmodSync(path, 0o755);
}

function call(
  type: string,
  verb: DeviceCall["verb"],
  parameters: Readonly<Record<string, string>> = {},
  want: "off" | "on" = "off",
) {
  const device = { id: "power", type, parameters };
  const about = verb === "check" ? {} : { target: "plug 3", want };
  return agents.plan({ id: 1, device, verb, timeoutMs: 10_000, ...about }, {}).perform(signal);
}

const receivedInput = (): string[] => readFileSync(inputFile, "utf8").trim().split("\n").sort();

test("the agent receives its own parameters, the plug and the action", async () => {
  install("fence_good", "exit 0");
  const ours = { pcmk_host_map: "n1:3", pcmk_off_action: "reboot", priority: "5", action: "reboot" };
  const parameters = { ip: "192.0.2.1", passwd: 'a b"c#d=e', ...ours };
  assert.deepEqual(await call("fence_good", "setPower", parameters), { outcome: "done" });
  const own = ["ip=192.0.2.1", 'passwd=a b"c#d=e'];
  assert.deepEqual(receivedInput(), ["action=off", ...own, "nodename=plug 3", "plug=plug 3"].sort());
  await call("fence_good", "power", { plug: "7" });
  assert.deepEqual(receivedInput(), ["action=status", "nodename=plug 3", "plug=7"]);
  await call("fence_good", "power", { plug: "dynamic", pcmk_host_argument: "outlet" });
  assert.deepEqual(receivedInput(), ["action=status", "nodename=plug 3", "outlet=plug 3", "plug=dynamic"]);
  await call("fence_good", "check", { ip: "192.0.2.1" });
  assert.deepEqual(receivedInput(), ["action=monitor", "ip=192.0.2.1"]);
  await call("fence_good", "check", { pcmk_monitor_action: "list" });
  assert.deepEqual(receivedInput(), ["action=list"]);
  await assert.rejects(call("fence_good", "power", { ip: "x\naction=on" }), { code: "arguments" });
});

test("the power is off only when both the exit code and the output say so", async () => {
  for (const [rest, expected] of [
    ["echo 'Status: ON'", "on"],
    ["echo 'Status: OFF'; exit 2", "off"],
    ["exit 2", undefined],
    ['echo "sh: can\'t open file" >&2; exit 2', undefined],
    ["echo 'Status: OFF'; exit 1", undefined],
    ["echo off; kill -9 $$", undefined],
  ] as const) {
    install("fence_state", rest);
    const outcome = await call("fence_state", "power");
    assert.equal(outcome.outcome === "power" ? outcome.power : undefined, expected, rest);
  }
});

test("a failure is reported with the agent's output, without passwords", async () => {
  install("fence_bad", "echo 'cannot log in with hush and secret' >&2; exit 1");
  const reason = 'fence_bad failed at "off" with exit code 1: cannot log in with ****** and secret';
  assert.deepEqual(await call("fence_bad", "setPower", { passwd: "hush" }), { outcome: "error", reason });
});

/** The metadata of an agent that cuts nodes off from storage, as fence_scsi and fence_brocade do. */
const CUTTING = `<parameter name="plug"/><action name="on" automatic="1"/><action name="off"/><action name="status"/><action name="monitor"/>`;
/** Parameters that declare a storage device. The calling node n1 has plug 1, and the target n3 has plug 3. */
const KNOWN = { provides: "unfencing", pcmk_host_map: "n1:plug\\ 1;n3:plug\\ 3" };

/** Installs fence_disk, for which only the nodes with these plugs may use the storage. */
function installStorage(...letIn: readonly string[]): void {
  const cases = letIn.map((plug) => `*"plug=${plug}"*) echo "Status: ON"; exit 0 ;;`).join(" ");
  const status = `case $input in ${cases} *) echo "Status: OFF"; exit 2 ;; esac`;
  install("fence_disk", `case $input in *action=status*) ${status} ;; *) exit 0 ;; esac`, CUTTING);
}

test("a node cut off from the storage is off, if the asking node has access", async () => {
  installStorage("plug 1");
  assert.deepEqual(await call("fence_disk", "power", KNOWN), { outcome: "power", power: "off" });
  assert.ok(!receivedInput().includes("provides=unfencing"), "the agent does not know it");
  installStorage("plug 1", "plug 3");
  assert.deepEqual(await call("fence_disk", "power", KNOWN), { outcome: "power", power: "on" });
});

test("storage that has lost all registrations fences no node", async () => {
  installStorage();
  // A node that the device does not cover has nothing to compare with.
  const others = { ...KNOWN, pcmk_host_map: "n3:plug\\ 3" };
  for (const parameters of [KNOWN, others]) {
    const outcome = await call("fence_disk", "power", parameters);
    assert.match(outcome.outcome === "error" ? outcome.reason : "", /does not report the calling node n1 as unfenced/);
  }
});

test("an exit code without output does not mean off for storage either", async () => {
  install("fence_disk", "exit 2", CUTTING);
  assert.equal((await call("fence_disk", "power", KNOWN)).outcome, "error");
});

test("no node is cut off before the configuration declares the kind of device", async () => {
  installStorage("plug 1");
  const { provides: _provides, ...unknown } = KNOWN;
  for (const verb of ["setPower", "power"] as const)
    await assert.rejects(call("fence_disk", verb, unknown), /systole resource update power --meta provides=unfencing/);
});

test("a device is monitored once it has unfenced this node", async () => {
  install("fence_disk", `case $input in *action=monitor*) echo "no key" >&2; exit 1 ;; esac`, CUTTING);
  assert.deepEqual(await call("fence_disk", "check", KNOWN), { outcome: "done" });
  assert.deepEqual(await call("fence_disk", "setPower", KNOWN, "on"), { outcome: "done" });
  assert.equal((await call("fence_disk", "check", KNOWN)).outcome, "error");
});

test("an agent that is missing, world-writable or unable to confirm a fence is not run", async () => {
  await assert.rejects(call("fence_missing", "power"), { code: "not-installed", message: /fenceFolders/ });
  install("fence_storage", "exit 0", `<action name="off"/>`);
  await assert.rejects(call("fence_storage", "power"), /does not switch power, and has no action on or status/);
  install("fence_open", "exit 0");
  chmodSync(join(programs, "fence_open"), 0o777);
  await assert.rejects(call("fence_open", "power"), { code: "privileges" });
});

const BOTH_NAMES = `<parameter name="plug" obsoletes="port"/><parameter name="port" deprecated="1"/><action name="reboot"/>`;

test("the agent receives one plug: the configured one under either name, or else the victim's", async () => {
  install("fence_both", "exit 0", BOTH_NAMES);
  for (const [parameters, expected] of [
    [{}, ["plug=plug 3"]],
    [{ plug: "vm-17" }, ["plug=vm-17"]],
    [{ port: "vm-17" }, ["port=vm-17"]],
    [{ plug: "vm-17", pcmk_host_argument: "port" }, ["plug=vm-17"]],
    [{ port: "dynamic" }, ["plug=plug 3"]],
    [{ pcmk_host_argument: "none" }, []],
  ] as const) {
    await call("fence_both", "power", parameters);
    assert.deepEqual(
      receivedInput().filter((line) => /^(plug|port)=/.test(line)),
      expected,
      JSON.stringify(parameters),
    );
  }
  install("fence_tcp", "exit 0");
  await call("fence_tcp", "power", { port: "8080" });
  assert.ok(receivedInput().includes("plug=plug 3"), "a port that the agent does not declare is no plug");
});

test("an agent for outlets reads off with a settle time and a minimum off time, one for a BMC without", async () => {
  for (const type of ["fence_apc_snmp", "fence_ipmilan"]) install(type, "echo 'Status: OFF'; exit 2");
  const timing = { settleMs: 2_000, minOffMs: 5_000 };
  assert.deepEqual(await call("fence_apc_snmp", "power"), { outcome: "power", power: "off", timing });
  assert.deepEqual(await call("fence_ipmilan", "power"), { outcome: "power", power: "off" });
});

test("fence_sbd under any name, and an agent without status, are refused already by the monitor", async () => {
  const actions = (...names: readonly string[]) => names.map((name) => `<action name="${name}"/>`).join("");
  install("fence_sbd", "exit 0");
  install("fence_renamed", "exit 0", `<parameter name="sbd_path"/>${actions("off", "reboot", "status")}`);
  install("fence_blind", "exit 0", actions("on", "off", "reboot", "monitor", "state"));
  for (const verb of ["check", "setPower", "power"] as const) {
    for (const type of ["fence_sbd", "fence_renamed"])
      await assert.rejects(call(type, verb), { code: "unimplemented", message: /watchdog --param disk=/ });
    await assert.rejects(call("fence_blind", verb), { code: "unimplemented", message: /no action status/ });
  }
  assert.deepEqual(await call("fence_blind", "check", { pcmk_status_action: "state" }), { outcome: "done" });
});

test("metadata that could not be read is requested again", async () => {
  const broken = join(directory, "broken");
  install("fence_flaky", "exit 0");
  const path = join(programs, "fence_flaky");
  writeFileSync(path, readFileSync(path, "utf8").replace("\n", `\n[ -e ${broken} ] && exit 1\n`));
  writeFileSync(broken, "");
  await assert.rejects(call("fence_flaky", "check"), /metadata of fence_flaky cannot be read/);
  rmSync(broken);
  assert.deepEqual(await call("fence_flaky", "check"), { outcome: "done" });
});

test("an agent that powers on is killed when the node exits; one that powers off may finish", async () => {
  const dump = join(directory, "dump");
  install("fence_dump", `exec setpriv --dump > ${dump}`);
  await call("fence_dump", "setPower", {}, "on");
  assert.match(readFileSync(dump, "utf8"), /Parent death signal: KILL/);
  await call("fence_dump", "setPower", {}, "off");
  assert.doesNotMatch(readFileSync(dump, "utf8"), /Parent death signal: KILL/);
});
