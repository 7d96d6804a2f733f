// `npm run bench -- NAME [OPTIONS]`: prints measurements, never pass or fail. Each benchmark states what it measures
// and its baseline. Other load on the machine shows as spread between minimum and maximum.

import { existsSync } from "node:fs";
import { PROGRAM } from "../lab/cluster.ts";
import { runInPairs } from "./against.ts";
import { numberOption, textOption } from "./options.ts";
import { reportingStolenTime } from "./stolen-time.ts";

interface Benchmark {
  readonly summary: string;
  readonly run: (options: readonly string[]) => Promise<void>;
}

const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  agents: {
    summary:
      "CPU time of a monitor: agents of the release beside Debian's resource-agents, for the same services [--rounds N]",
    run: async (options) => (await import("./agents.ts")).benchAgents(options),
  },
  all: {
    summary:
      "all figures of docs/performance.md in about 70 minutes, with a table and a chart of the ratios to the peers [--into DIRECTORY] [--only NAME,NAME [--options=TEXT]] [--busy]",
    run: async (options) => (await import("./all/all.ts")).benchAll(options),
  },
  backends: {
    summary:
      "udp, corosync and heartbeat: messages of 1 KB, CPU time of an idle node, time until a lost node is noticed [NAME...] [--rounds N] [--settle SECONDS] [--seconds N]",
    run: async (options) => (await import("./backends.ts")).benchBackends(options),
  },
  cib: {
    summary:
      "changes of the configuration on three nodes, small and with 1,000 resources; Pacemaker beside it [--rounds N] [--seconds N] [--changes N] [--resources N] [--alone]",
    run: async (options) => (await import("./cib.ts")).benchCib(options),
  },
  commands: {
    summary:
      "elapsed and CPU time of status, crm_mon and completion; Pacemaker's crm_mon and pcs status beside them [--rounds N] [--resources N] [--alone]; with --survey [--nodes N], every command and console view once",
    run: async (options) => (await import("./commands.ts")).benchCommands(options),
  },
  "control-groups": {
    summary: "a planned move under systemd, with control groups and on the fallback [--runs N]",
    run: async (options) => (await import("./control-groups.ts")).benchControlGroups(options),
  },
  corosync: {
    summary:
      "ordered messages of 1 KB through corosync daemons, beside a C program; failover, beside Pacemaker on the same daemons [--rounds N] [--runs N]",
    run: async (options) => (await import("./corosync.ts")).benchCorosync(options),
  },
  detection: {
    summary:
      "healthy nodes that are taken for dead, by detection time, loss and load [--detection MS,MS] [--loss N,N] [--loops N,N] [--minutes N] [--together N]",
    run: async (options) => (await import("./detection.ts")).benchDetection(options),
  },
  failover: {
    summary: "ten runs of the demonstration for each way of breaking a node: SIGKILL, SIGSTOP, coordinator [--runs N]",
    run: async (options) => (await import("./failover.ts")).benchFailover(options),
  },
  fence: {
    summary:
      "reading a power and rebooting through fence devices, with simulated devices; Debian's fence agents beside it [--rounds N]",
    run: async (options) => (await import("./fence.ts")).benchFence(options),
  },
  files: {
    summary: "changes of 1 to 500 files of nginx, and a failover with and without a transfer [--nodes N] [--runs N]",
    run: async (options) => (await import("./files.ts")).benchFiles(options),
  },
  footprint: {
    summary:
      "memory, CPU time and wake-ups of idle nodes with a small web site; Pacemaker beside it [--node DIRECTORY] [--detection MS] [--settle SECONDS] [--minutes N] [--runs N] [--alone] [--systemd]",
    run: async (options) => (await import("./footprint.ts")).benchFootprint(options),
  },
  live: {
    summary:
      "many resources on three nodes start, fail over and stop; Pacemaker beside it [--resources N,N] [--limit SECONDS] [--detection MS] [--runs N,N] [--no-stop] [--alone]",
    run: async (options) => (await import("./live.ts")).benchLive(options),
  },
  monitors: {
    summary:
      "CPU time of a monitor in a whole node with 100 resources every 10 s, gathered and each by itself [--resources N] [--seconds N] [--gathered]",
    run: async (options) => (await import("./monitors.ts")).benchMonitors(options),
  },
  nodes: {
    summary: "views, changes and bytes on the wire by the number of nodes [--nodes N,N] [--seconds N]",
    run: async (options) => (await import("./nodes.ts")).benchNodes(options),
  },
  overload: {
    summary:
      "members given up, monitors that fail and time to fail over beside 2, 4 and 10 busy loops a processor; Pacemaker beside it [--loops N,N] [--seconds N]",
    run: async (options) => (await import("./overload.ts")).benchOverload(options),
  },
  postgresql: {
    summary:
      "the gap in a client's writes at a crash and at a switchover; Patroni beside it (Debian: patroni, etcd-server, python3-etcd) [--runs N] [--client-timeout MS] [--alone]",
    run: async (options) => (await import("./postgresql/postgresql.ts")).benchPostgresql(options),
  },
  "power-cut": {
    summary:
      "the steps of a failover after the detection, with a simulated BMC [--runs N] [--detection MS] [--quiet SECONDS]",
    run: async (options) => (await import("./power-cut.ts")).benchPowerCut(options),
  },
  sandbox: {
    summary:
      "plugins in processes of their own: start, memory, round trip, CPU time of a monitor, in Deno, in Node and inside [--seconds N]",
    run: async (options) => (await import("./sandbox.ts")).benchSandbox(options),
  },
  recovery: {
    summary:
      "the gap for a client when nginx is killed, or the service cable is pulled; Pacemaker and keepalived beside it [--runs N] [--settle S] [--alone]",
    run: async (options) => (await import("./recovery.ts")).benchRecovery(options),
  },
  remote: {
    summary:
      "idle traffic, memory and failover by the number of remote nodes, real and simulated [--nodes N,N] [--simulated N,N] [--seconds N] [--runs N]",
    run: async (options) => (await import("./remote/remote.ts")).benchRemote(options),
  },
  scheduler: {
    summary:
      "CPU time of a plan beside crm_simulate's, and how it grows with resources and nodes [--runs N] [--passes N] [--no-growth]",
    run: async (options) => (await import("./scheduler.ts")).benchScheduler(options),
  },
  sites: {
    summary:
      "status of many sites with --host, beside a loop of ssh and beside ssh in parallel [--sites N] [--rounds N]",
    run: async (options) => (await import("./sites.ts")).benchSites(options),
  },
  takeover: {
    summary:
      "the gap in a client's requests to a virtual IP with nginx at a power cut and at a planned move; Pacemaker and keepalived beside it (Debian: keepalived) [--only cut|move] [--runs N] [--detection MS] [--settle S] [--alone]",
    run: async (options) => (await import("./takeover.ts")).benchTakeover(options),
  },
  web: {
    summary:
      "the console with 1,000 resources: size, first view, a change on screen, failover with ten consoles [--resources N] [--pairs N] [--consoles N] [--detection MS]",
    run: async (options) => (await import("./web.ts")).benchWeb(options),
  },
};

