// A running three-node cluster with a spare fourth machine, for tests of member and key changes.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { configuration, dummy, Field, type FieldNode, PROGRAM } from "./field.ts";

/** The first three nodes run the service `app`. The file of the fourth names all four. */
export async function threeOfFour(
  t: Parameters<typeof Field.create>[0],
  options: Record<string, string> = {},
  install = (_field: Field) => PROGRAM,
) {
  const field = await Field.create(t, { nodes: 4, losesNodes: true });
  const [one, two, three, four] = field.nodes;
  assert.ok(one && two && three && four);
  for (const node of [one, two, three]) {
    const config: { nodes: unknown[] } = JSON.parse(readFileSync(node.configPath, "utf8"));
    field.configure(node, { nodes: config.nodes.slice(0, 3), keyFile: ownKey(field, node) });
  }
  field.configure(four, { keyFile: ownKey(field, four) });
  const program = install(field);
  for (const node of [one, two, three]) field.start(node, {}, program);
  await field.together(one, two, three);
  const withFour = configuration(field, { resources: dummy("app"), options });
  await field.give(one, withFour.replace(/<node id="4".*?(\/>|<\/node>)/, ""));
  await field.runs(one, "app");
  return { field, one, two, three, four, program };
}

export function keyFileOf(node: FieldNode): string {
  return join(node.directory, "own.key");
}

/** Copies the shared key into a separate file for the node. */
function ownKey(field: Field, node: FieldNode): string {
  writeFileSync(keyFileOf(node), readFileSync(join(field.directory, "cluster.key")), { mode: 0o600 });
  return basename(keyFileOf(node));
}

export function namesIn(node: FieldNode): string[] {
  const { nodes }: { nodes: { name: string }[] } = JSON.parse(readFileSync(node.configPath, "utf8"));
  return nodes.map(({ name }) => name);
}

/** The arguments of `systole member add` for this name, with the test cluster's addresses for this id. */
export function adding(name: string, id: number): string[] {
  return ["member", "add", name, "--address", `127.30.0.${id}`, "--address", `127.40.0.${id}`];
}

export async function does(field: Field, node: FieldNode, ...words: readonly string[]): Promise<string> {
  const { code, out, err } = await field.systole(node, ...words);
  assert.equal(
    code,
    0,
    `systole ${words.join(" ")}: ${err}\n${field.nodes.map((each) => field.log(each, 8)).join("\n\n")}`,
  );
  return out;
}

export async function stop(field: Field, node: FieldNode): Promise<void> {
  field.signal(node, "SIGTERM");
  assert.equal(await field.ended(node), 0, field.log(node));
}
