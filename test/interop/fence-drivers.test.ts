// Real nodes fence a frozen node through each driver for a vendor's API, created with the command of the manual. The
// mocks have the manual's addresses, in a namespace that has only loopback.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type OriginDevice, type Outlets, type ServeOptions, serveHttp } from "systole/testing";
import { createCertificate } from "../devices/certificate.ts";
import { EC2_ROLE, FakeEc2 } from "../devices/ec2.ts";
import { FakeProxmox, PROXMOX_TOKEN } from "../devices/proxmox.ts";
import { FakeShelly } from "../devices/shelly.ts";
import { FakeTasmota } from "../devices/tasmota.ts";
import { FakeVcenter, VCENTER_USER } from "../devices/vcenter.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { followProcedure } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const HOSTS = {
  "192.0.2.31": "pve1",
  "192.0.2.32": "pve2",
  "192.0.2.33": "pve3",
  "192.0.2.30": "vcenter.example.net",
  "192.0.2.41": "shelly1",
  "192.0.2.42": "shelly2",
  "192.0.2.51": "tasmota1",
  "192.0.2.52": "tasmota2",
};
const PLUG_PASSWORD = "p&ss w+rd/of-plugs";
/** Nothing is ever sent to the real endpoints: the manual's command gets these. */
const EC2_PORT = 8443;
const METADATA_PORT = 8080;

/** Serves the mocks, and returns the outlet of n3 behind each device. */
async function serveMocks(t: TestContext, tls: NonNullable<ServeOptions["tls"]>) {
  const proxmox = new FakeProxmox(["101", "102", "103"]);
  // The fence has to abort a backup, within the driver's permissions.
  proxmox.mayAbortTasks = true;
  for (const guest of proxmox.guests) guest.lock = "backup";
  const vcenter = new FakeVcenter(["machine1", "machine2", "machine3"]);
  const ec2 = new FakeEc2("eu-central-1", { "i-00000001": "node1", "i-00000002": "node2", "i-00000003": "node3" });
  const shelly = new FakeShelly({ channels: 2, password: PLUG_PASSWORD });
  const tasmota = new FakeTasmota({ relays: 2, password: PLUG_PASSWORD });

  const servers: [OriginDevice, ServeOptions][] = [
    // The first host of Proxmox VE is down.
    [proxmox, { address: "192.0.2.32", port: 8006, tls }],
    [vcenter, { address: "192.0.2.30", port: 443, tls }],
    [ec2, { port: EC2_PORT }],
    [{ respond: ec2.metadata }, { port: METADATA_PORT }],
    [new FakeShelly({ generation: 1, password: PLUG_PASSWORD }), { address: "192.0.2.41", port: 80 }],
    [shelly, { address: "192.0.2.42", port: 80 }],
    [new FakeTasmota({ password: PLUG_PASSWORD }), { address: "192.0.2.51", port: 80 }],
    [tasmota, { address: "192.0.2.52", port: 80 }],
  ];
  for (const [device, options] of servers) t.after((await serveHttp(device, options)).close);

  const outlets: Record<string, readonly [Outlets, string]> = {
    proxmox: [proxmox.outlets, "103"],
    vcenter: [vcenter.outlets, "machine3"],
    ec2: [ec2.outlets, "i-00000003"],
    shelly: [shelly.outlets, "1"],
    tasmota: [tasmota.outlets, "2"],
  };
  return { outlets, proxmox, tasmota };
}

function writeFiles(directory: string, ca: string): void {
  for (const name of ["proxmox-ca.pem", "vcenter-ca.pem"]) writeFileSync(join(directory, name), ca, { mode: 0o600 });
}

function adapted(script: string, directory: string): string {
  const endpoints = `metadataEndpoint=http://127.0.0.1:${METADATA_PORT} --param endpoint=http://127.0.0.1:${EC2_PORT}`;
  assert.equal(script.includes(" ec2 "), script.includes("metadataEndpoint="));
  return script
    .replace("my-token", () => PROXMOX_TOKEN.password)
    .replace("my-vcenter-password", () => VCENTER_USER.password)
    .replace("my-plug-password", () => PLUG_PASSWORD)
    .replaceAll("/etc/systole", directory)
    .replace(/metadataEndpoint=\S+/, endpoints);
}

/** Freezes n3. The device must switch its outlet off and on, and no other. */
async function fenceThrough(t: TestContext, cluster: Cluster, [outlets, name]: readonly [Outlets, string]) {
  const [one, three] = [cluster.node("n1"), cluster.node("n3")];
  const switches = t.mock.method(outlets, "switch");
  const since = cluster.watch.events.length;

  await cluster.freeze(three);
  await cluster.event("n3 is fenced", since, { code: "fenced" });
  assert.deepEqual(switches.mock.calls[0]?.arguments, [name, "off"]);
  await cluster.powerOff(three);

  await eventually(() => switches.mock.callCount() > 1, "n3 is powered on", { state: () => cluster.log(one) });
  assert.deepEqual(
    switches.mock.calls.slice(1).map((call) => call.arguments),
    [[name, "on"]],
  );
  cluster.start(three);
  await cluster.together(...cluster.nodes);
}

inNamespaces("fencing through the drivers", { hosts: HOSTS, skip: requires({ openssl: "openssl" }) }, () => {
  test("with the commands of the manual", async (t) => {
    const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 3_000 } });
    const { directory } = cluster;
    const one = cluster.node("n1");
    const tls = createCertificate(directory, ["192.0.2.32", "vcenter.example.net"]);
    const { outlets, proxmox, tasmota } = await serveMocks(t, tls);
    writeFiles(directory, tls.cert);
    await cluster.startAll();

    const create = async (name: string): Promise<void> => {
      await cluster.give(one, configuration(cluster, { fencing: "", resources: "" }));
      await followProcedure(cluster, {
        page: "docs/reference/fence-devices.md",
        name,
        adapt: (script) => adapted(script, directory),
      });
    };
    const failedReadings = async (): Promise<string> => {
      const { code, out } = await cluster.systole(one, "fencing");
      assert.equal(code, 1, out);
      return out;
    };

    for (const [name, outlet] of Object.entries(outlets))
      await t.test(name, async (t) => {
        await create(name);
        await fenceThrough(t, cluster, outlet);
      });

    await t.test("failures are explained, and show no secret", async () => {
      tasmota.outlets.faults = { silent: true };
      const unreachable = await failedReadings();
      assert.match(unreachable, /192\.0\.2\.52:80\/cm cannot be reached/);

      await create("proxmox");
      proxmox.offlineNodes.add("pve3");
      assert.match(await failedReadings(), /595: No route to host/);

      const secrets = [PLUG_PASSWORD, PROXMOX_TOKEN.password, VCENTER_USER.password, EC2_ROLE.sessionToken];
      const patterns = secrets.flatMap((secret) => ["-e", secret, "-e", encodeURIComponent(secret)]);
      const found = await attempt([
        "grep",
        "-rlF",
        "--devices=skip",
        "--exclude-dir=secrets",
        ...patterns,
        ...cluster.nodes.map((node) => node.directory),
      ]);
      assert.equal(found.out, "");
    });
  });
});
