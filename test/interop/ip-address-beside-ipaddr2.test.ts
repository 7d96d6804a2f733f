// Compares ip-address with Debian's IPaddr2 in the same scenarios, and tests ip-address without any program.
//
// A scenario returns its observations: "ok", "stopped" or "error" for each call of the agent, and other values. `ours`
// lists those expected of the bundled agent, and `theirs` those of the OCF agent if they differ.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";
import { ocfAgentMissing, type Parameters, type Scenario, sideBySide } from "./side-by-side.ts";

const V4 = { address: "192.0.2.10/24", device: "eth0" };
const V6 = { address: "2001:db8::10/64", device: "eth0" };
const OTHER = { address: "192.0.2.11/24", device: "eth0" };

function sh(script: string): string {
  return execFileSync("sh", ["-ec", script], { encoding: "utf8" }).trim();
}

/**
 * Recreates eth0 with a static IPv4 and IPv6 address. Its veth peer is `peer` in the namespace `neighbour`, which
 * counts announcements.
 */
function reset(): void {
  spawnSync("ip", ["link", "del", "eth0"]);
  sh(`ip link add eth0 type veth peer name peer netns neighbour
    sysctl -qw net.ipv4.conf.all.promote_secondaries=0 net.ipv4.conf.eth0.promote_secondaries=0
    ip address add 192.0.2.1/24 dev eth0; ip address add 2001:db8::1/64 dev eth0 nodad
    ip link set eth0 up; ip -n neighbour link set peer up
    # The kernel takes up to a second to notice the carrier. Until an end has its link-local address, it is deaf to IPv6.
    until ip address show eth0 | grep -q fe80 && ip -n neighbour address show peer | grep -q fe80; do sleep 0.05; done
    ip netns exec neighbour nft -f - <<END
      flush ruleset
      table arp heard { chain input { type filter hook input priority 0; arp saddr ip 192.0.2.10 counter; }; }
      table ip6 heard { chain input { type filter hook input priority 0; icmpv6 type nd-neighbor-advert ip6 saddr 2001:db8::10 counter; }; }
END`);
}

function announcementCount(family: "arp" | "ip6"): number {
  return Number(/packets (\d+)/.exec(sh(`ip netns exec neighbour nft list table ${family} heard`))?.[1]);
}

function addresses(device = "eth0"): string {
  return (sh(`ip -o address show dev ${device} scope global`).match(/(?<=inet6? )\S+/g) ?? []).sort().join(" ");
}

/** IPaddr2's parameters for those of ip-address. */
function translate({ address = "", device = "" }: Parameters): Parameters {
  const [ip = "", prefix = ""] = address.split("/");
  return { ip, cidr_netmask: prefix, nic: device };
}

const STATIC_ADDRESSES = "192.0.2.1/24 2001:db8::1/64";

function lifeCycle(parameters: Parameters, family: "arp" | "ip6"): Scenario {
  return {
    async play({ resource }) {
      const vip = resource(parameters);
      const started = [await vip("monitor"), await vip("start"), await vip("start"), await vip("monitor")];
      await eventually(() => announcementCount(family) >= (family === "arp" ? 2 : 3), "the announcements", {
        timeoutMs: 20_000,
        state: () => announcementCount(family),
      });
      return [...started, await vip("stop"), await vip("stop"), await vip("monitor"), addresses()];
    },
    ours: ["stopped", "ok", "ok", "ok", "ok", "ok", "stopped", STATIC_ADDRESSES],
  };
}

