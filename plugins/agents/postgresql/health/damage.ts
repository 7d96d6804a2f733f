// Finds damaged files of a running server, which replay does not notice. See docs/internals/file-surveys.md.

import { forEachPath, statusOf } from "../../shared/file-queries.ts";
import { isStandby, STATUS_LINE } from "../files.ts";
import type { Ctx } from "../parameters.ts";
import { briefQuery } from "../session.ts";
import { userFiles } from "../user-files.ts";
import { noteLostFiles, refilledFiles } from "./lost-files.ts";

const MAX_DATABASES = 32;
/** The most relations that are checked in one database. */
const MAX_RELATIONS = 50_000;
const MAX_REPORTED = 16;
/** Tables with empty pages that are examined in one pass. */
const MAX_SPARSE = 64;
/** No query begins later than this in a pass. Two passes then fit into the timeout of `paths`. */
const PASS_MS = 3_000;
const STAT_MS = 1_000;
/** The pause between the two passes. It lets replay finish a transaction that has removed files. */
const PAUSE_MS = 250;

const DIRECTORIES = ["base", "global", "pg_tblspc", "pg_wal", "pg_xact", "pg_multixact", "pg_subtrans", "pg_commit_ts"];
/** The names of the server's files, as a pattern for find. Other names, such as lost+found, are skipped. */
const SERVER_NAMES = ".*/([0-9A-F]+(_fsm|_vm|_init)?([.][0-9]+)?|(PG|pg)_\\w+([.]map)?|base|global|members|offsets)";
/** The path of a relation in an error message. It is the same in each language. */
const PATH_IN_ERROR = /(?<![\w./-])(base|global|pg_tblspc)\/\d[\w./]*\w/;

const sizeOf = (pathSql: string): string => `(pg_stat_file(${pathSql}, true)).size`;

/**
 * Lists the databases. Each row has four columns: the database's directory; a missing or empty file without which no
 * login may be tried; an emptied catalog that would explain a failed login; and the database's name.
 *
 * The file number of pg_class is read from pg_filenode.map, where it follows the OID of pg_class, 0x4eb. 1663 is the
 * OID of the default tablespace, and a `datconnlimit` of -2 marks a database whose drop was interrupted.
 */
const DATABASES = `SELECT dir, CASE WHEN coalesce(${sizeOf("dir || '/PG_VERSION'")}, 0) = 0 THEN 'PG_VERSION'
  WHEN class IS NULL THEN 'pg_filenode.map' WHEN coalesce(${sizeOf("dir || '/' || class")}, 0) = 0 THEN class::text END,
  (SELECT min(n) FROM unnest('{1247,1249,1255,2601,2602,2603,2605,2610,2615,2616,2617}'::int[]) n WHERE ${sizeOf("dir || '/' || n")} = 0),
  translate(datname, chr(10), ' ')
FROM pg_database, pg_control_system(), concat(CASE dattablespace WHEN 1663 THEN 'base' ELSE format('pg_tblspc/%s/PG_%s_%s',
    dattablespace, current_setting('server_version_num')::int / 10000, catalog_version_no) END, '/', oid) dir,
  pg_read_binary_file(dir || '/pg_filenode.map', 0, 512, true) map, nullif(position(decode('eb040000', 'hex') IN map), 0) start,
  LATERAL (SELECT sum(get_byte(map, start + 3 + n)::int8 << 8 * n) AS class FROM generate_series(0, 3) n) mapped
WHERE datallowconn AND datconnlimit <> -2 ORDER BY oid LIMIT ${MAX_DATABASES + MAX_REPORTED}`;

const isEmptyPage = (offsetSql: string): string =>
  `pg_read_binary_file(path, ${offsetSql}, 24, true) = decode(repeat('00', 24), 'hex')`;

/** Recently written tables whose first or middle page is empty on disk. The random order gives each its turn. */
const SPARSE = `SELECT 'sparse|' || path FROM stored, CAST(current_setting('block_size') AS int) page
WHERE CASE WHEN relkind IN ('r', 't', 'm') AND oid >= 16384 AND size > page AND modification > now() - interval '15 min'
  THEN ${isEmptyPage("0")} OR ${isEmptyPage("size / page / 2 * page")} END ORDER BY random() LIMIT ${MAX_SPARSE}`;

/**
 * Finds the suspect relations of one database, as rows `lost|PATH` and `sparse|PATH`, and a row `more` if it has too
 * many. A relation is lost if its file is missing, or is empty although it cannot be: a sequence, a valid index of a
 * built-in kind, or a table with pages that is a catalog or has a visibility map. OIDs below 16384 are built in. A
 * relation with an exclusive lock is skipped, since replay may be replacing its file. Unlike pg_relation_size, the
 * functions used here lock no relation.
 */
const RELATIONS = `WITH stored AS (SELECT oid, relkind, relam, relpages, path, size, modification
  FROM pg_class, pg_relation_filepath(oid) path, pg_stat_file(path, true)
  WHERE relpersistence = 'p' AND relkind IN ('r', 'i', 'S', 't', 'm') LIMIT ${MAX_RELATIONS})
(SELECT 'lost|' || path FROM stored WHERE path IS NOT NULL AND (size IS NULL OR size = 0 AND CASE relkind
    WHEN 'S' THEN true WHEN 'i' THEN relam < 16384 AND (SELECT indisvalid FROM pg_index WHERE indexrelid = stored.oid)
    ELSE relpages > 0 AND (oid < 16384 OR ${sizeOf("path || '_vm'")} > 0) END)
  AND oid NOT IN (SELECT relation FROM pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock') LIMIT ${MAX_REPORTED})
UNION ALL (${SPARSE})
UNION ALL SELECT 'more' FROM stored HAVING count(*) = ${MAX_RELATIONS}`;

