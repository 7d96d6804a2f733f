// Type declarations of the bundled plugins, for editors. Generated; after a change of a plugin, run: npm run golden -- --rewrite

/** A number, also as a text. */
type Numeric = number | `${number}`;

/** True or false, in any spelling that the CIB has. */
type Flag = boolean | "true" | "false" | "yes" | "no" | "on" | "off" | "1" | "0";

/** A length of time, such as "500ms", "20s" or "5min". */
type Duration = Numeric | `${number}${"ms" | "s" | "sec" | "m" | "min" | "h"}`;

/** Resource agents, with their parameters. */
export interface Agents {
  /** A container of Podman */
  readonly container: {
    /** The image. Every node must have it: the agent pulls nothing */
    readonly image: string;
    /** Command and arguments; by default those of the image */
    readonly command?: string;
    /** Environment variables, as NAME=value */
    readonly environment?: string;
    /** Secret environment variables, one NAME=value on each line */
    readonly secretEnvironment?: string;
    /** Ports to publish, as for `--publish`: `8080:80` */
    readonly ports?: string;
    /** Directories and volumes to mount, as for `--volume`: `/srv/shop:/data` */
    readonly volumes?: string;
    /** As for `--network`: a network's name, `host` or `none` */
    readonly network?: string;
    /** Further options of `podman run`, each as one word: `--memory=1g --read-only` */
    readonly options?: string;
    /** Name of the container; by default the resource's id */
    readonly name?: string;
    /** Health check URL. The service counts as started and healthy while it responds with a status below 400 */
    readonly readyUrl?: string;
    /** Health check that runs in the container, and must exit with 0 */
    readonly healthCommand?: string;
    /** Grace period before SIGKILL. Without it, 80% of the stop's timeout */
    readonly killAfter?: Duration;
  };
  /** A sleeping process as a dummy service */
  readonly dummy: {
    /** How long each start and stop takes. Default: 0s */
    readonly delay?: Duration;
  };
  /** Mounts a disk, an image file, a share, a directory or memory */
  readonly filesystem: {
    /** What to mount: a disk (`/dev/sdb1`, `UUID=...`, `LABEL=...`), an image file (with the option `loop`), a share (`server:/export`), a directory (with the option `bind`), or `tmpfs` */
    readonly device: string;
    /** Mount point. It is created if it is missing */
    readonly directory: string;
    /** Type of the filesystem, such as ext4, xfs, nfs or tmpfs; by default `mount` detects it */
    readonly type?: string;
    /** Comma-separated options of `mount`, such as `noatime,ro` */
    readonly options?: string;
    /** Grace period on stop: processes that use the filesystem get SIGTERM, and SIGKILL after this time. Default: 5s */
    readonly killAfter?: Duration;
    /** Allows a clone although `type` is not known to be safe on several nodes, as when each node has its own disk */
    readonly forceClone?: Flag;
  };
  /** The load balancer HAProxy */
  readonly haproxy: {
    /** Configuration file. Default: /etc/haproxy/haproxy.cfg */
    readonly configuration?: string;
    /** Further configuration files and directories, loaded in this order */
    readonly extraConfiguration?: string;
    /** Health check URL. The service counts as started and healthy while it responds with a status below 400 */
    readonly url?: string;
    /** Time for connections to drain on stop. Default: 5s */
    readonly finishWithin?: Duration;
    /** Any text. Change it after editing the server's files to trigger a reload that loses no request */
    readonly revision?: string;
    /** The program: its name in PATH or its absolute path. Default: haproxy */
    readonly program?: string;
  };
  /** Healthy while a URL responds as expected */
  readonly "http-check": {
    /** URL to check */
    readonly url: string;
    /** Accepted status codes. Without it, those from 200 to 399, while 401 and 429 make the resource degraded */
    readonly status?: string;
    /** Text that the response must contain */
    readonly text?: string;
    /** Timeout of each request. Without it, the tries share the monitor's timeout */
    readonly timeout?: Duration;
    /** Consecutive failed requests after which the resource counts as failed. Default: 1 */
    readonly tries?: Numeric;
    /** SHA-256 of the server's certificate, for one that no trusted CA has signed (`openssl x509 -fingerprint -sha256`) */
    readonly certificate?: string;
  };
  /** Virtual IPs (IPv4 and IPv6) on a network interface */
  readonly "ip-address": {
    /** IPv4 or IPv6 address, or several separated by spaces; each may have its prefix length (`/24`) */
    readonly address: string;
    /** Prefix length of addresses that have none; without it that of a single host (32, 128) */
    readonly prefix?: Numeric;
    /** Network interface, such as eth0; by default the one whose subnet contains the address */
    readonly device?: string;
    /** Use the first IPv4 and the first IPv6 address as the source of outgoing connections through the interface. Default: false */
    readonly source?: Flag;
    /** Leave the TCP connections of the address open at a stop, instead of resetting them */
    readonly keepConnections?: Flag;
    /** After a stop, relay new TCP connections of an IPv4 address to its next node; needs nftables */
    readonly relayConnections?: Flag;
    /** The time over which the start spreads its first announcements. Default: 0s */
    readonly announceFor?: Duration;
  };
  /** One MariaDB server on one data directory */
  readonly mariadb: {
    /** Data directory, which must be initialized. It overrides `datadir`. Without `siteDefaults`, the default is `/var/lib/mysql` */
    readonly dataDirectory?: string;
    /** Option file. Without `siteDefaults`, the default is `/etc/mysql/my.cnf` */
    readonly configuration?: string;
    /** Unix socket of the server. It overrides `socket`. Without `siteDefaults`, the default is `/run/mysqld/mysqld.sock` */
    readonly socket?: string;
    /** Whether the service's own configuration supplies the default of `dataDirectory` and `socket`. Commands that create a resource turn it on. Default: false */
    readonly siteDefaults?: Flag;
    /** User to run as, and to log in as. Default: mysql */
    readonly user?: string;
    /** The server: its name in PATH or its absolute path. Default: mariadbd */
    readonly program?: string;
  };
  /** The web server nginx */
  readonly nginx: {
    /** Configuration file. Default: /etc/nginx/nginx.conf */
    readonly configuration?: string;
    /** Health check URL. The service counts as started and healthy while it responds with a status below 400 */
    readonly url?: string;
    /** Time for requests to finish on stop. Default: 5s */
    readonly finishWithin?: Duration;
    /** Any text. Change it after editing the server's files to trigger a reload that loses no request */
    readonly revision?: string;
    /** The program: its name in PATH or its absolute path. Default: nginx */
    readonly program?: string;
  };
  /** Publishes the number of reachable hosts as a node attribute */
  readonly ping: {
    /** Names or addresses of hosts to ping, such as gateways. Use several */
    readonly hosts: string;
    /** The attribute is the number of reachable hosts multiplied by this. Default: 1 */
    readonly multiplier?: Numeric;
    /** Name of the node attribute. Default: pingd */
    readonly attribute?: string;
    /** Delay before the cluster acts on a change, to collect the values of all nodes. Default: 5s */
    readonly dampening?: Duration;
    /** Consecutive lost packets after which a host counts as unreachable. Default: 3 */
    readonly attempts?: Numeric;
    /** Timeout of each packet. Default: 1s */
    readonly timeout?: Duration;
  };
  /** PostgreSQL with one primary and standbys */
  readonly postgresql: {
    /** Data directory. If it is empty, the primary's data is copied. To replace existing data, `user` needs write access to its parent */
    readonly dataDirectory: string;
    /** Where a copy puts the WAL, with `pg_wal` as a symbolic link to it. Without it, the WAL stays where this node has it */
    readonly walDirectory?: string;
    /** Directory of the PostgreSQL programs. Without it, the agent uses the installed version that matches the data */
    readonly binaries?: string;
    /** Configuration file, if it is not in the data directory (as on Debian) */
    readonly configuration?: string;
    /** TCP port. Without it, see `siteDefaults`, or else 5432 */
    readonly port?: Numeric;
    /** Directory of the Unix socket. Without it, see `siteDefaults`, or else `/var/run/postgresql` */
    readonly socket?: string;
    /** Whether the service's own configuration supplies the default of `configuration`, `port` and `socket`. Commands that create a resource turn it on. Default: false */
    readonly siteDefaults?: Flag;
    /** Where replicas reach each node, as `NODE=ADDRESS` (`n1=10.0.0.1 n2=10.0.0.2`); without it, by the name of the node */
    readonly addresses?: string;
    /** `on`: each commit waits for one standby. `preferred`: the same, but only while a standby keeps receiving. `off`: none waits. Without it, `preferred`, unless you have set `synchronous_standby_names` */
    readonly synchronous?: "on" | "preferred" | "off";
    /** With asynchronous replication, a standby that may lack writes older than this is not promoted. Default: 20s */
    readonly maxLag?: Duration;
    /** The same in bytes of WAL, as of the primary's last monitor. Default: 16777216 */
    readonly maxLagBytes?: Numeric;
    /** Only after a disaster, when no node with all data is left: the name of the node whose data is to be used despite the loss. Remove it afterwards */
    readonly takeDataOf?: string;
    /** User to run as, and a superuser of the database that can log in by the local socket. Default: postgres */
    readonly user?: string;
    /** Role that logs in from node to node (`pg_hba.conf`, `.pgpass`). Without it, `user` does */
    readonly replicationUser?: string;
    /** TLS from node to node, as in libpq. Without it, libpq uses `prefer` */
    readonly sslmode?: "disable" | "allow" | "prefer" | "require" | "verify-ca" | "verify-full";
    /** Certificate authority for `verify-ca` and `verify-full`. Without it, `~/.postgresql/root.crt` of `user` */
    readonly sslrootcert?: string;
    /** Time for a clean shutdown, after which the server is killed unless it is saving data. Default: 30s */
    readonly killAfter?: Duration;
  };
  /** Runs a program in the foreground and monitors it */
  readonly process: {
    /** Absolute path of the program, or its name in PATH */
    readonly program: string;
    /** Arguments of the program */
    readonly arguments?: string;
    /** Working directory. Default: / */
    readonly directory?: string;
    /** Environment variables, as NAME=value */
    readonly environment?: string;
    /** User to run as; by default the node's, usually root */
    readonly user?: string;
    /** Primary group; by default that of the user */
    readonly group?: string;
    /** Resource limits, as NAME=value: `nofile=65536 core=unlimited` */
    readonly limits?: string;
    /** Health check URL. The service counts as started and healthy while it responds with a status below 400 */
    readonly readyUrl?: string;
    /** Signal for a graceful stop. Default: SIGTERM */
    readonly stopSignal?: "SIGTERM" | "SIGINT" | "SIGQUIT" | "SIGHUP" | "SIGUSR1" | "SIGUSR2" | "SIGWINCH" | "SIGKILL";
    /** Grace period before SIGKILL. Without it, 5s, and longer while the program saves data */
    readonly killAfter?: Duration;
    /** File to append the output to; by default its end is kept in the node's state directory */
    readonly logFile?: string;
    /** Files that configure the program */
    readonly configurationFiles?: string;
    /** Files and directories with its data, which no other instance may write */
    readonly dataPaths?: string;
  };
  /** Redis with one primary and replicas */
  readonly redis: {
    /** Configuration file; without it, see `siteDefaults`, or else /etc/redis/redis.conf. `bind` must cover 127.0.0.1, the node's address and the virtual IP */
    readonly configuration?: string;
    /** TCP port; without it, see `siteDefaults`, or else 6379 */
    readonly port?: Numeric;
    /** Where replicas reach each node, as `NODE=ADDRESS` (`n1=10.0.0.1 n2=10.0.0.2`); without it, by the name of the node */
    readonly addresses?: string;
    /** A replica that may lack writes older than this is not promoted. Default: 20s */
    readonly maxLag?: Duration;
    /** The same in bytes of the replication stream, as of the primary's last monitor. Default: 16777216 */
    readonly maxLagBytes?: Numeric;
    /** Only after a disaster, when no node with all data is left: the name of the node whose data is to be used despite the loss. Remove it afterwards */
    readonly takeDataOf?: string;
    /** ACL user that the agent logs in as; without it, `default` */
    readonly aclUser?: string;
    /** Password of `aclUser`, or `requirepass` in the configuration file */
    readonly password?: string;
    /** ACL user that replicas log in as; without it, as the configuration file says, or as the agent */
    readonly replicationUser?: string;
    /** Password that replicas log in with */
    readonly replicationPassword?: string;
    /** CA certificate file. With it, `port` and replication use TLS */
    readonly tlsCa?: string;
    /** User to run as; without it, see `siteDefaults`, or else `redis` */
    readonly user?: string;
    /** Time after which a stopping server is killed, even while it saves. Without it, a save may take most of the stop's timeout */
    readonly killAfter?: Duration;
    /** The program: its name in PATH or its absolute path; without it, see `siteDefaults`, or else `redis-server` */
    readonly program?: string;
    /** Whether the service's own configuration supplies the default of `configuration`, `port`, `user` and `program`. Commands that create a resource turn it on. Default: false */
    readonly siteDefaults?: Flag;
  };
  /** Publishes the result of a command as a node attribute */
  readonly "script-check": {
    /** Command for `sh -c`. Exit code 0 is a success */
    readonly command: string;
    /** Name of the node attribute, which is 1 while the check succeeds and 0 while it fails */
    readonly attribute: string;
    /** User to run as; by default the node's, usually root */
    readonly user?: string;
    /** A command that takes longer is killed, and has failed. Default: 10s */
    readonly timeout?: Duration;
    /** Consecutive successes that end a failure. Default: 1 */
    readonly rise?: Numeric;
    /** Consecutive failures after which the check fails. Default: 1 */
    readonly fall?: Numeric;
  };
  /** Runs commands when its role changes, like the notify scripts of keepalived */
  readonly "script-notify": {
    /** Command for `sh -c` at a promotion */
    readonly onMaster?: string;
    /** Command for `sh -c` at a start or demotion without a fault, and at the end of a fault */
    readonly onBackup?: string;
    /** Command for `sh -c` when an unpromoted instance has a fault */
    readonly onFault?: string;
    /** Command for `sh -c` at a stop */
    readonly onStop?: string;
    /** Command for `sh -c` after each of these. It gets the state and `priority` as further arguments */
    readonly onChange?: string;
    /** The last argument of `onChange`. Default: 0 */
    readonly priority?: Numeric;
    /** User to run as; by default the node's, usually root */
    readonly user?: string;
    /** Node attributes whose value 0 is a fault */
    readonly checks?: string;
    /** Node attributes whose value 1 is a fault */
    readonly reversedChecks?: string;
    /** Network interfaces whose lack of a carrier is a fault */
    readonly devices?: string;
  };
  /** A sleeping process as a dummy promotable service */
  readonly stateful: {
    /** Promotion score of an unpromoted instance. Default: 5 */
    readonly score?: Numeric;
    /** Promotion score of a promoted instance. Default: 10 */
    readonly promotedScore?: Numeric;
  };
  /** Runs a systemd unit */
  readonly "systemd-unit": {
    /** Name of the unit, such as `postfix.service` */
    readonly unit: string;
    /** Where the service listens: `HOST:PORT/tcp`, `HOST:PORT/udp` or a Unix socket */
    readonly address?: string;
    /** URL that a healthy service answers with a status below 400 */
    readonly health?: string;
    /** Instead of a URL: the beginning of a healthy reply at the first TCP address or Unix socket */
    readonly expect?: string;
    /** A line to send before `expect`; by default none */
    readonly send?: string;
  };
  /** A virtual machine of libvirt and QEMU, with live migration */
  readonly "virtual-machine": {
    /** Name of the domain, as in its definition */
    readonly name: string;
    /** File with the domain's XML */
    readonly definition: string;
    /** Health check URL. The guest counts as started and healthy while it responds with a status below 400 */
    readonly readyUrl?: string;
    /** Time for the guest to shut down. Without it, 80% of the stop's timeout */
    readonly killAfter?: Duration;
    /** libvirt on the target of a live migration. `{node}` stands for that node's name. Default: qemu+ssh://{node}/system?no_tty=1 */
    readonly migrationUri?: string;
    /** Where a live migration sends the memory, such as `tcp://{node}-fast`; by default to the target's host name */
    readonly memoryUri?: string;
  };
}

