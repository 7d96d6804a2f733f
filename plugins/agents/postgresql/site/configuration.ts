// Reads the configuration files of a server, with all that they include. PostgreSQL itself lists them only while it
// runs.

import { namesIn, textOf } from "../../shared/file-queries.ts";
import { parentOf, resolvePath } from "../../shared/path-names.ts";
import type { Ctx } from "../parameters.ts";
import { userFiles } from "../user-files.ts";

const ASSIGNMENT = /^[ \t]*([\w.]+)[ \t=]*(?:'((?:[^'\\\n]|\\.|'')*)'|"([^"\n]*)"|([^\s#]+))/gm;
/** In pg_hba.conf, a file with names of users or databases. */
const NAME_LIST = /(?<=[\s,]@)[^\s,]+/g;
/** Ends a cycle through a link to a directory. */
const MAX_FILES = 256;

interface Configuration {
  readonly settings: Map<string, string>;
  /** All files that are named, including those that do not exist. */
  readonly files: Set<string>;
  /** The directories of `include_dir`. */
  readonly directories: Set<string>;
  /** The files of `include_if_exists`. */
  readonly optionalFiles: Set<string>;
}

interface Credentials {
  readonly credentials: string[];
  /** The credentials that identify this host. */
  readonly hostCredentials: string[];
}

async function include(ctx: Ctx, file: string, found: Configuration, hasNameLists = false): Promise<void> {
  if (found.files.has(file) || found.files.size >= MAX_FILES) return;
  found.files.add(file);
  const text = await textOf(userFiles(ctx), file);

  const included: string[] = hasNameLists ? (text.replace(/#.*/g, "").match(NAME_LIST) ?? []) : [];
  for (const name of included) await include(ctx, resolvePath(parentOf(file), name), found, hasNameLists);

  for (const [, word = "", quoted, doubleQuoted, bare = ""] of text.matchAll(ASSIGNMENT)) {
    const name = word.toLowerCase();
    const value = quoted?.replace(/['\\](.)/g, "$1") ?? doubleQuoted ?? bare;
    const path = resolvePath(parentOf(file), value);
    found.settings.set(name, value);
    if (name === "include_if_exists") found.optionalFiles.add(path);
    if (name === "include" || name === "include_if_exists") await include(ctx, path, found, hasNameLists);
    if (name !== "include_dir") continue;

    found.directories.add(path);
    const entries = (await namesIn(userFiles(ctx), path)).filter((entry) => /^[^.].*\.conf$/.test(entry));
    for (const entry of entries) await include(ctx, `${path}/${entry}`, found, hasNameLists);
  }
}

export async function readSettings(ctx: Ctx): Promise<Configuration> {
  const { dataDirectory, configuration = `${dataDirectory}/postgresql.conf` } = ctx.params;
  const found: Configuration = {
    settings: new Map(),
    files: new Set(),
    directories: new Set(),
    optionalFiles: new Set(),
  };
  for (const file of [configuration, `${dataDirectory}/postgresql.auto.conf`]) await include(ctx, file, found);
  return found;
}

/** Like `readSettings`, but also lists the files for authentication and TLS. */
export async function readConfiguration(ctx: Ctx): Promise<Configuration & Credentials> {
  const { dataDirectory, sslrootcert } = ctx.params;
  const found = await readSettings(ctx);
  const pathsOf = (setting: string, preset = ""): string[] => {
    const value = found.settings.get(setting)?.replace(/^FILE:/, "") ?? preset;
    return value === "" ? [] : [resolvePath(dataDirectory, value)];
  };

  // These files can name lists of users (`true`), and their lines are no settings.
  for (const file of [...pathsOf("hba_file", "pg_hba.conf"), ...pathsOf("ident_file", "pg_ident.conf")])
    await include(ctx, file, { ...found, settings: new Map() }, true);

  const hasTls = /^(on|t|y|1)/i.test(found.settings.get("ssl") ?? "");
  const hostCredentials = [
    ...pathsOf("ssl_cert_file", hasTls ? "server.crt" : ""),
    ...pathsOf("ssl_key_file", hasTls ? "server.key" : ""),
    ...pathsOf("krb_server_keyfile"),
  ];
  const credentials = [
    ...hostCredentials,
    ...["ssl_ca_file", "ssl_crl_file", "ssl_dh_params_file"].flatMap((name) => pathsOf(name)),
    ...(sslrootcert === undefined ? [] : [sslrootcert]),
  ];
  for (const file of credentials) found.files.add(file);
  for (const directory of pathsOf("ssl_crl_dir")) found.directories.add(directory);
  return { ...found, hostCredentials, credentials: [...credentials, ...pathsOf("ssl_crl_dir")] };
}
