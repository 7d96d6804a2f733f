// What `systole dev` does: at each change of a file it bundles anew, has the node look at the bytes, and has the cluster agree on
// them. The new process takes over from the present one, so resources go on. A mistake is told and changes nothing.

import { existsSync, readFileSync, statSync, watch } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { ApiClient } from "../../../client/connection.ts";
import { addPluginEdits, findLocked, updatePluginEdits } from "../../../model/edits/plugin.ts";
import { permissionChanges } from "../../../model/records/plugin-lock.ts";
import { errorText } from "../../../os/errors.ts";
import { codeFrame } from "../../../plugin-host/package/code-frame.ts";
import { openPackage } from "../../../plugin-host/package/source.ts";
import type { Push } from "../../../protocol/control/schema.ts";
import { reportOf } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { authorOf, type ChangeOptions, change, queryCib, withClient } from "../../session.ts";
import { approve, OFFER_TIMEOUT_MS, offer, prepare, refuseTakenName, versionOf } from "../plugin/offer.ts";
import { olderNodesLines } from "../plugin/older-nodes.ts";
import { addedText } from "../plugin/trust-text.ts";
import { showCalls } from "./calls.ts";

/** Editors write a file in several steps: what comes within this time is one change. */
const QUIET_MS = 30;
/** A version that has not taken over by then will be told of when it does, or does not. */
const TAKEOVER_MS = 5_000;

const UNCHANGED = "The plugin has not changed.";

/** Options of the command. */
export interface DevFlags extends ChangeOptions {
  readonly yes?: true;
  readonly fullTrust?: true;
  readonly allowOlderNodes?: true;
}

/** Runs until the person wants out. */
export async function develop(io: CliIo, options: DevFlags, spec: string): Promise<void> {
  const folder = await folderOf(spec);
  const stop = io.interrupted();
  await withClient(io, options, async (client) => {
    const news = new News(io);
    await client.subscribe(0, (push) => news.hear(push));
    // What is nowhere cannot be watched; this says so in words.
    if (!existsSync(folder)) await prepare(spec, false);
    // Before anything is read or said: whoever changes a file from now on is not overlooked.
    const changes = watchFolder(folder, stop);
    try {
      const { kind, name } = await (options.fullTrust ? reload(io, client, spec) : begin(io, options, client, spec));
      news.about = name;
      const where = options.fullTrust ? `${client.hello.node} alone` : `all nodes of cluster ${client.hello.cluster}`;
      io.out(`Watching ${folder}. Each change goes to ${where}; Ctrl-C ends it, and ${name} stays as it is then.\n`);
      void showCalls(io, client, { kind, name });
      const ended = client.closed.then((cause) => {
        throw new Error(cause);
      });
      for (;;) {
        const changed = await Promise.race([changes.next(), ended]);
        if (!changed) return;
        await takeOver(io, options, client, spec, news);
      }
    } finally {
      changes.close();
    }
  });
}

/** The package's folder; what is wrong with it is told when it is bundled. */
async function folderOf(spec: string): Promise<string> {
  try {
    const source = await openPackage(spec, process.cwd());
    source.dispose();
    return source.folder;
  } catch {
    return dirname(resolve(spec));
  }
}

type Plugin = Parameters<typeof showCalls>[2];

/** The first version, with the approval that goes for those to come. */
async function begin(io: CliIo, options: DevFlags, client: ApiClient, spec: string): Promise<Plugin> {
  const prepared = await prepare(spec, false);
  const offered = await offer(client, prepared, []);
  await refuseTakenName(client, offered);
  const { kind, name } = offered.plugin;
  await approve(
    io,
    options,
    addedText(offered, prepared, renderOptions(io)),
    `May ${name} do this, and what you write into it from now on?`,
  );
  io.out(`${await agree(io, options, client, spec)}\n`);
  return { kind, name };
}

/** A plugin with full trust is not in the CIB. The node reads the files itself, if its configuration names them. */
async function reload(io: CliIo, client: ApiClient, spec: string): Promise<Plugin> {
  const plugin = await client.call("plugin-reload", { path: resolve(spec) }, { timeoutMs: OFFER_TIMEOUT_MS });
  io.out(`${client.hello.node} runs ${plugin.name} as it is now.\n`);
  return plugin;
}

