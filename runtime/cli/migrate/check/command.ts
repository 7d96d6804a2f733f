// Defines `systole migrate check`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { verb } from "../../options.ts";
import { choiceOptions } from "../choice-options.ts";
import type { CheckFlags } from "./handlers.ts";

export function checkVerb(io: CliIo): Command {
  return choiceOptions(
    verb("check", "list what would differ if Systole took over this Pacemaker cluster; changes nothing", [
      "systole migrate check",
      "systole migrate check --unfenced --stateless vip,web",
    ]),
  ).action(async (flags: CheckFlags) => (await import("./handlers.ts")).runCheck(io, flags));
}
