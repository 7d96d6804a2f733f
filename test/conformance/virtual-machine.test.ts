// Runs the agent virtual-machine through the conformance kit, and tests behaviour that neither the kit nor the test
// with a real libvirt covers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testResourceAgent } from "systole/sdk/testing";
import virtualMachine from "../../plugins/agents/virtual-machine.ts";
import { parseMonitorResult } from "../../sdk/monitor-result.ts";
import { FakeLibvirt } from "./libvirt-fake.ts";
import { showProcess } from "./process-fake.ts";

const { spec } = virtualMachine;

testResourceAgent(virtualMachine, {
  parameters: { name: "guest", definition: "/srv/guest.xml" },
  sibling: { name: "other", definition: "/srv/other.xml" },
  world: () => new FakeLibvirt(),
});

function machine(name = "guest") {
  const libvirt = new FakeLibvirt();
  const params = { name, definition: "/srv/guest.xml", migrationUri: "qemu+ssh://{node}/system" };
  return { libvirt, ctx: () => libvirt.world.context(params) };
}

test("a definition of another domain is not started, because no stop would find it", async () => {
  const { libvirt, ctx } = machine("template");
  await assert.rejects(spec.start(ctx()), /defines guest/);
  assert.equal(libvirt.state(), "stopped");
});

test("a paused guest is unavailable, and a stop never resumes it", async () => {
  const { libvirt, ctx } = machine();
  await spec.start(ctx());
  Object.assign(libvirt.domains.get("guest") ?? {}, { state: "paused (user)" });
  const before = libvirt.world.commands.length;

  const seen = parseMonitorResult(await spec.monitor(ctx()));
  assert.ok(seen?.state === "running" && seen.report?.unavailable);

  for (const state of ["paused (starting up)", "paused (migrating)"]) {
    Object.assign(libvirt.domains.get("guest") ?? {}, { state });
    assert.equal(parseMonitorResult(await spec.monitor(ctx()))?.state, "failed", state);
    await assert.rejects(async () => await spec.migration?.from(ctx(), "node2"), /has not arrived/);
  }

  await spec.stop(ctx());
  assert.equal(libvirt.state(), "stopped");
  assert.doesNotMatch(libvirt.world.commands.slice(before).join("\n"), /resume|shutdown/);
});

test("a failed migration aborts its job, and tells the reason", async () => {
  const { libvirt, ctx } = machine();
  await spec.start(ctx());
  libvirt.canMigrate = false;

  await assert.rejects(async () => await spec.migration?.to(ctx(), "node2"), /Host key verification failed/);
  assert.match(libvirt.world.commands.slice(-2).join("\n"), /guest qemu\+ssh:\/\/node2\/system\n.*domjobabort guest$/);
});

test("a stale pid file does not make another guest this one", async () => {
  const { libvirt, ctx } = machine();
  libvirt.isDown = true;
  libvirt.world.files.set("/run/libvirt/qemu/guest.pid", "77");
  showProcess(libvirt.world, 77, { command: ["qemu-system-x86_64", "-name", "guest=guest2,debug-threads=on"] });

  assert.equal(await spec.monitor(ctx()), "stopped");
  await spec.stop(ctx());
  assert.equal(libvirt.world.processes.length, 1);
});

test("a QEMU whose command line is unreadable is neither stopped nor signalled", async () => {
  const { libvirt, ctx } = machine();
  libvirt.world.files.set("/run/libvirt/qemu/guest.pid", "77");
  showProcess(libvirt.world, 77, {});

  await assert.rejects(spec.stop(ctx()), { code: "generic" });
  libvirt.world.files.delete("/run/libvirt/qemu/guest.pid");
  assert.equal(parseMonitorResult(await spec.monitor(ctx()))?.state, "failed");
});

