// Parsing of a fence agent's options, as Pacemaker and operators write them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type AgentAdapter, allOptions } from "../../../../runtime/standalone/fence-agent/adapter.ts";
import { apcSnmp } from "../../../../runtime/standalone/fence-agent/adapters/apc-snmp.ts";
import { ipmilan } from "../../../../runtime/standalone/fence-agent/adapters/ipmilan.ts";
import { OptionValues, readArguments, readLines } from "../../../../runtime/standalone/fence-agent/options.ts";
import { combineTargets, withTimeout } from "../../../../runtime/standalone/fence-agent/power.ts";
import type { Power } from "../../../../sdk/mod.ts";

const options = allOptions(ipmilan);

test("input lines: white space, comments, quotes, special characters in values, older names, unknown names", () => {
  const text =
    '\n # no=1\n  action=OFF \nipaddr="192.0.2.1"\npasswd=a b"c#d=e\npower-wait=3\nnodename=n1\nlanplus\nlogin=x\nlogin=admin';
  const values = new OptionValues(readLines(text), options);
  assert.deepEqual(
    ["action", "ip", "password", "username", "nodename"].map((name) => values.text(name)),
    ["OFF", "192.0.2.1", 'a b"c#d=e', "admin", undefined],
  );
  assert.equal(values.milliseconds("power_wait"), 3_000);
  assert.equal(values.milliseconds("power_timeout"), 20_000);
});

test("the command line: long and short options, and letters that mean something else for another agent", () => {
  const read = (words: readonly string[], face = ipmilan) =>
    new OptionValues(readArguments(words, allOptions(face)), allOptions(face));
  const ipmi = read(["-a", "192.0.2.1", "--username=admin", "-P", "-C", "3", "-o", "off", "--port-as"]);
  assert.deepEqual(
    ["ip", "username", "lanplus", "cipher", "action", "port_as_ip"].map((name) => ipmi.text(name)),
    ["192.0.2.1", "admin", "1", "3", "off", "1"],
  );
  const pdu = read(["-P", "hush", "-C", ";", "-n", "3", "-vo", "status"], apcSnmp);
  assert.deepEqual(
    ["snmp_priv_passwd", "separator", "plug", "action", "verbose"].map((name) => pdu.text(name)),
    ["hush", ";", "3", "status", "1"],
  );
});

test("an invalid option, number or choice is refused, because the default action powers the machine off", () => {
  const wrong = {
    "--acton=status": "There is no option --acton",
    "-O status": "There is no option -O",
    status: '"status" is not an option',
    "--pass=x": "--password or --password-script",
    "--lanplus=1": "takes no value",
    "-a": "needs a value",
  };
  for (const [line, text] of Object.entries(wrong))
    assert.throws(
      () => readArguments(line.split(" "), options),
      (error: Error) => error.message.includes(text),
    );
  for (const written of ["soon", "-1", "5s"])
    assert.throws(
      () => new OptionValues(new Map([["delay", written]]), options).number("delay"),
      /delay must be a number/,
    );
  assert.equal(new OptionValues(new Map([["power_timeout", ""]]), options).number("power_timeout"), 20);
  assert.throws(
    () => new OptionValues(new Map([["privlvl", "king"]]), options).text("privlvl"),
    /must be one of callback/,
  );
});

test("an abbreviated option, and a value that begins with a hyphen", () => {
  const given = readArguments(["--act", "status", "-p", "--secret", "-AMD5"], options);
  assert.deepEqual(Object.fromEntries(given), { action: "status", password: "--secret", auth: "MD5" });
});

test("the adapters: several plugs, the older SNMP passwords, addresses in brackets, and unsupported options", async () => {
  const wanted = async (face: AgentAdapter, given: Readonly<Record<string, string>>) =>
    await face.toRequest(new OptionValues(new Map(Object.entries(given)), allOptions(face)), { useNetwork: false });
  const { parameters, targets } = await wanted(apcSnmp, { ip: "192.0.2.1", snmp_version: "3", plug: "1:3,4" });
  assert.deepEqual([parameters["authProtocol"], parameters["privacyProtocol"], targets], ["md5", "des", ["3,4"]]);
  assert.deepEqual((await wanted(ipmilan, { ip: "[::1]", port_as_ip: "1" })).targets, ["::1"]);
  await assert.rejects(wanted(ipmilan, { ip: "192.0.2.1", target: "0x24" }), /option target is set/);
});

test("work that never finishes still times out", async () => {
  await assert.rejects(
    withTimeout(1, () => new Promise(() => undefined)),
    /timed out/,
  );
});

test("several plugs are off when all of them are", async () => {
  const powers = new Map<string, Power>([
    ["a", "on"],
    ["b", "on"],
  ]);
  const both = combineTargets(
    {
      power: async (target) => powers.get(target) ?? "unknown",
      setPower: async (target, want) => void powers.set(target, want),
    },
    ["a", "b"],
  );
  const { signal } = new AbortController();
  powers.set("a", "off");
  assert.equal(await both.power("", signal), "on");
  await both.setPower("", "off", signal);
  assert.equal(await both.power("", signal), "off");
  assert.deepEqual(
    [...powers],
    [
      ["a", "off"],
      ["b", "off"],
    ],
  );
});
