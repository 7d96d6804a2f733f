// The services that sites run, in the notation of golden/scheduler/cib-text.ts.

import type { Dice } from "./dice.ts";

export interface Site {
  readonly dice: Dice;
  readonly nodes: readonly string[];
  readonly hasCapacities: boolean;
}

export interface Stack {
  readonly lines: readonly string[];
  /** The resource that an operator would name. */
  readonly top: string;
}

/** `name` is the prefix of the stack's ids. */
type Recipe = (site: Site, name: string) => Stack;

const ROLE_MONITORS = "op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted";

function failureSettings(dice: Dice): string {
  const threshold = dice.maybe(0.25, "migration-threshold=1", "migration-threshold=2", "migration-threshold=3");
  return `${threshold} ${dice.maybe(0.15, "failure-timeout=60s", "failure-timeout=10min")}`;
}

function primitive({ dice }: Site, id: string, agent: string, parameters: string, meta = ""): string {
  const policies = ["restart", "restart", "fence", "standby", "block", "stop", "ignore"];
  const onFail = dice.maybe(0.15, ...policies.map((policy) => `on-fail=${policy}`));
  const monitor = dice.maybe(0.95, `op monitor interval=${dice.pick([10, 20, 30])}s timeout=40s ${onFail}`);
  const stop = dice.maybe(0.4, `op start timeout=60s op stop timeout=90s ${dice.maybe(0.15, "on-fail=block")}`);
  return `primitive ${id} ${agent} ${meta} ${failureSettings(dice)} params ${parameters} ${monitor} ${stop}`;
}

function address(site: Site, id: string): string {
  return primitive(site, id, "ocf:heartbeat:IPaddr2", `ip=10.0.0.${site.dice.integer(2, 250)}`);
}

function fileSystem(site: Site, id: string): string {
  return primitive(site, id, "ocf:heartbeat:Filesystem", `device=/dev/${id} directory=/srv/${id}`);
}

function daemon(site: Site, id: string): string {
  const agent = site.dice.pick(["ocf:heartbeat:apache", "ocf:heartbeat:nfsserver", "ocf:heartbeat:mysql"]);
  return primitive(site, id, agent, `config=/etc/${id}`, site.dice.maybe(0.05, "priority=10", "critical=false"));
}

function demand({ dice, hasCapacities }: Site): string {
  return hasCapacities ? `utilization cpu=${dice.pick([1, 2, 4])} memory=${dice.pick([1024, 2048, 8192])}` : "";
}

const single: Recipe = (site, name) => ({ top: name, lines: [`${daemon(site, name)} ${demand(site)}`] });

const group: Recipe = (site, name) => {
  const hasStorage = site.dice.chance(0.7);
  const members = `${name}-ip ${hasStorage ? `${name}-fs` : ""} ${name}-daemon`;
  const lines = [
    address(site, `${name}-ip`),
    hasStorage ? fileSystem(site, `${name}-fs`) : "",
    `${daemon(site, `${name}-daemon`)} ${demand(site)}`,
    `group ${name} of ${members} ${site.dice.maybe(0.15, "resource-stickiness=200", "priority=5")}`,
  ];
  return { top: name, lines };
};

/** What a group does, written as constraints. */
const chain: Recipe = (site, name) => {
  const [ip, fs] = [`${name}-ip`, `${name}-fs`];
  const pairs = [`colocate ${ip} with ${fs} INFINITY`, `colocate ${name} with ${ip} INFINITY`];
  const constraints = site.dice.chance(0.4)
    ? [`colocate { ${fs} ${ip} ${name} } INFINITY`, `order { ${fs} ${ip} ${name} }`]
    : [...pairs, `order ${fs} then ${ip}`, `order ${ip} then ${name}`];
  return { top: name, lines: [address(site, ip), fileSystem(site, fs), daemon(site, name), ...constraints] };
};

function withPromoted(dependent: string, clone: string): string[] {
  return [
    `colocate ${dependent} with ${clone} INFINITY with-rsc-role=Promoted`,
    `order ${clone} then ${dependent} first-action=promote then-action=start`,
  ];
}

const database: Recipe = (site, name) => {
  const { dice } = site;
  const monitors = ROLE_MONITORS.replace("role=Promoted", `role=Promoted ${dice.maybe(0.15, "on-fail=demote")}`);
  const [start, order] = withPromoted(`${name}-ip`, name);
  const lines = [
    `primitive ${name}-db ocf:heartbeat:pgsql ${failureSettings(dice)} params pgdata=/srv/${name} ${monitors}`,
    `clone ${name} of ${name}-db promotable=true ${dice.maybe(0.7, "notify=true")} ${dice.maybe(0.3, "interleave=true")}`,
    address(site, `${name}-ip`),
    `${start}`,
    ...(dice.chance(0.6)
      ? [`${order}`]
      : [
          `${order} symmetrical=false`,
          `order ${name} then ${name}-ip first-action=demote then-action=stop symmetrical=false ${dice.maybe(0.5, "kind=Optional")}`,
        ]),
    ...(dice.chance(0.25)
      ? [address(site, `${name}-read`), `colocate ${name}-read with ${name} 2000 with-rsc-role=Unpromoted`]
      : []),
    dice.maybe(0.2, `location ${name} on ${dice.pick(site.nodes)} 50 role=Promoted`),
  ];
  return { top: name, lines };
};

