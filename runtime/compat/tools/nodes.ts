// crm_node and pacemakerd: node names, membership, and the emulated version.

import { type OptionNames, readOptions } from "./options.ts";
import { EXIT, fail, printLine, type Tool } from "./tool.ts";

/** The emulated release; agents query it to choose their options. */
const PACEMAKER_VERSION = "2.1.5";

const NODE_OPTIONS: OptionNames = {
  values: { "name-for-id": "N" },
  flags: { name: "n", "cluster-id": "i", list: "l", partition: "p", quorum: "q", verbose: "V", quiet: "Q" },
};

/** The last query option wins. */
export const crmNode: Tool = ({ words: args }, { nodes, self, quorate }) => {
  const given = readOptions(args, NODE_OPTIONS);
  if (typeof given === "string") return fail(EXIT.usage, `crm_node: ${given}`);
  const queried = [...given.keys()].filter((name) => name !== "verbose" && name !== "quiet").at(-1);
  switch (queried) {
    case "name":
      return printLine(self);
    case "cluster-id":
      return printLine(`${nodes.find(({ name }) => name === self)?.id ?? ""}`);
    case "list":
      return printLine(nodes.map(({ id, name, member }) => `${id} ${name} ${member ? "member" : "lost"}`).join("\n"));
    case "partition":
      return printLine(`${nodes.flatMap(({ name, member }) => (member ? [name] : [])).join(" ")} `);
    case "quorum":
      return printLine(quorate ? "1" : "0");
    case "name-for-id": {
      const found = nodes.find(({ id }) => `${id}` === given.get("name-for-id"));
      return found === undefined ? fail(EXIT.notFound, "crm_node: There is no such node.") : printLine(found.name);
    }
    default:
      return fail(EXIT.usage, "crm_node: Give one of --name, --cluster-id, --list, --partition, --quorum.");
  }
};

/** Agents check the version before they trust `crm_node --name`. */
export const pacemakerd: Tool = ({ words: args }) =>
  args.some((arg) => arg === "-$" || arg === "--version")
    ? printLine(`Pacemaker ${PACEMAKER_VERSION}`)
    : fail(EXIT.usage, "pacemakerd: Systole runs this cluster. It only says which version of Pacemaker it is like.");
