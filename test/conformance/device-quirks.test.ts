// The bundled fence devices against known quirks of real BMCs and libvirt.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { FetchOptions, FetchResult, Static, Udp } from "systole/sdk";
import { createFakeWorld } from "systole/sdk/testing";
import ipmi from "../../plugins/fence/ipmi/mod.ts";
import libvirt from "../../plugins/fence/libvirt.ts";
import redfish from "../../plugins/fence/redfish.ts";
import { FakeBmc } from "../../runtime/testing/devices/bmc.ts";
import { FakeRedfish } from "../../runtime/testing/devices/redfish.ts";

const ADDRESS = "192.0.2.7";
const ORIGIN = `https://${ADDRESS}:443`;
const LOGIN = { addresses: [ADDRESS], username: "admin", password: "secret", answerTimeout: 1_000 };

/** `instead` may respond in place of the BMC, which accepts each path with or without a trailing slash. */
function redfishContext(
  bmc: FakeRedfish,
  instead: (url: string, options: FetchOptions) => Partial<FetchResult> | undefined,
) {
  const urls = bmc.urls(ORIGIN);
  const fetch = async (url: string, options: FetchOptions = {}): Promise<FetchResult> => {
    assert.ok(url.startsWith(`${ORIGIN}/redfish/`), `the password went to ${url}`);
    const answer = instead(url, options) ?? urls[url.replace(/\/$/, "")]?.(options) ?? { status: 404 };
    return { status: 200, headers: {}, text: "", ...answer };
  };
  return { ...createFakeWorld().context({ ...LOGIN, port: 443 }), fetch };
}

test("redfish follows redirects to the same path with a trailing slash, also for sessions and actions", async () => {
  for (const status of [301, 302, 307, 308]) {
    for (const origin of ["", ORIGIN, `https://${ADDRESS}:8443`]) {
      const bmc = new FakeRedfish({ wantsSession: true });
      const ctx = redfishContext(bmc, (url) =>
        url.endsWith("/") ? undefined : { status, headers: { location: `${url.replace(ORIGIN, origin)}/` } },
      );
      await redfish.spec.setPower(ADDRESS, "off", ctx);
      assert.deepEqual(
        [await redfish.spec.power(ADDRESS, ctx), bmc.resets, bmc.openSessions],
        ["off", ["1 ForceOff"], 0],
      );
    }
  }
});

test("redfish follows no redirect to another host, out of /redfish/, or in a loop", async () => {
  const locations = [
    "https://192.0.2.8/redfish/v1/Systems/",
    "//192.0.2.8/redfish/",
    "/login",
    "/redfish/../login",
    "http://[",
  ];
  for (const location of [...locations, "/redfish/v1/Systems"]) {
    const ctx = redfishContext(new FakeRedfish(), () => ({ status: 308, headers: { location } }));
    await assert.rejects(async () => await redfish.spec.power(ADDRESS, ctx), {
      name: "AgentError",
      message: /redirects/,
    });
  }
});

test('redfish sends ForceOff although the BMC reports "Off", as OpenBMC does for a host that has power', async () => {
  const bmc = new FakeRedfish();
  bmc.says.set("1", "Off");
  await redfish.spec.setPower(
    ADDRESS,
    "off",
    redfishContext(bmc, () => undefined),
  );
  assert.equal(bmc.outlets.actualPower("1"), "off");
});

test("redfish tolerates a refused ForceOff only if the power reads off", async () => {
  const bmc = new FakeRedfish();
  const ctx = redfishContext(bmc, (_url, { method }) => (method === "POST" ? { status: 409 } : undefined));
  await assert.rejects(redfish.spec.setPower(ADDRESS, "off", ctx), /409/);
  bmc.outlets.switch("1", "off");
  await redfish.spec.setPower(ADDRESS, "off", ctx);
});

type IpmiParameters = Static<typeof ipmi.spec.parameters>;

/** Offsets in an RMCP+ datagram, and payload types. */
const [TYPE, SECOND_BYTE] = [5, 17];
const [OPEN_REQUEST, OPEN_RESPONSE] = [0x10, 0x11];

function ipmiContext(receive: (bytes: Uint8Array) => readonly Uint8Array[], changes: Partial<IpmiParameters> = {}) {
  const usual: IpmiParameters = { ...LOGIN, port: 623, privilege: "operator", cipherSuite: "auto" };
  return createFakeWorld({ peers: { [`${ADDRESS}:623`]: receive } }).context({ ...usual, ...changes });
}

