// The envelope that every define* function returns. The loader checks `kind` and `api` before it touches the rest.

import { isRecord } from "./json.ts";

/** Version of the plugin API. A plugin carries the version that it was built with. */
export const API_VERSION = 1;

/** A plugin: its kind, its API version and its definition. */
export interface Plugin<Kind extends string = string, Spec = unknown> {
  readonly kind: Kind;
  readonly api: number;
  readonly spec: Spec;
}

/**
 * A node takes a definition without `strict: true` for that of a lax plugin, which an earlier release has bundled.
 * `_declaredStrict` keeps what the author has written instead, for the node's warnings.
 */
function asStrict<Spec>(spec: Spec): Spec {
  if (!isRecord(spec) || spec["strict"] === true) return spec;
  return { ...spec, strict: true, _declaredStrict: spec["strict"] ?? null };
}

/** Wraps a definition in the envelope of a plugin. */
export function brand<Kind extends string, Spec>(kind: Kind, spec: Spec): Plugin<Kind, Spec> {
  return { kind, api: API_VERSION, spec: asStrict(spec) };
}
