// Aliases, and the hints for unknown commands.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Command } from "commander";
import { ALIASES, withoutAlias } from "../../../runtime/cli/aliases.ts";
import { commandAt } from "../../../runtime/cli/definition.ts";
import { processIo } from "../../../runtime/cli/io.ts";
import { createProgram } from "../../../runtime/cli/program.ts";
import { suggestCommand } from "../../../runtime/cli/suggestions.ts";
import { FakeNode, systole } from "./fake-node.ts";

const program = await createProgram(processIo());

test("each alias resolves to a command, and shadows none", () => {
  for (const [alias, command] of ALIASES) {
    assert.equal(commandAt(program, alias.split(" ")), undefined, alias);
    assert.ok(commandAt(program, command.split(" ")), command);
    assert.deepEqual(withoutAlias([...alias.split(" "), "x", "--json"]), [...command.split(" "), "x", "--json"]);
  }
});

test("an alias does what its command does", async (t) => {
  const [viaAlias, viaCommand] = [await FakeNode.start(), await FakeNode.start()];
  t.after(() => Promise.all([viaAlias.stop(), viaCommand.stop()]));
  const pairs = [
    ["resource disable web", "resource stop web"],
    ["resource enable web", "resource start web"],
    ["resource ban web n2 --no-wait", "resource move web --from n2 --no-wait"],
    ["node standby n2", "standby n2"],
    ["node unstandby n2", "online n2"],
    ["stonith level add n1 1 power", "fence level add n1 1 power"],
  ] as const;
  for (const [alias, command] of pairs) {
    const before = viaAlias.cib;
    assert.deepEqual(await viaAlias.run(alias), await viaCommand.run(command));
    assert.notEqual(viaAlias.cib, before, alias);
    assert.deepEqual(viaAlias.cib, viaCommand.cib);
  }
});

test("a configuration file may have the name of an alias", (t) => {
  const [directory, before] = [mkdtempSync(join(tmpdir(), "systole-alias-")), process.cwd()];
  t.after(() => {
    process.chdir(before);
    rmSync(directory, { recursive: true });
  });
  process.chdir(directory);
  writeFileSync("standby", "{}");
  assert.deepEqual(withoutAlias(["node", "standby", "--check"]), ["node", "standby", "--check"]);
  assert.deepEqual(withoutAlias(["node", "standby", "n2"]), ["standby", "n2"]);
});

const DESTRUCTIVE =
  /(^| )(stop|disable|delete|remove|fence|confirm|standby|ban|move|restart|reinit|restore|recover|revoke|undo|apply|rollback|clear|cleanup|refresh|unclone|ungroup|unmanage|maintenance|change|set|update|node)$/;
const HARMLESS_WORDS = [
  ..."show status stat state stats list ls get info top shop step see view look read print display describe dump config".split(
    " ",
  ),
  ..."help why check test verify log logs history start enable online fences fencing nodes more review result rest".split(
    " ",
  ),
  ..."detail details report remote resolve stand find conf plan query diff version".split(" "),
];

/** The paths of `command` and of all commands below it, as far as they have subcommands. */
function paths(command: Command, path: readonly string[]): (readonly string[])[] {
  if (command.commands.length === 0) return [];
  return [path, ...command.commands.flatMap((member) => paths(member, [...path, member.name()]))];
}

test("no harmless input suggests a destructive command, at any level", () => {
  const all = [...paths(program, []), ["stonith"]];
  assert.ok(all.length > 15);
  for (const path of all) {
    for (const word of HARMLESS_WORDS) {
      assert.doesNotMatch(suggestCommand(program, path, word) ?? "", DESTRUCTIVE, [...path, word].join(" "));
    }
  }
});

test("a typo gets a suggestion", async () => {
  const hint = async (line: string) => /Did you mean "(.+?)"/.exec((await systole(line.split(" "))).err)?.[1];
  assert.equal(await hint("show web"), "resource show");
  assert.equal(await hint("cluster show"), undefined);
  assert.equal(await hint("resource stpo web"), "stop");
  assert.equal(await hint("resource enabel web"), "enable");
  assert.equal(await hint("stonith craete"), "create");
  assert.equal(await hint("what_if"), "what-if");
  assert.equal(await hint("logs web"), "resource logs");
  assert.equal(await hint("fencin"), "fencing");
  assert.equal(await hint("resouce list"), "resource");
});
