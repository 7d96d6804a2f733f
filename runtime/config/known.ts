// What the editor knows of the plugins of this release. Written by the program. After a change of a plugin: npm run golden -- --rewrite

/** A number, also as a text. */
type Numeric = number | `${number}`;

/** True or false, in any spelling that the CIB has. */
type Flag = boolean | "true" | "false" | "yes" | "no" | "on" | "off" | "1" | "0";

/** A length of time, such as "500ms", "20s" or "5min". */
type Duration = Numeric | `${number}${"ms" | "s" | "sec" | "m" | "min" | "h"}`;

/** Resource agents, with their parameters. */
export interface Agents {
  /** A sleeping process that stands in for a service */
  readonly dummy: {
    /** How long each start and stop takes. Default: 0s */
    readonly delay?: Duration;
  };
  /** Mounts a disk, an image file, a share, a directory or memory */
  readonly filesystem: {
    /** What to mount: a disk (`/dev/sdb1`, `UUID=...`, `LABEL=...`), an image file (with the option `loop`), a share (`server:/export`), a directory (with the option `bind`), or `tmpfs` */
    readonly device: string;
    /** Where to mount it. The directory is made if it is missing */
    readonly directory: string;
    /** Type of the filesystem, such as ext4, xfs, nfs or tmpfs; without it, `mount` finds out */
    readonly type?: string;
    /** Options of `mount`, with commas between them, such as `noatime,ro` */
    readonly options?: string;
    /** When it is stopped, processes that use it get SIGTERM; those that still run after this time are killed. Default: 5s */
    readonly killAfter?: Duration;
    /** Allows a clone although `type` is not known to be safe on several nodes, as when each node has its own disk */
    readonly forceClone?: Flag;
  };
  /** The load balancer HAProxy */
  readonly haproxy: {
    /** Its configuration file. Default: /etc/haproxy/haproxy.cfg */
    readonly configuration?: string;
    /** It has started when this URL answers with a status below 400, and is well as long as it does */
    readonly url?: string;
    /** When it stops, connections have this time to finish. Default: 5s */
    readonly finishWithin?: Duration;
    /** Any text. Change it after you changed its files: it reads them anew, and no request is lost */
    readonly revision?: string;
    /** The program: its name in PATH or its absolute path. Default: haproxy */
    readonly program?: string;
  };
  /** Is healthy while an HTTP address answers as wanted */
  readonly "http-check": {
    /** The address to ask */
    readonly url: string;
    /** Status codes that are good. Default: 200-399 */
    readonly status?: string;
    /** Text that the answer must have in it */
    readonly text?: string;
    /** The answer must be there after this time. Default: 5s */
    readonly timeout?: Duration;
    /** So many questions in a row must fail before the resource counts as failed. Default: 1 */
    readonly tries?: Numeric;
    /** SHA-256 of the server's certificate, for one that no known authority has signed (`openssl x509 -fingerprint -sha256`) */
    readonly certificate?: string;
  };
  /** Floating IPv4 and IPv6 addresses on a network interface */
  readonly "ip-address": {
    /** IPv4 or IPv6 address, or several with blanks between them; each may have its prefix length (`/24`) */
    readonly address: string;
    /** Prefix length of addresses that have none; without it that of a single host (32, 128) */
    readonly prefix?: Numeric;
    /** Network interface, such as eth0 */
    readonly device: string;
    /** Connections that this node opens through the interface come from the first address (of IPv4 and of IPv6). Default: false */
    readonly source?: Flag;
    /** The time over which the start spreads its first IPv4 announcements. Default: 100ms */
    readonly announceFor?: Duration;
  };
  /** The web server nginx */
  readonly nginx: {
    /** Its configuration file. Default: /etc/nginx/nginx.conf */
    readonly configuration?: string;
    /** It has started when this URL answers with a status below 400, and is well as long as it does */
    readonly url?: string;
    /** When it stops, requests have this time to finish. Default: 5s */
    readonly finishWithin?: Duration;
    /** Any text. Change it after you changed its files: it reads them anew, and no request is lost */
    readonly revision?: string;
    /** The program: its name in PATH or its absolute path. Default: nginx */
    readonly program?: string;
  };
  /** Says as a node attribute how many hosts this node reaches */
  readonly ping: {
    /** Names or addresses of hosts that answer to ping, such as gateways. Take several */
    readonly hosts: string;
    /** The attribute is the number of hosts that answer, times this. Default: 1 */
    readonly multiplier?: Numeric;
    /** Name of the node attribute. Default: pingd */
    readonly attribute?: string;
    /** The cluster waits so long before it acts on a change, so that it has the values of all nodes. Default: 5s */
    readonly dampening?: Duration;
    /** A host counts as lost when so many packets in a row had no answer. Default: 3 */
    readonly attempts?: Numeric;
    /** How long to wait for the answer to one packet. Default: 1s */
    readonly timeout?: Duration;
  };
  /** PostgreSQL with one primary and standbys */
  readonly postgresql: {
    /** Its data. Where there is none, the primary's data is copied. The folder above it must belong to the user */
    readonly dataDirectory: string;
    /** Where a copy puts the WAL, with `pg_wal` as a symbolic link to it. Without it, the WAL stays where this node has it */
    readonly walDirectory?: string;
    /** The folder with its programs. Default: /usr/lib/postgresql/15/bin */
    readonly binaries?: string;
    /** Its configuration file, if it is not in the data directory (as on Debian) */
    readonly configuration?: string;
    /** Its port. Default: 5432 */
    readonly port?: Numeric;
    /** The folder of its local socket. Default: /var/run/postgresql */
    readonly socket?: string;
    /** Where replicas reach each node, as `NODE=ADDRESS` (`n1=10.0.0.1 n2=10.0.0.2`); without it, by the name of the node */
    readonly addresses?: string;
    /** `on`: each commit waits for one standby. `preferred`: the same, but not while no standby is in sync. Without it, `synchronous_standby_names` counts as you set it */
    readonly synchronous?: "on" | "preferred" | "off";
    /** With asynchronous replication, a standby that may lack writes older than this is not promoted. Default: 20s */
    readonly maxLag?: Duration;
    /** The same in bytes of WAL, as of the primary's last monitor. Default: 16777216 */
    readonly maxLagBytes?: Numeric;
    /** Only after a disaster, when no node with all data is left: the name of the node whose data is to be used all the same. Remove it afterwards */
    readonly takeDataOf?: string;
    /** The user that it runs as, and the database user for replication: a superuser that can log in by the local socket, and from node to node (`pg_hba.conf`, `.pgpass`). Default: postgres */
    readonly user?: string;
    /** When it stops, it has this time to write its data; then it is killed. Default: 30s */
    readonly killAfter?: Duration;
  };
  /** Runs a program in the foreground and watches it */
  readonly process: {
    /** Absolute path of the program, or its name in PATH */
    readonly program: string;
    /** Its arguments */
    readonly arguments?: string;
    /** Its working directory. Default: / */
    readonly directory?: string;
    /** Variables for it, as NAME=value */
    readonly environment?: string;
    /** It has started when this URL answers with a status below 400, and is well as long as it does */
    readonly readyUrl?: string;
    /** Signal that asks it to end. Default: SIGTERM */
    readonly stopSignal?: "SIGTERM" | "SIGINT" | "SIGQUIT" | "SIGHUP" | "SIGUSR1" | "SIGUSR2" | "SIGWINCH" | "SIGKILL";
    /** If it has not ended by then, it is killed. Default: 5s */
    readonly killAfter?: Duration;
    /** File for its output, appended to; without it the last MiB is kept in the node's state directory */
    readonly logFile?: string;
  };
  /** Redis with one primary and replicas */
  readonly redis: {
    /** Its configuration file. `bind` must cover 127.0.0.1, the node's address and the virtual IP. Default: /etc/redis/redis.conf */
    readonly configuration?: string;
    /** Its port. Default: 6379 */
    readonly port?: Numeric;
    /** Where replicas reach each node, as `NODE=ADDRESS` (`n1=10.0.0.1 n2=10.0.0.2`); without it, by the name of the node */
    readonly addresses?: string;
    /** A replica that may lack writes older than this is not promoted. Default: 20s */
    readonly maxLag?: Duration;
    /** The same in bytes of the replication stream, as of the primary's last monitor. Default: 16777216 */
    readonly maxLagBytes?: Numeric;
    /** Only after a disaster, when no node with all data is left: the name of the node whose data is to be used all the same. Remove it afterwards */
    readonly takeDataOf?: string;
    /** Its password: `requirepass` in the configuration file */
    readonly password?: string;
    /** The file of the authority that signed its certificate. With it, `port` and replication use TLS */
    readonly tlsCa?: string;
    /** The user that it runs as. Default: redis */
    readonly user?: string;
    /** When it stops, it saves its data; if it has not ended by then, it is killed. Default: 10s */
    readonly killAfter?: Duration;
    /** The program: its name in PATH or its absolute path. Default: redis-server */
    readonly program?: string;
  };
  /** A sleeping process that can be promoted, standing in for a replicated service */
  readonly stateful: {
    /** Promotion score of an unpromoted instance. Default: 5 */
    readonly score?: Numeric;
    /** Promotion score of a promoted instance. Default: 10 */
    readonly promotedScore?: Numeric;
  };
  /** Runs a service that systemd knows */
  readonly "systemd-unit": {
    /** Name of the unit, such as `postfix.service` */
    readonly unit: string;
  };
}

