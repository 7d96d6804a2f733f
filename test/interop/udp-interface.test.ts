// Tests that broadcast and multicast survive the removal and re-creation of an interface, as when a network service
// restarts.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { grantedUdp } from "../../runtime/plugin-host/capabilities/network/udp.ts";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";

const GROUP = { address: "239.66.7.8", device: "ha0" };

function ip(...args: readonly string[]): void {
  const { status, stderr } = spawnSync("ip", args, { encoding: "utf8" });
  assert.equal(status, 0, `ip ${args.join(" ")}: ${stderr}`);
}

function makeInterface(address: string): void {
  ip("link", "add", GROUP.device, "type", "veth", "peer", "name", "ha1");
  ip("address", "add", address, "dev", GROUP.device);
  for (const one of ["lo", "ha1", GROUP.device]) ip("link", "set", one, "up");
}

inNamespaces("broadcast and multicast survive the re-creation of a network interface", {}, () => {
  test("inside", async (t) => {
    const closing = new AbortController();
    t.after(() => closing.abort());
    const udp = grantedUdp(
      { check: () => undefined, allows: () => true, isParameterHost: () => false },
      closing.signal,
      () => undefined,
    );
    const received = new Set<string>();
    makeInterface("192.0.2.1/24");
    const receiver = await udp.bind({ address: "0.0.0.0", port: 0, groups: [GROUP] }, (bytes) =>
      received.add(new TextDecoder().decode(bytes)),
    );
    const sender = await udp.bind({ address: "0.0.0.0", port: 0, device: GROUP.device }, () => undefined);
    const bothArrive = async (): Promise<void> => {
      received.clear();
      await eventually(() => {
        sender.send(new TextEncoder().encode("group"), GROUP.address, receiver.port);
        sender.send(new TextEncoder().encode("everyone"), "255.255.255.255", receiver.port);
        assert.equal(received.size, 2, `received: ${[...received].join()}`);
        return true;
      }, "multicast and broadcast arrive");
    };
    await bothArrive();
    for (const address of ["192.0.2.1/24", "198.51.100.1/24"]) {
      ip("link", "delete", GROUP.device);
      makeInterface(address);
      await bothArrive();
    }
  });
});