/** Fence devices, with their parameters. */
export interface Devices {
  /** Dummy device that stores a node's power in a file; can fail, lie or hang on request */
  readonly dummy: {
    /** Directory with one file NODE.power for each node, holding on or off */
    readonly directory: string;
    /** ok; fail: switching is refused; lie: switching is claimed and not done; hang: calls never return; unknown: the power cannot be read. Default: ok */
    readonly mode?: "ok" | "fail" | "lie" | "hang" | "unknown";
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Stops and starts instances of Amazon EC2 */
  readonly ec2: {
    /** Region of the instances, such as eu-central-1 */
    readonly region: string;
    /** URL of the instance metadata service, to use the role of the instance instead of an access key */
    readonly metadataEndpoint?: string;
    /** ID of an access key */
    readonly accessKeyId?: string;
    /** Secret of that key */
    readonly secretAccessKey?: string;
    /** Session token, if that key is temporary */
    readonly sessionToken?: string;
    /** URL of the API, if it is not https://ec2.REGION.amazonaws.com */
    readonly endpoint?: string;
    /** HTTP proxy for the requests, such as http://proxy.example.net:3128 */
    readonly proxy?: string;
    /** Timeout of each request. Default: 20s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches plugs of any HTTP power switch, as described by the parameters */
  readonly http: {
    /** Base URL of the switch, such as http://192.0.2.30 or https://pdu.example.net:8443, without a trailing slash */
    readonly server: string;
    /** Path that returns the power state; {target} stands for the plug */
    readonly powerPath: string;
    /** Text that the response contains only if the plug is on; {target} works here, too */
    readonly onText: string;
    /** Text that the response contains only if the plug is off */
    readonly offText: string;
    /** Path for power on */
    readonly onPath: string;
    /** Path for power off */
    readonly offPath: string;
    /** HTTP method for switching. Default: POST */
    readonly method?: "GET" | "POST" | "PUT" | "PATCH";
    /** Request body for power on */
    readonly onBody?: string;
    /** Request body for power off */
    readonly offBody?: string;
    /** Content type of the request body. Default: application/json */
    readonly contentType?: string;
    /** User of the switch (HTTP Basic) */
    readonly username?: string;
    /** Password of that user */
    readonly password?: string;
    /** Instead of a user: the value of the header Authorization, such as Bearer TOKEN */
    readonly authorization?: string;
    /** SHA-256 fingerprint that pins the switch's certificate */
    readonly fingerprint?: string;
    /** Accepts that credentials are sent to an http:// URL, unencrypted */
    readonly allowCleartext?: Flag;
    /** Also accept TLS 1.0 and 1.1, small keys and unsafe renegotiation, for old firmware */
    readonly legacyTls?: Flag;
    /** HTTP proxy for the requests, such as http://proxy.example.net:3128 */
    readonly proxy?: string;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches servers through their BMC, over IPMI 2.0 (lanplus) */
  readonly ipmi: {
    /** IP addresses or host names of the BMCs; pcmk_host_map maps the nodes to them */
    readonly addresses: string;
    /** UDP port of the BMCs. Default: 623 */
    readonly port?: Numeric;
    /** User of the BMCs, at most 16 characters */
    readonly username: string;
    /** Password of that user, at most 20 characters */
    readonly password: string;
    /** Key of the BMCs themselves (K_G), where they have one; in hexadecimal with 0x before it */
    readonly bmcKey?: string;
    /** Privilege level of the session; operator can switch, user can only read. Default: operator */
    readonly privilege?: "user" | "operator" | "administrator";
    /** auto selects 17 or 3. The others do not protect the connection; 0 has no authentication. Default: auto */
    readonly cipherSuite?: "auto" | "17" | "3" | "2" | "1" | "0";
    /** Timeout of the first attempt; each retry waits longer. Default: 1s */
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
  /** Switches the outlets of rack PDUs (APC, Eaton, Raritan and others), by SNMP */
  readonly pdu: {
    /** IP address or host name of the power switch */
    readonly address: string;
    /** UDP port for SNMP. Default: 161 */
    readonly port?: Numeric;
    /** User for SNMP version 3, the only version with authentication and encryption */
    readonly username?: string;
    /** Password of that user, for authentication */
    readonly password?: string;
    /** Password of that user, for encryption */
    readonly privacyPassword?: string;
    /** Authentication protocol of that user. Default: sha1 */
    readonly authProtocol?: "md5" | "sha1" | "sha224" | "sha256" | "sha384" | "sha512";
    /** Encryption protocol of that user. Default: aes */
    readonly privacyProtocol?: "des" | "aes";
    /** Accepts a user without privacyPassword (authNoPriv), or without any password (noAuthNoPriv) */
    readonly securityLevel?: "authNoPriv" | "noAuthNoPriv";
    /** Without a user: the write community of version 1 or 2c */
    readonly community?: string;
    /** Version of SNMP for a community; required in a new device. Default: 1 */
    readonly version?: "1" | "2c";
    /** Timeout of the first attempt; each retry waits longer. Default: 1s */
    readonly answerTimeout?: Duration;
    /** An outlet whose meter shows more watts than this is not off; 1 if unset */
    readonly maxOffWatts?: Numeric;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Kills all processes of a node on this same machine, and verifies that they are gone */
  readonly "process-power": {
    /** Name of the environment variable that identifies a node's processes. Default: SYSTOLE_POWER_DOMAIN */
    readonly marker?: string;
    /** Its value for a target; {node} stands for the target's name. Default: {node} */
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
  /** Switches virtual machines and containers of Proxmox VE */
  readonly proxmox: {
    /** IP addresses or host names of the hosts of one Proxmox VE cluster */
    readonly addresses: string;
    /** HTTPS port of the API. Default: 8006 */
    readonly port?: Numeric;
    /** ID of an API token, such as fencing@pve!systole, or a user, such as fencing@pve */
    readonly username: string;
    /** Secret of that token, or password of that user */
    readonly password: string;
    /** Certificate authority in PEM, such as /etc/pve/pve-root-ca.pem has */
    readonly ca?: string;
    /** SHA-256 fingerprints that pin the certificates of the hosts, in the order of their addresses */
    readonly fingerprints?: string;
    /** HTTP proxy for the requests, such as http://proxy.example.net:3128 */
    readonly proxy?: string;
    /** Timeout of each request. Default: 20s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches servers through their BMC, by Redfish over HTTPS */
  readonly redfish: {
    /** IP addresses or host names of the BMCs; pcmk_host_map maps the nodes to them */
    readonly addresses: string;
    /** HTTPS port of the BMCs. Default: 443 */
    readonly port?: Numeric;
    /** User of the BMCs */
    readonly username: string;
    /** Password of that user */
    readonly password: string;
    /** SHA-256 fingerprints that pin the certificates of the BMCs, in the order of their addresses */
    readonly fingerprints?: string;
    /** Certificate authorities in PEM that are trusted instead of this machine's */
    readonly ca?: string;
    /** Also accept TLS 1.0 and 1.1, small keys and unsafe renegotiation, for old firmware */
    readonly legacyTls?: Flag;
    /** HTTP proxy for the requests, such as http://proxy.example.net:3128 */
    readonly proxy?: string;
    /** Timeout of each request. Default: 8s */
    readonly answerTimeout?: Duration;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches Shelly plugs and relays, over HTTP */
  readonly shelly: {
    /** IP addresses or host names of the plugs; pcmk_host_map maps the nodes to them */
    readonly addresses: string;
    /** HTTP port of the plugs. Default: 80 */
    readonly port?: Numeric;
    /** User of the plugs. Default: admin */
    readonly username?: string;
    /** Password of that user */
    readonly password?: string;
    /** Timeout of each request. Default: 8s */
    readonly answerTimeout?: Duration;
    /** An outlet whose meter shows more watts than this is not off; 1 if unset */
    readonly maxOffWatts?: Numeric;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches plugs with the firmware Tasmota, over HTTP */
  readonly tasmota: {
    /** IP addresses or host names of the plugs; pcmk_host_map maps the nodes to them */
    readonly addresses: string;
    /** HTTP port of the plugs. Default: 80 */
    readonly port?: Numeric;
    /** User of the plugs. Default: admin */
    readonly username?: string;
    /** Password of that user */
    readonly password?: string;
    /** Timeout of each request. Default: 8s */
    readonly answerTimeout?: Duration;
    /** An outlet whose meter shows more watts than this is not off; 1 if unset */
    readonly maxOffWatts?: Numeric;
    /** The device with the highest priority is tried first. */
    readonly priority?: Numeric;
    readonly [OfTheCluster: `pcmk_${string}`]: string | number | boolean | undefined;
  };
  /** Switches virtual machines of VMware vCenter */
  readonly vcenter: {
    /** Host name or IP address of vCenter */
    readonly address: string;
    /** HTTPS port of vCenter. Default: 443 */
    readonly port?: Numeric;
    /** User, such as fencing@vsphere.local */
    readonly username: string;
    /** Password of that user */
    readonly password: string;
    /** Certificate authority of vCenter, in PEM */
    readonly ca?: string;
    /** SHA-256 fingerprint that pins the certificate of vCenter */
    readonly fingerprint?: string;
    /** HTTP proxy for the requests, such as http://proxy.example.net:3128 */
    readonly proxy?: string;
    /** Timeout of each request. Default: 40s */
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
  | "compare-accept"
  | "compare-ignore"
  | "compare-paths"
  | "container-attribute-target"
  | "critical"
  | "failure-timeout"
  | "unknown-timeout"
  | "follow-carrier"
  | "globally-unique"
  | "interleave"
  | "is-managed"
  | "local-paths"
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
  | "remote-grants"
  | "remote-node"
  | "remote-port"
  | "requires"
  | "resource-stickiness"
  | "stateless"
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
  | "systole-unfenced"
  | "transition-delay";