/** Has the cluster agree on the present bytes; what came of it in a sentence. */
async function agree(io: CliIo, options: DevFlags, client: ApiClient, spec: string): Promise<string> {
  const prepared = await prepare(spec, false);
  const offered = await offer(client, prepared, []);
  const { kind, name, permissions } = offered.plugin;
  for (const line of await olderNodesLines(client, offered.plugin, prepared.bytes, options)) io.err(`${line}\n`);
  const known = findLocked((await queryCib(client)).cib, name, kind);
  const version = { ...versionOf(prepared, offered, []), unproven: true as const, grants: permissions };
  const changed = await change(client, authorOf(io, options), (cib) => {
    const now = findLocked(cib, name, kind);
    if ("refused" in now) return addPluginEdits(cib, kind, name, version);
    return updatePluginEdits(cib, kind, name, version);
  });
  if (!changed.changed) return UNCHANGED;
  const before = "refused" in known ? permissions : known.current.permissions;
  const news = permissionChanges(before, permissions).filter(({ change: what }) => what !== "kept");
  const list = news.map(({ kind: what, pattern, change: how }) => `${how === "added" ? "+" : "-"} ${what} ${pattern}`);
  return [`The cluster uses ${name} as it is now.`, ...list].join("\n");
}

/** A change of the files, until the new bytes run here or it is clear that they do not. */
async function takeOver(io: CliIo, options: DevFlags, client: ApiClient, spec: string, news: News): Promise<void> {
  const startMs = performance.now();
  news.hold();
  try {
    if (options.fullTrust) {
      await reload(io, client, spec);
      return;
    }
    const said = await agree(io, options, client, spec);
    io.out(`${said}\n`);
    if (said === UNCHANGED) return;
    const heard = news.next(startMs);
    news.release();
    if (await Promise.race([heard.then(() => true), late()])) return;
    const tookMs = Math.round(performance.now() - startMs);
    io.out(
      `Not running here after ${tookMs} ms. You will be told when it starts. "systole plugin verify" shows what is missing.\n`,
    );
  } catch (error) {
    const message = reportOf(error)?.message ?? errorText(error);
    io.err(
      `${basename(spec)}: ${message} The version before keeps running.\n${frameOf(message, await folderOf(spec))}`,
    );
  } finally {
    news.release();
  }
}

/** The code at the position that an error of the compiler or of loading names; empty if it names none. */
function frameOf(message: string, folder: string): string {
  const [, file = "", line, column] = /\bat ([^\s:]+):(\d+):(\d+)/.exec(message) ?? [];
  const path = resolve(folder, file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return "";
  return codeFrame(readFileSync(path, "utf8"), Number(line), Number(column))
    .map((text) => `  ${text}\n`)
    .join("");
}

function late(): Promise<false> {
  return new Promise((done) => {
    setTimeout(() => done(false), TAKEOVER_MS).unref();
  });
}

/** What happens to processes is no word about a version. */
const OTHER_NEWS = new Set(["plugin-signature", "plugin-ended", "plugin-hangs", "plugin-excess"]);

/** Says what becomes of the versions of one plugin, whenever it comes to that. */
class News {
  /** The plugin's name. */
  about = "";
  readonly #io: CliIo;
  #held: string[] | undefined;
  /** When the last version was begun. */
  #startMs = 0;
  #tell: () => void = () => undefined;

  constructor(io: CliIo) {
    this.#io = io;
  }

  hear(push: Push): void {
    if (push.push !== "event" || push.event.kind !== "plugin" || OTHER_NEWS.has(push.event.code)) return;
    const { text } = push.event;
    if (this.about === "" || !text.includes(this.about)) return;
    if (this.#held === undefined) this.#say(text);
    else this.#held.push(text);
  }

  /** Keeps what is heard to itself while something else is said. */
  hold(): void {
    this.#held = [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const text of held) this.#say(text);
  }

  /** Resolves with the next word, which is about the version that was begun then. */
  next(startMs: number): Promise<void> {
    this.#startMs = startMs;
    return new Promise((done) => {
      this.#tell = done;
    });
  }

  #say(text: string): void {
    this.#io.out(`${text} (${Math.round(performance.now() - this.#startMs)} ms)\n`);
    this.#tell();
  }
}

/** Changes below a folder, several at once as one. `next` answers false when it is over. */
function watchFolder(folder: string, stop: AbortSignal): { next(): Promise<boolean>; close(): void } {
  let changed = false;
  let wake: () => void = () => {};
  const watcher = watch(folder, { recursive: true, signal: stop });
  watcher.on("change", (_type, file) => {
    if (/(^|\/)(node_modules|\.git)(\/|$)|~$|\.sw.$/.test(String(file))) return;
    changed = true;
    wake();
  });
  watcher.on("error", () => wake());
  stop.addEventListener("abort", () => wake(), { once: true });
  return {
    async next() {
      while (!changed && !stop.aborted) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      if (stop.aborted) return false;
      await new Promise((resolve) => setTimeout(resolve, QUIET_MS));
      changed = false;
      return true;
    },
    close: () => watcher.close(),
  };
}
