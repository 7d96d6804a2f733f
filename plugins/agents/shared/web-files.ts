// Lists the files that a configuration of nginx or HAProxy names. The servers are not asked: their checks fail without
// the virtual IP, and `nginx -T` creates files. Caches and logs are neither configuration nor data.

import type { FileReader, ResourcePaths } from "systole/sdk";
import { nginxStatements } from "./binds.ts";
import { parentOf, resolvePath } from "./path-names.ts";

/** A configuration can name a file anywhere. */
export const ANY_FILE = "/**";

/** The most files that are read. It is more than the node accepts in a result, and also ends a loop of includes. */
const MAX_READS = 2_000;
/** The directives of nginx that name a file. */
const NGINX_FILE =
  /^((\w+_)?ssl_(certificate(_key)?|(client|trusted)_certificate|crl|dhparam|password_file|session_ticket_key|stapling_file)|js_import|modsecurity_rules_file|geoip(2|_country|_city|_org))$/;
/** The workers read these, at each request. */
const NGINX_WORKER_FILE = /^(auth_basic_user_file|auth_jwt_key_file)$/;
/**
 * The directory of relative module paths in Debian's and RHEL's builds. The builds of nginx.org use that of the
 * configuration.
 */
const NGINX_PREFIX = "/usr/share/nginx";
/** Blocks that hold entries, not directives. */
const NGINX_TABLE = /^(map|geo|types|split_clients)$/;
const HAPROXY_AUTHORITY = /^(ca-file|ca-verify-file|ca-sign-file|crl-file)$/;
const HAPROXY_FILE = /^(file|lf-file|errorfile|config|lua-load(-per-thread)?|ssl-dh-param-file|tls-ticket-keys)$/;
/** The options of `load` in a crt-store that name a file, and the base of each. */
const STORE_FILES: Readonly<Record<string, keyof Bases>> = { key: "key-base", issuer: "crt-base", sctl: "crt-base" };
/** Directives of HAProxy whose second word is an option, not a name. */
const HAS_NO_NAME = /^(default-server|load|ssl-f-use)$/;
const HAPROXY_SECTION =
  /^(global|defaults|frontend|backend|listen|userlist|peers|mailers|program|http-errors|ring|log-forward|log-profile|resolvers|cache|fcgi-app|crt-store|traces|acme)$/;
/** HAProxy loads these beside a certificate. An OCSP response is left out, because each node renews its own. */
const CERTIFICATE_EXTRAS = [".key", ".issuer", ".sctl", ".rsa", ".ecdsa", ".dsa"];

/** Collects the files that a configuration names, and the first reason why the list may be incomplete. */
class Listing {
  readonly #fs: FileReader;
  readonly #files = new Set<string>();
  readonly #optional = new Set<string>();
  #reads = 0;
  #incomplete: string | undefined;

  constructor(fs: FileReader) {
    this.#fs = fs;
  }

