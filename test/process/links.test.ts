// Tests real nodes on degraded networks: a link without its address, and a path that silently drops large packets.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readStatus } from "../../runtime/client/read-status.ts";
import { eventually } from "../eventually.ts";
import { Field, type FieldNode, PROGRAM } from "./field.ts";
import { LINKS, networksMissing } from "./networks.ts";

const PROJECT = join(import.meta.dirname, "../..");
const RELEASES = join(PROJECT, "../shared/compat");
const noNft = spawnSync("nft", ["--version"]).error !== undefined && "missing: the program nft (Debian: nftables)";
const skip = networksMissing() ?? noNft;

function runOn(field: Field, node: FieldNode, command: string, input = ""): void {
  const [program = "", ...enter] = field.networks?.enter(node.id) ?? [];
  execFileSync(program, [...enter, ...command.split(" ")], { input });
}

/** Drops them before IP reassembly, and without an ICMP message. */
function dropLargePackets(field: Field, node: FieldNode): void {
  const chain = "chain large { type filter hook prerouting priority -500; meta length > 1280 drop; }";
  runOn(field, node, "nft -f -", `table inet mtu { ${chain}\n}\n`);
}

/** Each node makes an incompressible change of several kB, which must reach the others. */
async function largeChangesArrive(field: Field): Promise<void> {
  await field.together(...field.nodes);
  for (const node of field.nodes) {
    const value = createHash("shake256", { outputLength: 4_000 }).update(node.name).digest("hex");
    const { code, err } = await field.systole(node, "attribute", "set", node.name, "note", value);
    assert.equal(code, 0, err);
    for (const other of field.nodes) {
      const hasIt = async () => JSON.stringify(await field.client(other).call("cib-query", {})).includes(value);
      await eventually(hasIt, `${other.name} has the change of ${node.name}`);
    }
  }
}

test("a node starts without the address of one link, shows the link as down, and uses it later", {
  skip,
}, async (t) => {
  const field = await Field.create(t, { networks: true, nodes: 2 });
  const [one, two] = field.nodes;
  assert.ok(one && two);
  const address = `${LINKS[0]}${two.id}`;
  runOn(field, two, `ip address del ${address}/24 dev link0`);
  for (const node of field.nodes) field.start(node);
  await field.together(one, two);
  const isShownDown = async () =>
    (await readStatus(field.client(two))).problems?.some((text) => text.includes(address));
  assert.ok(await isShownDown());
  runOn(field, two, `ip address add ${address}/24 dev link0`);
  await eventually(async () => !(await isShownDown()), "the link is up");
  field.networks?.cable(two.id, 1, false);
  await largeChangesArrive(field);
});

test("udp works with a path MTU of 1,280, over IPv6, whose headers are the larger ones", { skip }, async (t) => {
  const field = await Field.create(t, { networks: true, nodes: 2 });
  const nodes = field.nodes.map(({ id, name }) => ({
    id,
    name,
    links: [{ address: `fd00::${id}`, port: field.port }],
  }));
  for (const node of field.nodes) {
    runOn(field, node, `ip address add fd00::${node.id}/64 dev link0 nodad`);
    dropLargePackets(field, node);
    field.configure(node, { nodes });
    field.start(node);
  }
  await largeChangesArrive(field);
});

test("heartbeat works with a path MTU of 1,280, with the longest names", { skip }, async (t) => {
  const field = await Field.create(t, { networks: true, nodes: 2, prefix: "n".repeat(62) });
  const files = { haCf: join(field.directory, "ha.cf"), authkeys: join(field.directory, "authkeys") };
  const names = field.nodes.map(({ name }) => name).join(" ");
  writeFileSync(files.haCf, `udpport ${field.port}\nbcast link0 link1\nnode ${names}\n`);
  writeFileSync(files.authkeys, "auth 1\n1 sha1 secret\n", { mode: 0o600 });
  for (const node of field.nodes) {
    dropLargePackets(field, node);
    field.configure(node, { transport: { name: "heartbeat", parameters: files } });
    field.start(node);
  }
  await largeChangesArrive(field);
});

const builds = existsSync(RELEASES) ? readdirSync(RELEASES).filter((name) => /^build-\w+\.tar\.gz$/.test(name)) : [];

test("nodes of earlier releases accept the smaller datagrams", {
  skip: skip || (builds.length === 0 && `missing: ${RELEASES}`),
}, async (t) => {
  const config = { mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };
  const field = await Field.create(t, { networks: true, nodes: builds.length + 1, config });
  for (const [index, node] of field.nodes.entries()) {
    // Their own datagrams of 1,400 bytes need IP fragments.
    for (const link of LINKS.keys()) runOn(field, node, `ip link set dev link${link} mtu 1280`);
    dropLargePackets(field, node);
    const build = builds[index];
    const directory = join(node.directory, "release");
    if (build !== undefined) {
      mkdirSync(directory);
      execFileSync("tar", ["-xzf", join(RELEASES, build), "-C", directory]);
      symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"));
    }
    field.start(node, {}, build === undefined ? PROGRAM : join(directory, "dist/systole.mjs"));
  }
  await largeChangesArrive(field);
});
