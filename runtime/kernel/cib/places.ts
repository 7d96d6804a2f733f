// Finds a child among thousands of siblings without looking at the others.
//
// A long list of children gets a table from ids to places. Most changes replace a child or add one at the end, which leaves all places as
// they are. So all versions of a list share one table: each of them has the ids with which the table begins.

/** What is known of an element here. */
interface Child {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
}

type Id = string | undefined;

interface Table {
  readonly ids: Id[];
  /** The first place of each id. */
  readonly places: Map<Id, number>;
  /** Ids that have further places. */
  readonly repeated: Set<Id>;
}

/** A shorter list is quicker to look through. */
export const MANY_CHILDREN = 64;

const tables = new WeakMap<readonly Child[], Table>();

/** The first place, from `from` on, of a child with this name and id; -1 when there is none. Without an id: a child that has none. */
export function placeOf(children: readonly Child[], name: string, id: Id, from = 0): number {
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

/** A new list: `replaced` stand at their places, and `added` at the end. */
export function withPlaces<One extends Child>(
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

/** Enters the children from this place on. False when another version of the list has other ones there. */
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
