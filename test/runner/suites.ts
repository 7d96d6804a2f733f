// The test files of each kind of run. Paths are relative to test/.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { GATE_FILES } from "./areas.ts";

export const TEST_DIRECTORY = dirname(import.meta.dirname);
export const ROOT = dirname(TEST_DIRECTORY);

/** They start nodes, sandboxes and other real programs. */
export const SYSTEM = ["process/", "interop/", "lab/", "conformance/sandbox/"];

export const REAL_TIME = ["real-time/"];

/** The costliest tests within one process. The gate runs them, so that `npm test` stays within three minutes. */
export const COSTLY = [
  "conformance/container.test.ts",
  "conformance/daemons.test.ts",
  "conformance/mariadb.test.ts",
  "conformance/plugins.test.ts",
  "conformance/postgresql/election.test.ts",
  "conformance/tcp-transport.test.ts",
  "conformance/virtual-machine.test.ts",
  "golden/cli/commands.test.ts",
  "property/scheduler/rest.test.ts",
  "property/stops/table.test.ts",
  "unit/api/server.test.ts",
  "unit/cli/apply-records.test.ts",
  "unit/cli/cib-file.test.ts",
  "unit/cli/deferred-restarts.test.ts",
  "unit/cli/explain/advice.test.ts",
  "unit/cli/session.test.ts",
  "unit/cli/side-effects.test.ts",
  "unit/cli/switchover.test.ts",
  "unit/cli/unmanaged-stops.test.ts",
  "unit/client/cleanup.test.ts",
  "unit/client/pending-operations.test.ts",
  "unit/client/verdict.test.ts",
  "unit/advice/forecast/reality.test.ts",
  "unit/kernel/cib/content.test.ts",
  "unit/advice/history/availability/faults.test.ts",
  "unit/advice/history/incidents/incidents.test.ts",
  "unit/migration/pacemaker/handover.test.ts",
  "unit/model/validate/incremental.test.ts",
  "unit/node/deleted-resources.test.ts",
  "unit/node/diagnostics/known-secrets.test.ts",
  "unit/advice/standbys/preflights.test.ts",
  "unit/node/store/store.test.ts",
  "unit/options/effects.test.ts",
  "unit/options/shutdown-lock.test.ts",
  "unit/pacemaker-tools/cib/cluster.test.ts",
  "unit/plugin-host/package/bundler.test.ts",
  "unit/plugin-host/package/closed.test.ts",
  "unit/runner/run-job.test.ts",
  "unit/services/away-node.test.ts",
  "unit/services/bundles/",
  "unit/services/cleanup-touches-nothing.test.ts",
  "unit/services/data-bindings.test.ts",
  "unit/services/frozen-partition.test.ts",
  "unit/services/nothing-pending.test.ts",
  "unit/services/remote/",
  "unit/services/returning.test.ts",
  "unit/services/scheduler/explain/remedies/smallest-change.test.ts",
  "unit/services/tickets/site.test.ts",
  "unit/testing/cluster.test.ts",
  "unit/testing/third-parties.test.ts",
];

/** Left out of `npm test`: these are slow, or need root, Debian's programs or ../shared. */
const SLOW = [
  ...SYSTEM,
  ...REAL_TIME,
  ...COSTLY,
  "conformance/templates.test.ts",
  "conformance/ec2.test.ts",
  "conformance/forks.test.ts",
  "conformance/from-ocf.test.ts",
  "conformance/planted.test.ts",
  "conformance/rules/",
  "sim/blackout.test.ts",
  "sim/recovery.test.ts",
  "sim/procedures/procedures.test.ts",
  "sim/remote/",
  "sim/unfenced.test.ts",
  "sim/injected-bugs",
  "sim/foundation.test.ts",
  "sim/members.test.ts",
  "sim/split.test.ts",
];

/** Slow, but part of `npm test`: the failover of three real nodes, and the example of the README. */
const SMOKE = ["process/demo.test.ts", "process/readme.test.ts"];

/**
 * Code that may read the date or the time zone. Kernel, model and services have no clock, which test/tidy.test.ts
 * checks.
 */
const DATED = ["process/os/log", "process/plugin-host/trust/signature", "golden/", "unit/", "docs/"];
const TIMELESS = ["golden/kernel/", "unit/kernel/", "unit/model/", "unit/services/"];

export const isIn = (file: string, prefixes: readonly string[]): boolean =>
  prefixes.some((prefix) => file.startsWith(prefix));
const isQuick = (file: string): boolean => isIn(file, SMOKE) || !isIn(file, SLOW);

export interface Suite {
  readonly includes: (file: string) => boolean;
  /** Properties at a tenth of their runs, and no reference cases: see runs.ts. */
  readonly quick: boolean;
}

export const SUITES = {
  /** `npm test` */
  quick: { includes: isQuick, quick: true },
  /** `npm run test:all` */
  all: { includes: () => true, quick: false },
  /** The tests that `quick` leaves out. A property that has run there is not repeated with more runs. */
  system: { includes: (file) => !isQuick(file) || hasSlowTests(file), quick: false },
  /** The part of `system` that .ci/run has without `--full`. */
  gate: { includes: (file) => isIn(file, [...GATE_FILES, ...COSTLY]), quick: true },
  golden: { includes: (file) => isIn(file, ["golden/", "docs/"]), quick: false },
  /** A full run repeats these on another day, in another time zone, and on the Node.js release that the package ships. */
  dated: { includes: (file) => isIn(file, DATED) && !isIn(file, TIMELESS), quick: true },
} as const satisfies Record<string, Suite>;

/** Every test file, except the conventions, which `npm run check` tests. */
export function testFiles(): string[] {
  return readdirSync(TEST_DIRECTORY, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts") && !file.includes("node_modules") && file !== "tidy.test.ts")
    .sort();
}

/** Whether a test file, or a module that it imports, leaves tests out of a quick run. */
function hasSlowTests(file: string): boolean {
  const modules = new Set([file]);
  for (const module of modules) {
    const text = readFileSync(join(TEST_DIRECTORY, module), "utf8");
    if (/^import \{[^}]*\b(skipIfQuick|IS_QUICK)\b/m.test(text)) return true;
    for (const [, specifier = ""] of text.matchAll(/^(?:import|export|\}).* from "(\.[^"]+\.ts)";$/gm)) {
      const imported = join(dirname(module), specifier);
      // Test files also hold plugin sources as strings, whose imports do not resolve.
      if (!imported.startsWith("..") && existsSync(join(TEST_DIRECTORY, imported))) modules.add(imported);
    }
  }
  return false;
}