test("the preflight finds a stopped libvirtd, and missing bridges, networks and disks", async () => {
  const { libvirt, ctx } = machine();
  const withDevice = async (device: string) => {
    libvirt.world.files.set("/srv/guest.xml", `<domain><name>guest</name><devices>${device}</devices></domain>`);
    const result = await spec.preflight?.(ctx());
    return typeof result === "object" && "notReady" in result ? (result.path ?? result.cause) : result;
  };

  assert.equal(await withDevice(`<interface type="bridge"><source bridge="br0"/></interface>`), "interface");
  assert.equal(await withDevice("<interface type='network'><source network='default'/></interface>"), "interface");
  assert.equal(await withDevice("<disk type='block'>\n<source dev='/dev/vg/guest'/></disk>"), "/dev/vg/guest");
  assert.equal(await withDevice("<disk type='file'><source file='/a.iso' startupPolicy='optional'/></disk>"), "ready");
  assert.equal(await withDevice("<serial type='file'><source file='/var/log/guest'/></serial>"), "ready");

  libvirt.isDown = true;
  assert.equal(await withDevice(""), "/run/libvirt");
});

test("the preflight finds a persistent domain that shares only the name, or only the UUID", async () => {
  const [own, other] = ["0000000a-0000-4000-8000-000000000001", "0000000a-0000-4000-8000-000000000002"];
  const isReady = async (name: string, uuid: string, element = `<uuid>${own}</uuid>`) => {
    const { libvirt, ctx } = machine();
    libvirt.persistent = { name, uuid };
    libvirt.world.files.set("/srv/guest.xml", `<domain><name>guest</name>${element}</domain>`);
    return (await spec.preflight?.(ctx())) === "ready";
  };

  assert.deepEqual([await isReady("guest", own), await isReady("copy", other)], [true, true]);
  assert.equal(await isReady("guest", own, `<uuid>${own.replaceAll("-", "").toUpperCase()}</uuid>`), true);
  assert.deepEqual([await isReady("guest", other), await isReady("copy", own)], [false, false]);
  assert.equal(await isReady("guest", own, ""), true);
});

const disk = (name: string, target = "vda", device = "disk") =>
  `<disk type='file' device='${device}'><source file='/srv/${name}'/><target dev='${target}'/></disk>`;
const withDevices = (devices: string) => `<domain><name>guest</name><devices>${devices}</devices></domain>`;
const [BASE, OVERLAY, EXTRA] = [disk("base"), disk("overlay"), disk("extra", "vdb")];

/**
 * Two hosts that share only the agent's cluster-wide record. A guest with these devices runs on `first`. `second()` is
 * a context on the host `other`.
 */
async function hosts(devices: string) {
  const [first, other] = [machine(), machine()];
  const second = () => ({ ...other.ctx(), node: "second", record: first.ctx().record });
  // Changes the devices in the definition file.
  const edit = async (next: string, machines = [first, other]) => {
    for (const { ctx } of machines) {
      await ctx().sleep(1_000);
      await ctx().fs.writeText("/srv/guest.xml", withDevices(next));
    }
  };
  // Changes the devices of the running guest, as a snapshot or a hot-plug does.
  const change = (next: string) => Object.assign(first.libvirt.domains.get("guest") ?? {}, { xml: withDevices(next) });
  const isDegraded = async () => (await spec.monitor(first.ctx())) !== "running";

  // The guest dies with these devices in libvirt's persistent domain, and a monitor notices.
  const crashWith = async (next: string) => {
    first.libvirt.defined.set("guest", withDevices(next));
    first.libvirt.kill();
    await spec.monitor(first.ctx());
  };

  for (const { libvirt } of [first, other])
    for (const image of ["base", "overlay", "extra"]) libvirt.world.files.set(`/srv/${image}`, "");
  await edit(devices);
  await spec.start(first.ctx());
  return {
    first,
    other,
    second,
    edit,
    change,
    crashWith,
    isDegraded,
    booted: () => other.libvirt.domains.get("guest")?.xml,
  };
}

