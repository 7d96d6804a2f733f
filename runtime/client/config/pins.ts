// The plugins that a configuration file pins to a digest: what has to change in the plugin lock for them, and the pins
// that an export writes. This module only bundles a plugin. To describe it, the node runs its code in the sandbox,
// without permissions, and only if it has the pinned digest.

import { dirname, isAbsolute, resolve } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { ConfigFileError, type Pin } from "../../model/as-code/document.ts";
import { type LockedPlugin, permissionChanges, readPluginLock } from "../../model/records/plugin-lock.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import type { SignedBundle } from "../plugins/bundle.ts";
import type { Plugin } from "../plugins/catalogue.ts";
import { grantsWithout, withheldOf } from "../plugins/grants.ts";
import { offerBundle } from "../plugins/offer.ts";
import { breakingChanges, describeVersion, revertHint } from "../plugins/parameter-changes.ts";
import { type Proposal, proposeAddition, proposeGrants, proposeUpdate } from "../plugins/proposal.ts";
import type { Session } from "../session.ts";
import type { ReadConfiguration } from "./read.ts";

/** A pin that the lock does not meet yet. */
export interface PendingPin extends Proposal {
  /** The pinned version. Its `file` is its digest. */
  readonly plugin: Plugin;
}

export interface Pins {
  readonly pending: readonly PendingPin[];
  readonly notes: readonly string[];
}

const isPath = (source: string): boolean => isAbsolute(source) || /^\.\.?(\/|$)/.test(source);
const NPM_VERSION = /^(@[^/]+\/)?[^@/]+@\d[\w.+-]*$/;
const isUrl = (source: string): boolean => source.startsWith("https://");
const isSource = (source: string): boolean => isPath(source) || isUrl(source) || NPM_VERSION.test(source);

/**
 * Compares the file's pins with the plugin lock. A digest that the cluster has is not fetched again. Changes nothing.
 */
export async function resolvePins(
  session: Session,
  { document, located }: ReadConfiguration,
  cib: Element,
  file: string,
): Promise<Pins> {
  if (document.plugins === undefined) return { pending: [], notes: [] };

  const lock = readPluginLock(cib).plugins;
  const pending: PendingPin[] = [];
  const pinned = new Set<string>();
  for (const pin of document.plugins) {
    try {
      const locked = lock.find(({ name, current }) => name === pin.name && current.sha512 === pin.sha512);
      const change = await (locked ? changeOfGrants(session, pin, locked, cib) : changeOfCode(session, pin, cib, file));
      const key = `${(change?.plugin ?? locked)?.kind} ${pin.name}`;
      if (pinned.has(key)) throw new ConfigFileError("It is pinned twice, in different ways. Keep one pin.");

      pinned.add(key);
      if (change !== undefined) pending.push(change);
    } catch (error) {
      throw locatedError(error, `${located(pin.at) ?? file}: plugin "${pin.name}"`);
    }
  }

  // Plugins without a pin are kept, because a service that this file deletes still needs its plugin for its stop.
  const others = lock.filter(({ kind, name }) => !pinned.has(`${kind} ${name}`)).map(({ name }) => name);
  const note = `Not pinned in ${file}, and kept: ${others.join(", ")}. "systole plugin remove" removes a plugin.`;
  return { pending, notes: [...pending.flatMap(refusalNotes), ...(others.length === 0 ? [] : [note])] };
}

/**
 * Warns if the update to a pinned version will be refused. Plugins are updated before the rest of the file, so the
 * version must accept the present parameters. A plan runs no trial, but can foresee this failure.
 */
function refusalNotes({ plugin, review: { installed, parameters = [] } }: PendingPin): string[] {
  const changes = breakingChanges(parameters, plugin.parameters);
  if (changes.length === 0) return [];

  const faults = changes.map(({ name, change, before = name, affected }) => {
    const users = affected.join(", ");
    return change === "required" ? `needs ${name} for ${users}` : `does not know ${before} of ${users}`;
  });
  const canRevert = installed?.previous?.sha512 === plugin.file && changes.every(({ change }) => change === "renamed");
  const remedy = canRevert
    ? revertHint(plugin.name)
    : "Change these parameters first, with a version that accepts both forms.";
  return [
    `This file cannot be applied yet. Plugins are updated before the rest, and the pinned ${plugin.name} ${faults.join(" and ")}. ${remedy}`,
  ];
}

