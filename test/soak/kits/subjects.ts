// The plugins that are mutated.

import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { REAL_AGENTS, type RealAgent } from "../../interop/real-service/agents.ts";
import { ROOT } from "../../runner/suites.ts";

export interface Subject {
  readonly name: string;
  /** Relative to the project's root, like `test`. */
  readonly file: string;
  /** The file that calls its kit, unless that is beside it. */
  readonly test?: string;
}

/** A daemon, a driver that makes requests, and one that runs commands. */
const BUNDLED_PLUGINS = [
  { file: "plugins/agents/process.ts" },
  { file: "plugins/fence/redfish.ts" },
  { file: "plugins/fence/libvirt.ts" },
];

/** Of the files in a subject's bundle, these are mutated. */
export const MUTABLE_FILES = /^(templates|plugins|sdk\/daemon)\//;

export function allSubjects(): Subject[] {
  const templates = readdirSync(join(ROOT, "templates"), { recursive: true, encoding: "utf8" })
    .filter((path) => /^(?!cluster\/)[^/]+\/[^/.]+\.test\.ts$/.test(path))
    .map((path) => ({ file: `templates/${path.replace(".test.ts", ".ts")}` }));
  const bundled = BUNDLED_PLUGINS.map((plugin) => ({ ...plugin, test: "test/conformance/plugins.test.ts" }));

  return [...templates, ...bundled].map((subject) => ({ ...subject, name: basename(subject.file, ".ts") }));
}

/** Undefined unless it is a resource agent. */
export function realServiceOf({ name }: Subject): RealAgent | undefined {
  return REAL_AGENTS[name];
}