const drbd: Recipe = (site, name) => {
  const clone = `${name}-disk`;
  const diskless = site.dice.chance(0.7) ? site.nodes.slice(2) : [];
  const lines = [
    `primitive ${name}-drbd ocf:linbit:drbd params drbd_resource=${name} ${ROLE_MONITORS}`,
    `clone ${clone} of ${name}-drbd promotable=true promoted-max=1 clone-max=2 clone-node-max=1 notify=true`,
    ...diskless.map((node) => `location ${clone} on ${node} -INFINITY`),
    ...group(site, name).lines,
    ...withPromoted(name, clone),
  ];
  return { top: name, lines };
};

const machine: Recipe = (site, name) => {
  const meta = site.dice.maybe(0.8, "allow-migrate=true");
  const line = primitive(site, name, "ocf:heartbeat:VirtualDomain", `config=/etc/${name}.xml`, meta);
  return { top: name, lines: [`${line} ${demand(site)}`] };
};

const clusterFileSystem: Recipe = (site, name) => {
  const { dice } = site;
  const layers = [`${name}-dlm`, `${name}-lvm`, `${name}-gfs`];
  const lines = [
    `primitive ${name}-dlm ocf:pacemaker:controld op monitor interval=30s ${dice.maybe(0.6, "on-fail=fence")}`,
    `primitive ${name}-lvm ocf:heartbeat:lvmlockd op monitor interval=30s ${dice.maybe(0.6, "on-fail=fence")}`,
    fileSystem(site, `${name}-gfs`),
  ];
  const needs = (then: string, first: string) => [
    `order ${first} then ${then}`,
    `colocate ${then} with ${first} INFINITY`,
  ];

  const settings = `${dice.maybe(0.9, "interleave=true")} ${dice.maybe(0.5, "ordered=true")}`;
  const top = `${name}-gfs-clone`;
  if (dice.chance(0.5)) lines.push(`group ${name} of ${layers.join(" ")}`, `clone ${top} of ${name} ${settings}`);
  else {
    lines.push(...layers.map((layer) => `clone ${layer}-clone of ${layer} ${settings}`));
    lines.push(...needs(`${name}-lvm-clone`, `${name}-dlm-clone`), ...needs(top, `${name}-lvm-clone`));
  }

  for (let count = dice.integer(0, 3); count > 0; count -= 1) {
    const user = dice.pick([machine, machine, group])(site, `${name}-user${count}`);
    lines.push(...user.lines, ...needs(user.top, top));
  }
  return { top, lines };
};

const balancer: Recipe = (site, name) => {
  const lines = [
    daemon(site, `${name}-proxy`),
    `clone ${name} of ${name}-proxy ${site.dice.maybe(0.2, "clone-max=2")}`,
    address(site, `${name}-ip`),
    `colocate ${name}-ip with ${name} ${site.dice.pick(["INFINITY", "INFINITY", "1000"])}`,
    site.dice.maybe(0.6, `order ${name} then ${name}-ip`, `order ${name}-ip then ${name} kind=Optional`),
  ];
  return { top: name, lines };
};

/** A remote or guest node, and a service that prefers it. */
const outpost: Recipe = (site, name) => {
  const { dice } = site;
  const node = `${name}-node`;
  const reconnect = dice.maybe(0.4, "reconnect_interval=60s");
  const connection = dice.chance(0.5)
    ? `primitive ${node} ocf:pacemaker:remote params server=${node} ${reconnect} op monitor interval=30s`
    : primitive(site, `${name}-vm`, "ocf:heartbeat:VirtualDomain", `config=/etc/${node}.xml`, `remote-node=${node}`);
  const preference = `location ${name} on ${node} ${dice.pick(["100", "INFINITY"])}`;
  return { top: name, lines: [connection, ...dice.pick([single, group])(site, name).lines, preference] };
};

const bundle: Recipe = (site, name) => {
  const { dice } = site;
  const container = `image=${name} replicas=${Math.min(site.nodes.length, dice.integer(1, 3))}`;
  const ip = [address(site, `${name}-ip`), `colocate ${name}-ip with ${name} INFINITY`];
  if (dice.chance(0.3)) return { top: name, lines: [`bundle ${name} ${container} podman`, ...ip] };

  const network = dice.pick(["network control-port=3123", "network ip-range-start=10.0.1.1"]);
  const content = `${name}-content`;
  if (dice.chance(0.5))
    return { top: name, lines: [daemon(site, content), `bundle ${name} of ${content} ${container} podman ${network}`] };

  const lines = [
    `primitive ${content} ocf:heartbeat:redis ${dice.maybe(0.5, "notify=true")} params port=6379 ${ROLE_MONITORS}`,
    `bundle ${name} of ${content} ${container} promoted-max=1 podman ${network}`,
    address(site, `${name}-ip`),
    ...withPromoted(`${name}-ip`, name),
  ];
  return { top: name, lines };
};

/** Common recipes are listed more than once. */
export const RECIPES: readonly Recipe[] = [
  ...[group, group, group, group, single, single, chain, chain, machine, machine, machine],
  ...[database, database, database, drbd, drbd, clusterFileSystem, clusterFileSystem, balancer, outpost, bundle],
];
