// Checks the mocks of our drivers against independent clients: Debian's fence agents as black boxes, and the AWS SDK.
// The mock of EC2 verifies signatures. If it accepts those of these clients, it can judge those of our driver. The
// namespace has only loopback.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { type OriginDevice, type Outlets, type ServeOptions, serveHttp } from "systole/testing";
import { createCertificate } from "../devices/certificate.ts";
import { EC2_KEY, EC2_ROLE, FakeEc2 } from "../devices/ec2.ts";
import { checkAgent } from "../devices/fence-agent.ts";
import { FakeProxmox, PROXMOX_USER } from "../devices/proxmox.ts";
import { FakeVcenter, VCENTER_USER } from "../devices/vcenter.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";

const ADDRESS = "127.0.0.1";
const REGION = "xx-test-1";
/** fence_aws has no option for its endpoint, so /etc/hosts leads this name to the mock. */
const EC2_HOST = `ec2.${REGION}.amazonaws.com`;
const EC2_ADDRESS = "127.0.0.2";
const ID = "i-0123456789abcdef0";

async function serve(t: TestContext, device: OriginDevice, options: ServeOptions = {}): Promise<number> {
  const served = await serveHttp(device, options);
  t.after(() => served.close());
  return served.port;
}

const skip = requires({ "/usr/sbin/fence_pve": "fence-agents", openssl: "openssl" });

inNamespaces("independent clients work against the mocks", { skip, hosts: { [EC2_ADDRESS]: EC2_HOST } }, () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-mocks-"));
  after(() => rmSync(directory, { recursive: true, force: true }));
  const tls = createCertificate(directory, [ADDRESS, EC2_HOST]);
  const actual = (outlets: Outlets, name: string) => () => outlets.actualPower(name);
  const reach = (port: number, { username, password }: typeof PROXMOX_USER) =>
    [
      `--ip=${ADDRESS}`,
      `--ipport=${port}`,
      "--ssl-insecure",
      `--username=${username}`,
      `--password=${password}`,
    ] as const;

  test("fence_pve", async (t) => {
    const mock = new FakeProxmox(["101", "102"]);
    const options = [...reach(await serve(t, mock, { tls }), PROXMOX_USER), "--pve-node-auto", "--plug=102"];
    await checkAgent(["fence_pve", ...options], actual(mock.outlets, "102"));
  });

  test("fence_vmware_rest", async (t) => {
    const mock = new FakeVcenter(["n1", "n2"]);
    const options = [...reach(await serve(t, mock, { tls }), VCENTER_USER), "--plug=n2"];
    await checkAgent(["fence_vmware_rest", ...options], actual(mock.outlets, "n2"));
  });

  test("fence_aws", async (t) => {
    const mock = new FakeEc2(REGION, { [ID]: "n1" });
    await serve(t, mock, { tls, address: EC2_ADDRESS, port: 443 });
    // As a proxy, the mock gets whatever the agent asks a metadata service.
    const metadata = `http://${ADDRESS}:${await serve(t, { respond: () => ({ text: "i-00000000" }) })}`;
    const env = { HOME: directory, AWS_CA_BUNDLE: tls.file, AWS_EC2_METADATA_DISABLED: "true", http_proxy: metadata };

    const key = [`--access-key=${EC2_KEY.accessKeyId}`, `--secret-key=${EC2_KEY.secretAccessKey}`];
    await checkAgent(["fence_aws", `--region=${REGION}`, ...key, `--plug=${ID}`], actual(mock.outlets, ID), env);
  });

  test("the AWS SDK", async (t) => {
    // Loaded only inside the namespace.
    const { DescribeInstancesCommand, EC2Client, StopInstancesCommand } = await import("@aws-sdk/client-ec2");
    const mock = new FakeEc2(REGION, { "i-00000000": "other", [ID]: "a&b" });
    const endpoint = `http://${ADDRESS}:${await serve(t, mock)}`;
    const clientOf = (credentials: typeof EC2_KEY) => new EC2Client({ region: REGION, endpoint, credentials });
    const describe = new DescribeInstancesCommand({ Filters: [{ Name: "tag:Name", Values: ["a&b"] }] });

    await clientOf(EC2_ROLE).send(new StopInstancesCommand({ InstanceIds: [ID], Force: true, SkipOsShutdown: true }));
    assert.deepEqual([mock.stops[0]?.["Force"], mock.stops[0]?.["SkipOsShutdown"]], ["true", "true"]);
    const [instance] = (await clientOf(EC2_KEY).send(describe)).Reservations?.[0]?.Instances ?? [];
    assert.deepEqual([instance?.InstanceId, instance?.State?.Name], [ID, "stopping"]);

    const wrong = clientOf({ ...EC2_KEY, secretAccessKey: "wrong" });
    await assert.rejects(wrong.send(describe), { name: "SignatureDoesNotMatch" });
  });
});
