// Runs the recipe of the agent virtual-machine with real libvirt, QEMU and SSH, under a client of the guest.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import type { Client } from "../lab/client.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { followHealthyRecipe, recipeHosts } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";
import { LIBVIRT, LIBVIRT_SET_UP } from "./engines.ts";
import { EXIT, RecipeService } from "./recipe-service.ts";
import { GOODBYE_FILE, GUEST_PORT, guestDefinition, guestDisk } from "./virtual-machine-guest.ts";

const skip = requires("namespaces", "overlays", LIBVIRT, {
  sshd: "openssh-server",
  ssh: "openssh-client",
  socat: "socat",
  "qemu-img": "qemu-utils",
});

const QEMU_PID = "$(cat /run/libvirt/qemu/guest.pid)";
const AGENT = "virtual-machine --params name=guest definition=/srv/vm/guest.xml";

async function prepareHosts(cluster: Cluster): Promise<void> {
  const [disk, key] = [join(cluster.directory, "guest.img"), join(cluster.directory, "key")];
  writeFileSync(disk, guestDisk());
  await cluster.sh("client", `ssh-keygen -q -t ed25519 -N '' -f ${key}`);

  const server = `-f /dev/null -h ${key} -o AuthorizedKeysFile=${key}.pub -o StrictModes=no -o UsePAM=yes`;
  const prepare = `cat > /srv/vm/guest.xml <<'END'\n${guestDefinition(disk)}\nEND
echo 'IdentityFile ${key}' > /etc/ssh/ssh_config
echo "n1,n2 $(cat ${key}.pub)" > /etc/ssh/ssh_known_hosts
"$(command -v sshd)" ${server}
libvirtd --daemon
virsh capabilities > /dev/null`;
  await Promise.all(cluster.nodes.map((node) => cluster.sh(node, prepare)));
}

/** A script that asks the guest on that node for its counter. It prints the node's name and the counter. */
function ask({ id, name }: ClusterNode): string {
  const request = `exec 3<>/dev/tcp/192.0.2.${id}/${GUEST_PORT}; printf x >&3; head -c 2 <&3`;
  return `count=$(timeout 2 bash -c '${request}' | od -An -tu2 | grep '[0-9]'); echo ${name} $count`;
}

async function hostsWithQemu(cluster: Cluster): Promise<string[]> {
  const found = await Promise.all(
    cluster.nodes.map((node) => cluster.attempt(node, "pgrep -f '^[^ ]*qemu.*guest=guest,'")),
  );
  return cluster.nodes.flatMap(({ name }, at) => (found[at]?.code === 0 ? name : []));
}

async function testMigrations(t: TestContext, vm: RecipeService, client: Client): Promise<void> {
  const { cluster } = vm;
  const [first, second] = await vm.nodes();

  await t.test("a move is a live migration: the guest keeps counting", async () => {
    await client.served();
    const codes = await vm.eventsDuring(() => vm.systole(`resource move guest ${second.name} --wait`));
    assert.doesNotMatch(codes.join(), /start|fail/);
    assert.equal(await cluster.sh(second, "virsh domstate --reason guest"), "running (migrated)");
    assert.deepEqual(await hostsWithQemu(cluster), [second.name]);

    assert.match((await client.served()).answer, new RegExp(`^${second.name} `));
    const counts = client.acknowledged.map(({ answer }) => Number(answer.split(" ")[1]));
    assert.ok(counts.length > 1 && counts.every((count, at) => count > (counts[at - 1] ?? 0)), `${counts}`);
  });

  await t.test("QEMU's death is an event, also after a migration", async () => {
    await vm.recoversFrom(`kill -KILL ${QEMU_PID}`);
    await client.served();
  });

  await t.test("after a migration whose memory never arrives, it keeps running where it was", async () => {
    await cluster.sh("client", "timeout 120 socat -u TCP-LISTEN:49200 OPEN:/dev/null >/dev/null 2>&1 &");
    await vm.systole(
      `resource update guest --param memoryUri=tcp://192.0.2.254:49200 --op "migrate_to timeout=6s" --wait`,
    );

    const pid = await cluster.sh(second, `echo ${QEMU_PID}`);
    const since = cluster.watch.events.length;
    await cluster.attempt(first, `systole resource move guest ${first.name} --wait`);
    await cluster.event("the migration fails", since, ({ code }) => /^migrate.to-failed/.test(code));
    assert.deepEqual(await hostsWithQemu(cluster), [second.name]);
    assert.equal(await cluster.sh(second, `echo ${QEMU_PID}`), pid);
    await client.served();
  });
}

