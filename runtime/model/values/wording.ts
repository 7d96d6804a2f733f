// The wording that messages share: plurals, lists and the names of nodes.

/** The form of a word that fits the count: `plural(2, "node")`, `plural(2, "is", "are")`. */
export function plural(count: number, singular: string, several = `${singular}s`): string {
  return count === 1 ? singular : several;
}

/** "1 node", "2 nodes" */
export function counted(count: number, singular: string, several?: string): string {
  return `${count} ${plural(count, singular, several)}`;
}

/** "a, b and c" */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/** "a, b, c and 7 more" */
export function abridged(names: readonly string[], limit: number): string {
  const shown = names.slice(0, limit).join(", ");
  return names.length > limit ? `${shown} and ${names.length - limit} more` : shown;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The name of a node, or "node 7" if the list lacks it. */
export function nodeName(nodes: readonly { readonly id: number; readonly name: string }[], id: number): string {
  return nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}