function locatedError(error: unknown, place: string): unknown {
  if (error instanceof ConfigFileError)
    return new SystoleError("invalid", `${place}: ${error.message}`, { category: "data" });
  if (!(error instanceof SystoleError)) return error;
  const { originalCode, message, category, details } = error;
  return new SystoleError({ relayed: originalCode }, `${place}: ${message}`, { category, details });
}

/**
 * The change for a pin whose code is installed; undefined if the grants stay. A pin without `without` keeps the present
 * grants. Otherwise, and for an unapproved plugin, it grants all requested permissions but those.
 */
async function changeOfGrants(
  session: Session,
  { without }: Pin,
  locked: LockedPlugin,
  cib: Element,
): Promise<PendingPin | undefined> {
  const { name, current } = locked;
  const grants =
    without === undefined && current.grants ? current.grants : grantsWithout(current.permissions, without ?? [], name);
  if (current.grants && permissionChanges(current.grants, grants).every(({ change }) => change === "kept"))
    return undefined;

  const plugin = await describeVersion(session, name, current.sha512);
  if (plugin === undefined)
    throw refused("plugin-missing", 'The node cannot load it. "systole plugin verify" says why.');
  return { ...proposeGrants(cib, locked, grants), plugin };
}

/** The change for a pin whose digest is not installed: an update if the cluster has the plugin, or else an addition. */
async function changeOfCode(session: Session, pin: Pin, cib: Element, file: string): Promise<PendingPin> {
  const signed = await fetchPinned(pin, file);
  const offer = await offerBundle(session, signed);
  const { plugin } = offer;
  if (plugin.name !== pin.name)
    throw new ConfigFileError(`${signed.bundle.source} has the plugin "${plugin.name}". Use that name.`);

  const isInstalled = readPluginLock(cib).plugins.some(
    ({ kind, name }) => kind === plugin.kind && name === plugin.name,
  );
  const options = { without: pin.without, regrants: pin.without !== undefined };
  return {
    ...(await (isInstalled ? proposeUpdate : proposeAddition)(session, { signed, offer, cib }, options)),
    plugin,
  };
}

async function fetchPinned({ from, sha512, signatures = [] }: Pin, file: string): Promise<SignedBundle> {
  if (from === undefined)
    throw new ConfigFileError('The cluster does not have this digest. Give its source in "from".');
  if (!isSource(from))
    throw new ConfigFileError(
      `"from" must be a path such as ./my-agent, an HTTPS URL, or an npm package with an exact version such as my-agent@1.2.0.`,
    );

  const { bundlePlugin } = await import("../plugins/bundle.ts");
  const bundle = await bundlePlugin(isPath(from) ? resolve(dirname(file), from) : from);
  // The source of a download is its URL without credentials.
  const source = isUrl(from) ? bundle.source : from;
  if (bundle.sha512 === sha512) return { bundle: { ...bundle, source }, signatures };

  const text = `${source} does not have the pinned digest. Nothing was changed. If it is the version that you want, write: sha512: "${bundle.sha512}"`;
  throw refused("plugin-other-bytes", text);
}

/** Plugins that wait for approval are left out: applying their pins would approve them. */
export function exportedPins(cib: Element): Pin[] {
  return readPluginLock(cib).plugins.flatMap(
    ({ name, current: { source, sha512, permissions, grants, signatures } }) => {
      if (grants === undefined) return [];

      const without = withheldOf(permissions, grants);
      // `plugin add` records only the name of a file or directory. Prefix it with "./", because it must not be taken
      // for a package in the registry.
      const from = isSource(source) ? source : `./${source.replace(/ \(drop-in \w+\)$/, "")}`;
      const options = {
        without: without.length === 0 ? undefined : [...new Set(without)],
        signatures: signatures && [...signatures],
      };
      return [{ name, from, sha512, ...given(options) }];
    },
  );
}
