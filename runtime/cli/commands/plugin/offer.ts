// From a package to what the node says of its bytes, and from there to the operator's approval: what the commands that change the
// cluster's plugins have in common.

import type { ApiClient } from "../../../client/connection.ts";
import { bundlePlugin, type PluginBundle as Prepared } from "../../../client/plugins/bundle.ts";
import { given } from "../../../kernel/objects.ts";
import {
  isLockable,
  type LockedPlugin,
  type PermissionPatterns,
  type PluginVersion,
  patternsOf,
} from "../../../model/records/plugin-lock.ts";
import { EXIT } from "../../../os/errors.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { askYes } from "../../confirm.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";

/** Evaluating a plugin may take seconds on a busy machine. */
export const OFFER_TIMEOUT_MS = 30_000;

/** A bundle as the node sees it. */
export type Offer = ApiResult<"plugin-offer">;

export async function offer(client: ApiClient, prepared: Prepared, signatures: readonly string[]): Promise<Offer> {
  const bytes = Buffer.from(prepared.bytes).toString("base64");
  const offered = await client.call("plugin-offer", { bytes, signatures }, { timeoutMs: OFFER_TIMEOUT_MS });
  const { kind, name } = offered.plugin;
  if (!isLockable(kind)) {
    throw refused(
      "plugin-kind",
      `${name} is a ${kind}, and those run inside the pulse of a node, not in a sandbox. Name it under "plugins" in the configuration of each node if you trust it.`,
    );
  }
  if (offered.signature.policy === "require" && offered.signature.problem !== undefined) {
    throw refused("plugin-signature", `Refused, nothing was changed: ${offered.signature.problem}`);
  }
  return offered;
}

/** The names of the release's plugins, and of those with full trust on the node that answers. */
export async function refuseTakenName(client: ApiClient, { plugin }: Offer): Promise<void> {
  const { plugins } = await client.call("plugin-list", {}, { timeoutMs: OFFER_TIMEOUT_MS });
  const namesakes = plugins.filter((one) => one.kind === plugin.kind && one.name === plugin.name);
  const isTrusted = namesakes.some(({ trust }) => trust === "full trust");
  if (!isTrusted && !namesakes.some(({ origin }) => origin === "bundled")) return;
  const owner = isTrusted ? `${client.hello.node} has, with full trust,` : "The release itself has";
  throw refused(
    "plugin-duplicate",
    `${owner} a ${plugin.kind} ${plugin.name}, so nothing was changed. Give this one another name.`,
  );
}

/** Asks the operator. Without somebody to ask, only --yes approves. */
export async function approve(
  io: CliIo,
  options: { readonly yes?: true; readonly json?: true },
  shown: readonly string[],
  question: string,
): Promise<void> {
  if (options.yes) return;
  if (!io.inIsTerminal || options.json) {
    throw new CliFailure(
      "plugin-approval",
      EXIT.failed,
      "Nothing was changed: the plugin's permissions need your approval, and there is no terminal to ask. Check them, then add --yes.",
      options.json ? [] : shown,
    );
  }
  io.err(`${shown.join("\n")}\n`);
  if (!(await askYes(io, question))) throw refused("plugin-approval", "Nothing was changed: it was not approved.");
}

export function versionOf(
  prepared: Prepared,
  { plugin, sha512 }: Offer,
  signatures: readonly string[],
): Omit<PluginVersion, "grants"> {
  const { source, version } = prepared;
  return {
    sha512,
    api: plugin.api ?? 0,
    source,
    permissions: plugin.permissions,
    ...given({ version }),
    ...(signatures.length === 0 ? {} : { signatures }),
  };
}

/** What is asked for now, without what was withheld before. */
export function grantsAfter({ current }: LockedPlugin, asked: PermissionPatterns): PermissionPatterns {
  const withheld = (kind: string, pattern: string): boolean =>
    current.grants !== undefined &&
    patternsOf(current.permissions, kind).includes(pattern) &&
    !patternsOf(current.grants, kind).includes(pattern);
  return withoutEmpty(
    Object.entries(asked).map(([kind, patterns]) => [kind, patterns.filter((pattern) => !withheld(kind, pattern))]),
  );
}

export function withoutEmpty(entries: readonly (readonly [string, readonly string[]])[]): PermissionPatterns {
  return Object.fromEntries(entries.filter(([, patterns]) => patterns.length > 0));
}

export { type PluginBundle as Prepared, readSignatures } from "../../../client/plugins/bundle.ts";
export const prepare = (spec: string, bundled: boolean, forDebugger = false) =>
  bundlePlugin(spec, { bundled, forDebugger });
