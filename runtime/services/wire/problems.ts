// Schema of an entry in the list of open problems (alerts/problems/list.ts). Members exchange entries, and store them.

import * as Type from "typebox";
import { cibName, count, literals, message, onlyTrue } from "./fields.ts";

const level = Type.Union([Type.Literal(1), Type.Literal(2)]);

// An open object: a later release may add members.
export const problemEntrySchema = Type.Object({
  /**
   * - `page`: a cause with its effects, of which pagers are told.
   * - `outage`: a service that recipients with `failures-only` know to be down.
   * - `risk`: an announced danger to a failover.
   * - `fault`: a result of the readiness assessment.
   * - `degradation`, `stray`: an instance that is degraded, or runs where it should not.
   * - `site`: no problem. Its key is the id of the site.
   */
  kind: literals("page", "outage", "risk", "fault", "degradation", "stray", "site"),
  key: Type.String(),
  /** Of two versions of an entry, the one with the higher revision counts. */
  revision: count,
  sinceEpochMs: count,
  endedEpochMs: Type.Optional(count),
  code: Type.String(),
  level,
  title: Type.String(),
  text: Type.String(),
  node: Type.Optional(cibName),
  resource: Type.Optional(cibName),
  command: Type.Optional(Type.String()),
  /** A risk or a degradation was announced only as an effect of planned work. */
  isPlanned: onlyTrue,
  /** The level of each effect of a page, by key. */
  effects: Type.Optional(Type.Record(Type.String(), level)),
  /** The nodes that alone can see the problem. */
  witnesses: Type.Optional(Type.Array(cibName)),
  /** The level that each recipient of a page has confirmed, by id. With 0, it may or may not know of the page. */
  told: Type.Optional(Type.Record(Type.String(), Type.Union([Type.Literal(0), level]))),
});

export const problemsMessageSchema = message("problem-entries", { entries: Type.Array(problemEntrySchema) });
