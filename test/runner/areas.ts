// The areas of the product. Each selects its test files by their path below test/, and names those that the gate runs
// in addition to `npm test`. A file may be in several areas.

export interface Area {
  readonly paths: RegExp;
  /** Without ".test.ts". The gate has a time budget: see docs/internals/tests.md before you add a file. */
  readonly gate: readonly string[];
}

export const AREAS = {
  membership: {
    paths: /kernel|member|quorum|roster|voter|partition|arbiter|two-?node|unfenced|split|frozen|links|cluster-setup/,
    gate: ["process/partition", "process/membership", "process/members", "process/arbiter", "interop/unfenced"],
  },
  fencing: {
    paths: /fenc|watchdog|ipmi|pdu|redfish|libvirt|ec2|bmc|device|shared-disk|storage-agents|racked|drbd|ssh-template/,
    gate: [
      "interop/racked-cluster",
      "interop/redfish",
      "interop/libvirt",
      "interop/fence-drivers",
      "interop/ec2-moto",
      "real-time/shared-disk",
      "process/storage-fencing",
      "process/plugin-host/classes/fence-agents",
      "real-time/watchdog",
    ],
  },
  restarts: {
    paths:
      /native-module|restart|blackout|cluster-stop|shutdown|backup|restore|store|recovery|power-cuts|late-start|coordinator/,
    gate: ["process/restart", "process/blackout", "process/cluster-stop", "process/backup", "process/recovery"],
  },
  upgrade: { paths: /upgrade|older|release|compatib|dormant/, gate: ["process/upgrade"] },
  backends: {
    paths: /corosync|heartbeat|transport|backend|udp|network|protocol|codec|large-configuration/,
    gate: ["interop/change-backend", "process/heartbeat", "process/node/network/routes"],
  },
  scheduling: {
    paths: /schedul|plan(ner|s)|services\/|model\/|options\/|large|reactions|reload|process\/migration|differential/,
    gate: ["process/large", "process/migration", "process/reloadable"],
  },
  sandbox: {
    paths: /sandbox|standard\/|sdk\/|capabilities|libraries|net-snmp|full-trust/,
    gate: ["conformance/sandbox/escape", "conformance/sandbox/ctx", "process/plugin-host/sandbox/reach"],
  },
  plugins: {
    paths: /plugin|drop-ins|conform|template|kit|real-service|testing\/|cli\/(agent|dev|pack)/,
    gate: ["process/plugins", "process/drop-ins", "process/conform", "conformance/forks"],
  },
  agents: {
    paths:
      /agent|ocf|recipe|-address|filesystem|nginx|interop\/web-|systemd|container|virtual-machine|busy-servers|owned-files/,
    gate: [
      "interop/web-failover",
      "interop/owned-files",
      "interop/ocf-apache",
      "interop/mistyped-agents",
      "interop/systemd",
      "interop/systemd-units",
      "interop/systemd-upkeep",
    ],
  },
  databases: {
    paths: /postgresql|redis|mariadb|database|replica|switchover|second-fault|manual-failover|candidates|sap-hana/,
    gate: ["interop/postgresql-recipe", "process/switchover"],
  },
  remote: { paths: /remote|guest|bundles/, gate: ["process/remote/service"] },
  tickets: { paths: /ticket|booth/, gate: ["interop/booth"] },
  access: { paths: /access|acl|secret|redact|token|hostile/, gate: ["process/acls", "process/api/secrets"] },
  reports: {
    paths:
      /advice\/|observer|availab|readiness|preflight|stray-c|strays|metrics|alert|timestamp|doctor|report|logs|incident|what-if|explain/,
    gate: [
      "process/observers",
      "process/alerts",
      "process/metrics",
      "process/readiness",
      "process/availability",
      "interop/alert-pages",
    ],
  },
  operation: {
    paths:
      /interop\/(change-warnings|compare|drill|patch|restart-checks)|process\/(patch|lifetimes)|defects|administration/,
    gate: ["interop/compare", "process/patch", "process/lifetimes", "interop/administration"],
  },
  commands: {
    paths: /cli\/|client|api\/|config|verbs|wait|crash-loop|operations|examples|startup|concurrent-writes|many-sites/,
    gate: ["process/verbs", "process/client/cluster-setup"],
  },
  console: { paths: /web\/|console/, gate: ["process/web/overview"] },
  pacemaker: {
    paths: /pacemaker|tools|crm-|cibadmin|front-ends|formats|output-judge|patchset|simulate|export/,
    gate: ["process/crm-resource", "interop/real-pacemaker"],
  },
  migration: {
    paths: /migrat|move-(from|to)|import|keepalived/,
    gate: ["interop/move-from-pacemaker", "process/import"],
  },
  node: { paths: /node\/|os\/|real-time\/|refusals|hung-share|launcher|log-level/, gate: ["real-time/busy-failover"] },
  packages: { paths: /packag|build-version|uninstall/, gate: ["interop/tools-package", "interop/node-package"] },
  manual: {
    paths: /docs|readme|tutorial|first-service|demo|two-node-site|interop\/(total-loss|patch\.)/,
    gate: ["interop/tutorial", "interop/first-service"],
  },
  simulator: { paths: /sim\/|chaos|property\/|golden\//, gate: [] },
  harness: { paths: /lab\/|runner\/|bench|soak|verdict|eventually/, gate: [] },
} as const satisfies Record<string, Area>;

export const GATE_FILES: readonly string[] = Object.values(AREAS).flatMap(({ gate }) =>
  gate.map((name) => `${name}.test.ts`),
);

/** A line for each area with some of the files. A file is listed in its first area. */
export function listByArea(files: readonly string[]): string[] {
  const unlisted = new Set(files);
  return Object.entries(AREAS).flatMap(([name, { paths }]) => {
    const listed = files.filter((file) => paths.test(file) && unlisted.delete(file));
    return listed.length === 0 ? [] : `  ${name}: ${listed.join(" ").replaceAll(".test.ts", "")}`;
  });
}
