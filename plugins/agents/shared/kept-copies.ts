// When an agent replaces a node's data, it keeps the old data under a name with `.kept-TIME`. This file names such
// copies, and adds a warning about them to the monitor's report.

import { AgentError, type BaseContext, matchesSchema, parseJson, type ResourceReport, Type } from "systole/sdk";

/** State key: the last `Search`. */
const SEARCH = "kept-copies";
/**
 * The interval of searches while no kept copy is known. Otherwise each monitor searches, so that a deletion shows at
 * once.
 */
const SEARCH_INTERVAL_MS = 60_000;
/** Limited by the length of a report. */
const MAX_LIST_LENGTH = 400;

const Search = Type.Object({ endedMs: Type.Number(), count: Type.Integer() });

type Ctx = Pick<BaseContext<unknown>, "state">;

/** The disk has no room for a kept copy, or its layout allows none. */
export class CannotKeep extends AgentError {
  constructor(problem: string) {
    super("generic", problem);
  }
}

export function keptSuffix(time = new Date()): string {
  return `.kept-${time.toISOString().replace(/[-:]|\.\d+/g, "")}`;
}

/** Makes the next monitor search again. Called when a copy is kept. */
export async function expectKeptCopy({ state }: Ctx): Promise<void> {
  await state.remove(SEARCH);
}

async function keptCopies({ state }: Ctx, search: () => Promise<readonly string[]>): Promise<readonly string[]> {
  const last = parseJson(await state.get(SEARCH));
  const isRecent = matchesSchema(Search, last) && Math.abs(Date.now() - last.endedMs) < SEARCH_INTERVAL_MS;
  if (isRecent && last.count === 0) return [];

  const paths = (await search()).toSorted();
  await state.set(SEARCH, JSON.stringify({ endedMs: Date.now(), count: paths.length }), { lazy: true });
  return paths;
}

export function withWarning(report: ResourceReport, warning: string): ResourceReport {
  return { ...report, warning: report.warning === undefined ? warning : `${warning} ${report.warning}` };
}

export async function withKeptCopies(
  ctx: Ctx,
  report: ResourceReport,
  search: () => Promise<readonly string[]>,
): Promise<ResourceReport> {
  const paths = await keptCopies(ctx, search);
  if (paths.length === 0) return report;

  const named = paths.filter(
    (_, index) => index === 0 || paths.slice(0, index + 1).join(", ").length <= MAX_LIST_LENGTH,
  );
  const more = named.length < paths.length ? `, and ${paths.length - named.length} more` : "";
  const advice = "Writes that the primary lacks may be left behind in it. Salvage what you need, then delete it.";
  return withWarning(report, `Replaced data is kept in ${named.join(", ")}${more}. ${advice}`);
}
