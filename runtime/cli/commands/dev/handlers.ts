// `systole dev`: rebundles a plugin on each file change and updates it in the cluster. The new plugin process takes
// over from the old one, so resources keep running. A version with an error is reported and changes nothing.

import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { bundlePlugin } from "../../../client/plugins/bundle.ts";
import { commit, type PluginOptions } from "../../../client/plugins/install.ts";
import { OFFER_TIMEOUT_MS, offerBundle, refuseTakenName, versionOf } from "../../../client/plugins/offer.ts";
import { requireApproval } from "../../../client/plugins/review.ts";
import { queryCib, type Session } from "../../../client/session.ts";
import { addPluginEdits, findLocked, updatePluginEdits, withPluginRecords } from "../../../model/edits/plugin.ts";
import { permissionChanges } from "../../../model/records/plugin-lock.ts";
import { errorText } from "../../../os/errors.ts";
import { codeFrame, openPackage } from "../../../plugin-host/bundling.ts";
import type { Push } from "../../../protocol/control/schema.ts";
import { reportOf } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { applyOptions } from "../../run-change.ts";
import type { ChangeOptions } from "../../session.ts";
import { withApproval } from "../plugin/install.ts";
import { showCalls } from "./calls.ts";
import { ProjectWatcher } from "./watch.ts";

/** How long the command waits for a new version to run. A later result is still printed when it arrives. */
const TAKEOVER_WAIT_MS = 5_000;

const UNCHANGED = "The plugin has not changed.";

export interface DevFlags extends ChangeOptions {
  readonly throwaway?: true;
  readonly fullTrust?: true;
}

/** Runs until Ctrl-C. */
export async function develop(io: CliIo, options: DevFlags, spec: string): Promise<void> {
  const directory = await directoryOf(spec);
  const stop = io.interrupted();

  const run = async (session: Session, { approve }: PluginOptions): Promise<void> => {
    const events = new VersionEvents(io);
    await session.subscribe(0, (push) => events.receive(push));

    // A missing path cannot be watched; bundling reports it properly.
    if (!existsSync(directory)) await bundlePlugin(spec);
    // Watch before the first read, so that no change is missed.
    const changes = new ProjectWatcher(directory, stop);
    try {
      const { kind, name } = await (options.fullTrust
        ? reload(io, session, spec)
        : install(io, options, session, spec, approve));
      events.plugin = name;

      const where = options.fullTrust ? `${session.hello.node} alone` : `all nodes of cluster ${session.hello.cluster}`;
      const ending = options.throwaway ? "the cluster with it" : `${name} keeps its last version`;
      io.out(`Watching ${directory}. Each change goes to ${where}; Ctrl-C ends it, and ${ending}.\n`);
      void showCalls(io, session, { kind, name });

      const ended = session.closed.then((cause) => {
        throw new Error(cause);
      });
      for (;;) {
        const changed = await Promise.race([changes.next(), ended]);
        if (!changed) return;
        await redeploy(io, options, session, spec, events);
      }
    } finally {
      changes.close();
    }
  };

  await withApproval(
    io,
    options,
    run,
    ({ name }) => `Grant ${name} these permissions, and any that you add to it from now on?`,
  );
}

/** Errors in the package are reported later, when it is bundled. */
async function directoryOf(spec: string): Promise<string> {
  try {
    const source = await openPackage(spec, process.cwd());
    source.dispose();
    return source.directory;
  } catch {
    return dirname(resolve(spec));
  }
}

type Plugin = Parameters<typeof showCalls>[2];

/** Installs the first version. Its approval covers all later ones. */
async function install(
  io: CliIo,
  options: DevFlags,
  session: Session,
  spec: string,
  approve: PluginOptions["approve"],
): Promise<Plugin> {
  const bundle = await bundlePlugin(spec);
  const offer = await offerBundle(session, { bundle, signatures: [] });
  await refuseTakenName(session, offer);
  const { kind, name, permissions, warnings = [] } = offer.plugin;
  await requireApproval(approve, { name, candidate: { offer, bundle }, grants: permissions, warnings });
  io.out(`${(await deploy(io, options, session, spec)) ?? UNCHANGED}\n`);
  return { kind, name };
}

/**
 * Has the local node reload a plugin with full trust. Such a plugin is not in the CIB: the node reads the files itself,
 * if its configuration names them.
 */
