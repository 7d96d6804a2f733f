// Divides test files into jobs. A job is one process: a single file, or a shard of files that need no process each.

import { availableParallelism } from "node:os";
import { isIn, REAL_TIME, type Suite, SYSTEM } from "./suites.ts";

export interface Job {
  readonly name: string;
  /** The name, usable as a file name. */
  readonly id: string;
  readonly files: readonly string[];
  readonly bundled: boolean;
  /** Runs in PID, mount and network namespaces of its own, if the user may create them. */
  readonly isolated: boolean;
  /** Downloads npm or Debian packages. */
  readonly online: boolean;
  /** May take real-time priority, and therefore runs alone. */
  readonly realTime: boolean;
  /** No delay can fail it, so it may run in the background. */
  readonly patient?: true;
  /** Gets only the CPU time that no other job wants. So its timeout counts from the end of those. */
  readonly background?: { readonly othersEnded: Promise<void> };
  /** Counts from the last time that a test began or ended, so a slow machine can finish a long file. */
  readonly timeoutMs: number;
}

/** They share processes, so each must restore the global state that it changes. */
const SHARDED = ["unit/", "property/", "golden/", "docs/", "sim/"];
/** More shards end closer together, but each loads and optimises the same code again. */
const SHARDS = 3 * availableParallelism();

/** In a full run they compute for long, and read no clock. */
const PATIENT = [
  "sim/",
  "golden/config/round-trip.test.ts",
  "golden/scheduler/reference.test.ts",
  "unit/model/order-cycles.test.ts",
  "unit/model/status.test.ts",
  "unit/model/validate.test.ts",
  "unit/services/nothing-pending.test.ts",
  "unit/services/scheduler/explain/references.test.ts",
  "unit/services/scheduler/explain/remedies/smallest-change.test.ts",
];

/** The kits locate a plugin's file from its code, so they are not bundled, and have shards of their own. */
const KITS = /^conformance\/(?!sandbox\/)|^unit\/testing\/(cluster|third-parties)\./;
/** They need threads and plugins from the sources, not from dist/. */
const FROM_SOURCE = [
  "process/api/job-runner.test.ts",
  "process/node/planner/planner.test.ts",
  "process/plugin-host/host.test.ts",
  "process/testing/devices.test.ts",
];

const ONLINE = ["interop/package.test.ts", "interop/drbd-handlers.test.ts"];
const REAL_DISK = ["process/os/atomic-file.test.ts"];

/** They start first, so that none runs alone at the end, and have the long timeout. */
const LONG = [
  "interop/corosync-unit.test.ts",
  "interop/patch.test.ts",
  "interop/two-node-site.test.ts",
  "interop/total-loss.test.ts",
  "interop/drill.test.ts",
  "interop/systemd-units.test.ts",
  "interop/systemd-ownership.test.ts",
  "interop/postgresql-addresses.test.ts",
  "interop/migration/database.test.ts",
  "interop/migration/web-stack.test.ts",
  "interop/migration/unfenced-pair.test.ts",
  "interop/migration/lost-node.test.ts",
  "interop/package.test.ts",
  "interop/export-failover.test.ts",
  "process/docs.test.ts",
  "interop/front-ends.test.ts",
  "interop/debian-package.test.ts",
  "interop/arm64-package.test.ts",
  "conformance/templates.test.ts",
  "interop/database-operations.test.ts",
  "interop/postgresql-procedures.test.ts",
  "interop/postgresql.test.ts",
  "interop/postgresql-recipe.test.ts",
  "interop/ocf-tester.test.ts",
  "interop/ocf-agents.test.ts",
  "interop/corosync.test.ts",
  "interop/released-commands.test.ts",
  "interop/export-fence.test.ts",
  "interop/filesystem-ocf.test.ts",
  "interop/differential.test.ts",
  "interop/redis.test.ts",
  "interop/manual-failover.test.ts",
  "interop/libraries.test.ts",
  "interop/second-fault.test.ts",
  "interop/real-service/agents.test.ts",
  "process/real-service/planted.test.ts",
  "conformance/sandbox/hostile.test.ts",
  "process/chaos.test.ts",
  "process/upgrade-check.test.ts",
  "process/upgrade.test.ts",
  "process/upgrade-site.test.ts",
  "process/roster.test.ts",
  "process/tcp-transport.test.ts",
  "process/template-readmes.test.ts",
  "conformance/plugins.test.ts",
];

const TIMEOUT_MS = 300_000;
const LONG_TIMEOUT_MS = 1_500_000;

function fileJob(file: string): Job {
  return {
    name: file,
    id: file.replace(/\.test\.ts$/, "").replaceAll("/", "."),
    files: [file],
    bundled: !KITS.test(file) && !isIn(file, FROM_SOURCE),
    isolated: isIn(file, [...SYSTEM, ...REAL_TIME]) && !isIn(file, [...ONLINE, ...REAL_DISK]),
    online: isIn(file, ONLINE),
    realTime: isIn(file, REAL_TIME),
    timeoutMs: isIn(file, LONG) ? LONG_TIMEOUT_MS : TIMEOUT_MS,
  };
}

/** Neighbouring files stay together, because they exercise the same code. */
function shardJobs(files: readonly string[], shards = SHARDS): Job[] {
  const size = Math.ceil(files.length / shards);
  const jobs: Job[] = [];

  for (let start = 0; start < files.length; start += size) {
    const shard = files.slice(start, start + size);
    const first = fileJob(shard[0] ?? "");
    const name = shard.length > 1 ? `${first.name} and ${shard.length - 1} more` : first.name;
    jobs.push({ ...first, name, files: shard, timeoutMs: LONG_TIMEOUT_MS });
  }
  return jobs;
}

/** In the order in which they start. A quick run leaves no gaps for patient jobs. */
export function jobsOf(files: readonly string[], { quick }: Suite): Job[] {
  const patient = quick ? [] : files.filter((file) => isIn(file, PATIENT));
  const long = LONG.flatMap((prefix) => files.filter((file) => file.startsWith(prefix)));
  const others = files.filter((file) => !long.includes(file) && !patient.includes(file));
  const kits = others.filter((file) => KITS.test(file));

  return [
    ...long.map(fileJob),
    ...shardJobs(others.filter((file) => isIn(file, SHARDED) && !kits.includes(file))),
    ...shardJobs(kits, availableParallelism()),
    ...others.filter((file) => !isIn(file, SHARDED) && !kits.includes(file)).map(fileJob),
    ...shardJobs(patient).map((job): Job => ({ ...job, patient: true })),
  ];
}
