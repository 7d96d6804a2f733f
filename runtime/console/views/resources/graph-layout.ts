// Lays a small directed graph out in columns, from left to right. A link that spans several columns gets a lane, a thin
// empty row, in each column between its ends, so that it crosses no box.

export const BOX_WIDTH = 228;
export const COLUMN_GAP = 130;
const ROW_GAP = 14;
const LANE_HEIGHT = 8;

export interface Box {
  readonly id: string;
  readonly height: number;
}

export interface Link {
  readonly from: string;
  readonly to: string;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Layout<Of extends Link> {
  readonly width: number;
  readonly height: number;
  /** The top left corner of each box. */
  readonly corners: ReadonlyMap<string, Point>;
  /**
   * The route of each link. `lanes` has the left end of each of its lanes, from left to right. A `reversed` link points
   * to the left, because it closes a cycle.
   */
  readonly routes: readonly { readonly link: Of; readonly reversed: boolean; readonly lanes: readonly Point[] }[];
}

/** A box or a lane, with the slots that it is linked to on each side. */
interface Slot {
  readonly height: number;
  readonly left: Slot[];
  readonly right: Slot[];
  column: number;
  y: number;
}

const slot = (height: number, column = 0): Slot => ({ height, left: [], right: [], column, y: 0 });
const pointOf = ({ column, y }: Slot): Point => ({ x: column * (BOX_WIDTH + COLUMN_GAP), y });

/** Of the links in a cycle, the last is reversed. Links within one box are left out. */
export function layOut<Of extends Link>(boxes: readonly Box[], links: readonly Of[]): Layout<Of> {
  const slots = new Map(boxes.map(({ id, height }) => [id, slot(height)]));
  const directed = links.flatMap((link) => {
    const from = slots.get(link.from);
    const to = slots.get(link.to);
    if (from === undefined || to === undefined || from === to) return [];
    const reversed = reaches(to, from);
    const [left, right] = reversed ? [to, from] : [from, to];
    join(left, right);
    return { link, reversed, left, right };
  });

  const all = [...slots.values()];
  assignColumns(all);

  // Link the slots again, this time through the lanes.
  for (const box of all) box.left.length = box.right.length = 0;
  const routed = directed.map(({ link, reversed, left, right }) => {
    const lanes = Array.from({ length: right.column - left.column - 1 }, (_, at) =>
      slot(LANE_HEIGHT, left.column + 1 + at),
    );
    [...lanes, right].reduce(join, left);
    return { link, reversed, lanes };
  });

  const columns = Math.max(0, ...all.map(({ column }) => column)) + 1;
  const height = assignRows([...all, ...routed.flatMap(({ lanes }) => lanes)], columns);
  return {
    width: columns * (BOX_WIDTH + COLUMN_GAP) - COLUMN_GAP,
    height,
    corners: new Map([...slots].map(([id, box]) => [id, pointOf(box)])),
    routes: routed.map((route) => ({ ...route, lanes: route.lanes.map(pointOf) })),
  };
}

function join(left: Slot, right: Slot): Slot {
  left.right.push(right);
  right.left.push(left);
  return right;
}

function reaches(from: Slot, to: Slot): boolean {
  const found = new Set([from]);
  for (const reached of found) for (const next of reached.right) found.add(next);
  return found.has(to);
}

/**
 * Puts each box in the column of its longest path from the left, then moves it right, up to the boxes that it links to.
 */
function assignColumns(slots: readonly Slot[]): void {
  for (const _ of slots) for (const box of slots) box.column = Math.max(0, ...box.left.map(({ column }) => column + 1));
  for (const box of slots.toSorted((a, b) => b.column - a.column))
    if (box.right.length > 0) box.column = Math.min(...box.right.map(({ column }) => column)) - 1;
}

/**
 * Centres each column, and sorts it by the mean position of its left neighbours, for few crossings. Returns the height.
 */
function assignRows(slots: readonly Slot[], count: number): number {
  const columns = Array.from({ length: count }, (_, at) => slots.filter(({ column }) => column === at));
  const heightOf = (column: readonly Slot[]): number =>
    column.reduce((sum, item) => sum + item.height + ROW_GAP, -ROW_GAP);
  const height = Math.max(0, ...columns.map(heightOf));
  const pull = ({ left }: Slot): number =>
    left.length === 0
      ? height
      : left.reduce((sum, neighbour) => sum + neighbour.y + neighbour.height / 2, 0) / left.length;
  for (const column of columns) {
    let y = Math.round((height - heightOf(column)) / 2);
    for (const item of column.sort((a, b) => pull(a) - pull(b))) {
      item.y = y;
      y += item.height + ROW_GAP;
    }
  }
  return height;
}