type Findings = Record<"damaged" | "unchecked", string[]>;

async function checkAccess({ params, run }: Ctx): Promise<Findings> {
  const { dataDirectory, user } = params;
  const tests = `-regextype posix-extended ! -regex ${SERVER_NAMES} -prune -o ! ( -readable -writable ) -print -prune`;
  const args = ["-L", ...DIRECTORIES.map((name) => `${dataDirectory}/${name}`), ...tests.split(" ")];
  const result = await run("find", args, { user, allowFailure: true, timeoutMs: PASS_MS }).catch(() => undefined);
  return { damaged: result?.stdout.match(/^\/.+/gm) ?? [], unchecked: result === undefined ? [dataDirectory] : [] };
}

/**
 * Files are not suspected for this long after their database was created. A new database may be a copy of a directory,
 * whose files appear in any order.
 */
const COPY_MS = 3_600_000;

const directoryOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));

/**
 * Recognises a table file that was lost, and that replay has created again before any scan could notice. The server
 * creates a table's file before its free space map, so a file that is younger than its map is not the original. The
 * recreated files among `paths`, which are tables with empty pages. Those pages alone prove nothing: a sound table has
 * some until the server has written them. Rejects at the timeout.
 */
async function recreatedFiles(ctx: Ctx, paths: readonly string[], timeoutMs: number): Promise<string[]> {
  if (paths.length === 0) return [];

  const { dataDirectory } = ctx.params;
  const lockFile = `${dataDirectory}/postmaster.pid`;
  const files = new Set([lockFile, ...paths.flatMap((path) => [path, `${path}_fsm`, directoryOf(path)])]);
  const options = { followLinks: false, timeoutMs };
  const statuses = await forEachPath(files, (path) => statusOf(userFiles(ctx), path, options));

  // A file system without birth times reports 0. No comparison with NaN is true.
  const birthOf = (path: string): number => statuses.get(path)?.bornAtMs || Number.NaN;

  const startMs = birthOf(lockFile);
  return paths.filter((path) => {
    const directoryMs = birthOf(directoryOf(path));
    // When any copying of the database's directory had surely ended: at the server's start, if the directory is older.
    const copiedMs = directoryMs <= startMs ? startMs : directoryMs + COPY_MS;
    return birthOf(path) > copiedMs && birthOf(path) > birthOf(`${path}_fsm`);
  });
}

/**
 * One pass over all databases. `lost` has the missing, empty or recreated files of relations. They are not repeated in
 * `damaged`.
 */
async function scan(ctx: Ctx): Promise<Findings & { lost: string[] }> {
  const reservedMs = ctx.remainingMs() - PASS_MS;
  const findings: Findings & Record<"lost" | "sparse", string[]> = {
    ...(await checkAccess(ctx)),
    lost: [],
    sparse: [],
  };
  const add = (kind: keyof typeof findings, path: string) => findings[kind].push(`${ctx.params.dataDirectory}/${path}`);
  // The rows of a query. If it fails, the file that its error names, or else the `suspect` catalog, counts as damaged.
  // Without either, `directory` counts as unchecked.
  const rowsOf = async (database: string, text: string, directory: string, suspect = ""): Promise<string[]> => {
    const result = await briefQuery(ctx, database, text).catch(() => undefined);
    if (result?.code === 0) return result.output.match(/.+/g) ?? [];

    const cause = PATH_IN_ERROR.exec(result?.message ?? "")?.[0] ?? (suspect && `${directory}/${suspect}`);
    add(cause ? "damaged" : "unchecked", cause || directory);
    return [];
  };

  for (const [index, row] of (await rowsOf("postgres", DATABASES, "global")).entries()) {
    const [directory = "", lost, suspect, ...name] = row.split("|");
    if (lost) add("damaged", `${directory}/${lost}`);
    else if (index >= MAX_DATABASES || ctx.remainingMs() < reservedMs) add("unchecked", directory);
    else
      for (const relation of await rowsOf(name.join("|"), RELATIONS, directory, suspect)) {
        const [kind, path = directory] = relation.split("|");
        add(kind === "lost" || kind === "sparse" ? kind : "unchecked", path);
      }
  }

  const { damaged, unchecked, lost, sparse } = findings;
  const recreated = await recreatedFiles(ctx, sparse.slice(0, MAX_SPARSE), STAT_MS).catch(() => undefined);
  if (recreated === undefined) add("unchecked", "base");
  return { damaged, unchecked, lost: [...lost, ...(recreated ?? [])] };
}

/** Reports only what two passes find, because replay removes files during a pass. */
export async function findDamage(ctx: Ctx, { mayBePrimary = false } = {}): Promise<Partial<Findings>> {
  const lockFile = () => ctx.fs.readText(`${ctx.params.dataDirectory}/postmaster.pid`);
  const server = await lockFile();
  if (server?.split("\n")[STATUS_LINE]?.trim() !== "ready" || !(mayBePrimary || (await isStandby(ctx)))) return {};

  const first = await scan(ctx);
  const suspects = new Set([...first.lost, ...first.damaged]);
  if (suspects.size === 0) return { damaged: await refilledFiles(ctx, STAT_MS), unchecked: first.unchecked };

  await ctx.sleep(PAUSE_MS);
  const { damaged, lost, unchecked } = await scan(ctx);
  if (server !== (await lockFile())) return {};

  const isConfirmed = (path: string): boolean => suspects.has(path);
  await noteLostFiles(ctx, lost.filter(isConfirmed).slice(0, MAX_REPORTED));
  const found = new Set([...[...damaged, ...lost].filter(isConfirmed), ...(await refilledFiles(ctx, STAT_MS))]);
  return { damaged: [...found].slice(0, MAX_REPORTED), unchecked };
}
