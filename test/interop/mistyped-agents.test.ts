// Creates 30 of Debian's OCF agents with mistyped parameters on a fenced cluster, whose network leads nowhere.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Client } from "../lab/client.ts";
import { requires } from "../lab/requires.ts";
import { NODES, Testbed } from "../lab/testbed.ts";
import { agentsMissing } from "./ocf-cluster.ts";

const ADDRESS = "10.77.0.100";

const MISTAKES = {
  anything: "binfile=/bin/sleep cmdline_options=1000 user=nobdy",
  apache: "configfile=/etc/apache2/apache.cnf",
  dhcpd: "config=/etc/dhcp/dhcp.cnf",
  dovecot: "config_file=/etc/dovecot/dovecot.cnf",
  Dummy: "state=/rnu/dummy.state",
  ethmonitor: "interface=eht0 repeat_count=fiev",
  exportfs: "directory=/srv/exprot clientspec=10.77.0.0/24 fsid=one",
  Filesystem: "device=/dev/disk/by-label/dta directory=/var/dta fstype=etx4",
  galera: "wsrep_cluster_address=gcom://n1 config=/etc/mysql/my.conf",
  "iface-bridge": "bridge_name=br9 bridge_slaves=eht0",
  "iface-vlan": "vlan_interface=eht0 vlan_id=1o",
  IPaddr: "ip=10.77.0.1O1",
  IPaddr2: "ip=10.77.0.102 nic=eht0 cidr_netmask=42",
  IPsrcaddr: "ipaddress=10.77.0.303",
  IPv6addr: "ipv6addr=fd00:::1",
  "LVM-activate": "vgname=dta vg_access_mode=sytem_id",
  mysql: "binary=/usr/bin/mysqld_save config=/etc/mysql/my.conf",
  named: "named_config=/etc/bind/name.cnf",
  nginx: "configfile=/etc/nginx/ngnix.conf",
  oracle: "sid=PRDO",
  pgsql: "pgctl=/usr/lib/postgresql/15/bin/pg_ctl pgdata=/var/lib/postgres pgdba=postgress",
  portblock: "protocol=tpc portno=80 action=blokc",
  postfix: "config_dir=/etc/psotfix",
  redis: "config=/etc/redis/redis.cnf user=reddis",
  Route: "destination=10.78.0.0/42 device=eht0",
  rsyncd: "conffile=/etc/rsynd.conf",
  slapd: "config=/etc/ldap/slap.d",
  symlink: "link=/etc/hosts target=/var/hsots",
  tomcat: "java_home=/usr/lib/jmv catalina_home=/usr/share/tomact",
  VirtualDomain: "config=/etc/libvirt/qemu/gest.xml hypervisor=test:///defualt",
};

const skip =
  agentsMissing(...Object.keys(MISTAKES).map((type) => `heartbeat/${type}`)) || requires("overlays", { curl: "curl" });

test("mistyped resources fence nobody, and a bystander loses no request", { skip }, async (t) => {
  const testbed = await Testbed.start(t, "systole");
  const systole = (words: string) => testbed.sh("n1", `systole ${words}`);
  await systole(`fence-device create power fence_lab --param 'pcmk_host_list=${NODES.join(" ")}'`);
  await systole(`resource create address ip-address --param address=${ADDRESS}/24 --param device=eth0 --group site`);
  await systole(
    "resource create web process --param program=/usr/bin/python3 --param 'arguments=-m http.server 8080' --group site",
  );

  const request = () => testbed.sh("client", `curl -sfI -m 60 http://${ADDRESS}:8080/`).catch(() => undefined);
  await eventually(request, "the bystander serves");
  const client = new Client([{ request }], { pauseMs: 50 });

  for (const [type, parameters] of Object.entries(MISTAKES)) {
    const options = parameters.split(" ").map((pair) => `--param ${pair}`);
    await systole(`resource create ${type} ocf:heartbeat:${type} ${options.join(" ")} --force --no-wait`);
  }
  await testbed.sh("n1", "crm_resource --wait --timeout 280s");

  const { resources, fencingHistory, failedOperations, nodes } = JSON.parse(await systole("status --json"));
  const blocked = resources.filter(({ activities }) => activities.some((activity) => activity.blocked));
  t.diagnostic(`blocked: ${blocked.map(({ id }) => id).join(" ")}`);
  assert.deepEqual(fencingHistory, []);
  assert.ok(nodes.every(({ state }) => state === "online"));
  assert.ok(
    failedOperations.some(({ operation }) => operation === "stop"),
    "no stop has failed",
  );

  // A correction unblocks both ethmonitor, which is blocked after its probes, and Route, which is blocked after its
  // start.
  await systole("resource update ethmonitor --param interface=eth0 --param repeat_count=5 --yes --wait");
  await systole("resource update Route --param destination=10.78.0.0/24 --param device=eth0 --yes --wait");
  for (const id of ["ethmonitor", "Route"])
    assert.match(await testbed.sh("n1", `crm_resource -W -Q -r ${id}`), /^n\d$/);

  await systole("resource delete iface-vlan --yes");

  await client.served();
  await client.stop();
  assert.equal(client.failed, 0);
  assert.ok(NODES.every((node) => testbed.pid(node) !== undefined));
});
