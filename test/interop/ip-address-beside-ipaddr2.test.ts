// Compares ip-address with Debian's IPaddr2 in the same scenarios, and tests ip-address without its helper programs.
//
// A scenario returns its observations: "ok", "stopped" or "error" for each call of the agent, and other values. `ours`
// lists those expected of the bundled agent, and `theirs` those of the OCF agent if they differ.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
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
      // Each start announces IPv4 once. Only the first announces IPv6.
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

/** Agents that find only `ip`, until the test adds more. */
function withOnlyIp(t: TestContext) {
  const path = mkdtempSync(join(tmpdir(), "systole-path-"));
  const install = (program: string) => symlinkSync(sh(`command -v ${program}`), join(path, program));
  install("ip");
  const agents = new AgentHarness(path);
  t.after(async () => {
    await agents.close();
    rmSync(path, { recursive: true });
  });
  reset();
  return { agents, install, path };
}

const skip = ocfAgentMissing("IPaddr2") || requires({ arping: "iputils-arping", sysctl: "procps", nft: "nftables" });

inNamespaces("ip-address beside IPaddr2", { skip }, () => {
  sh("mount -t sysfs sysfs /sys; mount -t tmpfs run /run; ip netns add neighbour");
  sideBySide({ ours: "ip-address", theirs: "IPaddr2", translate, reset }, SITUATIONS);

  for (const [parameters, program, family] of [
    [V4, "arping", "arp"],
    [V6, "sysctl", "ip6"],
  ] as const) {
    test(`without ${program} the address works and warns, and is announced once it is installed`, async (t) => {
      const { agents, install } = withOnlyIp(t);
      const vip = agents.resource("ip-address", parameters);
      const report = () => agents.attributes.get("systole-report-ip-address");
      await vip.does("start");
      assert.equal(await vip.state(), "running");
      assert.match(report() ?? "", new RegExp(`degraded.*${program} is not installed`));
      assert.equal(announcementCount(family), 0);
      install(program);
      await eventually(
        async () => (await vip.state()) === "running" && announcementCount(family) > 0,
        "an announcement",
      );
      assert.equal(report(), undefined);
    });
  }

  test("monitors repeat an IPv4 announcement, and then stop; one that is lost from eth0 alone is noticed", async (t) => {
    const { agents, install } = withOnlyIp(t);
    install("arping");
    sh("ip address add 192.0.2.10/32 dev lo");
    t.after(() => sh("ip address del 192.0.2.10/32 dev lo"));
    const vip = agents.resource("ip-address", V4);
    const monitors = async (count: number): Promise<number> => {
      const before = announcementCount("arp");
      for (let done = 0; done < count; done += 1) assert.equal(await vip.state(), "running");
      return announcementCount("arp") - before;
    };
    await vip.does("start");
    // `monitors(n)` runs n monitors, and resolves with the number of their announcements.
    assert.ok((await monitors(4)) >= 2);
    await monitors(1);
    assert.equal(await monitors(3), 0);
    sh(`ip address del ${V4.address} dev eth0`);
    assert.equal(await vip.state(), "stopped");
  });

  test("a start ends when its announcements are out, also if arping starts slowly", async (t) => {
    const { agents, path } = withOnlyIp(t);
    const script = `#!/bin/sh\n${sh("command -v sleep")} 0.03\nexec ${sh("command -v arping")} "$@"\n`;
    writeFileSync(join(path, "arping"), script, { mode: 0o755 });
    // More requests than a resource may run programs at a time.
    const address = [15, 14, 13, 12, 11, 10].map((host) => `192.0.2.${host}/24`).join(" ");
    const vip = agents.resource("ip-address", { ...V4, address, announceFor: "3ms" });
    await vip.does("start");
    await vip.does("stop");
    await eventually(() => announcementCount("arp") >= 3, "three announcements", { timeoutMs: 10_000 });
  });

  test("an arping that fails is a warning with its message", async (t) => {
    const { agents, path } = withOnlyIp(t);
    writeFileSync(join(path, "arping"), "#!/bin/sh\necho no socket >&2\nexit 2\n", { mode: 0o755 });
    const vip = agents.resource("ip-address", V4);
    await vip.does("start");
    assert.equal(await vip.state(), "running");
    assert.match(agents.attributes.get("systole-report-ip-address") ?? "", /degraded.*arping failed: no socket/);
  });

  test("without sysctl, an address that the kernel removes with ours is added again", async (t) => {
    const vip = withOnlyIp(t).agents.resource("ip-address", V4);
    sh("ip address del 192.0.2.1/24 dev eth0");
    await vip.does("start");
    sh(`ip address add ${OTHER.address} dev eth0`);
    await vip.does("stop");
    assert.equal(addresses(), `${OTHER.address} 2001:db8::1/64`);
  });
});
