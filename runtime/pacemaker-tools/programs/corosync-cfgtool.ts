// corosync-cfgtool: shows the state of the links where Corosync is not the backend.

import { addressesOf, formatLinks, formatPeers } from "../corosync/links.ts";
import { defineCorosyncTool } from "../corosync/original.ts";
import { ToolError } from "../exit-codes.ts";

export const tool = defineCorosyncTool({
  summary: "Shows the state of the links between the nodes.",
  options: {
    status: { aliases: "s", help: "Show each link of this node, and whom it reaches" },
    brief: { aliases: "b", help: "With -s, show one character for each node" },
    interface: { aliases: "i", value: "LINK", help: "With -s, show only the link of this number or address" },
    nodes: { aliases: "n", help: "Show each reachable node, and its links" },
    address: { aliases: "a", value: "ID", help: "Show the addresses of a node" },
    help: { aliases: "h", help: "Show this help" },
  },
  unsupported: {
    "--reload -R": 'Systole does not read corosync.conf. Change the nodes with "systole member".',
    "--reopen -L": "Systole logs to the journal.",
    "--kill -k": 'Use "systole stop" on that node, or "systole fence".',
    "--shutdown -H --force": 'Use "systole stop".',
  },
  run: async (options, context) => {
    const command = options.last("status", "nodes", "address");
    if (command === undefined) throw new ToolError("usage", "Give one of -s, -n and -a. -h shows the help.");
    const report = await (await context.localNode()).report();
    if (command === "nodes") context.print(formatPeers(report));
    else if (command === "address") {
      const addresses = addressesOf(report, Number(options.get("address")));
      if (addresses.length === 0) throw new ToolError("error", `No node has the id ${options.get("address")}.`);
      context.print(`${addresses.join(" ")}\n`);
    } else {
      const wanted = options.get("interface");
      const links = addressesOf(report, report.node.id).flatMap((address, link) =>
        [undefined, address, `${link}`].includes(wanted) ? [link] : [],
      );
      if (links.length === 0) throw new ToolError("error", `This node has no link ${wanted}.`);
      context.print(formatLinks(report, links, options.has("brief")));
    }
  },
});
