// Ten services as Debian packages them, each with the least configuration that lets a client reach it.

/** A request in Latin-1, and a pattern for the answer of a service that works. */
export interface Exchange {
  readonly port: number;
  readonly request: string;
  readonly answer: string;
}

export interface Service {
  /** Also the id of its resource. */
  readonly name: string;
  readonly debianPackage: string;
  /** The unit that an administrator names. */
  readonly unit: string;
  /** The unit of the daemon, if `unit` only wraps it. */
  readonly instance?: string;
  /** Further units that the package enables, and that would start the service. */
  readonly triggers?: readonly string[];
  /** The daemon's name in the process table. A timer has none. */
  readonly daemon?: string;
  /** Runs on each machine after the installation. */
  readonly configuration: string;
  /** The client talks to the virtual IP, or looks for new data in a directory. */
  readonly client: Exchange | { readonly directory: string };
  /** At an upgrade, the package's scripts stop the daemon instead of restarting it. */
  readonly isStoppedByUpgrade?: true;
}

const HTTP = { request: "GET / HTTP/1.0\r\n\r\n", answer: "^HTTP/1\\.. 200" };

/** A command that writes a drop-in. */
export function dropIn(unit: string, name: string, ...lines: readonly string[]): string {
  const text = lines.map((line) => `'${line}'`).join(" ");
  return `printf '%s\\n' ${text} | install -D -m 644 /dev/stdin /etc/systemd/system/${unit}.d/${name}.conf`;
}

export const SERVICES: readonly Service[] = [
  {
    name: "postfix",
    debianPackage: "postfix",
    unit: "postfix.service",
    instance: "postfix@-.service",
    triggers: ["postfix-resolvconf.path", "postfix-resolvconf.service"],
    daemon: "master",
    configuration: "postconf inet_interfaces=all smtpd_peername_lookup=no",
    client: { port: 25, request: "", answer: "^220 " },
    isStoppedByUpgrade: true,
  },
  {
    name: "postgresql",
    debianPackage: "postgresql-15",
    unit: "postgresql.service",
    instance: "postgresql@15-main.service",
    daemon: "postgres",
    configuration: `pg_conftool 15 main set listen_addresses '*'
      echo 'host all all 192.0.2.0/24 trust' >> /etc/postgresql/15/main/pg_hba.conf`,
    // A startup message, and ReadyForQuery.
    client: { port: 5432, request: "\0\0\0\x17\0\x03\0\0user\0postgres\0\0", answer: "Z\0\0\0\x05I" },
    isStoppedByUpgrade: true,
  },
  {
    name: "nginx",
    debianPackage: "nginx",
    unit: "nginx.service",
    daemon: "nginx",
    // The packaged 5 s are less than a stop is held.
    configuration: dropIn("nginx.service", "timeout", "[Service]", "TimeoutStopSec=90"),
    client: { port: 80, ...HTTP },
  },
  {
    name: "uuidd",
    debianPackage: "uuid-runtime",
    unit: "uuidd.service",
    triggers: ["uuidd.socket"],
    daemon: "uuidd",
    configuration: dropIn("uuidd.socket", "port", "[Socket]", "ListenStream=", "ListenStream=7000"),
    // A random UUID, after its length.
    client: { port: 7000, request: "\x03", answer: "^\x10\0\0\0" },
  },
  {
    name: "sysstat",
    debianPackage: "sysstat",
    unit: "sysstat-collect.timer",
    triggers: ["sysstat.service", "sysstat-summary.timer"],
    configuration: dropIn(
      "sysstat-collect.timer",
      "often",
      "[Timer]",
      "OnCalendar=*:*:0/2",
      "AccuracySec=100ms",
    ).concat("\n", dropIn("sysstat-collect.service", "often", "[Unit]", "StartLimitIntervalSec=0")),
    client: { directory: "/var/log/sysstat" },
  },
  {
    name: "redis",
    debianPackage: "redis-server",
    unit: "redis-server.service",
    daemon: "redis-server",
    configuration: "printf 'bind 0.0.0.0\\nprotected-mode no\\n' >> /etc/redis/redis.conf",
    client: { port: 6379, request: "INCR requests\r\n", answer: "^:\\d+" },
  },
  {
    name: "memcached",
    debianPackage: "memcached",
    unit: "memcached.service",
    daemon: "memcached",
    configuration: "sed -i '/^-l /d' /etc/memcached.conf",
    client: { port: 11211, request: "set key 0 0 1\r\nx\r\n", answer: "^STORED" },
  },
  {
    name: "mosquitto",
    debianPackage: "mosquitto",
    unit: "mosquitto.service",
    daemon: "mosquitto",
    configuration: "printf 'listener 1883\\nallow_anonymous true\\n' > /etc/mosquitto/conf.d/site.conf",
    // CONNECT, and a CONNACK that accepts it.
    client: { port: 1883, request: "\x10\x0d\0\x04MQTT\x04\x02\0\x3c\0\x01c", answer: "^ \x02\0\0" },
  },
  {
    name: "haproxy",
    debianPackage: "haproxy",
    unit: "haproxy.service",
    daemon: "haproxy",
    configuration:
      "printf 'frontend site\\n bind :8080\\n http-request return status 200\\n' >> /etc/haproxy/haproxy.cfg",
    client: { port: 8080, ...HTTP },
  },
  {
    name: "ssh",
    debianPackage: "openssh-server",
    unit: "ssh.service",
    daemon: "sshd",
    configuration: "ssh-keygen -A",
    client: { port: 22, request: "", answer: "^SSH-2" },
  },
];

export function addressOf(service: Service): string {
  return `192.0.2.${100 + SERVICES.indexOf(service)}`;
}

/** All units that an administrator disables before the cluster takes the service. */
export function unitsOf({ unit, instance, triggers = [] }: Service): string {
  return [...triggers, unit, instance ?? ""].join(" ").trim();
}
