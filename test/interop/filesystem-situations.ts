// Scenarios for both `filesystem` and Debian's `Filesystem` agent, with the expected results.

import assert from "node:assert/strict";
import type { Scene } from "./filesystem-scene.ts";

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

export interface Situation {
  readonly name: string;
  play(scene: Scene, resource: (parameters: Parameters) => Resource): Promise<Observed>;
  readonly expected: Observed;
  /** The result of Debian's agent, if it differs. Our agent's page then has a row with the scenario's name. */
  readonly debian?: Observed;
}

async function started(resource: Resource): Promise<Resource> {
  assert.ok(await resource.start(), "start");
  return resource;
}

const ext4 = (scene: Scene): Parameters => ({ device: scene.disk("disk"), type: "ext4" });
const bind = (scene: Scene, source: string, options = "bind"): Parameters => ({
  device: scene.path(source),
  type: "none",
  options,
});

/** A btrfs disk with the subvolumes `one` and `two`. */
function subvolumes(scene: Scene): (name: string) => Parameters {
  const device = scene.disk("disk", "btrfs");
  scene.sh(
    `mkdir top; mount ${device} top; btrfs subvolume create top/one; btrfs subvolume create top/two; umount top`,
  );
  return (name) => ({ device, type: "btrfs", directory: name, options: `subvol=${name}` });
}

/** Mounted by hand, as before a migration from Pacemaker: a probe must find it. */
function adopted(name: string, prepare: (scene: Scene) => Parameters, debian?: Observed): Situation {
  return {
    name,
    async play(scene, resource) {
      scene.sh("mkdir data");
      const data = resource(prepare(scene));
      return {
        found: await data.monitor(),
        stop: await data.stop(),
        mounted: scene.isMounted("data"),
        after: await data.monitor(),
      };
    },
    expected: { found: "running", stop: true, mounted: false, after: "stopped" },
    ...(debian && { debian }),
  };
}

/** Another filesystem is mounted on the directory. */
function foreign(name: string, prepare: (scene: Scene) => Parameters): Situation {
  return {
    name,
    async play(scene, resource) {
      scene.sh("mkdir data");
      const data = resource(prepare(scene));
      const user = await scene.process("cd data");
      return {
        found: await data.monitor(),
        start: await data.start(),
        stop: await data.stop(),
        mounted: scene.isMounted("data"),
        user: user(),
      };
    },
    expected: { found: "stopped", start: false, stop: true, mounted: true, user: true },
    debian: { found: "running", start: true, mounted: false, user: false },
  };
}

/** The mounted source is renamed within its filesystem, as in a snapshot rollback. */
function renamed(name: string, prepare: (scene: Scene) => { parameters: Parameters; rename: string }): Situation {
  return {
    name,
    async play(scene, resource) {
      const { parameters, rename } = prepare(scene);
      const data = await started(resource(parameters));
      scene.sh(rename);
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "degraded", stop: true, mounted: false },
    debian: { state: "running" },
  };
}

/** A process that the stop must either terminate or spare. */
function occupied(
  name: string,
  survives: boolean,
  occupy: (scene: Scene) => Promise<() => boolean>,
  debian?: Observed,
): Situation {
  return {
    name,
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      const alive = await occupy(scene);
      return { stop: await data.stop(), mounted: scene.isMounted("data"), alive: alive() };
    },
    expected: { stop: true, mounted: false, alive: survives },
    ...(debian && { debian }),
  };
}

