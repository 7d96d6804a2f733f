// Tests that a restart of the real systemd-networkd, which removes foreign addresses, restarts no resource.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { SYSTEMD, systemdMachines } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const NETWORKD = "/lib/systemd/systemd-networkd";
const skip = requires(...SYSTEMD, {
  [NETWORKD]: "systemd",
  "/usr/lib/ocf/resource.d/heartbeat/IPaddr2": "resource-agents",
});

const ADDRESSES = ["192.0.2.10/24", "2001:db8::10/64"];
const NETWORK = "[Match]\nName=eth0\n[Network]\nAddress=192.0.2.1/24\nAddress=2001:db8::1/64\nIPv6AcceptRA=no\n";
const UNIT = `[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\nExecStart=${NETWORKD}\n`;
const INDEX = "$(cat /sys/class/net/eth0/ifindex)";
/** The machine has no udev, for whose record of the interface systemd-networkd would wait. */
const AS_UDEV = `mkdir -p /run/udev/data; echo I:1 > /run/udev/data/n${INDEX}`;

test("a virtual IP that systemd-networkd removes is added again, and nothing restarts", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, networks: true, machines: systemdMachines() });
  const node = cluster.node("n1");
  const machine = cluster.machine(node);
  cluster.networks?.addServiceLink(node.id);
  machine.unit("systemd-networkd.service", UNIT);
  cluster.start(node);
  await cluster.together(node);

  const sh = (script: string) => machine.run("sh", "-ec", script);
  const hasAll = () => ADDRESSES.every((address) => sh("ip address show dev eth0").includes(address));
  // Counts the log lines about a restored address. Each advises this setting.
  const restorations = () => cluster.log(node).split("KeepConfiguration=static").length - 1;
  const disturbances = (since: number) =>
    cluster.watch.events.slice(since).filter(({ code }) => /^stop|fail/.test(code));
  // 198.51.100.77 belongs to no resource. It shows whether the restart removes foreign addresses.
  const restartNetworkd = async () => {
    sh("ip address replace 198.51.100.77/32 dev eth0; systemctl restart systemd-networkd");
    await eventually(() => sh(`cat /run/systemd/netif/links/${INDEX}`).includes("=configured"), "eth0 is configured");
  };

  // The monitor runs once an hour, so only the removal itself can trigger it.
  await cluster.give(
    node,
    configuration(cluster, { options: { "stonith-enabled": "false" }, fencing: "", resources: "" }),
  );
  await cluster.sh(
    node,
    `systole resource create vip ip-address --param "address=${ADDRESSES.join(" ")}" --monitor 1h --wait`,
  );

  await t.test("on an interface that it does not manage, the loss is a failure", async () => {
    const since = cluster.watch.events.length;
    sh(`ip address del ${ADDRESSES[0]} dev eth0`);
    await eventually(() => disturbances(since).length > 0, "the resource fails");

    await cluster.sh(node, "systole resource cleanup vip --wait");
    await eventually(hasAll, "the resource is recovered");
    assert.equal(restorations(), 0);
  });

  await t.test("its restarts disturb nothing", async () => {
    sh(AS_UDEV);
    sh(`mkdir -p /run/systemd/network; printf '${NETWORK}' > /run/systemd/network/eth0.network`);
    const since = cluster.watch.events.length;

    for (let round = 0; round < 2; round += 1) {
      const before = restorations();
      await restartNetworkd();
      await eventually(() => restorations() > before && hasAll(), "the addresses are back");
      assert.doesNotMatch(sh("ip address show dev eth0"), /198\.51\.100\.77/);
    }

    await cluster.sh("client", "ping -c 1 -w 10 192.0.2.10");
    assert.deepEqual(disturbances(since), []);
  });

  await t.test("what was removed during maintenance is left to the cluster", async () => {
    await cluster.sh(node, "systole maintenance on --yes");
    const before = restorations();

    await restartNetworkd();
    await cluster.sh(node, "systole maintenance off --yes");

    await eventually(hasAll, "the resource is started again");
    assert.equal(restorations(), before);
  });

  await t.test("doctor advises a setting for the address of a script, which prevents the removal", async () => {
    const advice = async () =>
      /"command":("mkdir[^"]*KeepConfiguration[^"]*")/.exec((await cluster.systole(node, "doctor", "--json")).out)?.[1];
    assert.equal(await advice(), undefined);
    await cluster.sh(node, "systole resource create old ocf:heartbeat:IPaddr2 --param ip=192.0.2.11 --disabled");

    // The machine's /etc is read-only.
    sh(`${JSON.parse((await advice()) ?? '"false"')}`.replaceAll("/etc/", "/run/"));
    assert.equal(await advice(), undefined);

    await restartNetworkd();

    assert.match(sh("ip address show dev eth0"), /198\.51\.100\.77/);
  });

  await t.test("an address that keeps disappearing fails", async () => {
    const since = cluster.watch.events.length;

    await eventually(() => {
      sh(`ip address del ${ADDRESSES[0]} dev eth0 || true`);
      return disturbances(since).length > 0;
    }, "the resource fails");
  });
});
