// Tests the `libvirt` fence device against the real virsh and its "test" driver, whose single domain lasts for one
// command.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import type { RunResult } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import libvirt from "../../plugins/fence/libvirt.ts";
import { requires } from "../lab/requires.ts";

const URI = "test:///default";
/**
 * virsh 9.0 with this driver sometimes hangs on a busy machine. Each run starts with a new domain, so it can be
 * retried.
 */
const TIMEOUT_MS = 10_000;
const ATTEMPTS = 12;

const skip = requires({ virsh: "libvirt-clients" });
const { power, setPower, list, check } = libvirt.spec;

/**
 * A context for the device, whose domain is in the state after these virsh commands. The driver forgets all changes
 * when virsh exits, so each call first replays `history`, to which the device's changes are appended.
 */
function machineAfter(...history: string[]) {
  const run = (command: string): Partial<RunResult> => {
    for (let attempt = 1; attempt <= ATTEMPTS; attempt += 1) {
      const { status, stdout, stderr } = spawnSync(
        "virsh",
        ["--quiet", "--connect", URI, [...history, command].join("; ")],
        {
          encoding: "utf8",
          env: { ...process.env, LC_ALL: "C" },
          timeout: TIMEOUT_MS,
          killSignal: "SIGKILL",
        },
      );
      if (status === null) continue;
      if (status === 0 && !/^(dom|list)/.test(command)) history.push(command);
      return { code: status, stdout, stderr };
    }
    assert.fail(`virsh ${command} did not end, ${ATTEMPTS} times`);
  };
  const world = createFakeWorld({ commands: { virsh: (args) => run(args.slice(3).join(" ")) } });
  return { ctx: world.context({ uri: URI }), run };
}

test("a machine is read, listed and switched, also twice", { skip }, async () => {
  const { ctx } = machineAfter();
  assert.deepEqual(await list?.(ctx), [{ target: "test" }]);
  await check?.(ctx);
  for (const want of ["on", "off", "off", "on"] as const) {
    await setPower("test", want, ctx);
    assert.equal(await power("test", ctx), want);
  }
});

test("a saved machine is off only when its memory is gone", { skip }, async () => {
  const fenced = machineAfter("managedsave test");
  assert.equal(await power("test", fenced.ctx), "unknown");
  await setPower("test", "off", fenced.ctx);
  assert.equal(await power("test", fenced.ctx), "off");
  assert.match(fenced.run("dominfo test").stdout ?? "", /Managed save:\s+no/);
});

test("a machine that has vanished is never off", { skip }, async () => {
  // Undefining a running domain makes it transient.
  const { ctx } = machineAfter("undefine test");
  await setPower("test", "off", ctx);
  await assert.rejects(async () => await power("test", ctx), /never counts as off/);
  await assert.rejects(setPower("test", "off", ctx), /cannot switch "test" off/);
});
