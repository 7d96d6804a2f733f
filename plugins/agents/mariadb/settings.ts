// Resolves the program, the option file and the directories of a server. The server itself reads its options, so that
// groups and includes count as they do at its start.

import { AgentError, isAgentError, matchesSchema, parseJson, type RunResult, type Static, Type } from "systole/sdk";
import { firstExisting } from "../shared/locations.ts";
import { parentOf, resolvePath } from "../shared/path-names.ts";
import { usedDataDirectory } from "./data-directory.ts";
import { type Ctx, FIXED_DEFAULTS, OPTION_FILES, RHEL_PROGRAM, SHOW_BUILT_IN } from "./manifest.ts";

/** Stands in for the data directory, to which `--help` would write. */
export const NO_DATA = "/nonexistent";
/** State key: the layout of the running server. It is stored because the option file may change or vanish. */
export const LAYOUT = "layout";

const DIRECTORY_OPTIONS =
  /^(aria-log-dir-path|innodb-((data|log-group)-home-dir|undo-directory)|rocksdb-(data|wal-)dir)$/;
const FILE_OPTIONS = /^((log-bin|relay-log)(-index)?|log-tc|log-ddl-recovery|(master|relay-log)-info-file)$/;

/** Where a server keeps its files. */
const Layout = Type.Object({
  dataDirectory: Type.String(),
  socket: Type.String(),
  /** All directories that hold state, including the data directory. */
  directories: Type.Array(Type.String()),
  /** The directories of tables outside the data directory, as of the last monitor. */
  tableDirectories: Type.Optional(Type.Array(Type.String())),
  /** Whether the binary log is named after the host, so that another node would not find it. */
  isLogNamedByHost: Type.Boolean(),
});
export type Layout = Static<typeof Layout>;

export interface Installation {
  readonly program: string;
  readonly configuration: string;
}

/** The server's options by name, with hyphens for underscores. The last value of an option counts. */
type Options = ReadonlyMap<string, string>;

export interface Settings extends Installation {
  readonly options: Options;
  readonly layout: Layout;
}

export async function findInstallation(ctx: Ctx): Promise<Installation> {
  const { program, configuration, siteDefaults } = ctx.params;
  const hasFallback = program === "mariadbd" && (await firstExisting(ctx, [RHEL_PROGRAM]));
  const needsFallback = hasFallback && !(await ctx.run(program, ["--version"]).catch(() => undefined));

  const file = configuration ?? (siteDefaults ? await firstExisting(ctx, OPTION_FILES) : undefined);
  return { program: needsFallback ? RHEL_PROGRAM : program, configuration: resolvePath(file ?? OPTION_FILES[0]) };
}

/** Validates the options, and prints all values, also the built-in ones. */
export function showHelp({ params, run }: Ctx, { program, configuration }: Installation): Promise<RunResult> {
  const args = [`--defaults-file=${configuration}`, `--user=${params.user}`, `--datadir=${NO_DATA}`];
  return run(program, [...args, "--help", "--verbose"], { allowFailure: true });
}

async function readOptions(ctx: Ctx, { program, configuration }: Installation): Promise<Options> {
  const args = [`--defaults-file=${configuration}`, "--print-defaults"];
  const { code, stdout, stderr } = await ctx.run(program, args, {
    allowFailure: true,
    timeoutMs: ctx.remainingMs() / 4,
  });
  if (code !== 0) throw new AgentError("not-installed", `MariaDB cannot read ${configuration}: ${stderr.trim()}`);

  const options = new Map<string, string>();
  for (const word of stdout.trimEnd().split(/\s--/).slice(1)) {
    const [, negation, written = "", value = ""] =
      /^(?:loose[-_])?((?:skip|disable)[-_])?([^=]*)=?(.*)/.exec(word) ?? [];
    const name = written.replaceAll("_", "-");
    if (negation === undefined) options.set(name, value);
    else options.delete(name);
  }
  return options;
}

function directoriesOf(dataDirectory: string, options: Options): string[] {
  const named = [...options].flatMap(([name, value]) => {
    if (name === "innodb-data-file-path") return (value.match(/(?<=^|;)\/[^:;]+/g) ?? []).map(parentOf);
    if (FILE_OPTIONS.test(name)) return value.replace(/[^/]*$/, "");
    return DIRECTORY_OPTIONS.test(name) ? value : [];
  });
  return [...new Set(["", ...named].map((path) => resolvePath(dataDirectory, path)))];
}

