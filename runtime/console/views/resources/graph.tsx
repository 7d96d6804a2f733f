// The graph of a resource's dependencies: boxes with links over an SVG of arrows, and the same as sentences.

import { useEffect, useId, useMemo, useRef } from "preact/hooks";
import type { Dependency, DependencyGraph } from "../../../model/dependencies.ts";
import type { States } from "../../../model/status/states.ts";
import { href } from "../../data/route.ts";
import { Card, Scroller } from "../../ui/layout.tsx";
import { ResourceState } from "../../ui/states.tsx";
import { BOX_WIDTH, COLUMN_GAP, type Layout, type Link, layOut, type Point } from "./graph-layout.ts";
import { kindOf, nodesOf, type TreeRow, treeRows } from "./tree.ts";
import "./graph.css";

/** As in graph.css. */
const HEAD_HEIGHT = 54;
const MEMBER_HEIGHT = 30;
const MAX_MEMBERS = 6;
const LABEL_HEIGHT = 14;

interface ResourceBox {
  readonly id: string;
  readonly height: number;
  readonly row: TreeRow;
  readonly members: readonly TreeRow[];
  readonly omitted: number;
}

/** All dependencies of one resource on another. `from` and `to` are their boxes. */
interface Arrow extends Link {
  readonly dependencies: readonly [Dependency, ...Dependency[]];
}

interface Props {
  id: string;
  graph: DependencyGraph;
  rows: ReadonlyMap<string, TreeRow>;
  states: States;
}

export function Dependencies({ id, graph, rows, states }: Props) {
  const named = new Set([id, ...graph.dependencies.flatMap(({ primary, dependent }) => [primary, dependent])]);
  const boxes = graph.resources.flatMap((top) => boxOf(rows.get(top), named));
  const sizes = boxes.map((box) => `${box.id} ${box.height}`).join();
  const layout = useMemo(() => layOut(boxes, arrowsOf(graph, rows)), [graph, sizes]);

  const graphElement = useRef<HTMLDivElement>(null);
  // Scroll the first resource's box to the centre.
  useEffect(() => {
    const scroller = graphElement.current?.closest(".scroller");
    const x = layout.corners.get(graph.resources[0] ?? "")?.x ?? 0;
    scroller?.scrollTo({ left: x + BOX_WIDTH / 2 - scroller.clientWidth / 2 });
  }, [layout.width]);

  if (graph.dependencies.length === 0 && boxes.every(({ members }) => members.length < 2)) return null;
  return (
    <Card title="Dependencies" flush>
      <Scroller label="Graph of the dependencies">
        <div ref={graphElement} class="graph" style={pixels({ width: layout.width, height: layout.height })}>
          <Arrows layout={layout} boxes={boxes} />
          {boxes.map((box) => (
            <Box key={box.id} box={box} corner={layout.corners.get(box.id)} current={id} states={states} />
          ))}
        </div>
      </Scroller>
      {!graph.complete && (
        <p class="resource-note muted">Only the nearest are shown. Open one of them to follow its dependencies.</p>
      )}
      <Sentences graph={graph} boxes={boxes} />
    </Card>
  );
}

function pixels(lengths: Readonly<Record<string, number>>): Record<string, string> {
  return Object.fromEntries(Object.entries(lengths).map(([name, length]) => [name, `${length}px`]));
}

/**
 * The box of a top-level resource. A long group shows the members that have arrows (`named`), and then its first
 * members.
 */
function boxOf(row: TreeRow | undefined, named: ReadonlySet<string>): ResourceBox[] {
  if (row === undefined) return [];
  const all = treeRows(row.resource.members);
  const needed = all.filter(({ resource }) => named.has(resource.id));
  const kept = new Set([...new Set([...needed, ...all])].slice(0, Math.max(MAX_MEMBERS, needed.length)));
  const members = all.filter((member) => kept.has(member));
  const omitted = all.length - members.length;
  const height = HEAD_HEIGHT + MEMBER_HEIGHT * (members.length + Math.sign(omitted));
  return [{ id: row.resource.id, height, row, members, omitted }];
}

/**
 * One arrow for each pair of resources. Orderings come first, so they decide what is on the left if colocations
 * disagree.
 */
function arrowsOf({ dependencies }: DependencyGraph, rows: Props["rows"]): Arrow[] {
  const boxId = (id: string): string => rows.get(id)?.parents[0]?.id ?? id;
  const sorted = dependencies.toSorted((a, b) => Number(b.kind === "order") - Number(a.kind === "order"));
  return [...Map.groupBy(sorted, (dependency) => `${dependency.primary} ${dependency.dependent}`).values()].flatMap(
    ([first, ...rest]) =>
      first ? { from: boxId(first.primary), to: boxId(first.dependent), dependencies: [first, ...rest] as const } : [],
  );
}