/** These measure only the built program. The others measure code that they import. */
const PAIRED = [
  "cib",
  "detection",
  "failover",
  "footprint",
  "live",
  "monitors",
  "overload",
  "power-cut",
  "recovery",
  "scheduler",
  "takeover",
];

const [name = "", ...options] = process.argv.slice(2);
const chosen = BENCHMARKS[name];
const against = textOption(options, "against");
if (chosen === undefined || (against !== undefined && !PAIRED.includes(name))) {
  const list = Object.entries(BENCHMARKS).map(([each, { summary }]) => `  ${each.padEnd(10)} ${summary}`);
  process.stderr.write(`usage: npm run bench -- NAME\n${list.join("\n")}\n`);
  process.stderr.write(`--against COMMIT [--pairs N] compares with an earlier commit: ${PAIRED.join(", ")}\n`);
  process.exitCode = 64;
} else if (!existsSync(PROGRAM)) {
  process.stderr.write("There is no dist/systole.mjs to measure. Build it first: npm run build\n");
  process.exitCode = 1;
} else if (against !== undefined) {
  runInPairs(against, numberOption(options, "pairs", 1), [name, ...options.toSpliced(options.indexOf("--against"), 2)]);
} else {
  await reportingStolenTime(() => chosen.run(options));
}
