// Entry point for the types and limits of the plugin host. It loads no other code, so every command can import it.

export type { ParameterDescription, PluginDescription } from "../model/plugins/schema.ts";
export type { SecretLookup } from "./catalogue/secret-references.ts";
export { MAX_BUNDLE_BYTES, MAX_SHADOW_MS } from "./package/limits.ts";
export type { FetchedBundle } from "./trust/types.ts";
export type {
  ArbiterSetting,
  CallInFlight,
  ClusterReader,
  ClusterView,
  OcfContext,
  OpenedTransport,
  PathsFinding,
  PluginEvent,
  PluginHost,
  PluginLogLine,
} from "./types.ts";
