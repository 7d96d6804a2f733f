// crm_node and pacemakerd: node names, membership, and the emulated version.

import { type OptionNames, readOptions } from "./command-words.ts";
import { EXIT, fail, say, type Tool } from "./tool.ts";

/** The emulated release; agents query it to choose their options. */
const PACEMAKER_VERSION = "2.1.5";

const NODE_OPTIONS: OptionNames = {
  values: { "name-for-id": "N" },
  flags: { name: "n", "cluster-id": "i", list: "l", partition: "p", quorum: "q", verbose: "V", quiet: "Q" },
};

/** The last query option wins. */
export const crmNode: Tool = ({ words }, { nodes, self, quorate }) => {
  const given = readOptions(words, NODE_OPTIONS);
  if (typeof given === "string") return fail(EXIT.usage, `crm_node: ${given}`);
  const asked = [...given.keys()].filter((name) => name !== "verbose" && name !== "quiet").at(-1);
  switch (asked) {
    case "name":
      return say(self);
    case "cluster-id":
      return say(`${nodes.find(({ name }) => name === self)?.id ?? ""}`);
    case "list":
      return say(nodes.map(({ id, name, member }) => `${id} ${name} ${member ? "member" : "lost"}`).join("\n"));
    case "partition":
      return say(`${nodes.flatMap(({ name, member }) => (member ? [name] : [])).join(" ")} `);
    case "quorum":
      return say(quorate ? "1" : "0");
    case "name-for-id": {
      const found = nodes.find(({ id }) => `${id}` === given.get("name-for-id"));
      return found === undefined ? fail(EXIT.notFound, "crm_node: There is no such node.") : say(found.name);
    }
    default:
      return fail(EXIT.usage, "crm_node: Give one of --name, --cluster-id, --list, --partition, --quorum.");
  }
};

/** Agents check the version before they trust `crm_node --name`. */
export const pacemakerd: Tool = ({ words }) =>
  words.some((word) => word === "-$" || word === "--version")
    ? say(`Pacemaker ${PACEMAKER_VERSION}`)
    : fail(EXIT.usage, "pacemakerd: Systole runs this cluster. It only says which version of Pacemaker it is like.");
