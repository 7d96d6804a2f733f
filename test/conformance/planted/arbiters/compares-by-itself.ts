// It reads, compares and writes: two halves that do so at the same time both get the vote. Here its author has also
// forgotten what the tag is for.

import { defineArbiter, Type } from "systole/sdk";
import { createFakeWorld, type ScriptedFetch } from "systole/sdk/testing";

const URL = "https://store.example.net/vote";

/** A store that keeps one text, whoever writes it. */
function store() {
  let text: string | undefined;
  const answer: ScriptedFetch = ({ method, body }) => {
    if (method === "PUT") text = body;
    return text === undefined ? { status: 404 } : { text };
  };
  return createFakeWorld({ urls: { [URL]: answer } });
}

export const breaks = "one-replaces-it";
export const setup = { world: store };

export default defineArbiter({
  name: "compares-by-itself",
  summary: "A planted mistake",
  parameters: Type.Object({}),
  permissions: { net: [URL] },
  async read({ fetch }) {
    const { status, text } = await fetch(URL);
    if (status === 404) return undefined;
    if (status !== 200) throw new Error(`The store answered ${status}.`);
    return { text, tag: text };
  },
  async replace({ text, expectedTag }, { fetch }) {
    const before = await fetch(URL);
    if (expectedTag === undefined && before.status !== 404) return "conflict";
    const { status } = await fetch(URL, { method: "PUT", body: text });
    if (status !== 200) throw new Error(`The store answered ${status}.`);
    return "replaced";
  },
});