test("ipmi tries suite 3 after any refusal of suite 17, and names the suites when both are refused", async () => {
  // Replace the status of each refused request to open a session by this one.
  for (const status of [0x01, 0x0a, 0x12]) {
    const refusing = (bmc: FakeBmc) =>
      ipmiContext((bytes) =>
        bmc
          .receive(bytes)
          .map((reply) =>
            reply[TYPE] === OPEN_RESPONSE && reply[SECOND_BYTE] ? reply.with(SECOND_BYTE, status) : reply,
          ),
      );
    assert.equal(await ipmi.spec.power(ADDRESS, refusing(new FakeBmc({ suites: ["3"] }))), "on");
    await assert.rejects(ipmi.spec.power(ADDRESS, refusing(new FakeBmc({ suites: ["1"] }))), /cipher suite/);
  }
});

test("ipmi opens a session with the privilege that ipmitool writes", async () => {
  const written: unknown[] = [];
  for (const privilege of ["user", "operator", "administrator"] as const) {
    const bmc = new FakeBmc({ suites: ["17"] });
    const receive = (bytes: Uint8Array) => {
      if (bytes[TYPE] === OPEN_REQUEST) written.push(bytes[SECOND_BYTE]);
      return bmc.receive(bytes);
    };
    await ipmi.spec.power(ADDRESS, ipmiContext(receive, { privilege }));
  }
  // The privilege levels of IPMI: 2 is user, 3 is operator, and 0 asks for the highest.
  assert.deepEqual(written, [2, 3, 0]);
});

test("ipmi accepts a wrong checksum only with a valid HMAC", async () => {
  const alter = (message: Uint8Array) => message.with(-1, (message.at(-1) ?? 0) ^ 1);
  const contextOf = (cipherSuite: "17" | "3" | "1") => {
    const bmc = new FakeBmc({ suites: [cipherSuite], alter });
    return ipmiContext((bytes) => bmc.receive(bytes), { cipherSuite });
  };
  for (const ctx of [contextOf("17"), contextOf("3")]) {
    await ipmi.spec.setPower(ADDRESS, "off", ctx);
    assert.equal(await ipmi.spec.power(ADDRESS, ctx), "off");
  }
  await assert.rejects(ipmi.spec.power(ADDRESS, contextOf("1")), /stopped answering/);
});

test("a BMC is found on whichever address of its name responds, and the session stays there", async () => {
  const bmc = new FakeBmc();
  const ctx = ipmiContext((bytes) => bmc.receive(bytes), { addresses: ["bmc.example.org"] });
  const silent: string[] = [];
  const udp: Udp = {
    resolve: async () => ["2001:db8::7", "192.0.2.6", ADDRESS],
    async bind(local, receive) {
      if (local.address === "::") throw new Error("this machine has no IPv6");
      const socket = await ctx.udp.bind(local, receive);
      return {
        ...socket,
        send: (bytes, to, port) => (to === ADDRESS ? socket.send(bytes, to, port) : void silent.push(to)),
      };
    },
  };
  await ipmi.spec.setPower("bmc.example.org", "off", { ...ctx, udp });
  assert.deepEqual([bmc.outlets.actualPower("machine"), silent], ["off", ["192.0.2.6"]]);
});

/** virsh for a machine that is shut off, and stays so. */
function shutOff(reason: string, managedSave: string) {
  const virsh = (words: readonly string[]) => {
    if (words.includes("domstate")) return { stdout: `shut off (${reason})\n` };
    if (words.includes("dominfo")) return { stdout: `State:          shut off\nManaged save:   ${managedSave}\n` };
    if (words.includes("destroy")) return { code: 1, stderr: "error: domain is not running" };
    return { code: 1, stderr: "error: Permission denied" };
  };
  return createFakeWorld({ commands: { virsh } }).context({ uri: "qemu:///system" });
}

test("libvirt does not report a machine that can resume as off", async () => {
  for (const [reason, managedSave, power] of [
    ["saved", "yes", "unknown"],
    ["failed", "yes", "unknown"],
    ["saved", "unknown", "unknown"],
    ["saved", "no", "off"],
    ["destroyed", "unknown", "off"],
    ["unknown", "no", "unknown"],
  ] as const)
    assert.equal(await libvirt.spec.power("n2", shutOff(reason, managedSave)), power, `${reason}, ${managedSave}`);
  await assert.rejects(libvirt.spec.setPower("n2", "off", shutOff("saved", "yes")), /cannot remove the saved memory/);
});

test("libvirt boots a machine, and never resumes it", async () => {
  const commands: string[] = [];
  const virsh = (words: readonly string[]) => {
    commands.push(words.slice(3).join(" "));
    return {};
  };
  await libvirt.spec.setPower("n2", "on", createFakeWorld({ commands: { virsh } }).context({ uri: "qemu:///system" }));
  assert.deepEqual(commands, ["start --force-boot --domain n2"]);
});