async function reload(io: CliIo, session: Session, spec: string): Promise<Plugin> {
  const plugin = await session.call("plugin-reload", { path: resolve(spec) }, { timeoutMs: OFFER_TIMEOUT_MS });
  io.out(`${session.hello.node} runs the current version of ${plugin.name}.\n`);
  return plugin;
}

/** Commits the current code to the plugin lock, and returns a summary; undefined if the lock has this code already. */
async function deploy(io: CliIo, options: DevFlags, session: Session, spec: string): Promise<string | undefined> {
  const signed = { bundle: await bundlePlugin(spec), signatures: [] };
  const offer = await offerBundle(session, signed);
  const { kind, name, permissions } = offer.plugin;
  for (const warning of offer.plugin.warnings ?? []) io.err(`Warning: ${warning}\n`);

  const known = findLocked((await queryCib(session)).cib, name, kind);
  const version = { ...versionOf(signed, offer), unproven: true as const, grants: permissions };
  const changed = await commit(session, applyOptions(io, options), (cib) => {
    const edits = "refused" in findLocked(cib, name, kind) ? addPluginEdits : updatePluginEdits;
    return withPluginRecords(cib, edits(cib, kind, name, version), offer.plugin);
  });
  if (!changed.changed) return undefined;

  const before = "refused" in known ? permissions : known.current.permissions;
  const differences = permissionChanges(before, permissions).filter(({ change: what }) => what !== "kept");
  const list = differences.map(
    ({ kind: what, pattern, change: how }) => `${how === "added" ? "+" : "-"} ${what} ${pattern}`,
  );
  return [`The cluster uses the current version of ${name}.`, ...list].join("\n");
}

/** Deploys a file change, and waits until the new version runs on this node or has failed. */
async function redeploy(
  io: CliIo,
  options: DevFlags,
  session: Session,
  spec: string,
  events: VersionEvents,
): Promise<void> {
  const startMs = performance.now();
  events.hold();

  try {
    if (options.fullTrust) {
      await reload(io, session, spec);
      return;
    }

    const summary = await deploy(io, options, session, spec);
    io.out(`${summary ?? UNCHANGED}\n`);
    if (summary === undefined) return;

    const nextEvent = events.next(startMs);
    events.release();
    if (await Promise.race([nextEvent.then(() => true), sleep(TAKEOVER_WAIT_MS, false, { ref: false })])) return;

    const tookMs = Math.round(performance.now() - startMs);
    io.out(
      `Not running here after ${tookMs} ms. A message follows when it starts. "systole plugin verify" shows what is missing.\n`,
    );
  } catch (error) {
    const message = reportOf(error)?.message ?? errorText(error);
    io.err(
      `${basename(spec)}: ${message} The previous version keeps running.\n${frameOf(message, await directoryOf(spec))}`,
    );
  } finally {
    events.release();
  }
}

/** The source lines at the position in an error message; empty if it has none. */
function frameOf(message: string, directory: string): string {
  const [, file = "", line, column] = /\bat ([^\s:]+):(\d+):(\d+)/.exec(message) ?? [];
  const path = resolve(directory, file);
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return "";
  return codeFrame(readFileSync(path, "utf8"), Number(line), Number(column))
    .map((text) => `  ${text}\n`)
    .join("");
}

/** Prints the events about one plugin's versions. */
class VersionEvents {
  plugin = "";
  readonly #io: CliIo;
  /** The buffered events. Undefined while events are printed at once. */
  #held: string[] | undefined;
  /** When the last deployment started. */
  #startMs = 0;
  #onPrinted: () => void = () => undefined;

  constructor(io: CliIo) {
    this.#io = io;
  }

  receive(push: Push): void {
    if (push.push !== "event" || push.event.plugin !== this.plugin) return;

    const { text } = push.event;
    if (this.#held === undefined) this.#print(text);
    else this.#held.push(text);
  }

  /** Buffers events while other output is printed. */
  hold(): void {
    this.#held = [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const text of held) this.#print(text);
  }

  /** Resolves with the next event, which concerns the deployment that started at `startMs`. */
  next(startMs: number): Promise<void> {
    this.#startMs = startMs;
    return new Promise((done) => {
      this.#onPrinted = done;
    });
  }

  #print(text: string): void {
    this.#io.out(`${text} (${Math.round(performance.now() - this.#startMs)} ms)\n`);
    this.#onPrinted();
  }
}
