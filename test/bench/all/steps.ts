// The benchmarks of `npm run bench -- all`, with their sizes. Those that matter most come first. A comparison
// with a peer has at least three runs.

export interface Step {
  readonly name: string;
  readonly options: string;
  /** On an idle machine with 2 cores. */
  readonly expectedSeconds: number;
  /** A step that compares fails if it reports no comparison: some benchmarks skip a peer that does not start. */
  readonly compares: boolean;
  /** Runs on the Node.js release that the package ships. */
  readonly isOnShippedNode?: boolean;
}

export const STEPS: readonly Step[] = [
  { name: "takeover", options: "", expectedSeconds: 480, compares: true },
  { name: "recovery", options: "--runs 3", expectedSeconds: 300, compares: true },
  { name: "live", options: "--runs 3,3,1", expectedSeconds: 860, compares: true },
  { name: "footprint", options: "--runs 3", expectedSeconds: 1_230, compares: true, isOnShippedNode: true },
  { name: "commands", options: "", expectedSeconds: 95, compares: true, isOnShippedNode: true },
  { name: "postgresql", options: "--runs 3", expectedSeconds: 360, compares: true },
  { name: "scheduler", options: "--runs 3 --no-growth", expectedSeconds: 200, compares: true },
  { name: "fence", options: "--rounds 15", expectedSeconds: 30, compares: true },
  { name: "agents", options: "--rounds 3", expectedSeconds: 110, compares: true },
  { name: "corosync", options: "--rounds 3 --runs 3", expectedSeconds: 140, compares: true },
  { name: "failover", options: "--runs 2", expectedSeconds: 55, compares: false },
  // Pacemaker's figure there is that of a command, and ours that of a connected client: they give no ratio.
  { name: "cib", options: "--rounds 2 --seconds 1 --alone", expectedSeconds: 25, compares: false },
  { name: "web", options: "--pairs 0", expectedSeconds: 75, compares: false },
  { name: "sandbox", options: "--seconds 0", expectedSeconds: 25, compares: false },
  { name: "nodes", options: "--nodes 3,16 --seconds 1", expectedSeconds: 45, compares: false },
  { name: "remote", options: "", expectedSeconds: 230, compares: false, isOnShippedNode: true },
  { name: "monitors", options: "--seconds 30", expectedSeconds: 82, compares: false },
  { name: "backends", options: "--rounds 1 --settle 3 --seconds 2", expectedSeconds: 65, compares: false },
];

export const LEFT_OUT: Readonly<Record<string, string>> = {
  detection: "an endurance test",
  overload: "an endurance test",
  "power-cut": "takeover has the same steps",
  "scheduler, growth with resources and nodes": "one round is too noisy",
  "web, failover with open consoles": "it needs many runs to tell a difference from noise",
};

/** With their Debian packages. The browser is not listed, because either of two programs will do. */
export const PROGRAMS: Readonly<Record<string, string>> = {
  arping: "iputils-arping",
  bwrap: "bubblewrap",
  cc: "gcc",
  chrt: "util-linux",
  corosync: "corosync",
  crm_simulate: "pacemaker-cli-utils",
  curl: "curl",
  etcd: "etcd-server",
  ipmi_sim: "openipmi",
  ipmitool: "ipmitool",
  keepalived: "keepalived",
  nginx: "nginx-light",
  openssl: "openssl",
  pacemakerd: "pacemaker",
  patroni: "patroni and python3-etcd",
  pcs: "pcs",
  perf: "linux-perf",
  psql: "postgresql",
  snmpd: "snmpd",
  snmpget: "snmp",
  "/usr/lib/ocf/resource.d/heartbeat/IPaddr2": "resource-agents",
  "/usr/sbin/fence_ipmilan": "fence-agents",
};
