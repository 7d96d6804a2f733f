// Index for constant-time lookup of a child among many siblings.
//
// Most changes replace or append a child, which keeps all positions. So versions of a list share one index, of which
// each uses a prefix.

interface Child {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
}

type Id = string | undefined;

interface Table {
  readonly ids: Id[];
  /** The first position of each id. */
  readonly places: Map<Id, number>;
  /** Ids that occur more than once. */
  readonly repeated: Set<Id>;
}

/** The length from which a list gets an index. Shorter lists are faster to scan. */
export const MANY_CHILDREN = 64;

const tables = new WeakMap<readonly Child[], Table>();

/**
 * The index of the first child at or after `from` with this name and id, or -1. An undefined id matches a child without
 * one.
 */
export function indexOfChild(children: readonly Child[], name: string, id: Id, from = 0): number {
  let start = from;
  let end = children.length;
  if (end >= MANY_CHILDREN) {
    const { places, repeated } = tableOf(children);
    const first = places.get(id) ?? end;
    start = Math.max(start, first);
    if (!repeated.has(id)) end = Math.min(end, first + 1);
  }
  for (let at = start; at < end; at += 1) {
    const child = children[at];
    if (child?.name === name && child.attributes["id"] === id) return at;
  }
  return -1;
}

/** Copies the list with children replaced and appended, and keeps its index if possible. */
export function spliceChildren<One extends Child>(
  children: readonly One[],
  replaced: Iterable<readonly [at: number, child: One]>,
  added: readonly One[] = [],
): readonly One[] {
  const next = added.length === 0 ? children.slice() : children.concat(added);
  let table = children.length < MANY_CHILDREN ? undefined : tables.get(children);
  for (const [at, child] of replaced) {
    next[at] = child;
    if (table?.ids[at] !== child.attributes["id"]) table = undefined;
  }
  if (table !== undefined && extend(table, next, children.length)) tables.set(next, table);
  return next;
}

function tableOf(children: readonly Child[]): Table {
  let table = tables.get(children);
  if (table === undefined) {
    table = { ids: [], places: new Map(), repeated: new Set() };
    extend(table, children, 0);
    tables.set(children, table);
  }
  return table;
}

/** Indexes the children from `from` on. Returns false if another version of the list has diverged there. */
function extend({ ids, places, repeated }: Table, children: readonly Child[], from: number): boolean {
  for (let at = from; at < children.length; at += 1) {
    const id = children[at]?.attributes["id"];
    if (at < ids.length) {
      if (ids[at] !== id) return false;
      continue;
    }
    ids.push(id);
    if (places.has(id)) repeated.add(id);
    else places.set(id, at);
  }
  return true;
}
