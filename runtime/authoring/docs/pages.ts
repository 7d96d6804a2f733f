// Generates the documentation of a plugin from its description: a Markdown page and a man page.

import type { PluginDescription } from "../../plugin-host/contracts.ts";
import { manPage, manPageName } from "./man-page.ts";
import { markdownPage } from "./markdown-page.ts";

/** The pages by file name. */
export function pagesOf(plugin: PluginDescription): ReadonlyMap<string, string> {
  return new Map([
    [`${plugin.name}.md`, markdownPage(plugin)],
    [`${manPageName(plugin)}.7`, manPage(plugin)],
  ]);
}
