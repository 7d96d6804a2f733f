// Small clusters with a given state, in the notation of golden/scheduler/cib-text.ts.

/** What a node's history says of a primitive. */
const HISTORIES = {
  stopped: ["monitor NODE 7"],
  runs: ["start NODE 0"],
  promoted: ["promote NODE 0"],
  crashed: ["start NODE 0", "monitor NODE 7 10 id=RESOURCE_last_failure_0"],
  blocked: ["start NODE 0", "stop NODE 1"],
  changed: ["start NODE 0 id=RESOURCE_last_0 with version=old"],
};

export type State = keyof typeof HISTORIES;

export interface Member {
  /** By node. It is stopped on the others. */
  readonly states: Readonly<Record<string, State>>;
  readonly meta?: string;
  readonly cpu?: number;
}

export interface Sketch {
  /** More than one form a group. */
  readonly members: readonly Member[];
  /** The meta attributes of the clone around them, if there is one. */
  readonly clone?: string | undefined;
  /** The promotion scores, in the order of the nodes. */
  readonly scores?: readonly number[] | undefined;
}

/** The top-level resource is called `id`. */
export function resourceLines(id: string, { members, clone, scores }: Sketch, nodes: readonly string[]): string[] {
  const content = clone === undefined ? id : `${id}x`;
  const names = members.map((_, index) => (members.length === 1 ? content : `${id}${index}`));

  const lines = members.flatMap(({ states, meta = "", cpu = 1 }, index) => [
    `primitive ${names[index]} ${meta} ${Object.values(states).includes("crashed") ? "op monitor interval=10s" : ""} op stop interval=0 on-fail=block utilization cpu=${cpu}`,
    ...nodes.flatMap((node) =>
      HISTORIES[states[node] ?? "stopped"].map(
        (result) => `ran ${names[index]} ${result.replace("NODE", node).replace("RESOURCE", `${names[index]}`)}`,
      ),
    ),
    ...(scores ?? []).map((score, position) => `score master-${names[index]} ${nodes[position]} ${score}`),
  ]);

  if (members.length > 1) lines.push(`group ${content} of ${names.join(" ")}`);
  if (clone !== undefined) lines.push(`clone ${id} of ${content} ${clone} promotable=${scores !== undefined}`);
  return lines;
}
