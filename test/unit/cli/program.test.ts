// The CLI loads only the command that it runs, by its name in a table (`outline`). Tests that the table agrees with the
// commands' definitions, and that all commands take the common flags.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "commander";
import { commandAt, harmlessCommands, withMembers } from "../../../runtime/cli/definition.ts";
import { acceptCommonFlags } from "../../../runtime/cli/options.ts";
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

const hasFlag = (command: Command, flag: string) => command.options.some(({ long }) => long === flag);
const nameOf = (command: Command) => `${command.parent?.name()} ${command.name()}`;

test("every creating command takes --if-missing", () => {
  const creating = withMembers(whole).filter((command) => /^(create|add|init|join|grant)$/.test(command.name()));
  assert.ok(creating.length > 10);
  assert.deepEqual(creating.filter((command) => !hasFlag(command, "--if-missing")).map(nameOf), []);
});

test("every changing command takes --yes, --wait and --no-wait, and keeps its default", async () => {
  const changing = withMembers(await createProgram(SILENT)).filter(
    (command) =>
      /^(create|start|init|join)$/.test(command.name()) ||
      (hasFlag(command, "--socket") && !harmlessCommands.has(command)),
  );
  assert.ok(changing.length > 60);

  for (const command of changing) {
    const waitsByDefault = command.getOptionValue("wait");
    acceptCommonFlags(command);
    assert.deepEqual(command.parseOptions(["--yes"]).unknown, [], nameOf(command));

    const values = [[], ["--no-wait"], ["--wait"]].map((flags) => {
      command.parseOptions(flags);
      return command.getOptionValue("wait");
    });
    assert.deepEqual(values, [waitsByDefault, false, true], nameOf(command));
  }
});
