// Runs the agent container through the conformance kit, and tests behaviour that neither the kit nor the test with a
// real Podman covers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, testResourceAgent } from "systole/sdk/testing";
import container from "../../plugins/agents/container.ts";
import { UNSTARTABLE } from "../../runtime/model/records/resource-report.ts";
import { readParameters } from "../../runtime/plugin-host/catalogue/parameters.ts";
import { parseMonitorResult } from "../../sdk/monitor-result.ts";
import { FakePodman } from "./podman-fake.ts";
import { showProcess } from "./process-fake.ts";

const { spec } = container;
const LISTS = { command: [], environment: [], ports: [], volumes: [], options: [], healthCommand: [] };

testResourceAgent(container, {
  parameters: { image: "localhost/shop:1", secretEnvironment: "API=s3cr3t-value", healthCommand: ["true"] },
  world: () => new FakePodman(),
});

/** A fake Podman after the agent's start. `own` is the container that the agent has created. */
async function started() {
  const podman = new FakePodman();
  const ctx = () => podman.world.context({ image: "localhost/shop:1", ...LISTS });
  await spec.start(ctx());

  const [own] = podman.containers;
  assert.ok(own);
  return { podman, ctx, own };
}

test("a paused container is unavailable, and its stop is graceful", async () => {
  const { podman, ctx, own } = await started();
  own.status = "paused";

  const seen = parseMonitorResult(await spec.monitor(ctx()));
  assert.ok(seen?.state === "running" && seen.report?.unavailable);

  await spec.stop(ctx());
  const verbs = podman.world.commands.slice(-3).map((line) => line.split(" ")[1]);
  assert.deepEqual(verbs, ["unpause", "stop", "rm"]);
});

test("a process that has taken over the pid is never signalled", async () => {
  const { podman, ctx, own } = await started();
  const { pid } = own;
  podman.kill();
  showProcess(podman.world, pid, { command: ["sshd"], identity: { pid, startTicks: 1, bootId: "boot" } });

  podman.isBroken = true;
  await assert.rejects(spec.stop(ctx()), /database is locked/);
  podman.isBroken = false;
  await spec.stop(ctx());

  assert.equal(await spec.monitor(ctx()), "stopped");
  assert.equal(podman.world.processes.length, 1);
});

test("a container of which a thread is left is not stopped, whatever Podman says or deletes", async () => {
  const { podman, ctx, own } = await started();
  const { pid } = own;
  podman.kill();
  showProcess(podman.world, pid, { onSignal() {} });
  podman.world.files.clear();

  await assert.rejects(spec.stop(ctx()), { code: "generic" });
  assert.equal(parseMonitorResult(await spec.monitor(ctx()))?.state, "failed");
});

test("a container that a power loss has left behind is stopped, and the next start replaces it", async () => {
  const { podman, ctx, own } = await started();
  podman.kill();
  podman.world.files.clear();
  assert.equal(await spec.monitor(ctx()), "stopped");

  await spec.start(ctx());
  assert.deepEqual([podman.containers.size, podman.containers.has(own)], [1, false]);
});

test("a start removes its container if only Podman's storage has it, but none of Buildah or of another name", async () => {
  const podman = new FakePodman();
  const start = () => spec.start(podman.world.context({ image: "localhost/shop:1", name: "shop", ...LISTS }));
  podman.external.set("old-shop", "storage").set("shop", "buildah");
  await assert.rejects(start(), /already in use/);

  podman.external.set("shop", "storage");
  await start();
  assert.deepEqual([podman.state(), [...podman.external.keys()]], ["running", ["old-shop"]]);
});

test("a broken Podman fails no probe and no stop where the container has not run", async () => {
  const podman = new FakePodman();
  const ctx = () => podman.world.context({ image: "localhost/shop:1", ...LISTS });
  podman.isBroken = true;

  assert.equal(await spec.monitor(ctx()), "stopped");
  await assert.rejects(spec.start(ctx()), /database is locked/);
  await spec.stop(ctx());
});

test("an invalid line of the secret is refused without being quoted", async () => {
  const params = { image: "localhost/shop:1", ...LISTS, secretEnvironment: "# keys\nA=1\nhunter2" };
  await assert.rejects(spec.start(new FakePodman().world.context(params)), { message: /^Line 3 (?!.*hunter2)/ });
});

test("options that would take the container from the cluster are refused", () => {
  const read = (options: string) => readParameters(spec.parameters, { image: "localhost/shop:1", options }, "shop");
  for (const options of ["--restart=always", "--rm", "--replace", "--name=x", "--memory 1g", "-d", "--"])
    assert.throws(() => read(options), { code: "plugin-parameters" }, options);

  read("--memory=1g --read-only --pids-limit=50");
});

test("a container that could not be created again is degraded, in the words that prevent a restart", async () => {
  const { podman } = await started();
  const isUnstartable = async (secretEnvironment: string) => {
    const ctx = podman.world.context({ image: "localhost/shop:1", ...LISTS, secretEnvironment });
    const seen = parseMonitorResult(await spec.monitor(ctx));
    assert.ok(seen?.state === "running");
    return seen.report?.degraded?.startsWith(UNSTARTABLE) === true;
  };

  assert.deepEqual([await isUnstartable("A=1"), await isUnstartable("bare")], [false, true]);
  podman.hasImage = false;
  assert.equal(await isUnstartable("A=1"), true);
});

test("an anonymous volume degrades the container, unless a parameter asks for it", async () => {
  const { podman, own } = await started();
  own.mounts = [{ Name: "a".repeat(64), Source: "/v/a", Destination: "/my data", RW: true }];
  const monitor = (volumes: string[]) => spec.monitor(podman.world.context({ image: "shop", ...LISTS, volumes }));

  assert.match(JSON.stringify(await monitor([])), /degraded.*\/my data/);
  assert.equal(await monitor(["/my data/"]), "running");
});

test("the data paths are the writable mounts, with volumes where Podman has or would create them", async () => {
  const volume = (Name: string, Options = {}) => ({ Name, Driver: "local", Mountpoint: `/v/${Name}/_data`, Options });
  const objects: Readonly<Record<string, unknown>> = {
    shop: { "/covered/": {} },
    bound: [volume("bound", { device: "/srv/bound", type: "none" })],
    nfs: volume("nfs", { device: ":/export", type: "nfs" }),
    new: volume("newer"),
  };
  const podman = (args: readonly string[]) => {
    const found = objects[args.at(-1) ?? ""];
    if (args[0] === "info") return { stdout: "/v\n" };
    if (args.includes("--format={{json .ID}}")) return { stdout: '"3f1a"' };
    return found ? { stdout: JSON.stringify(found) } : { code: 125, stderr: "Error: no such container" };
  };
  const pathsOf = (volumes: string[], options: string[] = []) =>
    spec.paths?.(createFakeWorld({ commands: { podman } }).context({ ...LISTS, image: "shop", volumes, options }));

  const volumes = ["/srv/a:/covered:z", "/srv/b:/b:ro,z", "/run/x:/x", "bound:/c", "nfs:/d", "new:/e"];
  const options = ["--mount=type=bind,src=/srv/f,dst=/f", "--mount=type=tmpfs,dst=/g", "--env-file=/etc/shop"];
  assert.deepEqual(await pathsOf(volumes, options), {
    configuration: ["/etc/shop"],
    images: { shop: "3f1a" },
    data: ["/srv/a", "/srv/f", "/srv/bound", "/v/new/_data"],
  });
  assert.deepEqual((await pathsOf([]))?.data, ["/v"]);
});