/** Fence devices, with their parameters. */
export interface Devices {
  /** Writes the power of a node into a file; can be told to fail, lie or hang */
  readonly dummy: {
    /** Folder with one file NODE.power for each node, holding on or off */
    readonly directory: string;
    /** ok; fail: switching is refused; lie: switching is claimed and not done; hang: nothing ever answers; unknown: the power cannot be read. Default: ok */
    readonly mode?: "ok" | "fail" | "lie" | "hang" | "unknown";
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches plugs of any power switch that is asked over HTTP; parameters say how */
  readonly http: {
    /** Where the switch is, such as http://192.0.2.30 or https://pdu.example.net:8443, without a slash at its end */
    readonly server: string;
    /** Path that tells the power; {target} in it is the plug */
    readonly powerPath: string;
    /** What the answer has in it only if the plug is on; {target} works here, too */
    readonly onText: string;
    /** What it has in it only if the plug is off */
    readonly offText: string;
    /** Path that switches on */
    readonly onPath: string;
    /** Path that switches off */
    readonly offPath: string;
    /** Method with which it is switched. Default: POST */
    readonly method?: "GET" | "POST" | "PUT" | "PATCH";
    /** What is sent to switch on */
    readonly onBody?: string;
    /** What is sent to switch off */
    readonly offBody?: string;
    /** What kind of text that is. Default: application/json */
    readonly contentType?: string;
    /** User of the switch (HTTP Basic) */
    readonly username?: string;
    /** Password of that user */
    readonly password?: string;
    /** Instead of a user: the value of the header Authorization, such as Bearer TOKEN */
    readonly authorization?: string;
    /** SHA-256 of its certificate: this one, whoever signed it */
    readonly fingerprint?: string;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches servers through their BMC, over IPMI 2.0 (lanplus) */
  readonly ipmi: {
    /** IP addresses or host names of the BMCs; pcmk_host_map says which node has which */
    readonly addresses: string;
    /** UDP port of the BMCs. Default: 623 */
    readonly port?: Numeric;
    /** User of the BMCs, at most 16 characters */
    readonly username: string;
    /** Password of that user, at most 20 characters */
    readonly password: string;
    /** Key of the BMCs themselves (K_G), where they have one; in hexadecimal with 0x before it */
    readonly bmcKey?: string;
    /** With which the user logs in; operator is enough to switch, user only to read. Default: operator */
    readonly privilege?: "user" | "operator" | "administrator";
    /** auto takes 17 or 3. The others do not protect the connection: 0 lets anybody switch. Default: auto */
    readonly cipherSuite?: "auto" | "17" | "3" | "2" | "1" | "0";
    /** How long to wait for the first answer; each further try waits longer. Default: 1s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches virtual machines of libvirt (KVM, Xen and others), through virsh */
  readonly libvirt: {
    /** The host of the machines, such as qemu+ssh://fencing@host.example.net/system */
    readonly uri: string;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches outlets of power switches in the rack (APC, Eaton, Raritan and others), by SNMP */
  readonly pdu: {
    /** IP address or host name of the power switch */
    readonly address: string;
    /** Its UDP port for SNMP. Default: 161 */
    readonly port?: Numeric;
    /** User of SNMP version 3, the only one that is protected */
    readonly username?: string;
    /** Password of that user, for authentication */
    readonly password?: string;
    /** Password of that user, for encryption */
    readonly privacyPassword?: string;
    /** How that user is authenticated. Default: sha1 */
    readonly authProtocol?: "md5" | "sha1" | "sha224" | "sha256" | "sha384" | "sha512";
    /** How that user encrypts. Default: aes */
    readonly privacyProtocol?: "des" | "aes";
    /** Without a user: the community that may write, of version 1 or 2c */
    readonly community?: string;
    /** Version of SNMP for a community. Default: 1 */
    readonly version?: "1" | "2c";
    /** How long to wait for the first answer; each further try waits longer. Default: 1s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Kills every process of a node that runs on this same machine, and reads back that all are gone */
  readonly "process-power": {
    /** Name of the environment variable that a node is started with, and known by. Default: SYSTOLE_POWER_DOMAIN */
    readonly marker?: string;
    /** Its value for a victim; {node} stands for the victim's name. Default: {node} */
    readonly value?: string;
    /** Boot id of the machine on which the nodes run; on any other, the power is read as unknown */
    readonly bootId?: string;
    /** Program that starts a node again; without it, power cannot be switched on */
    readonly onProgram?: string;
    /** Its arguments; {node} stands for the node's name */
    readonly onArguments?: string;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches servers through their BMC, by Redfish over HTTPS */
  readonly redfish: {
    /** IP addresses or host names of the BMCs; pcmk_host_map says which node has which */
    readonly addresses: string;
    /** HTTPS port of the BMCs. Default: 443 */
    readonly port?: Numeric;
    /** User of the BMCs */
    readonly username: string;
    /** Password of that user */
    readonly password: string;
    /** SHA-256 of the certificates of the BMCs, in the order of their addresses: these, whoever signed them */
    readonly fingerprints?: string;
    /** Certificate authorities in PEM that are trusted instead of this machine's */
    readonly ca?: string;
    /** How long to wait for each answer. Default: 8s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
}

/** Meta attributes of resources. */
export type MetaName =
  | "allow-migrate"
  | "allow-unhealthy-nodes"
  | "clone-max"
  | "clone-min"
  | "clone-node-max"
  | "container-attribute-target"
  | "critical"
  | "failure-timeout"
  | "globally-unique"
  | "interleave"
  | "is-managed"
  | "maintenance"
  | "master-max"
  | "master-node-max"
  | "migration-threshold"
  | "multiple-active"
  | "notify"
  | "ordered"
  | "priority"
  | "promotable"
  | "promoted-max"
  | "promoted-node-max"
  | "provides"
  | "remote-allow-migrate"
  | "remote-addr"
  | "remote-connect-timeout"
  | "remote-node"
  | "remote-port"
  | "requires"
  | "resource-stickiness"
  | "target-role";

/** Properties of the cluster. */
export type PropertyName =
  | "batch-limit"
  | "cluster-delay"
  | "cluster-infrastructure"
  | "cluster-ipc-limit"
  | "cluster-name"
  | "cluster-recheck-interval"
  | "concurrent-fencing"
  | "cancel-removed-actions"
  | "crmd-finalization-timeout"
  | "crmd-integration-timeout"
  | "crmd-transition-delay"
  | "dc-deadtime"
  | "dc-version"
  | "election-timeout"
  | "enable-acl"
  | "enable-startup-probes"
  | "fence-reaction"
  | "fencing-action"
  | "fencing-enabled"
  | "fencing-max-attempts"
  | "fencing-reaction"
  | "fencing-timeout"
  | "fencing-watchdog-timeout"
  | "have-watchdog"
  | "join-finalization-timeout"
  | "join-integration-timeout"
  | "last-lrm-refresh"
  | "load-threshold"
  | "maintenance-mode"
  | "migration-limit"
  | "no-quorum-policy"
  | "node-action-limit"
  | "node-health-base"
  | "node-health-green"
  | "node-health-red"
  | "node-health-strategy"
  | "node-health-yellow"
  | "node-pending-timeout"
  | "pe-error-series-max"
  | "pe-input-series-max"
  | "pe-warn-series-max"
  | "placement-strategy"
  | "priority-fencing-delay"
  | "remove-after-stop"
  | "shutdown-escalation"
  | "shutdown-lock"
  | "shutdown-lock-limit"
  | "start-failure-is-fatal"
  | "startup-fencing"
  | "stonith-action"
  | "stonith-enabled"
  | "stonith-max-attempts"
  | "stonith-timeout"
  | "stonith-watchdog-timeout"
  | "stop-all-resources"
  | "stop-orphan-actions"
  | "stop-orphan-resources"
  | "stop-removed-actions"
  | "stop-removed-resources"
  | "symmetric-cluster"
  | "transition-delay";
