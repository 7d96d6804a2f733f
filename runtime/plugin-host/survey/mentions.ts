// Finds the files that the settings and scripts of a system service name. No format is known, so it looks for paths.

import { basename, dirname, extname, join, resolve } from "node:path";
import { isInputPath } from "../../../sdk/daemon/paths.ts";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { fileCall, visibleFacts } from "../../os/files/resource-files.ts";
import { isOnSharedStorage } from "../../os/files/storage.ts";
import { followLinks } from "../capabilities/files/links.ts";
import type { WantedFile } from "./examiner.ts";

const ABSOLUTE_PATH = /(?<![\w./})-])\/[^\s"',:;()<>\\]+/g;
/** A word that looks like a relative path: unlike most words, it has a dot or a slash. */
const RELATIVE_PATH = /(?<![^\s"'=:,])[\w*.-]+[./][\w*./-]+/g;
const SETTINGS = /^\/etc\/|\.(conf|cfg|ini|ya?ml|toml)$/;
/**
 * Files that belong to the node, not to a service: generated ones, such as the cluster's drop-in, and the machine's
 * own.
 */
export const OF_THE_NODE =
  /^\/((var\/)?run\/|etc\/(host(name|s)|mailname|machine-id|resolv\.conf|passwd|group|shadow|[fm]s?tab)$)/;
/** A script in an application's own directory, in a language that imports its neighbours. */
const APPLICATION_SCRIPT = /(?<!\/s?bin)\/[^/]+\.(py|[cm]?[jt]s|rb|php|lua)$/;
const MAX_SCANNED_BYTES = 256 * 1024;
const MAX_MENTIONED_PATHS = 64;

export function pathsIn(text: string): string[] {
  return (text.match(ABSOLUTE_PATH) ?? []).map((path) => resolve(path));
}

/** Whether a path looks like something that the service reads, such as its configuration. */
function isInput(path: string): boolean {
  return isInputPath(path) && !OF_THE_NODE.test(path);
}

export function inputsIn(text: string): string[] {
  return pathsIn(text).filter(isInput);
}

/** `mentioned`: a text names it. `guessed`: it is in a customary place. `neighbour`: it only lies beside a script. */
type Origin = "mentioned" | "guessed" | "neighbour";

export class Mentions {
  /** Why files may have been overlooked. */
  readonly gaps: string[] = [];
  /** All absolute paths in the texts that were read, whether or not they are inputs. */
  readonly allPaths = new Set<string>();
  readonly #origins = new Map<string, Origin>();
  readonly #mountPoints: readonly string[];
  readonly #mounts = mountTable();

  /** Nothing is opened below `mountPoints`. */
  constructor(mountPoints: readonly string[]) {
    this.#mountPoints = mountPoints;
  }

  /** The files that were found. All are optional, because a path in a text need not be an input. */
  files(user?: string): WantedFile[] {
    return [...this.#origins].map(([path, origin]) => ({
      path,
      kind: "configuration",
      user,
      granted: "/",
      isOptional: true,
      isMentioned: origin === "mentioned",
      isUnnamed: origin === "neighbour",
    }));
  }

  add(paths: readonly string[], origin: Origin): void {
    for (const path of paths) {
      if (!this.#origins.has(path) || origin === "mentioned") this.#origins.set(path, origin);
    }
  }

  /** Reads a file without its comments. Empty for anything but a text file on this node's own storage. */
  async read(path: string): Promise<string> {
    const realPath = await this.#located(path, "file");
    if (realPath === undefined) return "";

    const { facts, bytes } = await fileCall("readHead", realPath, MAX_SCANNED_BYTES);
    if (bytes.includes(0)) return "";
    if (facts.size > MAX_SCANNED_BYTES && SETTINGS.test(path))
      this.gaps.push(`${path} is too large to be searched for the files that it refers to.`);

    const text = bytes.toString().replace(/^[ \t]*(;|\/\/).*|#.*/gm, "");
    for (const found of pathsIn(text)) this.allPaths.add(found);
    return text;
  }

  /** Adds the modules beside each script. One counts as mentioned if the script has its name, or such a module does. */
  async addModules(programs: readonly string[]): Promise<void> {
    for (const script of new Set([...programs, ...this.#origins.keys()])) {
      if (!APPLICATION_SCRIPT.test(script) || this.#origins.get(script) === "neighbour") continue;
      if ((await this.#located(script, "file")) === undefined) continue;

      const extension = extname(script);
      const modules = (await this.#filesIn(dirname(script))).filter((path) => extname(path) === extension);
      const imported = new Set([script]);
      for (const importer of imported) {
        const words = new Set((await this.read(importer)).match(/[\w-]+/g));
        for (const path of modules) if (words.has(basename(path, extension))) imported.add(path);
      }

      for (const path of modules) this.add([path], imported.has(path) ? "mentioned" : "neighbour");
    }
  }

  /** Adds the files that match. A pattern has its wildcards in its last component. */
  async addPatterns(patterns: readonly string[]): Promise<void> {
    for (const pattern of patterns) {
      const source = basename(pattern).replace(/[^\w*?]/g, "\\$&");
      const matcher = new RegExp(`^(?!\\.)${source.replace(/\*+/g, ".*").replaceAll("?", ".")}$`);
      for (const path of await this.#filesIn(dirname(pattern)))
        if (matcher.test(basename(path))) this.#addWithinLimit(path);
    }
  }

  /** Adds what the settings among the files mention, and what those mention. */
  async follow(): Promise<void> {
    for (const [path, origin] of this.#origins) {
      if (!SETTINGS.test(path) || origin === "neighbour") continue;

      const text = await this.read(path);
      const absolute = pathsIn(text);
      const relative = [...new Set(text.match(RELATIVE_PATH))].map((name) => resolve(dirname(path), name));
      for (const next of absolute.filter(isInput)) this.#addWithinLimit(next);
      for (const next of relative.filter(isInput))
        if ((await this.#located(next, "file")) !== undefined) this.#addWithinLimit(next);

      // A bare `*.conf` is more often a filter than an include.
      const patterns = [...absolute, ...relative.filter((next) => dirname(next) !== dirname(path))];
      await this.addPatterns(patterns.filter((next) => /\*[^/]*$/.test(next) && isInput(next.replaceAll("*", "x"))));
    }
  }

  #addWithinLimit(path: string): void {
    if (this.#origins.has(path) || this.#origins.size < MAX_MENTIONED_PATHS) this.add([path], "mentioned");
    else this.gaps.push(`Its settings refer to more than ${MAX_MENTIONED_PATHS} paths.`);
  }

  /**
   * The path without links, if it has that type. Storage that moves or is shared is skipped: the survey marks it
   * already.
   */
  async #located(path: string, type: "file" | "directory"): Promise<string | undefined> {
    const isSkipped = (name: string) => isAnyWithin([name], this.#mountPoints) || isOnSharedStorage(name, this.#mounts);
    if (isSkipped(path) || (await visibleFacts(path))?.type !== type) return undefined;

    const realPath = await followLinks(path);
    return isSkipped(realPath) ? undefined : realPath;
  }

  /** The files in a directory. A large one gives none, because each node would list a different part of it. */
  async #filesIn(directory: string): Promise<string[]> {
    if ((await this.#located(directory, "directory")) === undefined) return [];

    const entries = await fileCall("list", directory, MAX_MENTIONED_PATHS + 1, true);
    if (entries.length <= MAX_MENTIONED_PATHS)
      return entries.flatMap(({ name, type }) => (type === "directory" ? [] : join(directory, name))).sort();

    this.gaps.push(`${directory} has more than ${MAX_MENTIONED_PATHS} entries, so it was not searched.`);
    return [];
  }
}
