// Publishes and reads the replication state of each instance, its "notice", in a transient node attribute.
//
// docs/internals/replication.md defines position, term and election.

import { type Backoff, type Context, matchesSchema, parseJson, pollUntil, type Static, Type } from "systole/sdk";
import { ArchiveBacklog, Position } from "./record.ts";

export const REPLICATION_PERMISSIONS = {
  attributes: ["replication-{resource}", "data-of-{resource}"],
  cluster: true,
  promotionScore: true,
  record: true,
  schedule: true,
} as const;

export interface ReplicationParameters {
  readonly maxLag: number;
  readonly maxLagBytes: number;
  readonly takeDataOf?: string;
}

export type Instance = Context<ReplicationParameters, typeof REPLICATION_PERMISSIONS>;

/** `damaged`: files of its data are lost. `unreachable`: no other machine can connect, not even to fetch its log. */
const Condition = Type.Union([Type.Literal("sound"), Type.Literal("damaged"), Type.Literal("unreachable")]);
export type Condition = Static<typeof Condition>;

export function isDefective(condition: Condition = "sound"): boolean {
  return condition !== "sound";
}

const Notice = Type.Object({
  /**
   * `empty`: it has no upstream and is no candidate, because it has no usable data or is still replaying its log.
   * `replica` without a position: it follows a primary, or is about to become a candidate.
   */
  role: Type.Union([Type.Literal("primary"), Type.Literal("replica"), Type.Literal("empty")]),
  /** Read after the primary of `term` was gone, so it is final. */
  position: Type.Optional(Position),
  term: Type.Optional(Type.Integer()),
  /** Set instead of a position if the data is older than it has been before, or its disk hangs. */
  isUnfit: Type.Optional(Type.Boolean()),
  /** For a primary: the lag of each replica that is behind. */
  lags: Type.Optional(Type.Array(Type.Object({ node: Type.String(), bytes: Type.Number(), ms: Type.Number() }))),
  /** For a primary: it accepts writes, but its agent cannot measure the replicas. */
  isUnmonitored: Type.Optional(Type.Boolean()),
  /** For a primary: what a node without data needs in order to copy it. */
  server: Type.Optional(Type.Object({ version: Type.Optional(Type.Integer()), port: Type.Integer() })),
  /** For a primary that archives its log. */
  backlog: Type.Optional(ArchiveBacklog),
  /** For a replica: the nodes that would not let it replicate. */
  refusedBy: Type.Optional(Type.Array(Type.String())),
  /** Whether the instance could serve clients as the primary. */
  condition: Type.Optional(Condition),
  /**
   * The promotion score. Attributes are committed in order, so once this notice is visible, the cluster has the score
   * too.
   */
  score: Type.Optional(Type.Integer()),
});
export type Notice = Static<typeof Notice>;

/** Another instance. It has no notice while it starts, or after a restart of Systole. */
export interface Peer {
  readonly node: string;
  readonly isPromoted: boolean;
  readonly notice: Notice | undefined;
}

/** Slow backoff between attribute reads: under Pacemaker, each read starts a program. */
export const READ_BACKOFF: Backoff = (waitedMs) => Math.max(5, Math.floor(waitedMs / 2));
/** A commit takes milliseconds, unless the cluster has no quorum or is forming a view. */
const COMMIT_TIMEOUT_MS = 2_000;

/** The resource id without the instance number. */
export function resourceId({ resource }: Instance): string {
  return resource.replace(/:\d+$/, "");
}

/** Resolves with whether the cluster has committed the notice in time. */
export async function publish(ctx: Instance, notice: Notice): Promise<boolean> {
  const name = `replication-${resourceId(ctx)}`;
  const value = JSON.stringify(notice);
  await ctx.attributes.set(name, value);
  const options = { interval: READ_BACKOFF, timeoutMs: COMMIT_TIMEOUT_MS };
  return await pollUntil(ctx, options, async () => (await ctx.attributes.get(name)) === value);
}

/** Called after the server has stopped. Does not wait for a commit, because a stop must work without quorum. */
export async function withdraw(ctx: Instance): Promise<void> {
  await ctx.attributes.remove(`replication-${resourceId(ctx)}`);
  // An instance that has run since 0.3.0 still has this attribute.
  await ctx.attributes.remove(`data-of-${resourceId(ctx)}`);
}

export async function readNotice(ctx: Instance, node: string): Promise<Notice | undefined> {
  const value = parseJson(await ctx.attributes.get(`replication-${resourceId(ctx)}`, node));
  return matchesSchema(Notice, value) ? value : undefined;
}

/** The instances on other nodes, including those that are starting. */
export async function readPeers(ctx: Instance): Promise<readonly Peer[]> {
  const roles = new Map((await ctx.cluster.instances()).map(({ node, role }) => [node, role]));
  const others = (await ctx.cluster.nodes()).filter(({ name }) => name !== ctx.node);
  const peers = others.map(async ({ name: node, online }): Promise<Peer[]> => {
    const notice = await readNotice(ctx, node);
    if (!roles.has(node) && (notice === undefined || !online)) return [];
    return [{ node, isPromoted: roles.get(node) === "promoted", notice }];
  });
  return (await Promise.all(peers)).flat();
}

/**
 * The peer that is the primary. One that is both promoted and has a primary's notice comes first. A server that was
 * promoted by hand lacks the notice until it is adopted. The notice alone covers the moments in which the cluster has
 * no operation history of the primary, as after a cleanup.
 */
export function primaryOf(peers: readonly Peer[]): Peer | undefined {
  const promoted = peers.filter(({ isPromoted }) => isPromoted);
  const announced = peers.filter(({ notice }) => notice?.role === "primary");
  return promoted.find((peer) => announced.includes(peer)) ?? promoted[0] ?? announced[0];
}

/** Whether it may be connected to a primary, or connect at any moment. */
export function mayFollow({ notice }: Peer): boolean {
  return notice?.role !== "empty";
}
