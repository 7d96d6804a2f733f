// Parses pcmk_host_map, which maps nodes to a fence device's plugs: "n1:1;n2:2,3" or "n1:plug\ 1;n2:plug\ 2".
//
// A nearly correct parse would power off the wrong plug and report the target as fenced. So a node with an ambiguous
// entry gets no plug and cannot be fenced with this device; `faults` says why.
// Source of the format: Pacemaker Explained, "Special Meta-Attributes for Fencing Resources"; the backslash since
// Pacemaker 2.1.

export interface HostMap {
  /** By lower-case node name. */
  readonly plugs: ReadonlyMap<string, string>;
  /** The names as written, by plug. Of several nodes with one plug, the last. */
  readonly nodes: ReadonlyMap<string, string>;
  /** Lower-case names of the nodes with an ambiguous entry. */
  readonly doubtful: ReadonlySet<string>;
  readonly faults: readonly string[];
}

/** A semicolon or whitespace ends an entry; a backslash escapes the next character. */
const PARTS = /(?:\\[\s\S]|[^;\\])+|\\$/g;
const ENTRIES = /(?:\\[\s\S]|[^\s\\])+|\\$/g;
/** The first ":" or "=" ends the node's name. */
const NODE_AND_PLUG = /^((?:\\[\s\S]|[^:=\\])+)[:=]((?:\\[\s\S]|[^\\])+)$/;

export function readHostMap(text: string): HostMap {
  const plugs = new Map<string, string>();
  const nodes = new Map<string, string>();
  const faults: string[] = [];
  const doubtful = new Set<string>();

  for (const [part] of text.matchAll(PARTS)) {
    const entries = [...part.matchAll(ENTRIES)].map(([entry]) => ({ entry, match: NODE_AND_PLUG.exec(entry) }));
    const wrong = entries.find(({ match }) => match === null);
    if (wrong !== undefined) {
      // In "n1:plug 1", the entry before the stray token is suspect too.
      const why = `"${wrong.entry}" is not a node with its plug`;
      faults.push(`In "${part.trim()}", ${why}. Write NODE:PLUG, with a backslash before each space in a name.`);
      for (const { match } of entries) doubtful.add(unescaped(match?.[1] ?? "").toLowerCase());
      continue;
    }

    for (const { match } of entries) {
      const node = unescaped(match?.[1] ?? "");
      const plug = unescaped(match?.[2] ?? "");
      const other = plugs.get(node.toLowerCase());
      plugs.set(node.toLowerCase(), plug);
      nodes.set(plug, node);
      if (other === undefined || other === plug) continue;
      doubtful.add(node.toLowerCase());
      const both = `${node}:${other},${plug}`;
      faults.push(
        `${node} has two plugs, "${other}" and "${plug}". If the device can switch both at once, write ${both}.`,
      );
    }
  }

  for (const node of doubtful) plugs.delete(node);
  return { plugs, nodes, doubtful, faults };
}

function unescaped(text: string): string {
  return text.replace(/\\([\s\S])/g, "$1");
}
