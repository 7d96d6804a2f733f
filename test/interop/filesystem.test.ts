// Tests the filesystem agent with the real `mount`: images, bind mounts and tmpfs, detection of a read-only remount,
// and termination of processes that block a stop.

import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { inNamespaces } from "../lab/namespaces.ts";
import { AgentHarness } from "./agent-harness.ts";

function run(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: "utf8" });
  assert.equal(status, 0, `${program} ${args.join(" ")}: ${stderr}`);
  return stdout;
}

const isMounted = (directory: string): boolean =>
  readFileSync("/proc/self/mountinfo", "utf8").includes(` ${directory} `);

/** Starts a process that works in that directory. `script` runs first. Resolves once the process is ready. */
async function occupant(directory: string, script: string): Promise<ChildProcess> {
  const child = spawn("sh", ["-c", `${script} echo here; while :; do sleep 0.1; done`], {
    cwd: directory,
    stdio: ["ignore", "pipe", "ignore"],
  });
  await once(child.stdout, "data");
  return child;
}

inNamespaces("filesystem, in a mount namespace of its own", {}, () => {
  describe("filesystem with the real mount", () => {
    let folder = "";
    let image = "";
    let agents: AgentHarness;

    before(() => {
      folder = mkdtempSync(join(tmpdir(), "systole-mounts-"));
      image = join(folder, "disk.img");
      run("truncate", "--size", "16M", image);
      run("mkfs.ext4", "-q", image);
      agents = new AgentHarness();
    });
    after(async () => {
      await agents?.close();
      rmSync(folder, { recursive: true, force: true });
    });

    const disk = (directory: string, more: Readonly<Record<string, string>> = {}) =>
      agents.resource("filesystem", { device: image, directory, options: "loop,noatime", ...more }, directory.slice(1));

    test("an image file is mounted on a new mount point, and keeps its data", async () => {
      const directory = join(folder, "made/by mount");
      const resource = disk(directory, { type: "ext4" });
      // The second round reads what the first has written.
      for (const text of ["", "kept"]) {
        assert.equal(await resource.state(), "stopped");
        await resource.does("start");
        await resource.does("start");
        assert.equal(await resource.state(), "running");
        if (text !== "") assert.equal(readFileSync(join(directory, "file"), "utf8"), text);
        writeFileSync(join(directory, "file"), "kept");
        await resource.does("stop");
        await resource.does("stop");
        assert.ok(!isMounted(directory) && !existsSync(join(directory, "file")));
      }
      assert.equal(run("losetup", "--associated", image), "", "the loop device is free");
    });

    test("tmpfs and bind mounts work too", async () => {
      const [memory, source, name] = ["memory", "source", "name"].map((one) => join(folder, one));
      assert.ok(memory && source && name);
      mkdirSync(source);
      writeFileSync(join(source, "file"), "seen");
      const resources = [
        agents.resource("filesystem", { device: "tmpfs", directory: memory, type: "tmpfs", options: "size=1M" }, "m"),
        agents.resource("filesystem", { device: source, directory: name, options: "bind" }, "b"),
      ];
      for (const resource of resources) await resource.does("start");
      assert.deepEqual(await Promise.all(resources.map((one) => one.state())), ["running", "running"]);
      assert.equal(readFileSync(join(name, "file"), "utf8"), "seen");
      // A process that uses the source directory does not block the stop.
      const bystander = await occupant(source, "");
      for (const resource of resources) await resource.does("stop");
      assert.equal(bystander.exitCode ?? bystander.signalCode, null);
      bystander.kill("SIGKILL");
      assert.deepEqual(await Promise.all(resources.map((one) => one.state())), ["stopped", "stopped"]);
    });

    test("a filesystem that became read-only fails, unless it is configured read-only", async () => {
      const directory = join(folder, "errors");
      const resource = disk(directory);
      await resource.does("start");
      run("mount", "-o", "remount,ro", directory);
      assert.match(
        await resource.state(),
        /^state: \/dev\/loop\d+ on .* is read-only\. See the kernel's messages \(dmesg\)/,
      );
      await resource.does("stop");
      const wanted = disk(directory, { options: "loop,ro" });
      await wanted.does("start");
      assert.equal(await wanted.state(), "running");
      await wanted.does("stop");
    });

    test("a stop terminates its users, and kills those that ignore the signal", async () => {
      const directory = join(folder, "busy [1]");
      const resource = disk(directory, { killAfter: "300ms" });
      await resource.does("start");
      const polite = await occupant(directory, "trap 'exit 7' TERM;");
      const deaf = await occupant(directory, "trap '' TERM;");
      const ends = Promise.all([polite, deaf].map((child) => once(child, "exit")));
      await resource.does("stop");
      assert.deepEqual(await ends, [
        [7, null],
        [null, "SIGKILL"],
      ]);
      assert.ok(!isMounted(directory));
      const logged = agents.said.filter((line) => line.includes(directory)).join("\n");
      assert.match(
        logged,
        new RegExp(`Sent SIGTERM.*\\b${polite.pid} \\(sh\\)[\\s\\S]*Killed.*\\b${deaf.pid} \\(sh\\)`),
      );
    });

    test("a stop waits until a container has released the disk", async () => {
      const directory = join(folder, "shared");
      const resource = disk(directory, { killAfter: "200ms" });
      await resource.does("start");
      const container = spawn(
        "unshare",
        ["--mount", "--propagation", "private", "sh", "-c", "echo here; exec sleep 100"],
        {
          stdio: ["ignore", "pipe", "ignore"],
        },
      );
      await once(container.stdout, "data");
      const ended = once(container, "exit");
      await resource.does("stop");
      assert.deepEqual(await ended, [null, "SIGTERM"]);
      assert.equal(run("losetup", "--associated", image), "", "the loop device is free");
    });

    test("a stop that cannot unmount fails before its timeout", async () => {
      const directory = join(folder, "swap");
      const resource = disk(directory, { killAfter: "0" });
      await resource.does("start");
      // A loop device on a file of it: used by the kernel, not by a process.
      run("truncate", "--size", "1M", join(directory, "inner"));
      const inner = run("losetup", "--find", "--show", join(directory, "inner")).trim();
      const { outcome, reason } = await resource.call("stop", { timeoutMs: 12_000 });
      assert.equal(outcome, "error");
      assert.match(
        reason ?? "",
        /cannot be unmounted \(.*busy.*\)\. No process uses it: look for swap files, loop devices/,
      );
      assert.ok(isMounted(directory));
      run("losetup", "--detach", inner);
      await resource.does("stop");
    });

    test("a failed start reports the reason, and whether another node could succeed", async () => {
      const start = async (parameters: Readonly<Record<string, string>>) => {
        const options = { device: join(folder, "no-disk"), directory: join(folder, "x"), ...parameters };
        const outcome = await agents
          .resource("filesystem", options, `wrong-${Object.values(parameters).join()}`)
          .call("start");
        return outcome.outcome === "error" ? `${outcome.code}: ${outcome.reason}` : outcome.outcome;
      };
      assert.match(await start({}), /^arguments: .*no-disk cannot be mounted on .*does not exist/);
      assert.match(
        await start({ directory: "srv/data" }),
        /^not-configured: .*parameter directory must be an absolute path/,
      );
    });
  });
});
