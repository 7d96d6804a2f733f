// A site of the manual, with three more services that need something outside the cluster:
// - `balancer` (HAProxy) looks up its backend in the DNS when it starts.
// - `app` (a systemd unit) does not start unless an outside service answers.
// - `files` mounts a disk of a storage array.

import { spawn } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../eventually.ts";
import { type Command, runSync } from "../../lab/command.ts";
import { Site } from "../../lab/site.ts";
import { type SiteClients, startClients } from "../../lab/site-clients.ts";
import { buildThreeNodeSite } from "../../lab/three-node-site.ts";
import { Walkthrough } from "../../lab/walkthrough.ts";
import type { Scope } from "../../scope.ts";

export const OUTSIDE = { address: "192.0.2.254", dnsPort: 53, servicePort: 9000 } as const;
const SERVICE_URL = `http://${OUTSIDE.address}:${OUTSIDE.servicePort}/`;

const ON_EACH_MACHINE = `printf 'nameserver ${OUTSIDE.address}\\n' > /etc/resolv.conf
cat > /etc/haproxy/haproxy.cfg <<'END'
global
  user haproxy
  group haproxy
defaults
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
listen site
  bind :8080
  monitor-uri /health
  server outside backend.shop.example:${OUTSIDE.servicePort}
END
cat > /etc/systemd/system/app.service <<'END'
[Service]
ExecStartPre=curl -fsS --noproxy * --max-time 3 ${SERVICE_URL}
ExecStart=sleep infinity
END
systemctl daemon-reload`;

const REPLICAS = `runuser -u postgres -- psql -XAtc "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"`;

export class Shop {
  readonly site: Site;
  readonly names: readonly string[];
  readonly #device: string;
  #clients: SiteClients | undefined;

  private constructor(site: Site, device: string) {
    this.site = site;
    this.names = site.cluster.nodes.map(({ name }) => name);
    this.#device = device;
  }

  static async open(scope: Scope, nodes: number): Promise<Shop> {
    const site = await Site.create(scope, nodes);
    const shop = new Shop(site, makeDisk(scope, site.cluster.directory));
    await shop.#limitDisks(scope);
    shop.#serveOutside(scope);
    shop.showDisk(true);

    if (nodes === 3) await buildThreeNodeSite(site);
    else {
      const page = new Walkthrough(site.cluster, "docs/start/two-node-site.md", site.sh);
      for (const step of ["cluster", "services"]) await page.follow(step);
    }

    for (const name of shop.names) await site.sh(name, ON_EACH_MACHINE);
    await site.sh(
      "n1",
      `systole resource create balancer haproxy --param url=http://127.0.0.1:8080/health
      systole resource create app systemd-unit --param unit=app.service
      systole resource create files filesystem --param device=${shop.#disk} --param directory=/var/files --param type=ext4`,
    );
    shop.#clients = await startClients(scope, site.cluster);
    return shop;
  }

