// The table of commands, from which each is loaded by its name, agrees with their definitions.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "commander";
import { commandAt } from "../../../runtime/cli/definition.ts";
import { createProgram, outline, runCli } from "../../../runtime/cli/program.ts";
import { SILENT } from "../../docs/commands-page.ts";

const whole = await createProgram(SILENT);
const namesIn = (program: Command) => program.commands.map((command) => command.name());

test("the table has the names of all commands", async () => {
  assert.deepEqual(namesIn(await outline(SILENT, undefined)), namesIn(whole));
});

test("the help lists each command once, in groups under one heading", () => {
  const [, list = ""] = whole.helpInformation().split("\nCommands:\n");
  assert.deepEqual(list.match(/(?<=^ {2})[a-z-]+/gm), [...namesIn(whole), "help"]);
  assert.doesNotMatch(list, /^\S.*:$/m);
  assert.ok(list.split("\n\n").length > 5);
});

test("a command that is loaded alone is the same as in the whole program", async () => {
  for (const command of whole.commands) {
    const alone = commandAt(await outline(SILENT, command.name()), [command.name()]);
    assert.equal(alone?.helpInformation(), command.helpInformation());
  }
});

test("a command's exit code does not depend on that of the process, which a failed test sets", async (t) => {
  const before = process.exitCode;
  t.after(() => {
    process.exitCode = before;
  });

  process.exitCode = 1;
  assert.equal(await runCli(["completion", "bash"], SILENT), 0);
});
