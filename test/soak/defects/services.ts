// The services of the campaign: the manual's recipe, what a real site adds to it, and a client that uses all of that.

import type { Cluster } from "../../lab/cluster.ts";
import { followRecipe } from "../../lab/recipes.ts";
import type { Scope } from "../../scope.ts";
import { startDaemon } from "../predictions/daemons.ts";

export const ADDRESS = "192.0.2.10";
/** The site's self-signed certificate and its key. `HOME` is the cluster's directory, which all machines see. */
export const CERTIFICATE = "~/site.crt";
export const KEY = "~/site.key";

export interface Service {
  readonly name: string;
  /** Its virtual IP is the resource RESOURCE-ip. */
  readonly resource: string;
  /** Matches the names of its processes and threads. */
  readonly processes: RegExp;
  /** The files that are opened to launch it, before it has a process. */
  readonly launchFiles: readonly string[];
  /** A script that succeeds if the client gets all that it expects. */
  readonly client: string;
  /** A script that makes the requests of the drill's default check. */
  readonly check: string;
  install(cluster: Cluster, scope: Scope): Promise<void>;
}

const CURL = `curl -sS --max-time 5 --cacert ${CERTIFICATE}`;
const HTTP_CHECK = `for scheme in http https; do ${CURL} --fail $scheme://${ADDRESS}/ | grep .; done`;

/** The machines have the packages but not their units, and there is no third one. */
function forLab(script: string): string {
  return script.replace(/^(apt-get|systemctl) .*$/gm, "").replace(" n3=192.0.2.3", "");
}

async function onEveryNode(cluster: Cluster, script: string): Promise<void> {
  for (const node of cluster.nodes) await cluster.sh(node, script);
}

async function createBehindAddress(cluster: Cluster, resource: string, definition: string): Promise<void> {
  const script = `systole resource create ${resource}-ip ip-address --param address=${ADDRESS}/24 --param device=eth0
systole resource create ${resource} ${definition} --disabled
systole constraint add ${resource} with ${resource}-ip
systole constraint add ${resource}-ip before ${resource}
systole resource start ${resource} --wait`;
  await cluster.sh(cluster.node("n1"), script);
}

function installCertificate(directory: string, owner: string): string {
  return `install -D -m 644 ${CERTIFICATE} ${directory}/site.crt; install -m 600 -o ${owner} ${KEY} ${directory}/site.key`;
}

/** A line of a script, which fails unless the command prints this text. */
function prints(text: string, command: string): string {
  return `answer=$(${command}); [[ $answer == *'${text}'* ]] || { echo 'The answer lacks "${text}".' >&2; exit 1; }`;
}

const NGINX_FILES = `${installCertificate("/etc/ssl/shop", "root")}
mkdir -p /var/www/shop/{assets,staff}; cd /var/www/shop
echo Welcome >index.html; echo Sorry >404.html; echo Roster >staff/index.html; echo 'p { margin: 0 }' >assets/site.css
cd /etc/nginx
echo "staff:$(openssl passwd -apr1 -salt shop my-password)" >htpasswd
echo 'server { listen 127.0.0.1:8081; return 200; access_log off; }' >conf.d/health.conf
echo 'ssl_certificate /etc/ssl/shop/site.crt; ssl_certificate_key /etc/ssl/shop/site.key;' >snippets/tls.conf
cat >sites-available/shop <<'END'
server {
  listen 80;
  listen 443 ssl;
  include snippets/tls.conf;
  root /var/www/shop;
  error_page 404 /404.html;
  location /staff/ { auth_basic staff; auth_basic_user_file /etc/nginx/htpasswd; }
}
END
rm sites-enabled/default; ln -s ../sites-available/shop sites-enabled/`;