function Arrows({ layout, boxes }: { layout: Layout<Arrow>; boxes: readonly ResourceBox[] }) {
  const marker = useId();
  const anchor = (boxId: string, id: string): Point => {
    const { x = 0, y = 0 } = layout.corners.get(boxId) ?? {};
    const at = boxes.find((box) => box.id === boxId)?.members.findIndex(({ resource }) => resource.id === id) ?? -1;
    return { x, y: y + (at < 0 ? HEAD_HEIGHT / 2 : HEAD_HEIGHT + MEMBER_HEIGHT * (at + 0.5)) };
  };

  const labels: Point[] = [];
  const drawn = layout.routes.map(({ link: { from, to, dependencies }, reversed, lanes }) => {
    const primary = anchor(from, dependencies[0].primary);
    const dependent = anchor(to, dependencies[0].dependent);
    // A reversed arrow is offset, because another may join the same two points.
    const [left, right] = reversed ? [dependent, primary].map(({ x, y }) => ({ x, y: y + 10 })) : [primary, dependent];
    const [start = primary, next = dependent, ...rest] = [left, ...lanes, right].flatMap((point) => point ?? []);
    const texts = [...new Set(dependencies.map(({ label }) => label))].map((text, at, all) => {
      const y = (start.y + next.y) / 2 + (at - all.length / 2) * LABEL_HEIGHT + (all.length === 1 ? 2 : 10);
      return { text, ...freePlace(labels, { x: next.x - COLUMN_GAP / 2, y }) };
    });
    return { path: pathThrough(start, [next, ...rest]), reversed, texts, dependencies };
  });

  return (
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      <marker
        id={marker}
        viewBox="0 0 8 8"
        refX="8"
        refY="4"
        markerWidth="6"
        markerHeight="6"
        orient="auto-start-reverse"
      >
        <path d="M0 0L8 4L0 8z" />
      </marker>
      {drawn.map(({ path, reversed, dependencies }, index) => (
        <path
          key={index}
          d={path}
          class={dependencies.some(({ mandatory }) => mandatory) ? "graph-arrow" : "graph-arrow graph-optional"}
          {...{ [reversed ? "marker-start" : "marker-end"]: `url(#${marker})` }}
        />
      ))}
      {drawn
        .flatMap(({ texts }) => texts)
        .map(({ text, x, y }, index) => (
          <text key={index} x={x} y={y}>
            {text}
          </text>
        ))}
    </svg>
  );
}

/** Moves a label down until it covers none of `taken`, and adds it to them. */
function freePlace(taken: Point[], wanted: Point): Point {
  if (taken.some(({ x, y }) => x === wanted.x && Math.abs(y - wanted.y) < LABEL_HEIGHT - 1))
    return freePlace(taken, { ...wanted, y: wanted.y + 2 });
  taken.push(wanted);
  return wanted;
}

/** The SVG path of an arrow. Each point is the left end of a box or a lane. */
function pathThrough(start: Point, points: readonly Point[]): string {
  const curves = points.map(({ x, y }, at) => {
    const middle = x - COLUMN_GAP / 2;
    return `H${x - COLUMN_GAP}C${middle} ${(points[at - 1] ?? start).y} ${middle} ${y} ${x - 8} ${y}H${x}`;
  });
  return `M${start.x + BOX_WIDTH} ${start.y}${curves.join("")}`;
}

function Box(props: { box: ResourceBox; corner: Point | undefined; current: string; states: States }) {
  const { row, members, omitted, height } = props.box;
  const { x: left = 0, y: top = 0 } = props.corner ?? {};
  const entry = (id: string, note?: string) => (
    <a key={id} href={href("resources", id)} title={id} aria-current={id === props.current ? "page" : undefined}>
      <span>{id}</span>
      <ResourceState states={props.states} id={id} />
      {note && <span class="muted small-text">{note}</span>}
    </a>
  );
  const nodes = nodesOf(row.resource);
  const where =
    nodes.length === 0 ? kindOf(row.resource) : `on ${nodes.length > 2 ? `${nodes.length} nodes` : nodes.join(", ")}`;
  return (
    <div class="graph-box" style={pixels({ left, top, width: BOX_WIDTH, height })}>
      {entry(row.resource.id, where)}
      {members.map(({ resource }) => entry(resource.id))}
      {omitted > 0 && <p class="muted small-text">and {omitted} more</p>}
    </div>
  );
}

function Sentences({ graph, boxes }: { graph: DependencyGraph; boxes: readonly ResourceBox[] }) {
  const groups = treeRows(boxes.map(({ row }) => row.resource)).filter(({ resource }) => resource.kind === "group");
  return (
    <details class="graph-text resource-text">
      <summary>
        As text
        {graph.dependencies.length > 0 && (
          <span class="muted small-text">An arrow points to the dependent resource. A dashed one is optional.</span>
        )}
      </summary>
      <ul class="resource-causes">
        {graph.dependencies.map(({ text, constraint }, index) => (
          <li key={index}>
            {text} <code class="muted">{constraint}</code>
          </li>
        ))}
        {groups.map(({ resource: { id, members } }) => (
          <li key={id}>
            The members of {id} are, in order: {members.map((member) => member.id).join(", ")}.
          </li>
        ))}
      </ul>
    </details>
  );
}
