// Runs the conformance rules for fence devices, and tests of this device's own behavior. No real program is started.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type ScriptedOutput, type ScriptedRun, testFenceDevice } from "systole/sdk/testing";
import { createMock, GREETING } from "./example-pdu.mock.ts";
import device from "./example-pdu.ts";

const parameters = {
  address: "pdu.example.net",
  port: 22,
  username: "fencing",
  password: "change-me",
  knownHosts: "/etc/systole/pdu-host-key",
};

/** A fake world with the mock. With `onInput`, a scripted program keeps running and answers what the device types. */
function pdu() {
  const { outlets, answer } = createMock();
  const onInput = (line: string): ScriptedOutput => {
    const output = answer(line);
    return output === undefined ? {} : { stdout: `${line.trim()}${output}`, onInput };
  };
  const sshpass: ScriptedRun = (_args, { env }) =>
    env?.["SSHPASS"] === parameters.password
      ? { stdout: GREETING, onInput }
      : { code: 255, stderr: "Permission denied" };

  const power = (target: string): "on" | "off" =>
    target.split(",").every((outlet) => outlets.get(outlet) === "Off") ? "off" : "on";
  // The kit sends this in place of the PDU's answer to each command in turn.
  const errorReplies = { "E100: Command Failed": () => "\r\nE100: Command Failed\r\n\r\napc>" };
  // List every state of your device that could be mistaken for "off".
  const unsafeStates = {
    "a command is pending"(target: string) {
      for (const outlet of target.split(",")) outlets.set(outlet, "Off*");
    },
  };
  return { world: createFakeWorld({ commands: { sshpass } }), power, errorReplies, unsafeStates, outlets };
}

testFenceDevice(device, { edition: 2, parameters, world: pdu, targets: ["2,3", "12"] });

test("a machine is off only when all its outlets are, with no command pending", async () => {
  const { world, outlets } = pdu();
  const read = () => device.spec.power("1,2", world.context(parameters));
  outlets.set("1", "Off");
  assert.equal(await read(), "on");
  outlets.set("2", "Off*");
  assert.equal(await read(), "unknown");
  outlets.set("2", "Off");
  assert.equal(await read(), "off");
});

test("only numbers of outlets reach the command line", async () => {
  const { world } = pdu();
  for (const target of ["all", "1-3", "1 2", ""])
    await assert.rejects(device.spec.setPower(target, "off", world.context(parameters)), { code: "not-configured" });
  assert.deepEqual(world.commands, []);
});

test("a PDU with a menu is refused at once", async () => {
  const sshpass: ScriptedRun = () => ({ stdout: "------- Control Console -------\r\n> ", onInput: () => ({}) });
  const world = createFakeWorld({ commands: { sshpass } });
  await assert.rejects(device.spec.power("1", world.context(parameters)), { code: "not-configured" });
});
