// The bundled agents and the templates' agents with their real services, for `systole conform --real`. A new agent
// needs a row here.

import { join } from "node:path";
import type { RealServiceSetup } from "systole/testing";
import type { Requirement } from "../../lab/requires.ts";
import { ROOT } from "../../runner/suites.ts";
import { LIBVIRT, LIBVIRT_SET_UP, PODMAN, PODMAN_SET_UP } from "../engines.ts";

export interface RealAgent extends RealServiceSetup {
  /** Default: the bundled agent with the row's name. */
  readonly file?: string;
  readonly requires?: readonly Requirement[];
  /** What the service lacks in the isolation, if it cannot start there. */
  readonly needs?: string;
  /** Rules that must be kept, besides those of every service. Any other may also be unchecked. */
  readonly keeps?: readonly string[];
}

const POSTGRESQL = "/usr/lib/postgresql/15/bin";
const REDIS = { "redis-server": "redis-server" };

const SERVER = ["busy-is-not-failed", "frozen-is-failed", "stops-a-hung-service", "stops-no-other"];
const HTTP = ["errors-are-not-stopped", "sees-http-errors"];
const FILES = ["probes-without-software", "stop-needs-no-file"];
const COPIES = "sees-a-foreign-copy";
const PROMOTION = ["promote-works", "demote-works", "restarts-unpromoted"];

function template(path: string): string {
  return join(ROOT, "templates", path);
}

/** A script that writes /tmp/PORT.conf for both instances. `text` may use $port. */
function configurations(text: string): string {
  return `for port in 7001 7002; do\nmkdir /tmp/$port\ncat >/tmp/$port.conf <<END\n${text}\nEND\ndone\n`;
}

const NGINX = configurations(`pid /tmp/$port/pid; error_log stderr; events {}
http { access_log off; server { listen 127.0.0.1:$port; return 200; } }`);

function webServer(setup: string): RealAgent {
  const instance = (port: number) => ({ configuration: `/tmp/${port}.conf`, url: `http://127.0.0.1:${port}/` });
  const keeps = [...SERVER, ...HTTP, ...FILES, COPIES, "sees-what-is-left", "reload-keeps-it-running"];
  return { setup, parameters: instance(7001), sibling: instance(7002), keeps };
}

function daemon(name: string, debianPackage = name): RealAgent {
  return { file: join(import.meta.dirname, `daemons/${name}.ts`), requires: [{ [name]: debianPackage }] };
}

function httpd(port: number) {
  return { arguments: `httpd -f -p ${port} -h /tmp/site`, readyUrl: `http://127.0.0.1:${port}/` };
}

function mariadb(port: number) {
  return { configuration: `/tmp/${port}.conf`, dataDirectory: `/tmp/${port}`, socket: `/run/mysqld/${port}.sock` };
}

function container(port: number) {
  return { command: `/bin/busybox httpd -f -p ${port} -h /`, readyUrl: `http://127.0.0.1:${port}/etc/hostname` };
}

function domain(name: string) {
  return { name, definition: `/tmp/${name}.xml` };
}

const EMPTY_DOMAIN = `<domain type='qemu'><name>$name</name><memory unit='MiB'>32</memory><os><type arch='x86_64'>hvm</type></os></domain>`;