for (const [name, before, after] of [
  ["a snapshot", BASE, OVERLAY],
  ["an attached disk", BASE, BASE + EXTRA],
  ["a detached disk", BASE + EXTRA, BASE],
] as const) {
  test(`after ${name}, no node boots its definition until that is updated`, async () => {
    const { first, second, change, isDegraded, booted } = await hosts(before);
    change(after);
    assert.ok(await isDegraded());
    await spec.actions?.["update-definition"]?.run(first.ctx());
    assert.ok(!(await isDegraded()));

    await assert.rejects(spec.start(second()), /update-definition/);
    await spec.actions?.["update-definition"]?.run(second());
    await spec.start(second());
    assert.equal(booted()?.replace(/>\s+</g, "><"), withDevices(after));
  });
}

for (const end of ["stop", "crash"]) {
  test(`a snapshot just before a ${end} is recorded, and can be given up`, async () => {
    const { first, second, change } = await hosts(BASE);
    change(OVERLAY);
    if (end === "crash") {
      first.libvirt.defined.set("guest", withDevices(OVERLAY));
      first.libvirt.kill();
    } else await spec.stop(first.ctx());
    assert.equal(await spec.monitor(first.ctx()), "stopped");
    await assert.rejects(spec.start(second()), /update-definition/);

    await spec.actions?.["accept-definition"]?.run(second());
    await spec.start(first.ctx());
  });
}

test("committed overlays, another CD-ROM and an edit of the definition block no start", async () => {
  const { second, change, edit, isDegraded } = await hosts(BASE + EXTRA + disk("a.iso", "sda", "cdrom"));
  change(OVERLAY + EXTRA);
  assert.ok(await isDegraded());
  change(BASE + EXTRA + disk("b.iso", "sda", "cdrom"));
  assert.ok(!(await isDegraded()));

  await edit(disk("restored"));
  assert.ok(await isDegraded());
  await spec.start(second());
});

const act = async (verb: "update" | "accept", ctx: Parameters<typeof spec.start>[0]) =>
  await spec.actions?.[`${verb}-definition`]?.run(ctx);

for (const [name, after] of [
  ["replaced", OVERLAY],
  ["added", BASE + EXTRA],
] as const) {
  test(`a disk that is ${name} in one node's definition makes the other stale`, async () => {
    const { first, second, edit } = await hosts(BASE);
    await spec.stop(first.ctx());
    await edit(after, [first]);
    await spec.start(first.ctx());

    assert.match(JSON.stringify(await spec.preflight?.(second())), /update-definition/);
    await assert.rejects(spec.start(second()), /update-definition/);
  });
}

test("an overlay that was given up is protected when its name is used again", async () => {
  const { first, second, crashWith } = await hosts(BASE);
  await crashWith(OVERLAY);
  await act("accept", first.ctx());
  await spec.start(first.ctx());

  await crashWith(OVERLAY);
  await assert.rejects(spec.start(second()), /update-definition/);
});

test("a guest that returns with other disks replaces its persistent domain", async () => {
  const { first, change } = await hosts(BASE);
  change(OVERLAY);
  await spec.monitor(first.ctx());
  assert.equal(first.libvirt.defined.get("guest"), withDevices(OVERLAY));
});

test("a newer child image is ignored if the guest's end was observed", async () => {
  const { other, second, crashWith } = await hosts(BASE);
  await crashWith(BASE);
  other.libvirt.child = { path: "/srv/overlay", base: "/srv/base" };
  await spec.start(second());
});

for (const [name, chosen] of [
  ["the disk", BASE],
  ["its child", OVERLAY],
] as const) {
  test(`after the loss of a node, no action writes a suspected image, and the operator can choose ${name}`, async () => {
    const { other, second, edit, booted } = await hosts(BASE);
    other.libvirt.child = { path: "/srv/overlay", base: "/srv/base" };
    await act("update", second());
    await assert.rejects(spec.start(second()), /\/srv\/overlay.*accept-definition/);

    await edit(chosen);
    await act("accept", second());
    await spec.start(second());
    assert.equal(booted(), withDevices(chosen));
  });
}

const CHAINED = OVERLAY.replace(
  "<target",
  "<backingStore type='file'><source file='/srv/base'><encryption format='luks'/></source></backingStore><target",
);

