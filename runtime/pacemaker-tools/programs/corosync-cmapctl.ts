// corosync-cmapctl: shows the settings and the membership as Corosync's keys, where Corosync is not the backend.

import { configurationKeys, type Key, statisticsKeys } from "../corosync/keys.ts";
import { defineCorosyncTool } from "../corosync/original.ts";
import { ToolError } from "../exit-codes.ts";

const MAPS = new Map([
  ["default", configurationKeys],
  ["icmap", configurationKeys],
  ["stats", statisticsKeys],
]);

export const tool = defineCorosyncTool({
  summary: "Shows all keys, or those that begin with one of the arguments. It changes nothing.",
  options: {
    g: { help: "Show exactly the keys that the arguments name" },
    q: { help: "Show only the values" },
    b: { help: "Show binary values; there are none" },
    m: { value: "MAP", help: "icmap (default), or stats for the state of the links" },
    help: { aliases: "h", help: "Show this help" },
  },
  unsupported: {
    "-s -p -d -D -C": 'The keys are read-only. Change the settings in the node\'s file, or with "systole member".',
    "-t -T": 'Use "systole status --watch".',
  },
  positional: true,
  run: async (options, context) => {
    const names = options.positional;
    const keysOf = MAPS.get(options.get("m") ?? "icmap");
    if (keysOf === undefined) throw new ToolError("usage", `-m takes icmap or stats, not "${options.get("m")}".`);
    if (options.has("g") && names.length === 0) throw new ToolError("usage", "-g needs the name of a key.");

    const keys = keysOf(await (await context.localNode()).report());
    const print = ({ name, type, value }: Key): void =>
      context.print(options.has("q") ? `${value}\n` : `${name} (${type}) = ${value}\n`);

    if (!options.has("g")) {
      const prefixes = names.length === 0 ? [""] : names;
      const found = prefixes.flatMap((prefix) => keys.filter(({ name }) => name.startsWith(prefix)));
      for (const key of found) print(key);
      return found.length === 0 ? "error" : "ok";
    }

    for (const wanted of names) {
      const key = keys.find(({ name }) => name === wanted);
      if (key === undefined) {
        context.printError(`Can't get key ${wanted}. Error CS_ERR_NOT_EXIST\n`);
        return "error";
      }
      print(key);
    }
    return "ok";
  },
});