export const REAL_AGENTS: Readonly<Record<string, RealAgent>> = {
  dummy: { sibling: {}, keeps: ["stops-a-hung-service", "stops-no-other"] },
  stateful: { sibling: {}, keeps: PROMOTION },
  "script-notify": { parameters: { onChange: "true" }, sibling: {}, keeps: PROMOTION },
  "script-check": { parameters: { command: "true", attribute: "up" }, sibling: { attribute: "other" } },
  ping: {
    requires: [{ ping: "iputils-ping" }],
    parameters: { hosts: "127.0.0.1" },
    sibling: { attribute: "other" },
    keeps: ["ignores-warnings", "unseen-is-not-stopped"],
  },
  process: {
    requires: [{ busybox: "busybox-static" }],
    setup: "mkdir /tmp/site; echo hello >/tmp/site/index.html",
    parameters: { program: "busybox", ...httpd(7001) },
    sibling: httpd(7002),
    keeps: [...SERVER, ...HTTP, ...FILES, COPIES],
  },
  "http-check": {
    requires: [{ nginx: "nginx" }],
    setup: `${NGINX}nginx -c /tmp/7001.conf`,
    parameters: { url: "http://127.0.0.1:7001/" },
    sibling: {},
    keeps: HTTP,
  },
  nginx: { requires: [{ nginx: "nginx" }], ...webServer(NGINX) },
  haproxy: {
    requires: [{ haproxy: "haproxy" }],
    ...webServer(
      configurations(
        "frontend web\n  mode http\n  timeout client 1m\n  bind 127.0.0.1:$port\n  http-request return status 200",
      ),
    ),
  },
  "ip-address": {
    setup: `ip link add eth0 up type veth peer name peer0
      ip link set peer0 up
      ip address add 192.0.2.1/24 dev eth0`,
    parameters: { address: "192.0.2.10/24" },
    sibling: { address: "192.0.2.100/24" },
    keeps: ["ignores-warnings", "stops-no-other"],
  },
  filesystem: {
    parameters: { device: "tmpfs", type: "tmpfs", directory: "/srv/data" },
    sibling: { directory: "/srv/data2" },
    keeps: ["ignores-warnings", "stops-no-other"],
  },
  "systemd-unit": { requires: [{ systemctl: "systemd" }], parameters: { unit: "cron.service" }, needs: "systemd" },
  redis: {
    requires: [REDIS],
    setup: `${configurations("dir /tmp/$port\nbind 127.0.0.1")}chown redis /tmp/7001 /tmp/7002`,
    parameters: { configuration: "/tmp/7001.conf", port: 7001 },
    sibling: { configuration: "/tmp/7002.conf", port: 7002 },
    keeps: [...SERVER, ...FILES, ...PROMOTION, COPIES, "reads-whole-replies"],
  },
  postgresql: {
    requires: [{ [`${POSTGRESQL}/initdb`]: "postgresql-15" }],
    setup: `install -d -o postgres /run/postgresql /srv/db
      cd /srv/db
      runuser -u postgres -- ${POSTGRESQL}/initdb --no-sync one
      cp -a one two`,
    parameters: { dataDirectory: "/srv/db/one" },
    sibling: { dataDirectory: "/srv/db/two", port: 5433 },
    keeps: [...SERVER, ...FILES, ...PROMOTION, "ignores-warnings", "sees-what-is-left"],
  },
  mariadb: {
    requires: [{ mariadbd: "mariadb-server" }],
    setup: `${configurations("[mysqld]\nport=$port\ninnodb_log_file_size=4M\ninnodb_buffer_pool_size=16M")}
      mariadb-install-db --defaults-file=/tmp/7001.conf --user=mysql --datadir=/tmp/7001 --force >/dev/null
      cp -aT /tmp/7001 /tmp/7002`,
    parameters: mariadb(7001),
    sibling: mariadb(7002),
    keeps: [...SERVER, ...FILES, "ignores-warnings"],
  },
  container: {
    requires: [PODMAN],
    // The driver overlay keeps a mount, which would count as part of the service.
    setup: `${PODMAN_SET_UP}
      printf '[storage]\\ndriver="vfs"\\nrunroot="/run/podman"\\ngraphroot="/var/lib/containers"\\n' >/etc/containers/storage.conf
      tar -C / -c bin/busybox | podman import --quiet - localhost/site:1`,
    // In the isolation, a container cannot mount its own /proc, /sys and /dev.
    parameters: {
      image: "localhost/site:1",
      network: "host",
      volumes: "/proc:/proc /sys:/sys:ro /dev:/dev",
      killAfter: 0,
      ...container(7001),
    },
    sibling: container(7002),
    keeps: [...SERVER, ...HTTP, "ignores-warnings"],
  },
  "virtual-machine": {
    requires: [LIBVIRT],
    setup: `${LIBVIRT_SET_UP}
      for name in web web2; do echo "${EMPTY_DOMAIN}" >/tmp/$name.xml; done
      libvirtd --daemon
      virsh capabilities >/dev/null`,
    parameters: { ...domain("web"), killAfter: 0 },
    sibling: domain("web2"),
    keeps: [...SERVER, ...FILES, "ignores-warnings"],
  },

  memcached: { ...daemon("memcached"), sibling: { port: 7002 }, keeps: [...SERVER, COPIES, "reads-whole-replies"] },
  mosquitto: {
    ...daemon("mosquitto"),
    setup: configurations("listener $port"),
    parameters: { configuration: "/tmp/7001.conf", port: 7001 },
    sibling: { configuration: "/tmp/7002.conf", port: 7002 },
    keeps: [...SERVER, ...FILES, COPIES, "reload-keeps-it-running"],
  },
  dnsmasq: {
    ...daemon("dnsmasq", "dnsmasq-base"),
    setup: configurations("no-resolv"),
    parameters: { configuration: "/tmp/7001.conf", address: "127.0.0.1" },
    sibling: { configuration: "/tmp/7002.conf", address: "127.0.0.2" },
    keeps: [...SERVER, ...FILES, COPIES, "reload-keeps-it-running"],
  },

  "example-agent": {
    file: template("resource-agent/example-agent.ts"),
    parameters: { file: "/run/marker" },
    sibling: { file: "/run/marker2" },
    keeps: ["stops-no-other"],
  },
  "example-service": {
    file: template("resource-agent-command/example-service.ts"),
    requires: [REDIS],
    parameters: { socket: "/run/cache.sock" },
    sibling: { socket: "/run/cache2.sock" },
    keeps: [...SERVER, "ignores-warnings", "reads-whole-replies"],
  },
  "example-database": {
    file: template("resource-agent-promotable/example-database.ts"),
    requires: [REDIS],
    setup: "mkdir /tmp/one /tmp/two",
    parameters: { addresses: "n1=127.0.0.1:7001", directory: "/tmp/one", password: "change-me" },
    sibling: { addresses: "n1=127.0.0.1:7002", directory: "/tmp/two" },
    keeps: [...SERVER, ...FILES, ...PROMOTION],
  },
};
