// Tests the detection of Pacemaker or Heartbeat on the same machine. That is a warning, but the node refuses to start
// if both managers have the same address, disk or service.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import {
  foreignManagerProblems,
  type MachineProbe,
  refuseForeignManager,
  runsHere,
  watchForeignManagers,
} from "../../../../runtime/node/diagnostics/foreign-cluster-manager.ts";

function resource(id: string, agent: string, parameters: Readonly<Record<string, string>> = {}): string {
  const [kind = "", provider = "", type = ""] = agent.split(":");
  const pairs = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="${kind}" provider="${provider}" type="${type}"><instance_attributes id="${id}-i">${pairs.join("")}</instance_attributes></primitive>`;
}

const cib = (...resources: readonly string[]): string =>
  `<cib><configuration><resources><group id="g">${resources.join("")}</group></resources></configuration><status/></cib>`;

const DISKS: Readonly<Record<string, string>> = { "/dev/disk/by-uuid/1111": "/dev/dm-1", "/dev/vg/data": "/dev/dm-1" };

/** A fake machine with these files, on which the program `running` has the pid 12. */
function machine(running: string | undefined, files: Readonly<Record<string, string>> = {}): MachineProbe {
  return {
    *processOf(name) {
      yield* [];
      return name === running ? 12 : undefined;
    },
    read: (path) => files[path] ?? "",
    resolve: (path) => DISKS[path] ?? path,
  };
}

const PACEMAKER_FILE = "/var/lib/pacemaker/cib/cib.xml";
const OURS = parseXml(
  cib(
    resource("address", "ocf:systole:ip-address", { address: "192.0.2.1/24", device: "eth0" }),
    resource("power", "stonith::fence_x", { port: "1" }),
    resource("test", "ocf:heartbeat:Dummy"),
    resource("db", "ocf:heartbeat:mysql", { datadir: "/srv", user: "m" }),
  ),
);

/** Throws if the node may not start. */
function warningAtStart(probe: MachineProbe): string | undefined {
  refuseForeignManager(OURS, probe);
  return foreignManagerProblems(OURS, probe)[0]?.text;
}

test("nothing is reported without another cluster manager, or when only its files exist", () => {
  assert.equal(
    warningAtStart(machine(undefined, { [PACEMAKER_FILE]: cib(resource("x", "ocf:heartbeat:Dummy")) })),
    undefined,
  );
  assert.deepEqual(foreignManagerProblems(OURS, machine("heartbeat", { "/etc/ha.d/haresources": "# nothing\n" })), []);
});

test("Pacemaker with other resources, or without any, is a warning", () => {
  const others = cib(
    resource("address", "ocf:heartbeat:IPaddr2", { ip: "192.0.2.2" }),
    resource("power", "stonith::fence_x", { port: "1" }),
    resource("other", "ocf:heartbeat:Dummy"),
    resource("db", "ocf:heartbeat:mysql", { datadir: "/srv2", user: "m" }),
  );
  for (const text of [others, "", "<broken", "<cib/>"]) {
    const probe = machine("pacemakerd", { [PACEMAKER_FILE]: text });
    assert.match(warningAtStart(probe) ?? "", /^Pacemaker \(process 12\) runs services on this machine, too\./);
    assert.equal(foreignManagerProblems(OURS, probe)[0]?.severity, "warning");
  }
});

test("Pacemaker with the same address or service is refused, whatever the ids and agents are called", () => {
  const same = cib(
    resource("vip", "ocf:heartbeat:IPaddr2", { ip: "192.0.2.1", cidr_netmask: "24" }),
    resource("mysql", "ocf:heartbeat:mysql", { user: "m", datadir: "/srv" }),
  );
  const probe = machine("pacemakerd", { [PACEMAKER_FILE]: same });
  assert.throws(() => refuseForeignManager(OURS, probe), {
    code: "other-cluster",
    message: /the resources address, db, too.*Stop it on all nodes/,
  });
  assert.equal(foreignManagerProblems(OURS, probe)[0]?.severity, "error");
  const [configuration] = OURS.children;
  assert.ok(configuration);
  assert.equal(
    foreignManagerProblems(configuration, probe)[0]?.severity,
    "error",
    'as it comes from "systole cib apply"',
  );
});

test("Heartbeat with services of its own is a warning", () => {
  const probe = machine("heartbeat", { "/etc/ha.d/haresources": "n1 192.0.2.2\n" });
  assert.match(warningAtStart(probe) ?? "", /^Heartbeat \(process 12\) runs services/);
});

/** The resources of Systole that Pacemaker manages too. */
function sharedBetween(ours: string, theirs: string): string {
  try {
    refuseForeignManager(parseXml(ours), machine("pacemakerd", { [PACEMAKER_FILE]: theirs }));
    return "";
  } catch (error) {
    return /has the resources? (.*), too/.exec(String(error))?.[1] ?? String(error);
  }
}

function mounted(device: string, directory = "/srv"): string {
  return cib(resource("disk", "ocf:heartbeat:Filesystem", { device, directory }));
}

test("Heartbeat with the same address, disk or service is refused", () => {
  const ours = parseXml(
    cib(
      resource("address", "ocf:systole:ip-address", { address: "192.0.2.1/24" }),
      resource("disk", "ocf:systole:filesystem", { device: "/dev/vg/data", directory: "/srv" }),
      resource("mail", "systemd::postfix"),
    ),
  );
  const haresources = "n1 192.0.2.1/24/eth0 \\\n  Filesystem::/dev/dm-1::/srv::ext4 postfix # mail\n";
  assert.throws(() => refuseForeignManager(ours, machine("heartbeat", { "/etc/ha.d/haresources": haresources })), {
    message: /Heartbeat \(process 12\) runs on this machine and has the resources address, disk, mail, too/,
  });
});

test("similar but distinct objects do not prevent a start", () => {
  assert.equal(sharedBetween(mounted("-U 1111"), mounted("-U 2222")), "");
  assert.equal(sharedBetween(mounted("nas:/export/1", "/a"), mounted("nas:/export/2", "/b")), "");
  assert.equal(sharedBetween(mounted("tmpfs", "/a"), mounted("tmpfs", "/b")), "");
  const ping = cib(resource("ping", "ocf:pacemaker:ping", { host_list: "192.0.2.254" }));
  assert.equal(sharedBetween(ping, ping), "");
});

test("one object under two names is detected: a disk, a mount, a service, an address from a template", () => {
  assert.equal(sharedBetween(mounted("/dev/vg/data"), mounted("UUID=1111")), "disk");
  assert.equal(sharedBetween(mounted("nas:/export/1"), mounted("nas:/export/2")), "disk");
  const unit = cib(resource("mail", "ocf:systole:systemd-unit", { unit: "postfix.service" }));
  assert.equal(sharedBetween(unit, cib(resource("x", "systemd::postfix"))), "mail");
  const template =
    '<template id="t" class="ocf" provider="heartbeat" type="IPaddr2"/><primitive id="vip" template="t"><instance_attributes id="i"><nvpair id="p" name="ip" value="192.0.2.1"/></instance_attributes></primitive>';
  const address = cib(resource("address", "ocf:systole:ip-address", { address: "192.0.2.7/24 192.0.2.1/24" }));
  assert.equal(sharedBetween(address, cib(template).replace(/<.?group[^>]*>/g, "")), "address");
});

test("a process is detected by any user, but not in a container or after its exit", () => {
  assert.ok(runsHere("Name:\tpacemakerd\nState:\tS (sleeping)\nNSpid:\t812\n"));
  assert.ok(runsHere("Name:\tpacemakerd\nState:\tS (sleeping)\n"));
  assert.ok(!runsHere("Name:\tpacemakerd\nState:\tS (sleeping)\nNSpid:\t812\t7\n"));
  assert.ok(!runsHere("Name:\tpacemakerd\nState:\tZ (zombie)\nNSpid:\t812\n"));
  assert.ok(!runsHere(""));
});

test("a Pacemaker that starts after the node is reported once, and again when it restarts", async () => {
  const due: (() => unknown)[] = [];
  const after = (_delayMs: number, call: () => unknown) => {
    due.push(call);
    return () => undefined;
  };
  const check = async (times: number) => {
    for (let done = 0; done < times; done += 1) await (due.shift() ?? assert.fail("no check is due"))();
  };
  const reported: string[] = [];
  let running: string | undefined;
  const files = { [PACEMAKER_FILE]: cib(resource("vip", "ocf:heartbeat:IPaddr2", { ip: "192.0.2.1" })) };
  const probe: MachineProbe = { ...machine(undefined, files), processOf: (name) => machine(running).processOf(name) };
  watchForeignManagers(
    { after },
    () => OURS,
    (level, text) => reported.push(`${level} ${text}`),
    probe,
  );
  await check(2);
  assert.deepEqual(reported, []);
  running = "pacemakerd";
  await check(3);
  assert.equal(reported.length, 1);
  assert.match(
    String(reported),
    /^error Pacemaker \(process 12\) runs on this machine and has the resource address, too\./,
  );
  running = undefined;
  await check(1);
  running = "pacemakerd";
  await check(1);
  assert.equal(reported.length, 2);
});
