// Uploads a bundle to the connected node for inspection, and derives its entry for the plugin lock.

import { given } from "../../kernel/objects.ts";
import { FEATURES } from "../../kernel/release.ts";
import { strictnessWarnings } from "../../model/plugins/strictness.ts";
import { isLockable, type PluginVersion } from "../../model/records/plugin-lock.ts";
import { refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { type SignedBundle, signaturesOf } from "./bundle.ts";

/** Evaluating a plugin may take seconds on a busy machine. */
export const OFFER_TIMEOUT_MS = 30_000;

/** The node's description of a bundle. */
export type Offer = ApiResult<"plugin-offer">;

export async function offerBundle(connection: Connection, signed: SignedBundle): Promise<Offer> {
  const bytes = Buffer.from(signed.bundle.bytes).toString("base64");
  const signatures = signaturesOf(signed);
  const offered = await connection.call("plugin-offer", { bytes, signatures }, { timeoutMs: OFFER_TIMEOUT_MS });
  const { kind, name } = offered.plugin;
  if (!isLockable(kind)) {
    throw refused(
      "plugin-kind",
      `${name} is a ${kind}, and those run in a node's network thread, not in a sandbox. Name it under "plugins" in the configuration of each node if you trust it.`,
    );
  }
  if (offered.signature.policy === "require" && offered.signature.problem !== undefined) {
    throw refused("plugin-signature", `Refused, nothing was changed: ${offered.signature.problem}`);
  }
  const isWarned = (connection.hello.featureLevel ?? 0) >= FEATURES.strictPlugins;
  return isWarned ? offered : await withStrictnessWarning(connection, offered);
}

/** For a node that does not tell which plugins are strict: warns of every bundle that would replace another. */
async function withStrictnessWarning(connection: Connection, offer: Offer): Promise<Offer> {
  const { kind, name, warnings = [] } = offer.plugin;
  const { plugins } = await connection.call("plugin-list", {}, { timeoutMs: OFFER_TIMEOUT_MS });
  const replaceable = plugins.filter(({ origin }) => origin === "agreed" || origin === "configured");
  if (!replaceable.some((other) => other.kind === kind && other.name === name && other.file !== offer.sha512))
    return offer;
  return { ...offer, plugin: { ...offer.plugin, warnings: [...warnings, ...strictnessWarnings(name, false)] } };
}

/** Refuses the name of a built-in plugin, or of one with full trust on the connected node. */
export async function refuseTakenName(connection: Connection, { plugin }: Offer): Promise<void> {
  const { plugins } = await connection.call("plugin-list", {}, { timeoutMs: OFFER_TIMEOUT_MS });
  const sameName = plugins.filter((listed) => listed.kind === plugin.kind && listed.name === plugin.name);
  const isTrusted = sameName.some(({ trust }) => trust === "full trust");
  if (!isTrusted && !sameName.some(({ origin }) => origin === "bundled")) return;
  const owner = isTrusted ? `${connection.hello.node} has, with full trust,` : "Systole already includes";
  throw refused(
    "plugin-duplicate",
    `${owner} a ${plugin.kind} ${plugin.name}, so nothing was changed. Give this one another name.`,
  );
}

export function versionOf(signed: SignedBundle, { plugin, sha512 }: Offer): Omit<PluginVersion, "grants"> {
  const { source, version } = signed.bundle;
  const signatures = signaturesOf(signed);
  return {
    sha512,
    api: plugin.api ?? 0,
    source,
    permissions: plugin.permissions,
    ...given({ version }),
    ...(signatures.length === 0 ? {} : { signatures }),
  };
}