  get clients(): SiteClients {
    if (this.#clients === undefined) throw new Error("the shop is not open");
    return this.#clients;
  }

  /** The output of a script, or undefined if it fails or the machine is off. */
  async ask(machine: string, script: string): Promise<string | undefined> {
    const { cluster } = this.site;
    if (machine !== "client" && !cluster.machine(cluster.node(machine)).isBooted) return undefined;

    const { code, out } = await this.site.attempt(machine, script);
    return code === 0 ? out.trim() : undefined;
  }

  /** The machines on which the script succeeds. */
  async where(script: string): Promise<string[]> {
    const answers = await Promise.all(this.names.map((name) => this.ask(name, script)));
    return this.names.filter((_, at) => answers[at] !== undefined);
  }

  primaries(): Promise<string[]> {
    return this.where("ip -o address show dev eth0 | grep -F ' 192.0.2.10/'");
  }

  /** The services and the redundancy that are missing now, as the machines show it. */
  async missing(): Promise<string[]> {
    const runsOnce = async (script: string) => (await this.where(script)).length === 1;
    const [primary = "n1"] = await this.primaries();
    const checks = {
      database: await this.ask("client", "pg_isready -t 2 -h 192.0.2.10"),
      replicas: (await this.ask(primary, REPLICAS)) === `${this.names.length - 1}`,
      website: await this.ask("client", "curl -fsS --noproxy '*' --max-time 2 -w ok http://192.0.2.11/"),
      balancer: await runsOnce("curl -fsS --noproxy '*' --max-time 2 http://127.0.0.1:8080/health"),
      app: await runsOnce("systemctl is-active app"),
      files: await runsOnce("mountpoint /var/files"),
    };
    const missing = Object.entries(checks).flatMap(([name, isThere]) => (isThere ? [] : [name]));
    if (missing.length > 0) return missing;

    const prediction = await this.ask(primary, "systole what-if --json || true");
    const losses: { verdict: string }[] = prediction ? (JSON.parse(prediction).losses ?? []) : [];
    const isProtected = losses.length === this.names.length && losses.every(({ verdict }) => verdict === "survives");
    return isProtected ? [] : ["failover"];
  }

  /** Whether the machines see the disk of `files`. */
  showDisk(isShown: boolean): void {
    if (isShown) runSync(["cp", "-a", this.#device, this.#disk]);
    else rmSync(this.#disk, { force: true });
  }

  /** The file system, as the test sees it, that holds all which a machine writes below /var. */
  varOf(name: string): string {
    return join(this.site.cluster.node(name).directory, "machine/layers/var");
  }

  /** Pulls the power cords, and waits until the machines are off. */
  async unplug(names: readonly string[]): Promise<void> {
    const { cluster, unplugged } = this.site;
    for (const name of names) unplugged.add(name);
    await eventually(() => names.every((name) => !cluster.machine(cluster.node(name)).isRunning), "the power is off");
  }

  get #disk(): string {
    return join(this.site.cluster.directory, "array-disk");
  }

  /** Gives each blank machine a /var that can fill up. The agent of PostgreSQL wants 1 GiB of it to be free. */
  async #limitDisks(scope: Scope): Promise<void> {
    const { cluster, unplugged } = this.site;
    await this.unplug(this.names);
    for (const directory of this.names.map((name) => this.varOf(name))) {
      mkdirSync(directory, { recursive: true });
      runSync(["mount", "-t", "tmpfs", "-o", "size=2G,mode=755", "var", directory]);
      scope.after(() => runSync(["umount", "--lazy", directory]));
    }

    unplugged.clear();
    await eventually(() => cluster.machines.every(({ isRunning, isBooted }) => isRunning && isBooted), "the boot");
  }

  #serveOutside(scope: Scope): void {
    const { address, servicePort } = OUTSIDE;
    const dns = ["--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file="];
    const servers: Command[] = [
      ["dnsmasq", ...dns, "--bind-interfaces", `--listen-address=${address}`, `--address=/shop.example/${address}`],
      [process.execPath, "-e", `http.createServer((_, reply) => reply.end()).listen(${servicePort}, "${address}")`],
    ];
    for (const server of servers) {
      const [program = "", ...words] = [...this.site.cluster.enter("client"), ...server];
      const child = spawn(program, words, { stdio: ["ignore", "ignore", "inherit"] });
      scope.after(() => child.kill());
    }
  }
}

/** Returns a loop device with an ext4 file system. */
function makeDisk(scope: Scope, directory: string): string {
  const image = join(directory, "array.img");
  writeFileSync(image, Buffer.alloc(16 * 1024 * 1024));
  runSync(["mkfs.ext4", "-q", "-e", "remount-ro", image]);

  const device = runSync(["losetup", "--find", "--show", image]).trim();
  scope.after(() => runSync(["losetup", "--detach", device]));
  return device;
}