  add(path: string, isOptional = false): void {
    if (path.startsWith("/") && !path.includes("$")) (isOptional ? this.#optional : this.#files).add(path);
    else this.addUnresolved(path);
  }

  addUnresolved(name: string): void {
    this.#incomplete ??= `Only the running server can resolve ${name}.`;
  }

  async read(path: string): Promise<string> {
    this.add(path);
    this.#reads += 1;
    const text = this.#reads > MAX_READS ? undefined : await this.#fs.readText(path).catch(() => undefined);
    if (text === undefined) this.#incomplete ??= `${path} cannot be read on this node now.`;
    return text ?? "";
  }

  async typeOf(path: string): Promise<string | undefined> {
    return (await this.#fs.stat(path).catch(() => undefined))?.type;
  }

  /** As glob(3). */
  async expand(pattern: string): Promise<string[]> {
    const [, directory, name, rest = ""] = /^([^*?[]*\/)([^/]*[*?[][^/]*)(.*)$/.exec(pattern) ?? [];
    if (directory === undefined || name === undefined) return [pattern];

    const source = name
      .replace(/[.+${}()|\\]/g, "\\$&")
      .replaceAll("*", ".*")
      .replaceAll("?", ".")
      .replaceAll("[!", "[^");
    const matcher = new RegExp(`^${name.startsWith(".") ? "" : "(?!\\.)"}${source}$`);
    const entries = (await this.typeOf(directory)) === "directory" ? await this.#fs.list(directory) : [];

    const found: string[] = [];
    for (const entry of (entries ?? []).filter((candidate) => matcher.test(candidate.name))) {
      const paths = rest === "" ? [directory + entry.name] : await this.expand(directory + entry.name + rest);
      for (const path of paths) if ((await this.typeOf(path)) === "file") found.push(path);
    }
    return found;
  }

  /** The path itself, unless it is a directory. */
  async filesAt(path: string, pattern = "*"): Promise<string[]> {
    return (await this.typeOf(path)) === "directory" ? await this.expand(resolvePath(path, pattern)) : [path];
  }

  result(): ResourcePaths {
    const optional = this.#optional.size === 0 ? {} : { optional: [...this.#optional] };
    return { configuration: [...this.#files], ...optional, ...(this.#incomplete && { incomplete: this.#incomplete }) };
  }
}

interface Directive {
  readonly name: string;
  readonly args: readonly string[];
  readonly block: Directive[];
}

/** Parses an nginx file, with the included files in their places. `base`: the directory of the main file. */
async function readNginx(listing: Listing, path: string, base: string): Promise<Directive[]> {
  const top: Directive[] = [];
  const open = [top];
  for (const { words, end } of nginxStatements(await listing.read(path))) {
    const [name = "", ...args] = words;
    const block: Directive[] = [];
    if (end === "}") open.pop();
    else if (name !== "include") open.at(-1)?.push({ name, args, block });
    else
      for (const file of await listing.expand(resolvePath(base, args[0] ?? "")))
        for (const directive of await readNginx(listing, file, base)) open.at(-1)?.push(directive);
    if (end === "{") open.push(block);
  }
  return top;
}

function argumentOf(block: readonly Directive[], wanted: string): string | undefined {
  return block.find(({ name }) => name === wanted)?.args[0];
}

/** The file that an exact location or the longest prefix gives for a URI. Undefined if the response is no file. */
function documentOf(uri: string, server: readonly Directive[], root: string): string | undefined {
  const rank = ({ args: [first = "", path = first] }: Directive) => {
    if (first === "=") return path === uri ? Number.MAX_SAFE_INTEGER : 0;
    return !first.startsWith("~") && uri.startsWith(path) ? path.length : 0;
  };
  const locations = server.filter((directive) => directive.name === "location" && rank(directive) > 0);
  const { args = [], block = [] } = locations.sort((a, b) => rank(b) - rank(a))[0] ?? {};
  if (block.some(({ name }) => /_pass$|^return$/.test(name))) return undefined;

  const alias = argumentOf(block, "alias");
  return alias === undefined ? (argumentOf(block, "root") ?? root) + uri : alias + uri.slice(args.at(-1)?.length);
}

function withNested(block: readonly Directive[]): Directive[] {
  return block.flatMap((directive) =>
    NGINX_TABLE.test(directive.name) ? [] : [directive, ...withNested(directive.block)],
  );
}

function errorPages(http: readonly Directive[]): string[] {
  const urisIn = (block: readonly Directive[]) =>
    block.flatMap(({ name, args }) => (name === "error_page" ? args.slice(-1) : []));

  return http
    .filter(({ name }) => name === "server")
    .flatMap(({ block }) => {
      const uris = [...(urisIn(block).length === 0 ? urisIn(http) : []), ...urisIn(withNested(block))];
      const root = argumentOf(block, "root") ?? argumentOf(http, "root") ?? "html";
      return uris.filter((uri) => /^\/[^?]*[^/]$/.test(uri)).flatMap((uri) => documentOf(uri, block, root) ?? []);
    });
}

/** The index files of the roots. Not all need exist: nginx takes the first that does. */
function indexFiles(directives: readonly Directive[]): string[] {
  const names = withNested(directives).flatMap(({ name, args }) => (name === "index" ? args : []));
  const files = documentRoots(directives).flatMap((root) =>
    (names.length === 0 ? ["index.html"] : names).map((name) => `${root}/${name}`),
  );
  return files.filter((path) => /^\/[^$]+$/.test(path)).map((path) => resolvePath(path));
}

/** The directories and files that a block serves. `location`: its arguments, if it is one. */
function documentRoots(block: readonly Directive[], location: readonly string[] = []): string[] {
  const [first = "", uri = first] = location;
  if (uri.includes("acme-challenge")) return [];

  // A prefix location serves only its own part of the root, unless `try_files` leads elsewhere.
  const isConfined = !first.startsWith("~") && uri.startsWith("/") && argumentOf(block, "try_files") === undefined;
  return block.flatMap(({ name, args, block: inner }) => {
    if (name === "alias") return args;
    if (name === "root") return args.map((root) => (isConfined ? root + uri : root));
    return NGINX_TABLE.test(name) ? [] : documentRoots(inner, name === "location" ? args : []);
  });
}

/**
 * The files that the master reads (`configuration`), the possible places of modules (`optional`), and what the workers
 * read and serve (`content`).
 */
export async function nginxPaths(fs: FileReader, configuration: string): Promise<ResourcePaths> {
  const listing = new Listing(fs);
  const base = parentOf(configuration);
  const directives = await readNginx(listing, configuration, base);
  const served = documentRoots(directives);
  const optional: string[] = [];

  for (const { name, args, block } of withNested(directives)) {
    const file = args.at(name === "js_import" ? -1 : 0) ?? "";
    if (NGINX_FILE.test(name) && !/^(off$|data:|engine:|store:|$)/.test(file)) listing.add(resolvePath(base, file));
    if (name.endsWith("_by_lua_file")) listing.add(file);
    if (name === "load_module") optional.push(resolvePath(NGINX_PREFIX, file), resolvePath(base, file));
    if (NGINX_WORKER_FILE.test(name)) served.push(resolvePath(base, file));
    if (name === "http") served.push(...errorPages(block));
  }

  for (const path of new Set(indexFiles(directives))) if ((await listing.typeOf(path)) === "file") served.push(path);

  const content = served.filter((path) => /^\/[^$]+$/.test(path)).map((path) => resolvePath(path));
  return { ...listing.result(), optional, content, contentUser: argumentOf(directives, "user") ?? "nobody" };
}

function haproxyLines(text: string): string[][] {
  return text.split("\n").map((line) => {
    const words: readonly string[] = line.match(/#.*|(?:"[^"]*"|'[^']*'|\\.|[^\s#])+/g) ?? [];
    return words.filter((word) => !word.startsWith("#")).map((word) => word.replace(/["']|\\(?= )/g, ""));
  });
}

/** By the directive that sets it, the directory of relative paths. */
type Bases = Record<"default-path" | "crt-base" | "key-base" | "ca-base", string>;

function pathBelow(bases: Bases, base: keyof Bases, path: string): string {
  return resolvePath(resolvePath(bases["default-path"], base === "default-path" ? "" : bases[base]), path);
}

/** Since HAProxy 3.0, a prefix says whether the name of a map or list is that of a file. */
function addPatterns(listing: Listing, name: string, bases: Bases): void {
  const [, prefix = "file", path = name] = /^(\w+)@(.*)$/.exec(name) ?? [];
  if (prefix === "file" || prefix === "opt") listing.add(pathBelow(bases, "default-path", path), prefix === "opt");
  else if (prefix !== "virt") listing.addUnresolved(name);
}

async function addCertificate(listing: Listing, path: string): Promise<void> {
  for (const file of await listing.filesAt(path)) if (!file.endsWith(".ocsp")) listing.add(file);

  const extras = [...CERTIFICATE_EXTRAS.map((ending) => path + ending), path.replace(/\.crt$/, ".key")];
  for (const extra of extras) if ((await listing.typeOf(extra)) === "file") listing.add(extra);
}

/** Adds the files that one line names. Each word is tried as a keyword, with the next word as its file. */
async function addHaproxyLine(listing: Listing, words: readonly string[], bases: Bases): Promise<void> {
  const takesCertificateFiles = /^(load|ssl-f-use|crt)$/.test(words[0] ?? "");

  for (const [index, word] of words.entries()) {
    for (const [, map = ""] of word.matchAll(/\bmap(?:_\w+)?\(([^,)]+)[,)]/g)) addPatterns(listing, map, bases);

    // The directive errorfile has a status first, unlike the option. A second word is a name, as that of an ACL.
    const value = words[index === 0 && word === "errorfile" ? 2 : index + 1];
    // A value with `@` refers to a store or to the system's authorities, not to a file.
    if (value === undefined || value.startsWith("@") || (index === 1 && !HAS_NO_NAME.test(words[0] ?? ""))) continue;
    const below = (base: keyof Bases = "default-path") => pathBelow(bases, base, value);

    if (word === "-f") addPatterns(listing, value, bases);
    if (HAPROXY_FILE.test(word)) listing.add(below());
    if (HAPROXY_AUTHORITY.test(word)) for (const file of await listing.filesAt(below("ca-base"))) listing.add(file);
    if (word === "crt") await addCertificate(listing, below("crt-base"));
    const base = takesCertificateFiles && Object.hasOwn(STORE_FILES, word) ? STORE_FILES[word] : undefined;
    if (base !== undefined) listing.add(below(base));
    if (word === "crt-list")
      for (const entry of haproxyLines((await listing.read(below())).replace(/[[\]]/g, " ")))
        await addHaproxyLine(listing, ["crt", ...entry], bases);
  }
}

async function haproxyFiles(listing: Listing, configuration: readonly string[]): Promise<string[]> {
  return (await Promise.all(configuration.map((path) => listing.filesAt(path, "*.cfg")))).flat();
}

/**
 * The text of these files and directories, in the order in which HAProxy loads it. Undefined if a part is unreadable.
 */
export async function haproxyText(fs: FileReader, configuration: readonly string[]): Promise<string | undefined> {
  const listing = new Listing(fs);
  const texts: string[] = [];
  for (const file of await haproxyFiles(listing, configuration)) texts.push(await listing.read(file));
  return listing.result().incomplete === undefined ? texts.join("\n") : undefined;
}

export async function haproxyPaths(fs: FileReader, ...configuration: readonly string[]): Promise<ResourcePaths> {
  const listing = new Listing(fs);
  const globalBases: Bases = { "default-path": "/", "crt-base": "", "key-base": "", "ca-base": "" };
  let bases = globalBases;
  let defaultPath: readonly string[] = [];

  for (const file of await haproxyFiles(listing, configuration)) {
    for (const words of haproxyLines(await listing.read(file))) {
      const [keyword = "", value = ""] = words;
      // The bases of a crt-store end with it.
      if (HAPROXY_SECTION.test(keyword)) bases = keyword === "crt-store" ? { ...globalBases } : globalBases;
      if (keyword === "crt-base" || keyword === "key-base" || keyword === "ca-base") bases[keyword] = value;
      if (keyword === "default-path") defaultPath = words;

      const [, mode, origin = "/"] = defaultPath;
      bases["default-path"] =
        mode === "config" ? parentOf(file) : mode === "parent" ? parentOf(parentOf(file)) : origin;
      await addHaproxyLine(listing, words, bases);
    }
  }
  return listing.result();
}