for (const [name, before, after] of [
  ["gained", BASE, CHAINED],
  ["lost", CHAINED, OVERLAY],
] as const) {
  test(`an update follows a backing chain that the guest has ${name}, and keeps a backup`, async () => {
    const { other, second, change, isDegraded } = await hosts(before);
    change(after);
    assert.ok(await isDegraded());

    await act("update", second());
    assert.equal(other.libvirt.world.files.get("/srv/guest.xml"), withDevices(after));
    assert.equal(other.libvirt.world.files.get("/srv/guest.xml.previous"), withDevices(before));
  });
}

test("an update never writes a deleted image", async () => {
  const { other, second, crashWith } = await hosts(BASE);
  await crashWith(OVERLAY);
  other.libvirt.world.files.delete("/srv/overlay");

  await assert.rejects(act("update", second()), /accept-definition/);
  assert.equal(other.libvirt.world.files.get("/srv/guest.xml"), withDevices(BASE));
});

test("a disk whose XML exceeds the record is still protected", async () => {
  const { second, crashWith } = await hosts(BASE);
  await crashWith(OVERLAY.replace("<target", `${" ".repeat(20_000)}<target`));
  await assert.rejects(act("update", second()), /\/srv\/overlay/);
  await assert.rejects(spec.start(second()), /\/srv\/overlay/);
});

test("a guest that has started with an older or empty TPM is degraded", async () => {
  // When the TPM state on the second host was written, if it has one. On the first host, that was at 100.
  for (const [seconds, isOlder] of [
    [undefined, true],
    [99, true],
    [100, false],
    [101, false],
  ] as const) {
    const { first, other, second, isDegraded } = await hosts("<tpm><backend type='emulator'/></tpm>");
    first.libvirt.tpmWrittenAtSeconds = 100;
    assert.ok(!(await isDegraded()));

    other.libvirt.tpmWrittenAtSeconds = seconds;
    await spec.start(second());
    assert.equal(JSON.stringify(await spec.monitor(second())).includes("TPM"), isOlder);
  }
});

test("a transient guest becomes persistent before it stops", async () => {
  const { libvirt, ctx } = (await hosts(BASE)).first;
  libvirt.defined.clear();
  await spec.stop(ctx());
  assert.ok(libvirt.defined.has("guest"));
});

test("a writable disk never boots with cache='unsafe', and a guest that runs with it has a warning", async () => {
  const cached = (cache: string, name: string, more = "") =>
    `<disk type='file' device='disk'><driver name='qemu' cache=${cache}/><source file='/srv/${name}'/>${more}</disk>`;
  const others = cached("'unsafe'", "extra", "<readonly/>") + cached("'none'", "overlay");
  const { first, second, change, booted } = await hosts(cached('"unsafe"', "base") + others);
  assert.equal(await spec.monitor(first.ctx()), "running");

  change(cached("'unsafe'", "base") + others);
  const seen = parseMonitorResult(await spec.monitor(first.ctx()));
  assert.ok(seen?.state === "running" && seen.report?.warning && !seen.report.degraded);

  // The failover of that guest.
  await spec.start(second());
  assert.ok(booted()?.includes(cached('"writeback"', "base") + others));
});

test("the paths are those that hold state", async () => {
  const { libvirt, ctx } = machine();
  libvirt.world.files.set(
    "/srv/guest.xml",
    `<domain><name>guest</name><uuid>1-2</uuid><os firmware="efi"/><devices>
    <!-- ${EXTRA} --> ${disk("a.iso", "sda", "cdrom")}
    <disk type='file'><backingStore><source dev='/dev/base'/></backingStore><source file="/srv/a&amp;b"/></disk>
    <disk type='network'><source protocol='rbd' name='pool/image'><host name='ceph'/></source></disk>
    <tpm><backend type='emulator'/></tpm><filesystem><source dir='/srv/share'/></filesystem></devices></domain>`,
  );

  assert.deepEqual((await spec.paths?.(ctx()))?.data, [
    "/var/lib/libvirt/qemu/nvram/guest_VARS.fd",
    "/srv/a&b",
    "/dev/base",
    "/var/lib/libvirt/swtpm/1-2",
    "/srv/share",
  ]);
});
