// Deletes a standby's old data if there is no room to keep it beside a new copy. That needs consent: the operator's
// `reinit`, or the proof that allows a rewind.

import { termOf } from "../shared/replication/election.ts";
import { recordHighWater } from "../shared/replication/provenance.ts";
import { readRecord } from "../shared/replication/record.ts";
import { HALF_COPIED, hasFile } from "./files.ts";
import { entriesOf, linkedPaths } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { below, localEntries } from "./site/entries.ts";
import { setAsideOtherFiles } from "./site/local-files.ts";
import { userFiles } from "./user-files.ts";

/** State key: the term in which the data may be discarded. After another promotion, it may be needed again. */
export const DISCARD = "discard";
/** The value of `HALF_COPIED` once the database's files are deleted. */
const DISCARDED = "discarded";

async function currentTerm(ctx: Ctx): Promise<string> {
  return `${termOf(await readRecord(ctx.record))}`;
}

export async function allowDiscard(ctx: Ctx): Promise<void> {
  await ctx.state.set(DISCARD, await currentTerm(ctx));
}

export async function mayDiscard(ctx: Ctx): Promise<boolean> {
  return (await ctx.state.get(DISCARD)) === (await currentTerm(ctx));
}

async function isDiscarded({ state }: Ctx): Promise<boolean> {
  return (await state.get(HALF_COPIED)) === DISCARDED;
}

/** Whether a new copy would leave a kept one beside it. */
export async function hasDataToKeep(ctx: Ctx): Promise<boolean> {
  return !(await isDiscarded(ctx)) && (await hasFile(ctx, "PG_VERSION"));
}

async function removeEntries(ctx: Ctx, directory: string): Promise<void> {
  for (const path of below(directory, await entriesOf(ctx, directory))) await userFiles(ctx).removeTree(path);
}

/** Deletes the tables and the WAL. The node's own files and the links stay, because the copy needs them. */
export async function discardData(ctx: Ctx): Promise<void> {
  const { dataDirectory } = ctx.params;
  ctx.log.warn(`Discarding the data in ${dataDirectory}, because there is no room to keep it.`);
  await ctx.state.set(HALF_COPIED, DISCARDED);
  await recordHighWater(ctx, undefined);

  for (const path of below(dataDirectory, ["global", "base"])) await userFiles(ctx).removeTree(path);
  for (const link of new Set(["pg_wal", ...(await linkedPaths(ctx)).keys()]))
    await removeEntries(ctx, `${dataDirectory}/${link}`);
}

/** Empties the directory of discarded data, once the new copy has the node's own files. */
export async function removeDiscardedData(ctx: Ctx): Promise<void> {
  if (!(await isDiscarded(ctx))) return;
  await setAsideOtherFiles(ctx, await localEntries(ctx));
  await removeEntries(ctx, ctx.params.dataDirectory);
}