const SITUATIONS: Readonly<Record<string, Scenario>> = {
  "An IPv4 address comes, is announced several times, and goes": lifeCycle(V4, "arp"),
  "An IPv6 address comes, is announced several times, and goes": lifeCycle(V6, "ip6"),
  "Somebody has removed the address": {
    async play({ resource }) {
      const vip = resource(V4);
      await vip("start");
      sh(`ip address del ${V4.address} dev eth0`);
      return [await vip("monitor"), await vip("stop")];
    },
    ours: ["stopped", "ok"],
  },
  "The interface does not exist": {
    async play({ resource }) {
      const vip = resource({ ...V4, device: "eth9" });
      return [await vip("start"), await vip("stop")];
    },
    ours: ["error", "ok"],
  },
  "The address is on the loopback interface too": {
    async play({ resource, t }) {
      sh("ip address add 192.0.2.10/32 dev lo");
      t.after(() => sh("ip address del 192.0.2.10/32 dev lo"));
      const vip = resource(V4);
      const started = [await vip("monitor"), await vip("start"), await vip("monitor")];
      sh(`ip address del ${V4.address} dev eth0`);
      return [...started, await vip("monitor"), await vip("stop"), addresses("lo")];
    },
    ours: ["stopped", "ok", "ok", "stopped", "ok", "192.0.2.10/32"],
  },
  "The first address of a network stops": {
    async play({ resource }) {
      sh("ip address del 192.0.2.1/24 dev eth0");
      const [first, second] = [resource(V4, "first"), resource(OTHER, "second")];
      return [await first("start"), await second("start"), await first("stop"), await second("monitor")];
    },
    ours: ["ok", "ok", "ok", "ok"],
    theirs: ["ok", "ok", "ok", "stopped"],
  },
  "The node opens an IPv6 connection": {
    async play({ resource }) {
      return [await resource(V6)("start"), /src (\S+)/.exec(sh("ip route get 2001:db8::12"))?.[1]];
    },
    ours: ["ok", "2001:db8::1"],
    theirs: ["ok", "2001:db8::10"],
  },
  "The address has a leading zero": {
    async play({ resource }) {
      const vip = resource({ ...V4, address: "192.0.2.010/24" });
      return [await vip("start"), await vip("stop"), addresses()];
    },
    ours: ["error", "ok", STATIC_ADDRESSES],
  },
  "The interface goes down": {
    async play({ resource }) {
      const vip = resource(V4);
      await vip("start");
      sh("ip link set eth0 down");
      return [await vip("monitor"), await vip("stop")];
    },
    ours: ["error", "ok"],
    theirs: ["ok", "ok"],
  },
  "The interface is down at the start": {
    async play({ resource }) {
      sh("ip link set eth0 down");
      // The flags end in 3 if the interface is up.
      return [await resource(V4)("start"), readFileSync("/sys/class/net/eth0/flags", "utf8").trim().endsWith("3")];
    },
    ours: ["error", false],
    theirs: ["ok", true],
  },
  "The address is there with another prefix length": {
    async play({ resource }) {
      sh("ip address add 192.0.2.10/32 dev eth0; ip address add 192.0.2.10/25 dev eth0");
      const vip = resource(V4);
      return [await vip("monitor"), await vip("stop"), addresses().includes("192.0.2.10")];
    },
    ours: ["ok", "ok", false],
    theirs: ["stopped", "ok", true],
  },
  "Another machine has the IPv6 address": {
    async play({ resource }) {
      sh(`ip -n neighbour address add ${V6.address} dev peer nodad`);
      return [await resource(V6)("start")];
    },
    ours: ["ok"],
    theirs: ["error"],
  },
};

const skip = ocfAgentMissing("IPaddr2") || requires({ sysctl: "procps", nft: "nftables" });

inNamespaces("ip-address beside IPaddr2", { skip }, () => {
  sh("mount -t sysfs sysfs /sys; mount -t tmpfs run /run; ip netns add neighbour");
  sideBySide({ ours: "ip-address", theirs: "IPaddr2", translate, reset }, SITUATIONS);

  for (const [parameters, family] of [
    [V4, "arp"],
    [V6, "ip6"],
  ] as const) {
    test(`${parameters.address} needs no program, and is not announced by a probe, unmanaged, or without quorum`, async (t) => {
      const agents = new AgentHarness("/nonexistent");
      t.after(() => agents.close());
      reset();
      const vip = agents.resource("ip-address", parameters);
      await vip.does("start");

      const silent = ["unmanaged", "lacks_quorum"].map((name) => ({ meta: { [`systole_placement_${name}`]: "true" } }));
      for (const options of [{ intervalMs: 0 }, { intervalMs: 0 }, ...silent, {}])
        assert.equal(await vip.state(options), "running");
      // Three of the start, and one of the last monitor.
      await eventually(() => announcementCount(family) >= 4, "the announcements");
      await vip.does("stop");
      assert.deepEqual([announcementCount(family), addresses()], [4, STATIC_ADDRESSES]);
    });
  }
});
