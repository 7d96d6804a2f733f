// Defines the `systole remote` commands.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup } from "../../options.ts";

export function remoteCommand(_io: CliIo): Command {
  return commandGroup("remote", "machines that run services without being members: add, list and remove them", []);
}
