// A Linux `mount` in memory, for the conformance run of agents/filesystem. Its mounts appear in /proc/self/mountinfo.

import { createFakeWorld, type FakeWorld } from "systole/sdk/testing";
import { SOME_FILE, withSystemCalls } from "./system-calls-fake.ts";

const MOUNTINFO = "/proc/self/mountinfo";
const ROOT = "20 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro\n";

/** The minor number of a partition of /dev/sdb. */
function minorOf(path = ""): number | undefined {
  return /^\/dev\/sdb\d+$/.test(path) ? 16 + Number(path.slice("/dev/sdb".length)) : undefined;
}

/**
 * A machine with a root filesystem and the mount tools. `users`: pids that keep the mount busy until they get that
 * signal.
 */
export function mountWorld(users: Readonly<Record<string, "SIGTERM" | "never">> = {}): FakeWorld {
  const left = new Map(Object.entries(users));
  const world = createFakeWorld({
    files: { [MOUNTINFO]: ROOT },
    commands: {
      blockdev: () => ({}),
      ss: () => ({}),
      mount(args) {
        const [device = "", directory = ""] = args.slice(-2);
        const minor = minorOf(device) ?? 17;
        const line = `${14 + minor} 20 8:${minor} / ${directory} rw,noatime shared:7 - ext4 ${device} rw\n`;
        world.files.set(MOUNTINFO, `${world.files.get(MOUNTINFO)}${line}`);
        return {};
      },
      umount(args) {
        const directory = args.at(-1);
        if (left.size > 0) return { code: 32, stderr: `umount: ${directory}: target is busy.\n` };
        const lines = (world.files.get(MOUNTINFO) ?? "").split("\n").filter((line) => !line.includes(` ${directory} `));
        world.files.set(MOUNTINFO, lines.join("\n"));
        return {};
      },
      find: (args) => ({
        stdout: args.includes("-mindepth") ? [...left.keys()].map((pid) => `/proc/${pid}/cwd\n`).join("") : "",
      }),
      ps: () => ({ stdout: [...left.keys()].map((pid) => `  ${pid} worker\n`).join("") }),
      kill([, ...pids]) {
        for (const pid of pids) if (left.get(pid) === "SIGTERM") left.delete(pid);
        return {};
      },
    },
  });
  return withSystemCalls(world, (original) => ({
    async status(path) {
      const minor = minorOf(path);
      if (minor !== undefined) return { ...SOME_FILE, type: "block-device", specialDevice: `8:${minor}` };
      return /^\/proc\/\d+\/cwd$/.test(path) ? { ...SOME_FILE, device: "8:17" } : await original.status(path);
    },
  }));
}
