// An agent of `defineDaemon`, exported for Pacemaker, beside real processes that it has not started.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../../free-port.ts";
import { PROGRAM, WAIT_MS } from "../../lab/cluster.ts";
import { requires } from "../../lab/requires.ts";

/** OCF exit codes. */
const [OK, FAILED, STOPPED] = [0, 1, 7];
const skip = requires("root", { dnsmasq: "dnsmasq-base" });

test("dnsmasq spares an unrelated program on its UDP port, and replaces a copy", { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-daemon-"));
  const configuration = join(directory, "dnsmasq.conf");
  const port = await freePort();
  writeFileSync(configuration, "no-resolv\n");
  execFileSync(process.execPath, [
    PROGRAM,
    "export",
    "ocf",
    join(import.meta.dirname, "daemons/dnsmasq.ts"),
    directory,
  ]);

  const env = {
    ...process.env,
    HA_VARLIB: directory,
    OCF_RESOURCE_INSTANCE: "dns",
    OCF_RESKEY_CRM_meta_timeout: `${WAIT_MS}`,
    OCF_RESKEY_configuration: configuration,
    OCF_RESKEY_address: "127.0.0.1",
    OCF_RESKEY_port: `${port}`,
  };
  const call = (verb: string) => spawnSync(join(directory, "dnsmasq"), [verb], { env, encoding: "utf8" });
  const codesOf = (...verbs: string[]) => verbs.map((verb) => call(verb).status);
  t.after(() => {
    call("stop");
    rmSync(directory, { recursive: true });
  });
  assert.deepEqual(call("meta-data").stdout.match(/\w+(?="[^<>]* reloadable="1")(?<=name="\w+)/g), ["revision"]);

  const unrelated = createSocket("udp4").bind(port, "127.0.0.1").unref();
  await once(unrelated, "listening");
  assert.deepEqual(codesOf("monitor", "start", "stop"), [STOPPED, FAILED, OK]);
  unrelated.close();

  // A dnsmasq that was started by hand with the same configuration. The monitor reports it, and the stop ends it.
  const copy = spawn("dnsmasq", ["-d", "-z", "-C", configuration, "-a", "127.0.0.1", `--port=${port}`]);
  t.after(() => copy.kill("SIGKILL"));
  await once(copy.stderr, "data");
  assert.deepEqual(codesOf("monitor", "start", "stop"), [FAILED, FAILED, OK]);
  assert.deepEqual(codesOf("start", "monitor", "stop", "monitor"), [OK, OK, OK, STOPPED]);
});
