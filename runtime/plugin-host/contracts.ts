// Types and limits of the plugin host. Loads no other code, so every command can import it.

export type { TracedCall } from "./calls/recorder.ts";
export type { ParameterDescription, PluginDescription } from "./catalogue/description.ts";
export type { SecretLookup } from "./catalogue/secret-references.ts";
export { MAX_BUNDLE_BYTES, MAX_SHADOW_MS } from "./package/limits.ts";
export type { FetchedBundle, PluginOffer, PluginProof, PluginVerification } from "./trust/types.ts";
export type {
  ArbiterSetting,
  CallInFlight,
  ClusterReader,
  ClusterView,
  OpenedTransport,
  PluginEvent,
  PluginHost,
  PluginLogLine,
} from "./types.ts";