/** The values for what neither a parameter nor the option file sets. */
interface Defaults {
  readonly dataDirectory: string;
  readonly socket: string;
}

/**
 * The server's built-in data directory, which differs between packages. A resource that has used the fixed default
 * keeps it: up to release 0.4.0, the agent did not ask the server.
 */
async function defaultDataDirectory(ctx: Ctx, { program }: Installation, options: Options): Promise<string> {
  if ((await usedDataDirectory(ctx)) === FIXED_DEFAULTS.dataDirectory) return FIXED_DEFAULTS.dataDirectory;

  // The option file is left out, so that the server opens none of its logs. Of its options, only `basedir` matters.
  const basedir = options.has("basedir") ? [`--basedir=${resolvePath(options.get("basedir") ?? "")}`] : [];
  const { stdout } = await ctx.run(
    program,
    ["--no-defaults", ...basedir, `--user=${ctx.params.user}`, ...SHOW_BUILT_IN],
    {
      allowFailure: true,
    },
  );
  const directory = /^datadir +(\/.*)$/m.exec(stdout)?.[1];
  if (directory !== undefined) return directory;
  throw new AgentError("not-installed", `${program} does not name its data directory. Set datadir in the option file.`);
}

function layoutOf({ params }: Ctx, options: Options, defaults: Defaults = FIXED_DEFAULTS): Layout {
  const ofSite = (name: string) => (params.siteDefaults ? options.get(name) : undefined);
  const written = params.dataDirectory ?? ofSite("datadir") ?? defaults.dataDirectory;
  const dataDirectory = resolvePath(options.get("basedir") ?? "/usr", written);

  const hasLogName = ["log-bin", "log-bin-index", "log-basename", "pid-file"].some((name) => options.get(name));
  return {
    dataDirectory,
    socket: resolvePath(dataDirectory, params.socket ?? ofSite("socket") ?? defaults.socket),
    directories: directoriesOf(dataDirectory, options),
    isLogNamedByHost: options.has("log-bin") && !hasLogName,
  };
}

/** What a start would use now. Rejects with `not-installed` if the program or the option file is missing. */
export async function readSettings(ctx: Ctx): Promise<Settings> {
  const installation = await findInstallation(ctx);
  const options = await readOptions(ctx, installation);

  const { siteDefaults, dataDirectory, socket } = ctx.params;
  const needsDirectory = siteDefaults && dataDirectory === undefined && !options.has("datadir");
  const needsSocket = siteDefaults && socket === undefined && !options.has("socket");
  const help = needsSocket ? (await showHelp(ctx, installation)).stdout : "";
  const defaults = {
    dataDirectory: needsDirectory
      ? await defaultDataDirectory(ctx, installation, options)
      : FIXED_DEFAULTS.dataDirectory,
    socket: /^socket +(\/.*)$/m.exec(help)?.[1] ?? FIXED_DEFAULTS.socket,
  };
  return { ...installation, options, layout: layoutOf(ctx, options, defaults) };
}

/**
 * The layout that a start would use. Undefined if only the option file could tell the data directory, and is
 * unreadable.
 */
export async function configuredLayout(ctx: Ctx): Promise<Layout | undefined> {
  const { siteDefaults, dataDirectory } = ctx.params;
  try {
    return (await readSettings(ctx)).layout;
  } catch (error) {
    if (!siteDefaults || dataDirectory !== undefined) return layoutOf(ctx, new Map());
    if (isAgentError(error) && error.code === "not-installed") return undefined;
    throw error;
  }
}

/**
 * The layout with which the running server was started; meaningless while none runs. Undefined if an earlier release
 * has started it.
 */
export async function storedLayout({ params, state }: Ctx): Promise<Layout | undefined> {
  const layout = parseJson(await state.get(LAYOUT));
  return matchesSchema(Layout, layout) ? { ...layout, socket: resolvePath(params.socket ?? layout.socket) } : undefined;
}

export async function runningLayout(ctx: Ctx): Promise<Layout> {
  const layout = (await storedLayout(ctx)) ?? (await configuredLayout(ctx)) ?? (await readSettings(ctx)).layout;
  await ctx.state.set(LAYOUT, JSON.stringify(layout), { lazy: true });
  return layout;
}
