// The files of a resource on a remote node, and through a backup. The nodes share one file system, so only one of them
// may run each resource.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { contentDirectory, digestOf } from "../../runtime/node/files/store.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, dummy } from "../lab/cluster.ts";
import { eraseMachine } from "../lab/lost-machine.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { systole } from "../unit/cli/fake-node.ts";

const OWNER = `--owner ${process.getuid()}:${process.getgid()}`;

function filesIn({ directory }) {
  const path = (name) => join(directory, "etc", name);
  const source = (name, text) => {
    writeFileSync(join(directory, name), text);
    return `${path(name)}=${join(directory, name)}`;
  };
  return { path, source, read: (name) => (existsSync(path(name)) ? readFileSync(path(name), "utf8") : undefined) };
}

test("a remote node gets public files as a standby, and private ones only with the service", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster);
  const member = cluster.node("n1");
  const { source, read } = filesIn(cluster);
  const constraints = ["app", "spare"].map(
    (id) => `<rsc_location id="${id}-n1" rsc="${id}" node="n1" score="-INFINITY"/>`,
  );
  const resources = remotes.connections() + dummy("app") + dummy("spare");
  await cluster.startAll();
  await cluster.give(member, configuration(cluster, { resources, constraints: constraints.join("") }));
  await remotes.joinAll(member);

  await cluster.sh(
    member,
    `systole standby r1 --wait
    systole file set app ${source("key", "kiwi")} --private ${OWNER}
    systole file set spare ${source("conf", "one")} ${OWNER}`,
  );
  await eventually(() => read("conf") === "one", "the standby has the public file");
  assert.equal(read("key"), undefined);

  await cluster.sh(member, "systole online r1 --wait");
  await cluster.runs(member, "app", (on) => on === "r1");
  assert.equal(read("key"), "kiwi");
  await cluster.sh(member, `systole file set app ${source("key", "lime")}`);
  assert.equal(read("key"), "lime");
});

test("a backup brings the files to a blank machine, and the private ones only with its keys", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const { path, source, read } = filesIn(cluster);
  const backup = join(cluster.directory, "shop.backup");
  const run = async (...words) => {
    const options = { env: { SYSTOLE_SOCKET: node.socketPath }, answer: "correct horse battery" };
    const { code, out, err } = await systole([...words, "--json"], options);
    assert.equal(code, 0, out + err);
    return JSON.parse(out);
  };
  const restore = async (...flags) => {
    eraseMachine(node);
    for (const directory of [node.directory, path("")]) rmSync(directory, { recursive: true, force: true });
    mkdirSync(node.directory, { mode: 0o700 });
    return await run("restore", backup, node.configPath, "--node", "n1", ...flags);
  };

  await cluster.startAll();
  await cluster.give(node, configuration(cluster, { resources: dummy("app") }));
  await cluster.sh(node, `systole file set app ${source("key", "kiwi")} --private ${OWNER}`);
  await cluster.sh(node, `systole file set app ${source("conf", "one")} ${OWNER}`);
  assert.deepEqual((await run("backup", `${backup}.plain`)).omittedFiles, [path("key")]);
  assert.deepEqual((await run("backup", backup, "--with-keys")).omittedFiles, []);
  await cluster.powerOff(node);
  await cluster.ended(node);

  const { missing } = await restore("--without-keys");
  assert.deepEqual(
    missing.flatMap(({ kind, name }) => (kind === "content" ? name : [])),
    [path("key")],
  );
  assert.deepEqual((await restore()).missing, []);
  await cluster.startAll();
  await cluster.runs(node, "app");
  assert.deepEqual([read("key"), read("conf")], ["kiwi", "one"]);
});

test("new files are checked for a disabled resource, and on a remote node", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster);
  const member = cluster.node("n1");
  const { path, source, read } = filesIn(cluster);
  await cluster.startAll();
  await cluster.give(member, configuration(cluster, { resources: remotes.connections() }));
  await remotes.joinAll(member);

  // The agent's check refuses a program that is not executable.
  const set = (mode, comment) => {
    const program = source("run", `#!/bin/sh\n# ${comment}\nexec sleep infinity\n`);
    return cluster.attempt(member, `systole file set app ${program} --mode ${mode} ${OWNER} --json`);
  };
  const refusal = async () => {
    const { out, err } = await set("0644", "bad");
    return JSON.parse(out + err).error.message;
  };
  await cluster.sh(member, `systole resource create app process --param program=${path("run")} --disabled`);
  assert.equal((await set("0755", "first")).code, 0);
  assert.match(await refusal(), /refuses the new files on n1/);

  await cluster.sh(member, "systole constraint add app never-on n1");
  assert.match(await refusal(), /refuses the new files on r1/);
  assert.equal(read("run"), undefined);
});

test("large files reach the other members, and an export with them can be applied", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const { source } = filesIn(cluster);
  await cluster.startAll();
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources: dummy("app") }));

  // Random bytes defeat the compression of a configuration's result.
  const files = [0, 32 * 1024, 1024 * 1024, 700_001].map((size) => source(`f${size}`, randomBytes(size)));
  const set = `systole file set app ${files.join(" ")} ${OWNER} --force`;
  await cluster.sh(cluster.node("n1"), `systole resource stop app --wait; ${set}`);
  const plan = "systole config export >cluster.ts; systole config plan cluster.ts --json";
  assert.deepEqual(JSON.parse(await cluster.sh(cluster.node("n2"), `cd ${cluster.directory}; ${plan}`)).changes, []);
});

test("Ctrl-C while the files are checked ends the command, and nothing is changed", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  const { source } = filesIn(cluster);
  await cluster.startAll();
  await cluster.give(node, configuration(cluster, { resources: dummy("app") }));
  await cluster.sh(node, "systole resource stop app --wait");

  // The check reads the content, and a pipe in its place holds it there.
  const stored = join(contentDirectory(join(node.directory, "state")), digestOf(Buffer.from("one")));
  for (const text of ["one", "two"])
    await cluster.sh(node, `systole file set app ${source("conf", text)} --mode 0644 ${OWNER}`);
  const undo = `systole cib undo $(systole cib history | grep -B1 'new version' | tail -2 | cut -d' ' -f1) --yes`;
  const interrupted = `rm ${stored}; mkfifo ${stored}; set -m; ${undo} & exec 3>${stored}; kill -INT -- -$!; ! wait $!`;
  await cluster.sh(node, `${interrupted}; rm ${stored}; printf one >${stored}; printf one >&3`);

  await cluster.sh(node, `systole file set app ${source("other", "three")} ${OWNER}`);
  assert.equal(await cluster.sh(node, `systole file get app ${join(cluster.directory, "etc", "conf")}`), "two");
});