async function testStops(t: TestContext, vm: RecipeService): Promise<void> {
  const { cluster } = vm;
  const [node] = await vm.nodes();

  await t.test("a stop lets the guest shut down, also without its definition", async () => {
    await cluster.sh(node, "mv /srv/vm /srv/away; systole resource stop guest --wait; mv /srv/away /srv/vm");
    assert.equal(await cluster.sh(node, `cat ${GOODBYE_FILE}`), "B");
    assert.deepEqual(await hostsWithQemu(cluster), []);
  });

  await t.test("autostart and saved memory are refused, and the memory is kept", async () => {
    await cluster.sh(node, "virsh define /srv/vm/guest.xml; virsh autostart guest");
    assert.match(await vm.agentRun(node, `preflight ${AGENT}`, EXIT.failure), /autostart --disable/);

    await cluster.sh(node, "virsh autostart --disable guest; virsh start guest; virsh managedsave guest");
    assert.match(await vm.agentRun(node, `start ${AGENT}`, EXIT.failure), /managedsave-remove/);
    await cluster.sh(node, "test -s /var/lib/libvirt/qemu/save/guest.save; virsh managedsave-remove guest");

    await cluster.sh(node, "sed 's,<uuid>.,<uuid>0,' /srv/vm/guest.xml > /run/namesake.xml");
    const namesake = "preflight virtual-machine --params name=guest definition=/run/namesake.xml";
    assert.match(await vm.agentRun(node, namesake, EXIT.failure), /guest with the UUID/);
  });

  await t.test("a snapshot that was lost with its node is found beside the disk", async () => {
    await cluster.sh(
      node,
      `qemu-img create -f raw /srv/vm/base 1M; touch -d yesterday /srv/vm/base
qemu-img create -f qcow2 -F raw -b base /srv/vm/overlay; qemu-io -c 'write 0 512' /srv/vm/overlay
sed "s,<readonly/>,,; s,file='[^']*',file='/srv/vm/base'," /srv/vm/guest.xml > /run/stale.xml`,
    );
    const start = "start virtual-machine --params name=guest definition=/run/stale.xml";
    assert.match(await vm.agentRun(node, start, EXIT.failure), /\/srv\/vm\/overlay/);
  });

  await t.test("while libvirtd hangs, the guest is degraded, and a stop still ends it", async () => {
    await vm.agentRun(node, `start ${AGENT}`, EXIT.success);
    await cluster.sh(node, "kill -STOP $(cat /run/libvirtd.pid)");

    assert.match(await vm.agentRun(node, `monitor ${AGENT} --timeout 4s`, EXIT.success), /degraded/i);
    await vm.agentRun(node, `stop ${AGENT} --timeout 10s`, EXIT.success);
    assert.deepEqual(await hostsWithQemu(cluster), []);
  });
}

test("the recipe of virtual-machine", { skip }, async (t) => {
  const cluster = await recipeHosts(t, LIBVIRT_SET_UP);
  await prepareHosts(cluster);
  const vm = new RecipeService(cluster, "guest");
  await followHealthyRecipe(cluster, "docs/reference/agents/virtual-machine.md");
  // From here on, only an event can trigger a recovery.
  await vm.monitorEvery("1h");
  const client = vm.client(t, ...cluster.nodes.map((node) => () => ask(node)));
  await eventually(() => client.acknowledged.length > 0, "the guest has booted");

  await testMigrations(t, vm, client);
  await client.stop();
  await testStops(t, vm);
  vm.assertNoStopFailed();
});