/** On one node, not as a clone: a standby that already runs has read its configuration, so fewer defects would matter. */
const nginx: Service = {
  name: "nginx",
  resource: "web",
  processes: /^nginx$/,
  launchFiles: ["/usr/sbin/nginx"],
  client: [
    prints("Welcome", `${CURL} http://${ADDRESS}/`),
    prints("text/css 16", `${CURL} -w '%{content_type} %{size_download}' https://${ADDRESS}/assets/site.css`),
    prints("Roster", `${CURL} --user staff:my-password https://${ADDRESS}/staff/`),
    prints("Sorry", `${CURL} http://${ADDRESS}/absent`),
  ].join("\n"),
  check: HTTP_CHECK,
  async install(cluster) {
    await onEveryNode(cluster, NGINX_FILES);
    await createBehindAddress(cluster, "web", "nginx --param url=http://127.0.0.1:8081/");
  },
};

/** By default, its unused HTTP client loads the system's root certificates, which would be nine tenths of the sample. */
const HAPROXY_FILES = `cd /etc/haproxy
cat ${CERTIFICATE} ${KEY} >site.pem; chmod 600 site.pem
echo 192.0.2.0/24 >allowed.acl
echo '/api api' >routes.map
cat >haproxy.cfg <<'END'
global
  user haproxy
  group haproxy
  maxconn 200
  httpclient.ssl.verify none
defaults
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
  errorfile 403 /etc/haproxy/errors/403.http
  errorfile 503 /etc/haproxy/errors/503.http
frontend health
  bind 127.0.0.1:8404
  monitor-uri /health
listen site
  bind :80
  bind :443 ssl crt /etc/haproxy/site.pem
  http-request deny unless { src -f /etc/haproxy/allowed.acl }
  use_backend %[path,map_beg(/etc/haproxy/routes.map)]
  server app1 192.0.2.254:8080 check
backend api
  server api1 192.0.2.254:8081 check
END`;

const BACKENDS = `for (const port of [8080, 8081]) http.createServer((_, response) => response.end("port " + port)).listen(port)`;

const haproxy: Service = {
  name: "haproxy",
  resource: "balancer",
  processes: /^haproxy$/,
  launchFiles: ["/usr/sbin/haproxy"],
  client: [
    prints("port 8080", `${CURL} http://${ADDRESS}/`),
    prints("port 8081", `${CURL} https://${ADDRESS}/api`),
  ].join("\n"),
  check: HTTP_CHECK,
  async install(cluster, scope) {
    startDaemon(scope, cluster, "client", [process.execPath, "--eval", BACKENDS]);
    await onEveryNode(cluster, HAPROXY_FILES);
    await createBehindAddress(cluster, "balancer", "haproxy --param url=http://127.0.0.1:8404/health");
  },
};

const POSTGRESQL_FILES = `${installCertificate("/etc/ssl/postgresql", "postgres")}
cat >/etc/postgresql/15/main/conf.d/site.conf <<'END'
ssl = on
ssl_cert_file = '/etc/ssl/postgresql/site.crt'
ssl_key_file = '/etc/ssl/postgresql/site.key'
shared_preload_libraries = 'pg_stat_statements'
timezone = 'Europe/Berlin'
END`;

const POSTGRESQL_PROGRAMS = "/usr/lib/postgresql/15/bin";
const PSQL = `${POSTGRESQL_PROGRAMS}/psql -At postgresql://postgres:my-password@${ADDRESS}/postgres?sslmode=require`;
const ORDER = "INSERT INTO orders (token, words) VALUES (gen_random_bytes(8), to_tsvector('english', 'the parcels'))";

const postgresql: Service = {
  name: "postgresql",
  resource: "db",
  processes: /^postgres$/,
  launchFiles: [`${POSTGRESQL_PROGRAMS}/postgres`],
  client: prints("parcel", `timeout 10 ${PSQL} -c "${ORDER}; SELECT words FROM orders WHERE id = 1"`),
  check: `${POSTGRESQL_PROGRAMS}/pg_isready --host ${ADDRESS}`,
  async install(cluster) {
    await onEveryNode(cluster, POSTGRESQL_FILES);
    // With `on`, the survivor of two nodes would commit nothing.
    const adapt = (script: string) => forLab(script).replace("synchronous=on", "synchronous=preferred");
    await followRecipe(cluster, "docs/reference/agents/postgresql.md", adapt);

    const table = "CREATE TABLE orders (id serial PRIMARY KEY, token bytea, words tsvector)";
    await cluster.sh("client", `${PSQL} -c "CREATE EXTENSION pgcrypto; ${table}; ${ORDER}"`);
  },
};

