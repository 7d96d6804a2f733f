// pcmk_host_map: what a fence device calls each node, such as "n1:1;n2:2,3" or "n1:plug\ 1;n2:plug\ 2".
//
// A reading that is only nearly right cuts the power of the wrong plug, reads "off" there, and counts it as the victim's. So where an entry
// is in doubt the node has no plug and cannot be fenced with this device; `faults` says which one and why.
// Source of the form: Pacemaker Explained, "Special Meta-Attributes for Fencing Resources"; the backslash since Pacemaker 2.1.

export interface HostMap {
  /** Plugs by the node's name in lower case: upper and lower case are the same. */
  readonly plugs: ReadonlyMap<string, string>;
  /** Nodes, also in lower case, that stand in it without a plug that is certain. */
  readonly doubtful: ReadonlySet<string>;
  /** Sentences that each name a part of the value. */
  readonly faults: readonly string[];
}

/** A semicolon ends an entry, and so does white space; any character after a backslash stands for itself. */
const PARTS = /(?:\\[\s\S]|[^;\\])+|\\$/g;
const ENTRIES = /(?:\\[\s\S]|[^\s\\])+|\\$/g;
/** The first ":" or "=" ends the node's name. */
const NODE_AND_PLUG = /^((?:\\[\s\S]|[^:=\\])+)[:=]((?:\\[\s\S]|[^\\])+)$/;

/** Reads a map. */
export function readHostMap(text: string): HostMap {
  const plugs = new Map<string, string>();
  const faults: string[] = [];
  const doubtful = new Set<string>();
  for (const [part] of text.matchAll(PARTS)) {
    const entries = [...part.matchAll(ENTRIES)].map(([entry]) => ({ entry, match: NODE_AND_PLUG.exec(entry) }));
    const wrong = entries.find(({ match }) => match === null);
    if (wrong !== undefined) {
      // "n1:plug 1": what stands before it was not meant so either.
      const why = `"${wrong.entry}" is not a node with its plug`;
      faults.push(`In "${part.trim()}", ${why}. Write NODE:PLUG, with a backslash before each space in a name.`);
      for (const { match } of entries) doubtful.add(unescaped(match?.[1] ?? "").toLowerCase());
      continue;
    }
    for (const { match } of entries) {
      const [node, plug] = [unescaped(match?.[1] ?? ""), unescaped(match?.[2] ?? "")];
      const other = plugs.get(node.toLowerCase());
      plugs.set(node.toLowerCase(), plug);
      if (other === undefined || other === plug) continue;
      doubtful.add(node.toLowerCase());
      const both = `${node}:${other},${plug}`;
      faults.push(
        `${node} has two plugs, "${other}" and "${plug}". If the device can switch both at once, write ${both}.`,
      );
    }
  }
  for (const node of doubtful) plugs.delete(node);
  return { plugs, doubtful, faults };
}

function unescaped(text: string): string {
  return text.replace(/\\([\s\S])/g, "$1");
}
