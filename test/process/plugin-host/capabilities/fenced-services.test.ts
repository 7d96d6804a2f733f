// Tests process-power against real programs that overwrite their environment: when it reads "off", no process of the
// victim is alive.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import processPower from "../../../../plugins/fence/process-power.ts";
import { bootId, findProcesses, lives, signalProcess } from "../../../../runtime/os/processes/find.ts";
import { markOf, nodeOf } from "../../../../runtime/os/processes/marks.ts";
import { allPids, type ProcessFacts, processFacts } from "../../../../runtime/os/processes/proc.ts";
import type { ProcessIdentity } from "../../../../sdk/mod.ts";
import { createFakeWorld } from "../../../../sdk/testing/mod.ts";
import { eventually } from "../../../eventually.ts";
import { freePort } from "../../../free-port.ts";

const HOST = join(import.meta.dirname, "victim-host.ts");

/** Checks for a listener on the port. */
async function answers(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/** A program configured with a directory and a loopback port. */
interface Service {
  readonly program: string;
  readonly args: (directory: string, port: number) => readonly string[];
}

const REDIS: Service = {
  program: "/usr/bin/redis-server",
  args: (directory, port) => ["--bind", "127.0.0.1", "--port", `${port}`, "--dir", directory, "--save", ""],
};

const NGINX: Service = {
  program: "/usr/sbin/nginx",
  args(directory, port) {
    const text = `pid ${directory}/pid; error_log ${directory}/errors; events {}
      http { access_log off; client_body_temp_path ${directory}/b; proxy_temp_path ${directory}/p; fastcgi_temp_path ${directory}/f;
      uwsgi_temp_path ${directory}/u; scgi_temp_path ${directory}/s; server { listen 127.0.0.1:${port}; } }`;
    writeFileSync(join(directory, "nginx.conf"), text);
    return ["-c", join(directory, "nginx.conf"), "-g", "daemon off; master_process on; worker_processes 2;"];
  },
};

/** The device with the real processes of this machine. */
function contextFor(victim: string) {
  const params = { marker: "SYSTOLE_TEST_VICTIM", value: "{node}", onArguments: [] };
  const processes = {
    bootId: async () => bootId() ?? "",
    find: findProcesses,
    kill: async (identities: readonly ProcessIdentity[]) => {
      for (const identity of identities) signalProcess(identity, "SIGKILL");
    },
  };
  const ctx = { ...createFakeWorld().context(params), processes, sleep: async (ms: number) => await wait(ms) };
  return {
    power: () => processPower.spec.power(victim, ctx),
    off: () => processPower.spec.setPower(victim, "off", ctx),
  };
}

/** Processes that carry the same node number as this one. */
function processesOfSameNode(pid: number): ProcessFacts[] {
  const node = nodeOf(markOf(pid) ?? 0);
  const living = allPids().flatMap((one) => (nodeOf(markOf(one) ?? 0) === node ? (processFacts(one) ?? []) : []));
  return node === 0 ? [] : living.filter(({ ended }) => !ended);
}

describe("fencing", { skip: process.platform === "linux" ? false : "missing: Linux (/proc)" }, () => {
  for (const service of [REDIS, NGINX]) {
    const skip = existsSync(service.program) ? false : `missing: ${service.program}`;
    test(`kills ${service.program} of a node that died, and what hid itself`, { skip }, async () => {
      const directory = mkdtempSync(join(tmpdir(), "systole-victim-"));
      const victim = randomUUID();
      const port = await freePort();
      const command = ["--import", "tsx", HOST, directory, service.program, ...service.args(directory, port)];
      const env = { ...process.env, SYSTOLE_TEST_VICTIM: victim };
      const node = spawn(process.execPath, command, { env, stdio: ["ignore", "pipe", "inherit"] });
      const device = contextFor(victim);
      try {
        await once(node.stdout, "data");
        await eventually(() => answers(port), "the service answers");
        const nodeProcesses = processesOfSameNode(node.pid ?? 0);
        assert.ok(
          nodeProcesses.some(({ session, pid, parent }) => session === pid && parent !== node.pid),
          "one is hidden",
        );
        node.kill("SIGKILL");
        await once(node, "exit");
        assert.equal(await device.power(), "on", "the services live on");
        await device.off();
        assert.equal(await device.power(), "off");
        assert.equal(await answers(port), false);
        const left = nodeProcesses.filter(({ pid, startTicks }) => lives({ pid, startTicks, bootId: bootId() ?? "" }));
        assert.deepEqual(left, []);
      } finally {
        node.kill("SIGKILL");
        await device.off();
        rmSync(directory, { recursive: true, force: true });
      }
    });
  }

  test("a victim that is restarted immediately still counts as having been off", async () => {
    const victim = randomUUID();
    const device = contextFor(victim);
    const start = () =>
      spawn("sleep", ["100000"], { env: { SYSTOLE_TEST_VICTIM: victim, PATH: process.env["PATH"] }, stdio: "ignore" });
    start();
    assert.equal(await device.power(), "on");
    await device.off();
    start();
    assert.equal(await device.power(), "off", "it was seen off after the order");
    assert.equal(await device.power(), "on", "the new one");
    await device.off();
  });
});
