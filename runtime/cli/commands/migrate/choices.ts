// Turns the command-line flags of `systole migrate` into the `Choices` that the conversion takes.

import { usage } from "../../../client/errors.ts";
import { given } from "../../../kernel/objects.ts";
import type { Choices } from "../../../migration/pacemaker/types.ts";
import type { CliIo } from "../../io.ts";
import { readTokenFile } from "../cluster/setup.ts";
import { clusterSettings, mergeSettings, readSettings } from "../cluster/setup-flags.ts";
import type { ChoiceFlags } from "./choice-options.ts";

export async function choicesOf(io: CliIo, flags: ChoiceFlags): Promise<Choices> {
  const { unfenced, force, watchdog, arbiterTokenFile } = flags;
  if (unfenced && (watchdog !== undefined || flags.arbiter !== undefined))
    throw usage("--unfenced replaces a watchdog and an arbiter. Choose one of the two ways.");
  if (force && !unfenced) throw usage("--force belongs to --unfenced. It overrides no other finding.");

  const token = arbiterTokenFile === undefined ? undefined : await readTokenFile(io, arbiterTokenFile);
  return {
    ...given({ unfenced, force, watchdog, addresses: flags.address }),
    stateless: (flags.stateless ?? []).flatMap((list) => list.split(",")).filter((id) => id !== ""),
    keepsCorosync: flags.transport === "corosync",
    settings: mergeSettings(clusterSettings(flags, token?.trim()), readSettings(flags.set)),
  };
}
