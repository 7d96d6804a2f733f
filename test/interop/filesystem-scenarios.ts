// Scenarios for both `filesystem` and Debian's `Filesystem` agent, with the expected results.

import assert from "node:assert/strict";
import type { FilesystemFixture } from "./filesystem-fixture.ts";

export interface Parameters {
  readonly device: string;
  /** Relative to the scratch directory. Defaults to `data`. */
  readonly directory?: string;
  readonly type?: string;
  readonly options?: string;
}

/** A resource of either agent. `start` and `stop` resolve with whether they succeeded. */
export interface Resource {
  start(): Promise<boolean>;
  /** `timeoutMs`: a short one, where the stop is expected to use it up. */
  stop(timeoutMs?: number): Promise<boolean>;
  monitor(timeoutMs?: number): Promise<string>;
}

type Observed = Readonly<Record<string, string | boolean>>;

export interface Scenario {
  readonly name: string;
  play(fixture: FilesystemFixture, resource: (parameters: Parameters) => Resource): Promise<Observed>;
  readonly expected: Observed;
  /** The result of Debian's agent, if it differs. Our agent's page then has a row with the scenario's name. */
  readonly debian?: Observed;
}

async function started(resource: Resource): Promise<Resource> {
  assert.ok(await resource.start(), "start");
  return resource;
}

const ext4 = (fixture: FilesystemFixture): Parameters => ({ device: fixture.disk("disk"), type: "ext4" });
const bind = (fixture: FilesystemFixture, source: string, options = "bind"): Parameters => ({
  device: fixture.path(source),
  type: "none",
  options,
});

/** A btrfs disk with the subvolumes `one` and `two`. */
function subvolumes(fixture: FilesystemFixture): (name: string) => Parameters {
  const device = fixture.disk("disk", "btrfs");
  fixture.sh(
    `mkdir top; mount ${device} top; btrfs subvolume create top/one; btrfs subvolume create top/two; umount top`,
  );
  return (name) => ({ device, type: "btrfs", directory: name, options: `subvol=${name}` });
}

/** Mounted by hand, as before a migration from Pacemaker: a probe must find it. */
function adopted(name: string, prepare: (fixture: FilesystemFixture) => Parameters, debian?: Observed): Scenario {
  return {
    name,
    async play(fixture, resource) {
      fixture.sh("mkdir data");
      const data = resource(prepare(fixture));
      return {
        found: await data.monitor(),
        stop: await data.stop(),
        mounted: fixture.isMounted("data"),
        after: await data.monitor(),
      };
    },
    expected: { found: "running", stop: true, mounted: false, after: "stopped" },
    ...(debian && { debian }),
  };
}

/** Another filesystem is mounted on the directory. */
function foreign(name: string, prepare: (fixture: FilesystemFixture) => Parameters): Scenario {
  return {
    name,
    async play(fixture, resource) {
      fixture.sh("mkdir data");
      const data = resource(prepare(fixture));
      const user = await fixture.process("cd data");
      return {
        found: await data.monitor(),
        start: await data.start(),
        stop: await data.stop(),
        mounted: fixture.isMounted("data"),
        user: user(),
      };
    },
    expected: { found: "stopped", start: false, stop: true, mounted: true, user: true },
    debian: { found: "running", start: true, mounted: false, user: false },
  };
}

/** The mounted source is renamed within its filesystem, as in a snapshot rollback. */
function renamed(
  name: string,
  prepare: (fixture: FilesystemFixture) => { parameters: Parameters; rename: string },
): Scenario {
  return {
    name,
    async play(fixture, resource) {
      const { parameters, rename } = prepare(fixture);
      const data = await started(resource(parameters));
      fixture.sh(rename);
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "degraded", stop: true, mounted: false },
    debian: { state: "running" },
  };
}

