// The options of crm_mon, and the sections that they select.

import { ToolError } from "../exit-codes.ts";
import type { ParsedOptions } from "../tool.ts";

const SECTION_LIST = "SECTION,...";

export const OPTIONS = {
  "one-shot": { aliases: "1", help: "Show the status once, instead of again after each change" },
  interval: { aliases: "i", value: "DURATION", help: "Refresh at least this often (default: 5s)" },
  "disable-ncurses": { aliases: "N", help: "Do not clear the terminal before each refresh" },
  "as-xml": { aliases: "X", help: "Print the older form of XML, once" },
  "simple-status": { aliases: "s", help: "Print one line for Nagios: CLUSTER OK, WARN or CRIT" },
  include: { aliases: "I", value: SECTION_LIST, help: 'Show these sections too; "list" names them' },
  exclude: { aliases: "U", value: SECTION_LIST, help: "Hide these sections" },
  node: { value: "NODE", help: "Show only this node, or the nodes with this tag" },
  resource: { value: "RESOURCE", help: "Show only this resource, or the resources with this tag" },
  "group-by-node": { aliases: "n", help: "List the resources under their nodes" },
  inactive: { aliases: "r", help: "Show stopped resources too" },
  failcounts: { aliases: "f", help: "Show fail counts" },
  operations: { aliases: "o", help: "Show the operation history" },
  "timing-details": { aliases: "t", help: "Show the operation history with times and results" },
  tickets: { aliases: "c", help: "Show tickets" },
  "fence-history": {
    aliases: "m",
    value: "[LEVEL]",
    optional: "joined",
    help: "0: none; 1: failed and pending (default); 2: also successful; 3: also repeated ones",
  },
  "neg-locations": {
    aliases: "L",
    value: "[PREFIX]",
    optional: "joined",
    help: "Show bans, or those whose id has this prefix",
  },
  "show-node-attributes": { aliases: "A", help: "Show node attributes" },
  "hide-headers": { aliases: "D", help: "Hide the summary" },
  "show-detail": { aliases: "R", help: "Show node ids, each instance of a clone, and implicit resources" },
  brief: { aliases: "b", help: "Count resources by agent" },
  pending: { aliases: "j", help: "Show pending operations (the default)" },
  "text-fancy": { help: "Format text as nested lists (the default)" },
  quiet: { aliases: "Q", help: "Do not report the wait for the cluster" },
} as const;

export const UNSUPPORTED = {
  "--daemonize -d --pid-file -p": "Run crm_mon -1 --output-to=FILE from a timer.",
  "--external-agent -E --external-recipient -e --watch-fencing -W": 'Use an alert: "systole alert add".',
  "--as-html -h --web-cgi -w --html-cgi --html-stylesheet --html-title": "The formats are text and XML.",
  "--xml-file -x": "Set CIB_file instead.",
};

export type MonOptions = ParsedOptions<typeof OPTIONS>;

const SUMMARY = ["stack", "dc", "times", "counts", "maint-mode"] as const;
export const FENCING = ["fencing-failed", "fencing-pending", "fencing-succeeded"] as const;
const TEXT_DEFAULT = [...SUMMARY, "nodes", "resources", "failures"] as const;
const ALL = [
  ...TEXT_DEFAULT,
  ...FENCING,
  "options",
  "attributes",
  "failcounts",
  "operations",
  "tickets",
  "bans",
] as const;

export type Section = (typeof ALL)[number];

const SECTIONS = new Map<string, readonly Section[]>([
  ...ALL.map((section) => [section, [section]] as const),
  ["summary", SUMMARY],
  ["fencing", FENCING],
  ["all", ALL],
]);

/** The options that are shorthands for `--include`, each with the sections that it adds. */
const INCLUDES = new Map([
  ["failcounts", "failcounts"],
  ["operations", "failcounts,operations"],
  ["timing-details", "operations"],
  ["tickets", "tickets"],
  ["show-node-attributes", "attributes"],
]);

export interface Selection {
  readonly sections: Set<Section>;
  banPrefix: string;
  /** Only the last event of each kind is shown. */
  readonly isFenceHistoryReduced: boolean;
}

export const isXml = (options: MonOptions): boolean => options.has("as-xml") || options.get("output-as") === "xml";

export const isOnce = (options: MonOptions): boolean =>
  options.has("one-shot", "simple-status") ||
  isXml(options) ||
  options.get("output-as") === "none" ||
  (options.get("output-to") ?? "-") !== "-";

/** Applies the options from left to right. @throws ToolError */
export function selectionOf(options: MonOptions): Selection {
  const defaults = isXml(options) ? ALL : TEXT_DEFAULT;
  const sections = new Set<Section>([...defaults, "fencing-failed", "fencing-pending"]);
  const isFenceHistoryReduced = !isOnce(options) && options.get("fence-history") !== "3";
  const selection = { sections, banPrefix: "", isFenceHistoryReduced };
  for (const [name, value] of options.given) {
    const implied = INCLUDES.get(name);
    if (name === "include" || implied !== undefined) include(selection, implied ?? value, defaults);
    else if (name === "neg-locations") include(selection, `bans:${value}`, defaults);
    else if (name === "exclude") exclude(sections, value);
    else if (name === "hide-headers") exclude(sections, "summary");
    else if (name === "fence-history") {
      if (!/^[0-3]?$/.test(value)) throw new ToolError("usage", "--fence-history takes a level from 0 to 3.");
      if (value === "0") exclude(sections, "fencing");
      else include(selection, value === "1" ? "fencing-failed,fencing-pending" : "fencing", defaults);
    }
  }
  return selection;
}

function include(selection: Selection, list: string, defaults: readonly Section[]): void {
  for (const word of list.split(",")) {
    if (word === "none") selection.sections.clear();
    else if (word.startsWith("bans:")) {
      selection.sections.add("bans");
      selection.banPrefix = word.slice("bans:".length);
    } else {
      const added = word === "default" || word === "defaults" ? defaults : sectionsNamed(word, "include");
      for (const section of added) selection.sections.add(section);
    }
  }
}

function exclude(sections: Set<Section>, list: string): void {
  for (const word of list.split(",")) {
    if (word === "none") for (const section of ALL) sections.add(section);
    else for (const section of sectionsNamed(word, "exclude")) sections.delete(section);
  }
}

function sectionsNamed(word: string, option: "include" | "exclude"): readonly Section[] {
  const found = SECTIONS.get(word.toLowerCase());
  if (found !== undefined) return found;
  const names = [...SECTIONS.keys(), "none", ...(option === "include" ? ["default"] : [])].sort();
  const shown = names.map((name) => (name === "bans" && option === "include" ? "bans[:PREFIX]" : name));
  throw new ToolError("usage", `--${option} options: ${shown.join(", ")}`);
}