const IDENTITY: readonly Situation[] = [
  adopted("A disk under another name", (scene) => {
    const { device } = ext4(scene);
    scene.sh(`ln -s ${device} by-label; mount ${device} data`);
    return { device: scene.path("by-label"), type: "ext4" };
  }),
  adopted("A disk by its UUID", (scene) => {
    const { device } = ext4(scene);
    scene.sh(`mount ${device} data`);
    return { device: `UUID=${scene.sh(`blkid -p -o value -s UUID ${device}`)}`, type: "ext4" };
  }),
  adopted("The directory is a symbolic link", (scene) => {
    const device = scene.image("disk");
    scene.sh(`ln -s data link; mount -o loop ${device} link`);
    return { device, directory: "link", type: "ext4", options: "loop" };
  }),
  adopted("The second disk of a btrfs", (scene) => {
    scene.sh("truncate --size 128M one two");
    const [one, two] = [scene.attach("one"), scene.attach("two")];
    scene.sh(`mkfs.btrfs -q ${one} ${two}; mount -o device=${two} ${one} data`);
    return { device: scene.sh("findmnt -n -o SOURCE data") === one ? two : one, type: "btrfs" };
  }),
  adopted("A bind mount by way of a symbolic link", (scene) => {
    scene.sh("mkdir -p store/www; ln -s store link; mount --bind store/www data");
    return bind(scene, "link/www");
  }),
  foreign("Another disk is on the directory", (scene) => {
    scene.sh(`mount -o loop ${scene.image("other")} data`);
    return { device: scene.image("disk"), type: "ext4", options: "loop" };
  }),
  foreign("Another tmpfs is on the directory", (scene) => {
    scene.sh("mount -t tmpfs other data");
    return { device: "tmpfs", type: "tmpfs" };
  }),
  foreign("Another subvolume is on the directory", (scene) => {
    const one = subvolumes(scene)("one");
    scene.sh(`mount -o subvol=two ${one.device} data`);
    return { ...one, directory: "data" };
  }),
  {
    name: "A foreign mount is below the directory",
    async play(scene, resource) {
      scene.sh("mkdir -p data/inner; mount -t tmpfs other data/inner");
      const data = resource(ext4(scene));
      return { start: await data.start(), stop: await data.stop(), inner: scene.isMounted("data/inner") };
    },
    expected: { start: false, stop: true, inner: true },
  },
  {
    name: "The name of the disk has disappeared",
    async play(scene, resource) {
      scene.sh(`ln -s ${scene.disk("disk")} by-label`);
      const data = await started(resource({ device: scene.path("by-label"), type: "ext4" }));
      scene.sh("rm by-label");
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "running", stop: true, mounted: false },
  },
  {
    name: "The image was swapped by hand",
    async play(scene, resource) {
      const data = await started(resource({ device: scene.image("disk"), type: "ext4", options: "loop" }));
      scene.sh(`umount data; mount -o loop ${scene.image("other")} data`);
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
];

const OTHER_MOUNTS: readonly Situation[] = [
  {
    name: "A bind mount of a whole disk",
    async play(scene, resource) {
      scene.sh(`mkdir store; mount ${scene.disk("disk")} store`);
      const data = await started(resource(bind(scene, "store")));
      const [ofSource, ofBind] = [await scene.process("cd store"), await scene.process("cd data")];
      return { stop: await data.stop(), store: scene.isMounted("store"), ofSource: ofSource(), ofBind: ofBind() };
    },
    expected: { stop: true, store: true, ofSource: true, ofBind: false },
    debian: { ofSource: false },
  },
  {
    name: "The source of a bind mount has mounts inside",
    async play(scene, resource) {
      scene.sh("mkdir -p store/inner");
      const data = await started(resource(bind(scene, "store")));
      scene.sh("mount -t tmpfs inner store/inner");
      return { stop: await data.stop(), mounted: scene.isMounted("data"), inner: scene.isMounted("store/inner") };
    },
    expected: { stop: true, mounted: false, inner: true },
    debian: { inner: false },
  },
  {
    name: "The disk has a bind mount elsewhere and a mount inside",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("mkdir view data/www data/inner; mount --bind data/www view; mount -t tmpfs inner data/inner");
      return { stop: await data.stop(), left: ["data", "view", "data/inner"].some((name) => scene.isMounted(name)) };
    },
    expected: { stop: true, left: false },
  },
  {
    name: "The operating system uses the same disk",
    async play(scene, resource) {
      const parameters = ext4(scene);
      scene.sh(`mount ${parameters.device} /boot`);
      const stop = await (await started(resource(parameters))).stop();
      return { stop, boot: scene.sh(`if findmnt -S ${parameters.device} -M /boot; then umount /boot; fi`) !== "" };
    },
    expected: { stop: true, boot: true },
    debian: { boot: false },
  },
  {
    name: "Another mount hides the disk",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("mount -t tmpfs other data");
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "failed", stop: true, mounted: false },
    debian: { state: "running" },
  },
  {
    name: "Two subvolumes are two resources",
    async play(scene, resource) {
      const subvolume = subvolumes(scene);
      const [one, two] = [await started(resource(subvolume("one"))), await started(resource(subvolume("two")))];
      return { stop: await two.stop(), other: await one.monitor(), last: await one.stop() };
    },
    expected: { stop: true, other: "running", last: true },
    debian: { other: "stopped" },
  },
  {
    name: "The disk was unmounted by hand, but not its bind mount",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("mkdir view; mount --bind data view; umount data");
      return { state: await data.monitor(), stop: await data.stop(), view: scene.isMounted("view") };
    },
    expected: { state: "failed", stop: true, view: false },
    debian: { state: "stopped", view: true },
  },
  {
    name: "The disk was unmounted lazily and is still in use",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      await scene.process("cd data");
      scene.sh("umount --lazy data");
      return { stop: await data.stop(4_000) };
    },
    expected: { stop: false },
    debian: { stop: true },
  },
  {
    name: "An overlay has its upper directory on the disk",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("mkdir lower merged data/upper data/work");
      scene.sh("mount -t overlay -o lowerdir=lower,upperdir=data/upper,workdir=data/work overlay merged");
      const stop = await data.stop(4_000);
      scene.sh("umount merged");
      return { stop, again: await data.stop() };
    },
    expected: { stop: false, again: true },
    debian: { stop: true },
  },
  {
    name: "The disk was unmounted by hand",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("umount data");
      return { state: await data.monitor(), stop: await data.stop() };
    },
    expected: { state: "stopped", stop: true },
  },
  renamed("The subvolume was renamed", (scene) => {
    const parameters = { ...subvolumes(scene)("one"), directory: "data" };
    return { parameters, rename: `mount ${parameters.device} top; mv top/one top/old; umount top` };
  }),
  renamed("The source of a bind mount was renamed", (scene) => {
    scene.sh("mkdir source");
    return { parameters: bind(scene, "source"), rename: "mv source old; mkdir source" };
  }),
  {
    name: "The bind mount was swapped by hand",
    async play(scene, resource) {
      scene.sh("mkdir source other");
      const data = await started(resource(bind(scene, "source")));
      scene.sh("umount data; mount --bind other data");
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
  {
    name: "The subvolume was swapped by hand",
    async play(scene, resource) {
      const parameters = { ...subvolumes(scene)("one"), directory: "data" };
      const data = await started(resource(parameters));
      // The tmpfs takes the device number that the btrfs had.
      scene.sh(`umount data; mount -t tmpfs other top; mount -o subvol=two ${parameters.device} data`);
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "stopped", stop: true, mounted: true },
    debian: { state: "running", mounted: false },
  },
];

const USERS: readonly Situation[] = [
  occupied("A process has a file open", false, (scene) => scene.process("exec 3>data/file")),
  occupied("A process holds only a socket", false, (scene) => scene.listener("data", scene.path("data/socket"))),
  occupied("A socket was bound by a relative path", false, (scene) => scene.listener("data", "socket"), {
    stop: false,
    mounted: true,
    alive: true,
  }),
  occupied(
    "A socket is in another network namespace",
    false,
    (scene) => scene.listener("data", scene.path("data/socket"), ["unshare", "--net"]),
    { stop: false, mounted: true, alive: true },
  ),
  occupied("A container has the disk mounted", false, (scene) => scene.container(), { alive: true }),
  occupied("A service with private /tmp does not use the disk", true, (scene) =>
    scene.process("cd /", ["unshare", "--mount", "--propagation", "slave"]),
  ),
  {
    name: "A container has a btrfs subvolume mounted",
    async play(scene, resource) {
      const one = await started(resource(subvolumes(scene)("one")));
      const alive = await scene.container();
      return { stop: await one.stop(), alive: alive() };
    },
    expected: { stop: true, alive: false },
    debian: { alive: true },
  },
  {
    name: "Other files have the same path",
    async play(scene, resource) {
      scene.sh("mkdir data");
      const underneath = await scene.process("cd data");
      const container = await scene.container("mount -t tmpfs own data; cd data");
      const data = await started(resource(ext4(scene)));
      const user = await scene.process("cd data");
      return { stop: await data.stop(), user: user(), underneath: underneath(), container: container() };
    },
    expected: { stop: true, user: false, underneath: true, container: true },
  },
];

const HEALTH: readonly Situation[] = [
  {
    name: "XFS has shut down",
    async play(scene, resource) {
      const data = await started(resource({ device: scene.disk("disk", "xfs"), type: "xfs" }));
      const user = await scene.process("cd data");
      scene.sh("xfs_io -x -c shutdown data");
      const state = await data.monitor();
      return { state, stop: await data.stop(), mounted: scene.isMounted("data"), user: user() };
    },
    expected: { state: "failed", stop: true, mounted: false, user: false },
    debian: { state: "running", stop: false, mounted: true, user: true },
  },
  {
    name: "The disk has become read-only",
    async play(scene, resource) {
      const data = await started(resource(ext4(scene)));
      scene.sh("mount -o remount,ro data");
      return { state: await data.monitor(), stop: await data.stop() };
    },
    expected: { state: "failed", stop: true },
    debian: { state: "running" },
  },
  {
    name: "A share has lost its connection for good",
    async play(scene, resource) {
      await scene.silentShare("data");
      scene.endServers();
      const data = resource({ device: "server:/export", type: "nfs" });
      return { state: await data.monitor(), stop: await data.stop(), mounted: scene.isMounted("data") };
    },
    expected: { state: "failed", stop: true, mounted: false },
    debian: { state: "running" },
  },
  {
    name: "The server of a share does not answer",
    async play(scene, resource) {
      const user = await scene.silentShare("data");
      const data = resource({ device: "server:/export", type: "nfs" });
      return {
        state: await data.monitor(4_000),
        stop: await data.stop(8_000),
        mounted: scene.isMounted("data"),
        user: user(),
      };
    },
    expected: { state: "degraded", stop: true, mounted: false, user: false },
    debian: { state: "failed", stop: false, mounted: true, user: true },
  },
];

export const SITUATIONS: readonly Situation[] = [...IDENTITY, ...OTHER_MOUNTS, ...USERS, ...HEALTH];