const REDIS_FILES = `${installCertificate("/etc/redis/tls", "redis")}
cd /etc/redis
printf 'user %s on >my-password ~* &* +@all\\n' default shop >users.acl
echo 'include /etc/redis/site.conf' >>redis.conf
cat >site.conf <<'END'
aclfile /etc/redis/users.acl
repl-diskless-sync-delay 0
tls-port 6380
tls-cert-file /etc/redis/tls/site.crt
tls-key-file /etc/redis/tls/site.key
tls-auth-clients no
END`;

const REDIS_CLI = `timeout 5 redis-cli -e -h ${ADDRESS}`;
const REDIS_LOGIN = `-p 6380 --tls --cacert ${CERTIFICATE} --user shop --pass my-password --no-auth-warning`;

const redis: Service = {
  name: "redis",
  resource: "kv",
  processes: /^(redis-(?!cli)|bio_)/,
  launchFiles: ["/usr/bin/redis-server"],
  client: `${REDIS_CLI} ${REDIS_LOGIN} INCR visits\n${prints("Welcome", `${REDIS_CLI} ${REDIS_LOGIN} GET greeting`)}`,
  check: `${REDIS_CLI} --pass my-password PING`,
  async install(cluster) {
    await onEveryNode(cluster, REDIS_FILES);
    await followRecipe(cluster, "docs/reference/agents/redis.md", forLab);
    await cluster.sh("client", `${REDIS_CLI} ${REDIS_LOGIN} SET greeting Welcome`);
  },
};

const MOSQUITTO_UNIT = "/usr/lib/systemd/system/mosquitto.service";

/** The password file is salted, so it is made once. The machines load no unit from /usr without a link. */
const MOSQUITTO_FILES = `${installCertificate("/etc/mosquitto/certs", "mosquitto")}
cd /etc/mosquitto
[ -e ~/passwords ] || mosquitto_passwd -b -c ~/passwords shop my-password
install -m 600 -o mosquitto ~/passwords passwords
printf 'user shop\\ntopic read $SYS/#\\n' >acl
cat >conf.d/site.conf <<'END'
password_file /etc/mosquitto/passwords
acl_file /etc/mosquitto/acl
listener 1883
listener 8883
certfile /etc/mosquitto/certs/site.crt
keyfile /etc/mosquitto/certs/site.key
END
systemctl link ${MOSQUITTO_UNIT}`;

/** A subscription ends only by its timeout. */
const SUBSCRIBE = `curl -sN --max-time 2 'mqtt://shop:my-password@${ADDRESS}/$SYS/broker/version' | tr -d '\\0' || true`;

const mosquitto: Service = {
  name: "mosquitto",
  resource: "broker",
  processes: /^mosquitto$/,
  launchFiles: ["/usr/sbin/mosquitto", MOSQUITTO_UNIT],
  client: `${prints("mosquitto version", SUBSCRIBE)}
timeout 5 openssl s_client -connect ${ADDRESS}:8883 -CAfile ${CERTIFICATE} -verify_return_error`,
  check: `timeout 5 bash -c ': </dev/tcp/${ADDRESS}/1883 </dev/tcp/${ADDRESS}/8883'`,
  async install(cluster) {
    await onEveryNode(cluster, MOSQUITTO_FILES);
    await createBehindAddress(cluster, "broker", "systemd:mosquitto");
  },
};

/** The slowest first. */
export const SERVICES: readonly Service[] = [postgresql, mosquitto, haproxy, nginx, redis];
