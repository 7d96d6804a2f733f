// Example arbiter on Consul's KV store. GET returns the value and its modify index; PUT with ?cas=INDEX is a
// compare-and-swap. Replace the requests with those of your service. `ArbiterSpec` states the requirements.

import { AgentError, defineArbiter, Secret, Type } from "systole/sdk";

interface Entry {
  readonly ModifyIndex: number;
  /** Base64. */
  readonly Value: string;
}

/** Consul returns a list with one entry. */
function entryOf(text: string): Entry {
  const [entry]: readonly Partial<Entry>[] = JSON.parse(text);
  if (typeof entry?.ModifyIndex !== "number" || typeof entry.Value !== "string")
    throw new AgentError("generic", "Consul's response is not a key-value entry.");
  return { ModifyIndex: entry.ModifyIndex, Value: entry.Value };
}

function decoded(base64: string): string {
  return new TextDecoder().decode(Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)));
}

export default defineArbiter({
  name: "example-arbiter",
  summary: "A register in Consul's key-value store, with check-and-set",
  strict: true,
  parameters: Type.Object({
    url: Type.String({
      description: "URL of the key, unique per cluster, such as https://consul.example.net:8501/v1/kv/systole/shop",
      pattern: "^https?://",
    }),
    // Redacted in all logs, status output and errors.
    token: Secret("Token that may read and write the key"),
  }),
  // ctx has only the capabilities that are declared here. Placeholders refer to parameters.
  permissions: { net: ["{url}"] },

  // Return undefined only for an empty register, and throw when in doubt. ?consistent prevents a stale read from a
  // follower.
  async read({ fetch, params }) {
    const { status, text } = await fetch(`${params.url}?consistent`, { headers: { "x-consul-token": params.token } });
    if (status === 404) return undefined;
    if (status !== 200) throw new AgentError("generic", `Consul answered ${status}.`);
    const { ModifyIndex, Value } = entryOf(text);
    return { text: decoded(Value), tag: `${ModifyIndex}` };
  },

  // The service must compare and write atomically. cas=0 writes only if the key does not exist.
  async replace({ text, expectedTag }, { fetch, params }) {
    const answer = await fetch(`${params.url}?cas=${expectedTag ?? "0"}`, {
      method: "PUT",
      headers: { "x-consul-token": params.token },
      body: text,
    });
    if (answer.status !== 200) throw new AgentError("generic", `Consul answered ${answer.status}.`);
    return answer.text.trim() === "true" ? "replaced" : "conflict";
  },
});
