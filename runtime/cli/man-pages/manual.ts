// Collects the man pages of the release: commands, the configuration file and the options. Run as a program, it writes
// them into a directory for packaging.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { entry, section, text } from "../../authoring/docs/roff.ts";
import {
  OPERATION_META_DESCRIPTIONS,
  type OptionDescription,
  PROPERTY_DESCRIPTIONS,
  RESOURCE_META_DESCRIPTIONS,
} from "../../model/validate/option-descriptions.ts";
import { processIo } from "../io.ts";
import { createProgram } from "../program.ts";
import { simulateCommand } from "../simulate/command.ts";
import { commandPages, page } from "./command-pages.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** The pages by file name, such as systole-resource.1. */
export async function manPages(): Promise<ReadonlyMap<string, string>> {
  const io = processIo();
  const program = await createProgram(io);
  // `simulate` is loaded lazily, so the program has only a stub of it.
  const commands = program.commands.map((command) => (command.name() === "simulate" ? simulateCommand(io) : command));
  const pages = [...commandPages(program, commands)].map(([name, content]) => [`${name}.1`, content] as const);
  return new Map([...pages, ["systole.json.5", configurationPage()], ["systole-options.7", optionsPage()]]);
}

/** Built from the tables in docs/reference/configuration.md, which a test compares with the schema. */
function configurationPage(): string {
  const source = readFileSync(join(ROOT, "docs/reference/configuration.md"), "utf8");
  const plain = (cell: string): string => cell.replace(/\[(.+?)\]\(.+?\)/g, "$1").replaceAll("`", "");
  const keys = [...source.matchAll(/^\| `(.+?)` \| (.+?) \| (.+?) \| (.+) \|$/gm)].flatMap(
    ([, key = "", type = "", without = "", meaning = ""]) =>
      entry(key, plain(meaning), plain(without === "required" ? `${type}, required` : `${type}, default ${without}`)),
  );
  return page(
    "systole.json",
    "configuration file of a node of Systole",
    [
      ...section("DESCRIPTION", [
        text(
          "Each node reads one JSON file when it starts, usually /etc/systole/node.json. Keys in lists and objects are written with [] and dots here.",
        ),
      ]),
      ...section("KEYS", keys),
      ...section("SEE ALSO", [text("systole(1), systole-node(1), systole-options(7)")]),
    ],
    "5",
  );
}

function optionsPage(): string {
  const part = (title: string, descriptions: Readonly<Record<string, OptionDescription>>): string[] =>
    section(
      title,
      Object.entries(descriptions).flatMap(([name, { text: meaning, without }]) =>
        meaning === undefined ? [] : entry(name, meaning, without === undefined ? "" : `default ${without}`),
      ),
    );
  return page(
    "systole-options",
    "options of a cluster, its resources and their operations",
    [
      ...part("CLUSTER", PROPERTY_DESCRIPTIONS),
      ...part("RESOURCES", RESOURCE_META_DESCRIPTIONS),
      ...part("OPERATIONS", OPERATION_META_DESCRIPTIONS),
      ...section("SEE ALSO", [text("systole-property(1), systole-defaults(1)")]),
    ],
    "7",
  );
}

const [, program, directory] = process.argv;
if (program === fileURLToPath(import.meta.url) && directory !== undefined) {
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of await manPages()) writeFileSync(join(directory, name), content);
}
