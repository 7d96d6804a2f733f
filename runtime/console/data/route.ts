// The location within the console. It is kept in the URL's fragment, so that links also work in a saved report.

import { signal } from "@preact/signals";

export interface Route {
  /** `resources` in `#/resources/web`; empty for the overview. */
  readonly section: string;
  readonly id: string | undefined;
  readonly search: URLSearchParams;
}

function parse(): Route {
  const [path = "", search] = location.hash.replace(/^#\/?/, "").split("?");
  const [section = "", id] = path.split("/");
  return { section, id: id ? decode(id) : undefined, search: new URLSearchParams(search) };
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export const route = signal(parse());
addEventListener("hashchange", () => {
  route.value = parse();
});

export function href(section: string, id?: string, search?: Record<string, string>): string {
  const path = id === undefined ? section : `${section}/${encodeURIComponent(id)}`;
  return `#/${path}${search === undefined ? "" : `?${new URLSearchParams(search)}`}`;
}
