// Stores the routes as they were before a resource changed their source.

import { matchesSchema, type Route, type State, Type } from "systole/sdk";

const STATE_KEY = "routes";
const PROTOCOLS: Readonly<Record<string, number>> = { kernel: 2, static: 4, dhcp: 16 };

/** The node checks the other members when the route is written. */
const SAVED = Type.Object({ destination: Type.String(), metric: Type.Number() });

/** A node below `FEATURES.networkCapability` has saved the words of `ip route`. Only IPv6 routes have a `pref`. */
function fromWords([first = "", ...words]: readonly string[]): Route {
  const after = (name: string) => (words.includes(name) ? words[words.indexOf(name) + 1] : undefined);
  const [anywhere, longest] = words.includes("pref") ? ["::/0", 128] : ["0.0.0.0/0", 32];
  const [gateway, source] = [after("via"), after("src")];
  return {
    destination: first === "default" ? anywhere : first.includes("/") ? first : `${first}/${longest}`,
    metric: Number(after("metric") ?? 0),
    typeOfService: Number(after("tos")) || 0,
    protocol: PROTOCOLS[after("proto") ?? ""] ?? 3,
    scope: after("scope") === "link" ? 253 : 0,
    isOnLink: words.includes("onlink"),
    ...(gateway !== undefined && { gateway }),
    ...(source !== undefined && { source }),
  };
}

/** Undefined if the resource has claimed no routes. */
export async function savedRoutes(state: State): Promise<readonly Route[] | undefined> {
  const read: unknown = JSON.parse((await state.get(STATE_KEY)) ?? "null");
  if (!Array.isArray(read)) return undefined;
  return read.flatMap((entry: unknown) => {
    if (Array.isArray(entry)) return fromWords(entry.map(String));
    return matchesSchema(SAVED, entry) ? entry : [];
  });
}

export async function saveRoutes(state: State, routes: readonly Route[] | undefined): Promise<void> {
  await (routes === undefined ? state.remove(STATE_KEY) : state.set(STATE_KEY, JSON.stringify(routes)));
}
