// Derives a drop-in's state from its files and the plugin lock. Nothing is stored, so nodes cannot disagree for long.

import type { LockedPlugin, PluginVersion } from "../../model/records/plugin-lock.ts";
import type { DropIn } from "../../model/status/schema.ts";
import type { Manifest } from "../catalogue/manifest.ts";
import type { DropInBundle } from "./bundle.ts";

/** A drop-in that was bundled, and loaded once in the sandbox without any grant. */
export interface EvaluatedDropIn extends DropInBundle {
  readonly sha512: string;
  readonly manifest: Pick<Manifest, "kind" | "name" | "summary">;
}

export function refusedDropIn(file: string, why: string): DropIn {
  return { file, state: "refused", text: `${file} is not offered. ${why}` };
}

/** `locked`: the cluster's plugin of the same kind and name. */
export function stateOf(
  file: string,
  { manifest, sha512, source }: EvaluatedDropIn,
  locked: LockedPlugin | undefined,
): DropIn {
  const { kind, name, summary } = manifest;
  const common = { file, kind, name, summary };
  const isSame = (version: PluginVersion | undefined): boolean =>
    version?.sha512 === sha512 || version?.source === source;
  const approve = `systole plugin approve ${name}`;
  if (locked === undefined || (isSame(locked.current) && locked.current.grants === undefined))
    return { ...common, state: "pending", text: `The ${kind} ${name} (${file}) is waiting for approval: ${approve}` };
  if (isSame(locked.current))
    return { ...common, state: "approved", text: `${file} is the approved version of ${name}.` };
  if (isSame(locked.previous))
    return { ...common, state: "superseded", text: `${file} is the version of ${name} that the cluster used before.` };
  const text = `${file} differs from the cluster's version of ${name}, which stays in use. To update it: ${approve} --update`;
  return { ...common, state: "changed", text };
}
