// What an administrator, or a package, does on a Debian server.

import type { Service } from "./services.ts";

export interface Step {
  readonly name: string;
  /** `reinstall PACKAGE` and `kill-daemon NAME` are programs of the machines (host.ts). */
  script(service: Service, isOnStandby: boolean): string;
  /** Runs before the phase begins. */
  readonly preparation?: string;
  /** The packages that it needs, besides the service's. */
  readonly packages?: readonly string[];
  /** Whether it may start the service where that is stopped. With `surely`, it does if it succeeds. */
  readonly starts?: "maybe" | "surely";
  /** The daemons that it may replace by new processes. */
  readonly restarts?: "own" | "all";
  /** Whether it takes the service down, so that the cluster has a failure to handle. */
  breaks?(service: Service): boolean;
  readonly needsDaemon?: true;
}

/** A standby has nothing to stop or kill, unless it is started first. */
const afterStart = (service: Service, isOnStandby: boolean, script: string): string =>
  isOnStandby ? `systemctl start ${service.unit}; ${script}` : script;

export const STEPS: readonly Step[] = [
  {
    name: "reinstall",
    script: ({ debianPackage }) => `reinstall ${debianPackage}`,
    starts: "maybe",
    restarts: "own",
    breaks: ({ isStoppedByUpgrade }) => isStoppedByUpgrade === true,
  },
  { name: "reinstall-libc", script: () => "reinstall libc6", packages: ["libc6"] },
  { name: "reinstall-systemd", script: () => "reinstall systemd", packages: ["systemd"] },
  {
    name: "needrestart",
    preparation: "reinstall libc6",
    script: () => "needrestart -l -r a",
    packages: ["libc6", "needrestart"],
    starts: "maybe",
    restarts: "all",
  },
  { name: "logrotate", script: () => "logrotate --force /etc/logrotate.conf", packages: ["logrotate"] },
  { name: "daemon-reload", script: () => "systemctl daemon-reload" },
  { name: "daemon-reexec", script: () => "systemctl daemon-reexec" },
  { name: "mount", script: () => "umount /var/backups; mount -a; mountpoint /var/backups" },
  { name: "nftables", script: () => "systemctl reload nftables" },
  { name: "networkd", script: () => "systemctl restart systemd-networkd" },
  { name: "start", script: ({ unit }) => `systemctl start ${unit}`, starts: "surely" },
  {
    name: "stop",
    script: (service, isOnStandby) => afterStart(service, isOnStandby, `systemctl stop ${service.unit}`),
    // The client reaches only the active node, where a socket that still listens starts the daemon again.
    restarts: "own",
    breaks: () => true,
  },
  { name: "restart", script: ({ unit }) => `systemctl restart ${unit}`, starts: "surely", restarts: "own" },
  {
    name: "kill",
    script: (service, isOnStandby) => afterStart(service, isOnStandby, `kill-daemon ${service.daemon}`),
    // Where the cluster does not run the unit, its own Restart= applies.
    starts: "maybe",
    restarts: "own",
    breaks: () => true,
    needsDaemon: true,
  },
];
