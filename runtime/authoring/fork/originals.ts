// What a fork (a project that copies a bundled plugin) needs to know about each original: the setup of its conformance
// test, and what only the original can do. test/conformance/forks.test.ts runs each setup. A plugin without an entry
// must pass the conformance test with the defaults.

import type { PluginKind } from "../../../sdk/mod.ts";

export interface Original {
  /** Members of the conformance test's setup, as source text. They may use the fakes that the package exports. */
  readonly setup?: readonly string[];
  /** What the plugin needs that has no such fake. The test then checks only the rules that need no fake. */
  readonly unfaked?: string;
  /** What the runtime does only for the bundled name. */
  readonly difference?: string;
}

const commandWorld = (program: string): string =>
  `world: () => createFakeWorld({ commands: { ${program}: () => ({}) } })`;

const BMCS = [
  'parameters: { addresses: ["192.0.2.7", "192.0.2.8"], username: "admin", password: "secret" }',
  'targets: ["192.0.2.7", "192.0.2.8"]',
];
const PLUGS = ['parameters: { addresses: ["192.0.2.7"] }', 'targets: ["192.0.2.7/1", "192.0.2.7/2"]'];

const nodesAt = (port: number): string => `nodes: [
    { id: "a", addresses: ["192.0.2.1:${port}"] },
    { id: "b", addresses: ["192.0.2.2:${port}"] },
    { id: "c", addresses: ["192.0.2.3:${port}"] },
  ]`;

