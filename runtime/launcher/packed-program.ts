// Runs a built program from NAME.pack, an archive (pack.ts) of the bundler's output files ("chunks"), each converted to
// a CommonJS function. This replaces Node's loader of ES modules, which takes several times as long, and accepts no V8
// code cache from a read-only installation. See docs/internals/optimisations.md.
//
// A command never writes a cache, and reads it only from the program's directory, so the cache is as trustworthy as the
// program itself.

import type { Script } from "node:vm";
import { openPack, type Pack } from "./pack.ts";

const { statSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { fileURLToPath } = process.getBuiltinModule("node:url");
const vm = process.getBuiltinModule("node:vm");

/**
 * Built-in modules that take milliseconds and memory to load, and that most commands and threads import but never call.
 * Each exports a plain object.
 */
const COSTLY =
  /^node:(child_process|crypto|https?|readline|tls|zlib|worker_threads|(dns|fs|readline|stream)\/promises)$/;

/** What an entry point exports in place of a top-level `await`, which CommonJS lacks. */
interface Exports {
  readonly finished?: Promise<void>;
}

/** runtime/packaging/build/packs.mjs wraps each chunk in such a function. */
type Chunk = (module: { exports: Exports }, require: (name: string) => unknown, importMeta: { url: string }) => void;

export class PackedProgram {
  readonly sources: Pack;
  /**
   * The file of the code cache. Each build of Node.js has a separate file, because V8 accepts only code that it made.
   */
  readonly cachePath: string;
  readonly #directory: string;
  readonly #path: string;
  readonly #cache: Pack | undefined;
  readonly #scripts = new Map<string, Script>();

  /** `directory` is a file URL that ends in a slash. */
  constructor(directory: string, name: string) {
    const base = fileURLToPath(directory + name);
    this.#directory = directory;
    this.#path = `${base}.pack`;
    this.sources = openPack(this.#path);
    this.cachePath = `${base}.${nodeBuild()}.cache`;
    this.#cache = openCache(this.cachePath, this.sources.id);
  }

  /** Compiles a chunk, once. */
  script(name: string): Script {
    const known = this.#scripts.get(name);
    if (known !== undefined) return known;
    const source = this.sources.read(name);
    if (source === undefined) throw new Error(`${this.#path} lacks ${name}. Install Systole again.`);
    // The cache stores this name, so it must not contain the directory of the build.
    const filename = this.#path.slice(this.#path.lastIndexOf("/") + 1) + name.slice(1);
    const script = new vm.Script(source.toString(), { filename, cachedData: this.#cache?.read(name) });
    this.#scripts.set(name, script);
    return script;
  }

  /** Runs chunks one after the other. Each call has its own instances of the modules. */
  async run(...names: readonly string[]): Promise<void> {
    const loaded = new Map<string, Exports>();
    const load = (name: string): Exports => {
      const known = loaded.get(name);
      if (known !== undefined) return known;
      const module = { exports: {} };
      const chunk: Chunk = this.script(name).runInThisContext();
      chunk(module, require, { url: this.#directory + name.slice(2) });
      loaded.set(name, module.exports);
      return module.exports;
    };
    const requireExternal = createRequire(this.#path);
    const require = (name: string): unknown => {
      if (name.startsWith("./")) return load(name);
      if (/^(file|data):/.test(name)) return importing(name);
      return COSTLY.test(name) ? onFirstUse(() => requireExternal(name)) : requireExternal(name);
    };
    for (const name of names) await load(name).finished;
  }
}

/**
 * Identifies the running build of Node.js. Two builds of one release may lay out V8's heap differently, which V8 does
 * not always check, so the name includes the size of the executable.
 */
function nodeBuild(): string {
  return `${process.version}-${process.arch}-${statSync(process.execPath, { throwIfNoEntry: false })?.size}`;
}

/**
 * Opens the code cache if it was made from the sources with this id. V8 itself checks only the length of the source.
 * Without a cache, the program merely starts more slowly.
 */
function openCache(path: string, id: string): Pack | undefined {
  try {
    const cache = openPack(path);
    return cache.id === id ? cache : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Loads an ES module, such as a plugin, for `require(url)`. The build rewrites `import(url)` to a promise of a copy of
 * `require(url)`. The copy keeps the `then` that is returned here, so that promise resolves to the module.
 */
function importing(url: string): PromiseLike<unknown> {
  const module = import(url);
  // biome-ignore lint/suspicious/noThenProperty: it is meant to be awaited.
  return { then: module.then.bind(module) };
}

/** A proxy for a module, which loads the module when a member is first accessed. */
function onFirstUse(load: () => object): object {
  let module: object | undefined;
  const loaded = (): object => {
    module ??= load();
    return module;
  };
  return new Proxy(
    {},
    {
      get: (_, key) => Reflect.get(loaded(), key),
      has: (_, key) => key in loaded(),
      // These two serve `import * as`, which copies the module.
      ownKeys: () => Reflect.ownKeys(loaded()),
      getOwnPropertyDescriptor: (_, key) => {
        const descriptor = Reflect.getOwnPropertyDescriptor(loaded(), key);
        return descriptor && { ...descriptor, configurable: true };
      },
    },
  );
}