/** A process that the stop must either terminate or spare. */
function occupied(
  name: string,
  survives: boolean,
  occupy: (fixture: FilesystemFixture) => Promise<() => boolean>,
  debian?: Observed,
): Scenario {
  return {
    name,
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      const alive = await occupy(fixture);
      return { stop: await data.stop(), mounted: fixture.isMounted("data"), alive: alive() };
    },
    expected: { stop: true, mounted: false, alive: survives },
    ...(debian && { debian }),
  };
}

const IDENTITY: readonly Scenario[] = [
  adopted("A disk under another name", (fixture) => {
    const { device } = ext4(fixture);
    fixture.sh(`ln -s ${device} by-label; mount ${device} data`);
    return { device: fixture.path("by-label"), type: "ext4" };
  }),
  adopted("A disk by its UUID", (fixture) => {
    const { device } = ext4(fixture);
    fixture.sh(`mount ${device} data`);
    return { device: `UUID=${fixture.sh(`blkid -p -o value -s UUID ${device}`)}`, type: "ext4" };
  }),
  adopted("The directory is a symbolic link", (fixture) => {
    const device = fixture.image("disk");
    fixture.sh(`ln -s data link; mount -o loop ${device} link`);
    return { device, directory: "link", type: "ext4", options: "loop" };
  }),
  adopted("The second disk of a btrfs", (fixture) => {
    fixture.sh("truncate --size 128M one two");
    const [one, two] = [fixture.attach("one"), fixture.attach("two")];
    fixture.sh(`mkfs.btrfs -q ${one} ${two}; mount -o device=${two} ${one} data`);
    return { device: fixture.sh("findmnt -n -o SOURCE data") === one ? two : one, type: "btrfs" };
  }),
  adopted("A bind mount by way of a symbolic link", (fixture) => {
    fixture.sh("mkdir -p store/www; ln -s store link; mount --bind store/www data");
    return bind(fixture, "link/www");
  }),
  foreign("Another disk is on the directory", (fixture) => {
    fixture.sh(`mount -o loop ${fixture.image("other")} data`);
    return { device: fixture.image("disk"), type: "ext4", options: "loop" };
  }),
  foreign("Another tmpfs is on the directory", (fixture) => {
    fixture.sh("mount -t tmpfs other data");
    return { device: "tmpfs", type: "tmpfs" };
  }),
  foreign("Another subvolume is on the directory", (fixture) => {
    const one = subvolumes(fixture)("one");
    fixture.sh(`mount -o subvol=two ${one.device} data`);
    return { ...one, directory: "data" };
  }),
  {
    name: "A foreign mount is below the directory",
    async play(fixture, resource) {
      fixture.sh("mkdir -p data/inner; mount -t tmpfs other data/inner");
      const data = resource(ext4(fixture));
      return { start: await data.start(), stop: await data.stop(), inner: fixture.isMounted("data/inner") };
    },
    expected: { start: false, stop: true, inner: true },
  },
  {
    name: "The name of the disk has disappeared",
    async play(fixture, resource) {
      fixture.sh(`ln -s ${fixture.disk("disk")} by-label`);
      const data = await started(resource({ device: fixture.path("by-label"), type: "ext4" }));
      fixture.sh("rm by-label");
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "running", stop: true, mounted: false },
  },
  {
    name: "The image was swapped by hand",
    async play(fixture, resource) {
      const data = await started(resource({ device: fixture.image("disk"), type: "ext4", options: "loop" }));
      fixture.sh(`umount data; mount -o loop ${fixture.image("other")} data`);
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
];

const OTHER_MOUNTS: readonly Scenario[] = [
  {
    name: "A bind mount of a whole disk",
    async play(fixture, resource) {
      fixture.sh(`mkdir store; mount ${fixture.disk("disk")} store`);
      const data = await started(resource(bind(fixture, "store")));
      const [ofSource, ofBind] = [await fixture.process("cd store"), await fixture.process("cd data")];
      return { stop: await data.stop(), store: fixture.isMounted("store"), ofSource: ofSource(), ofBind: ofBind() };
    },
    expected: { stop: true, store: true, ofSource: true, ofBind: false },
    debian: { ofSource: false },
  },
  {
    name: "The source of a bind mount has mounts inside",
    async play(fixture, resource) {
      fixture.sh("mkdir -p store/inner");
      const data = await started(resource(bind(fixture, "store")));
      fixture.sh("mount -t tmpfs inner store/inner");
      return { stop: await data.stop(), mounted: fixture.isMounted("data"), inner: fixture.isMounted("store/inner") };
    },
    expected: { stop: true, mounted: false, inner: true },
    debian: { inner: false },
  },
  {
    name: "The disk has a bind mount elsewhere and a mount inside",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("mkdir view data/www data/inner; mount --bind data/www view; mount -t tmpfs inner data/inner");
      return { stop: await data.stop(), left: ["data", "view", "data/inner"].some((name) => fixture.isMounted(name)) };
    },
    expected: { stop: true, left: false },
  },
  {
    name: "The operating system uses the same disk",
    async play(fixture, resource) {
      const parameters = ext4(fixture);
      fixture.sh(`mount ${parameters.device} /boot`);
      const stop = await (await started(resource(parameters))).stop();
      return { stop, boot: fixture.sh(`if findmnt -S ${parameters.device} -M /boot; then umount /boot; fi`) !== "" };
    },
    expected: { stop: true, boot: true },
    debian: { boot: false },
  },
  {
    name: "Another mount hides the disk",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("mount -t tmpfs other data");
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "failed", stop: true, mounted: false },
    debian: { state: "running" },
  },
  {
    name: "Two subvolumes are two resources",
    async play(fixture, resource) {
      const subvolume = subvolumes(fixture);
      const [one, two] = [await started(resource(subvolume("one"))), await started(resource(subvolume("two")))];
      return { stop: await two.stop(), other: await one.monitor(), last: await one.stop() };
    },
    expected: { stop: true, other: "running", last: true },
    debian: { other: "stopped" },
  },
  {
    name: "The disk was unmounted by hand, but not its bind mount",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("mkdir view; mount --bind data view; umount data");
      return { state: await data.monitor(), stop: await data.stop(), view: fixture.isMounted("view") };
    },
    expected: { state: "failed", stop: true, view: false },
    debian: { state: "stopped", view: true },
  },
  {
    name: "The disk was unmounted lazily and is still in use",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      await fixture.process("cd data");
      fixture.sh("umount --lazy data");
      return { stop: await data.stop(4_000) };
    },
    expected: { stop: false },
    debian: { stop: true },
  },
  {
    name: "An overlay has its upper directory on the disk",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("mkdir lower merged data/upper data/work");
      fixture.sh("mount -t overlay -o lowerdir=lower,upperdir=data/upper,workdir=data/work overlay merged");
      const stop = await data.stop(4_000);
      fixture.sh("umount merged");
      return { stop, again: await data.stop() };
    },
    expected: { stop: false, again: true },
    debian: { stop: true },
  },
  {
    name: "The disk was unmounted by hand",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("umount data");
      return { state: await data.monitor(), stop: await data.stop() };
    },
    expected: { state: "stopped", stop: true },
  },
  renamed("The subvolume was renamed", (fixture) => {
    const parameters = { ...subvolumes(fixture)("one"), directory: "data" };
    return { parameters, rename: `mount ${parameters.device} top; mv top/one top/old; umount top` };
  }),
  renamed("The source of a bind mount was renamed", (fixture) => {
    fixture.sh("mkdir source");
    return { parameters: bind(fixture, "source"), rename: "mv source old; mkdir source" };
  }),
  {
    name: "The bind mount was swapped by hand",
    async play(fixture, resource) {
      fixture.sh("mkdir source other");
      const data = await started(resource(bind(fixture, "source")));
      fixture.sh("umount data; mount --bind other data");
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
  {
    name: "The subvolume was swapped by hand",
    async play(fixture, resource) {
      const parameters = { ...subvolumes(fixture)("one"), directory: "data" };
      const data = await started(resource(parameters));
      // The tmpfs takes the device number that the btrfs had.
      fixture.sh(`umount data; mount -t tmpfs other top; mount -o subvol=two ${parameters.device} data`);
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
];

const USERS: readonly Scenario[] = [
  occupied("A process has a file open", false, (fixture) => fixture.process("exec 3>data/file")),
  occupied("A process holds only a socket", false, (fixture) => fixture.listener("data", fixture.path("data/socket"))),
  occupied("A socket was bound by a relative path", false, (fixture) => fixture.listener("data", "socket"), {
    stop: false,
    mounted: true,
    alive: true,
  }),
  occupied(
    "A socket is in another network namespace",
    false,
    (fixture) => fixture.listener("data", fixture.path("data/socket"), ["unshare", "--net"]),
    { stop: false, mounted: true, alive: true },
  ),
  occupied("A container has the disk mounted", false, (fixture) => fixture.container(), { alive: true }),
  occupied("A service with private /tmp does not use the disk", true, (fixture) =>
    fixture.process("cd /", ["unshare", "--mount", "--propagation", "slave"]),
  ),
  {
    name: "A container has a btrfs subvolume mounted",
    async play(fixture, resource) {
      const one = await started(resource(subvolumes(fixture)("one")));
      const alive = await fixture.container();
      return { stop: await one.stop(), alive: alive() };
    },
    expected: { stop: true, alive: false },
    debian: { alive: true },
  },
  {
    name: "Other files have the same path",
    async play(fixture, resource) {
      fixture.sh("mkdir data");
      const underneath = await fixture.process("cd data");
      const container = await fixture.container("mount -t tmpfs own data; cd data");
      const data = await started(resource(ext4(fixture)));
      const user = await fixture.process("cd data");
      return { stop: await data.stop(), user: user(), underneath: underneath(), container: container() };
    },
    expected: { stop: true, user: false, underneath: true, container: true },
  },
];

const HEALTH: readonly Scenario[] = [
  {
    name: "XFS has shut down",
    async play(fixture, resource) {
      const data = await started(resource({ device: fixture.disk("disk", "xfs"), type: "xfs" }));
      const user = await fixture.process("cd data");
      fixture.sh("xfs_io -x -c shutdown data");
      const state = await data.monitor();
      return { state, stop: await data.stop(), mounted: fixture.isMounted("data"), user: user() };
    },
    expected: { state: "failed", stop: true, mounted: false, user: false },
    debian: { state: "running", stop: false, mounted: true, user: true },
  },
  {
    name: "The disk has become read-only",
    async play(fixture, resource) {
      const data = await started(resource(ext4(fixture)));
      fixture.sh("mount -o remount,ro data");
      return { state: await data.monitor(), stop: await data.stop() };
    },
    expected: { state: "failed", stop: true },
    debian: { state: "running" },
  },
  {
    name: "A share has lost its connection for good",
    async play(fixture, resource) {
      await fixture.silentShare("data");
      fixture.endServers();
      const data = resource({ device: "server:/export", type: "nfs" });
      return { state: await data.monitor(), stop: await data.stop(), mounted: fixture.isMounted("data") };
    },
    expected: { state: "failed", stop: true, mounted: false },
    debian: { state: "running" },
  },
  {
    name: "The server of a share does not answer",
    async play(fixture, resource) {
      const user = await fixture.silentShare("data");
      const data = resource({ device: "server:/export", type: "nfs" });
      return {
        state: await data.monitor(4_000),
        stop: await data.stop(8_000),
        mounted: fixture.isMounted("data"),
        user: user(),
      };
    },
    expected: { state: "degraded", stop: true, mounted: false, user: false },
    debian: { state: "failed", stop: false, mounted: true, user: true },
  },
];

export const SCENARIOS: readonly Scenario[] = [...IDENTITY, ...OTHER_MOUNTS, ...USERS, ...HEALTH];