export const ORIGINALS: Readonly<Record<PluginKind, Readonly<Record<string, Original>>>> = {
  "resource-agent": {
    container: { setup: ['parameters: { image: "localhost/shop:1" }'], unfaked: "podman" },
    filesystem: {
      setup: ['parameters: { device: "/dev/sdb1", directory: "/srv/data" }'],
      unfaked: "the mount table, mount and umount",
      difference: "A node may take longer to notice that somebody else has mounted the file system.",
    },
    haproxy: { setup: [commandWorld("haproxy")] },
    "http-check": {
      setup: [
        'parameters: { url: "http://192.0.2.7/ready" }',
        'world: () => createFakeWorld({ urls: { "http://192.0.2.7/ready": () => ({ text: "ready" }) } })',
      ],
    },
    "ip-address": {
      setup: [
        'parameters: { address: "192.0.2.10", prefix: 24, device: "eth0" }',
        'world: () => createFakeWorld({ interfaces: { eth0: { addresses: ["192.0.2.1/24"] } } })',
      ],
    },
    mariadb: { unfaked: "mariadbd and its tools" },
    nginx: { setup: [commandWorld("nginx")] },
    ping: { setup: ['parameters: { hosts: ["192.0.2.1"] }', commandWorld("ping")] },
    postgresql: { setup: ['parameters: { dataDirectory: "/srv/data" }'], unfaked: "postgres and its tools" },
    process: { setup: ['parameters: { program: "/usr/bin/server" }'] },
    redis: { unfaked: "redis-server" },
    "script-check": { setup: ['parameters: { command: "pgrep haproxy", attribute: "proxy-up" }', commandWorld("sh")] },
    "script-notify": { setup: ['parameters: { onMaster: "/etc/master.sh" }', commandWorld("sh")] },
    "systemd-unit": {
      setup: ['parameters: { unit: "postfix.service" }'],
      unfaked: "systemctl",
      difference:
        "`systole resource release` does not remove the unit's drop-in; only a stop does. The preflight does not look for the unit's programs, and a node may take longer to notice that somebody else has started the unit.",
    },
    "virtual-machine": { setup: ['parameters: { name: "guest", definition: "/srv/guest.xml" }'], unfaked: "virsh" },
  },

  "fence-device": {
    dummy: { setup: ['parameters: { directory: "/var/lib/power" }', "world: () => createFakeWorld()"] },
    ec2: {
      setup: ['parameters: { region: "xx-test-1", accessKeyId: "example", secretAccessKey: "change-me" }'],
      unfaked: "the API of EC2",
    },
    http: {
      setup: [
        `parameters: {
    server: "http://192.0.2.7",
    powerPath: "/{target}",
    onText: "relay=on",
    offText: "relay=off",
    onPath: "/{target}",
    offPath: "/{target}",
    onBody: "relay=on",
    offBody: "relay=off",
  }`,
        `world() {
    const relays = new Map<string, string>();
    const urls = ["victim", "bystander"].map((target) => [
      \`http://192.0.2.7/\${target}\`,
      ({ body }: { readonly body?: string }) => {
        if (body !== undefined) relays.set(target, body);
        return { text: relays.get(target) ?? "relay=on" };
      },
    ]);
    const world = createFakeWorld({ urls: Object.fromEntries(urls) });
    return { world, power: (target) => (relays.get(target) === "relay=off" ? "off" : "on") };
  }`,
      ],
    },
    ipmi: {
      setup: [
        ...BMCS,
        `world() {
    const [first, second] = [new FakeBmc(), new FakeBmc()];
    const world = createFakeWorld({
      peers: { "192.0.2.7:623": (bytes) => first.receive(bytes), "192.0.2.8:623": (bytes) => second.receive(bytes) },
    });
    return { world, power: (target) => (target === "192.0.2.7" ? first : second).power };
  }`,
      ],
    },
    libvirt: { setup: ['parameters: { uri: "qemu:///system" }'], unfaked: "virsh" },
    pdu: {
      setup: [
        'parameters: { address: "192.0.2.7", community: "private" }',
        'targets: ["1", "2"]',
        `world() {
    const device = new FakePdu();
    const world = createFakeWorld({ peers: { "192.0.2.7:161": (bytes) => device.receive(bytes) } });
    return { world, power: (target) => device.powers[Number(target) - 1] ?? "on" };
  }`,
      ],
    },
    "process-power": {
      setup: [
        'parameters: { marker: "NODE", value: "{node}" }',
        "switchesOn: false",
        `world() {
    const processes = ["victim", "bystander"].map((node, at) => ({
      identity: { pid: 100 + at, startTicks: 1, bootId: "00000000-0000-4000-8000-000000000000" },
      environment: { NODE: node },
    }));
    return createFakeWorld({ processes });
  }`,
      ],
    },
    proxmox: {
      setup: [
        'parameters: { addresses: ["192.0.2.7"], username: "fencing@pve", password: "secret" }',
        'targets: ["101", "102"]',
      ],
      unfaked: "the API of Proxmox VE",
    },
    redfish: {
      setup: [
        ...BMCS,
        `world() {
    const [first, second] = [new FakeRedfish(), new FakeRedfish()];
    const urls = { ...first.urls("https://192.0.2.7:443"), ...second.urls("https://192.0.2.8:443") };
    const power = (target: string) => (target === "192.0.2.7" ? first : second).outlets.actualPower("1") ?? "on";
    return { world: createFakeWorld({ urls }), power };
  }`,
      ],
    },
    shelly: { setup: PLUGS, unfaked: "a Shelly plug" },
    tasmota: { setup: PLUGS, unfaked: "a Tasmota plug" },
    vcenter: {
      setup: ['parameters: { address: "192.0.2.7", username: "fencing", password: "secret" }'],
      unfaked: "the API of vCenter",
    },
  },

  alert: {
    alertmanager: {
      setup: [
        'parameters: { url: "https://alerts.example.net" }',
        `world: () => createFakeWorld({ origins: { "https://alerts.example.net": () => ({ text: "[]" }) } })`,
      ],
    },
    syslog: {
      setup: [
        'parameters: { address: "192.0.2.9", port: 601 }',
        'world: () => createFakeWorld({ servers: { "192.0.2.9:601": async ({ read }) => { while (await read()); } } })',
      ],
    },
    webhook: {
      setup: [
        'parameters: { url: "https://hooks.example.net/systole" }',
        'world: () => createFakeWorld({ urls: { "https://hooks.example.net/systole": () => ({ status: 204 }) } })',
      ],
    },
  },

  arbiter: {
    "http-register": {
      setup: ['parameters: { url: "https://third.example.net/registers/shop" }'],
      unfaked: "an HTTP server with entity tags",
    },
  },

  transport: {
    corosync: {
      setup: [nodesAt(7001)],
      difference: "A node does not bind its systemd unit to corosync.service, so add that dependency yourself.",
    },
    heartbeat: {
      setup: [
        nodesAt(694),
        'files: { "/etc/ha.d/ha.cf": "bcast eth0\\nnode a b c\\n", "/etc/ha.d/authkeys": "auth 1\\n1 sha1 secret\\n" }',
      ],
    },
    udp: {
      setup: [nodesAt(7001)],
      difference:
        'Commands cannot add or remove nodes, change their addresses, or measure the links. Edit "nodes" in the configuration of each node, and restart it.',
    },
  },
};
