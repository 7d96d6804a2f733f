// Tests three real nodes on the heartbeat backend without a Heartbeat daemon: they form a cluster, run a service and fail over.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { configuration, Field } from "./field.ts";
import { networksMissing } from "./networks.ts";

const skip = networksMissing() ?? false;

test("nodes on the heartbeat backend alone run a service, and fail over", { skip }, async (t) => {
  const field = await Field.create(t, { networks: true, losesNodes: true });
  const files = { haCf: join(field.directory, "ha.cf"), authkeys: join(field.directory, "authkeys") };
  const haCf = [
    `udpport ${field.port}`,
    "keepalive 200ms",
    "deadtime 2",
    "bcast link0",
    "mcast link1 239.0.0.7 694 1 0",
  ];
  writeFileSync(files.haCf, [...haCf, `node ${field.nodes.map(({ name }) => name).join(" ")}`, ""].join("\n"));
  writeFileSync(files.authkeys, "auth 1\n1 sha1 secret\n", { mode: 0o600 });
  for (const node of field.nodes) {
    field.configure(node, { transport: { name: "heartbeat", parameters: files } });
    field.start(node);
  }
  const [first] = field.nodes;
  if (first === undefined) throw new Error("no nodes");
  await field.together(...field.nodes);
  await field.give(first, configuration(field));
  const on = field.node(await field.runs(first, "app"));
  const left = field.nodes.filter((node) => node !== on);
  const [witness] = left;
  if (witness === undefined) throw new Error("nobody is left");

  await field.powerOff(on);
  await field.together(...left);
  await field.runs(witness, "app", (name) => name !== on.name);
});
