// corosync-quorumtool: shows membership and votes where Corosync is not the backend.

import { defineCorosyncTool } from "../corosync/original.ts";
import { formatMembers, formatQuorum, type QuorumFormat } from "../corosync/quorum.ts";
import { ToolError } from "../exit-codes.ts";

const NOT_QUORATE = 2;
const ORDERS: Readonly<Record<string, QuorumFormat["order"]>> = { a: "address", n: "name", i: "id" };

export const tool = defineCorosyncTool({
  summary: "Shows the membership and the votes of the cluster. The status exits with 2 if there is no quorum.",
  options: {
    s: { help: "Show the quorum status (default)" },
    l: { help: "List the members" },
    p: { help: "Always show the column Qdevice, for parsers" },
    H: { help: "Show node ids in hexadecimal" },
    i: { help: "Show addresses instead of names" },
    a: { help: "With -i, show the addresses of all links" },
    o: { value: "a|n|i", help: "Sort by address (default), name or node id" },
    help: { aliases: "h", help: "Show this help" },
    version: { aliases: "V", help: "Show the emulated version of Pacemaker" },
  },
  unsupported: {
    "-m": 'Use "systole status --watch".',
    "-e": 'Use "systole property set systole-expected-votes N".',
    "-v -n": 'Set "votes" in the configuration file of each node.',
    "-f": 'Remove "arbiter" from the configuration file of each node.',
  },
  run: async (options, context) => {
    const letter = options.get("o") ?? "a";
    const order = Object.hasOwn(ORDERS, letter) ? ORDERS[letter] : undefined;
    if (order === undefined) throw new ToolError("usage", `-o takes a, n or i, not "${letter}".`);
    const addresses = options.has("a") ? "all-addresses" : "address";
    const names = options.has("i") ? addresses : "name";
    const format = { isParsable: options.has("p"), isHexadecimal: options.has("H"), names, order } as const;
    const report = await (await context.localNode()).report();
    const isList = options.last("s", "l") === "l";
    context.print((isList ? formatMembers : formatQuorum)(report, format));
    return isList || report.standing?.quorate === true ? "ok" : NOT_QUORATE;
  },
});
