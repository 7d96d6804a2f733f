// The parameter `proxy` of the HTTP drivers, against a `ctx.fetch` that sends nothing.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { FenceDeviceSpec, Fetch, Plugin } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import ec2 from "../../../../plugins/fence/ec2.ts";
import http from "../../../../plugins/fence/http.ts";
import proxmox from "../../../../plugins/fence/proxmox.ts";
import redfish from "../../../../plugins/fence/redfish.ts";
import vcenter from "../../../../plugins/fence/vcenter.ts";
import { findGrant } from "../../../../sdk/grants/matcher.ts";
import { proxyRequest } from "../../../../sdk/grants/requests.ts";
import { filledParameters } from "../../../../sdk/testing/parameters.ts";

const PROXY = "http://ann:secret@127.0.0.1:3128";
const DEVICE = "https://127.0.0.1";
const METADATA = "http://127.0.0.1:8080";
const LOGIN = { username: "ann@pve", password: "made-up" };
const ROLE_CREDENTIALS = JSON.stringify({ AccessKeyId: "made", SecretAccessKey: "up", Token: "token" });

const DRIVERS: [Plugin<"fence-device", FenceDeviceSpec>, object][] = [
  [ec2, { region: "xx-test-1", endpoint: DEVICE, metadataEndpoint: METADATA }],
  [http, { server: DEVICE, powerPath: "/", onText: "on", offText: "off", onPath: "/on", offPath: "/off" }],
  [proxmox, { addresses: ["127.0.0.1"], port: 443, ...LOGIN }],
  [redfish, { addresses: ["127.0.0.1"], ...LOGIN }],
  [vcenter, { address: "127.0.0.1", ...LOGIN }],
];

for (const [{ spec }, parameters] of DRIVERS) {
  test(`${spec.name} is granted its proxy, and uses it for the device alone`, async () => {
    const routes = new Set<string>();
    const fetch: Fetch = async (url, { proxy = "direct" } = {}) => {
      routes.add(`${new URL(url).origin} ${proxy}`);
      const text = url.endsWith("/role") ? ROLE_CREDENTIALS : "role";
      return { status: url.startsWith(METADATA) ? 200 : 403, headers: {}, text };
    };

    const params = filledParameters(spec.parameters, { ...parameters, proxy: PROXY });
    const ctx = { ...createFakeWorld().context(params), fetch };
    await assert.rejects(async () => spec.power("127.0.0.1", ctx));
    assert.deepEqual([...routes], [...(spec.name === "ec2" ? [`${METADATA} direct`] : []), `${DEVICE} ${PROXY}`]);

    const { permissions = {} } = spec;
    assert.ok(findGrant(permissions, proxyRequest(PROXY), params));
    assert.equal(findGrant(permissions, proxyRequest(PROXY), { ...parameters }), undefined);
  });
}
