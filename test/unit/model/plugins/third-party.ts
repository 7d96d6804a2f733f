// The third-party plugin "acme", and its installation into a CIB by the edits of `plugin add` and `plugin update`.

import assert from "node:assert/strict";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import {
  addPluginEdits,
  findLocked,
  updatePluginEdits,
  withPluginRecords,
} from "../../../../runtime/model/edits/plugin.ts";
import { PLUGIN_KINDS } from "../../../../runtime/model/plugin-kinds.ts";
import type { PluginVersion } from "../../../../runtime/model/records/plugin-lock.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { API_VERSIONS } from "../../../../runtime/plugin-host/catalogue/api-version.ts";
import { describePlugin } from "../../../../runtime/plugin-host/catalogue/describe.ts";
import { checkManifest } from "../../../../runtime/plugin-host/catalogue/manifest.ts";
import { summarize } from "../../../../runtime/plugin-host/catalogue/summary.ts";
import {
  defineFenceDevice,
  defineResourceAgent,
  type FenceTraits,
  Renamed,
  type ResourceTraits,
  Secret,
  Type,
} from "../../../../sdk/mod.ts";

const COMMON = {
  name: "acme",
  summary: "A third-party plugin",
  parameters: Type.Object({
    target: Renamed("former", Type.String({ default: "pingd" })),
    link: Type.String({ default: "eth7" }),
    password: Type.Optional(Secret("Password")),
  }),
};
const nothing = async () => {};

export const agentWith = (traits: ResourceTraits) =>
  defineResourceAgent({ ...COMMON, traits, monitor: async () => "stopped", start: nothing, stop: nothing });

export const deviceWith = (traits: FenceTraits) =>
  defineFenceDevice({ ...COMMON, traits, power: async () => "on", setPower: nothing });

export function described(plugin: unknown) {
  const manifest = checkManifest(summarize(plugin, PLUGIN_KINDS, API_VERSIONS), "acme.ts");
  const { kind, name } = manifest;
  return describePlugin({ kind, name, manifest, file: "acme.ts", origin: "agreed", trust: "sandboxed" });
}

export function versionOf(letter: string): PluginVersion {
  return { sha512: `sha512-${letter.repeat(86)}==`, api: 1, source: "acme.ts", permissions: {}, grants: {} };
}

export function edited(cib: Element, change: EditResult): Element {
  const result = applyEdits(cib, orThrow(change).edits);
  return result.ok ? result.cib : assert.fail(result.reason);
}

export function installed(cib: Element, plugin: unknown, version = versionOf("A")): Element {
  const description = described(plugin);
  const { kind, name } = description;
  const edits = "refused" in findLocked(cib, name, kind) ? addPluginEdits : updatePluginEdits;
  return edited(cib, withPluginRecords(cib, edits(cib, kind, name, version), description));
}
