// libvirt 9 for a fake world, with the QEMU process and the pid file of each active domain.

import { createFakeWorld, type FakeWorld, type ScriptedRun, type TruthfulService } from "systole/sdk/testing";
import { hideProcess, showProcess } from "./process-fake.ts";

export interface FakeDomain {
  readonly pid: number;
  /** With its reason, as `virsh domstate` prints it. */
  state: string;
  xml: string;
  offAtMs?: number;
}

type Reply = ReturnType<ScriptedRun>;

const failure = (message: string): Reply => ({ code: 1, stderr: `error: ${message}\n` });
const definition = (name: string) => `<!-- <name>template</name> -->\n<domain type='kvm'><name>${name}</name></domain>`;

export class FakeLibvirt implements TruthfulService {
  readonly domains = new Map<string, FakeDomain>();
  /** The XML of each persistent domain. */
  readonly defined = new Map<string, string>();
  /** A domain that somebody else has defined. */
  persistent: { readonly name: string; readonly uuid: string } | undefined;
  /** An image that is newer than its backing file. */
  child: { readonly path: string; readonly base: string } | undefined;
  tpmWrittenAtSeconds: number | undefined;
  isDown = false;
  canMigrate = true;
  #shutdownMs = 0;
  #created = 0;

  readonly world: FakeWorld = createFakeWorld({
    commands: {
      virsh: (args) => (this.isDown ? failure("failed to connect to the hypervisor") : this.#virsh(args.slice(3))),
      find: (args) => ({ stdout: `${(args.includes("-newer") ? this.child?.path : this.tpmWrittenAtSeconds) ?? ""}` }),
      "qemu-img": ([command]) =>
        command === "info" ? { stdout: JSON.stringify({ "full-backing-filename": this.child?.base }) } : { code: 1 },
    },
    files: {
      "/run/libvirt/libvirt-sock": "",
      "/srv/guest.xml": definition("guest"),
      "/srv/other.xml": definition("other"),
    },
  });

  readonly state = () => (this.domains.size > 0 ? "running" : "stopped");
  readonly hang = () => this.save(Number.POSITIVE_INFINITY);

  readonly kill = () => {
    for (const name of this.domains.keys()) this.#end(name);
  };

  readonly save = (durationMs: number) => {
    this.#shutdownMs = durationMs;
  };

  #end(name: string): void {
    hideProcess(this.world, this.domains.get(name)?.pid ?? 0);
    this.world.files.delete(`/run/libvirt/qemu/${name}.pid`);
    this.domains.delete(name);
  }

  #define(path: string): Reply {
    const xml = /<domain.*/s.exec(this.world.files.get(path) ?? "")?.[0] ?? "";
    const name = /<name>(.*?)<\/name>/.exec(xml)?.[1];
    if (name === undefined) return failure(`Failed to open file '${path}': No such file or directory`);
    this.defined.set(name, xml.replace(" id='1'", ""));
    return {};
  }

  #start(name: string, xml: string): Reply {
    if (this.domains.has(name)) return failure(`Requested operation is not valid: domain '${name}' is already active`);

    this.#created += 1;
    const pid = 4_000 + this.#created;
    this.domains.set(name, { pid, xml, state: "paused (user)" });
    showProcess(this.world, pid, {
      command: ["/usr/bin/qemu-system-x86_64", "-name", `guest=${name},debug-threads=on`],
      onSignal: () => this.#end(name),
    });
    this.world.files.set(`/run/libvirt/qemu/${name}.pid`, `${pid}`);
    return {};
  }

  #virsh([command, ...args]: readonly string[]): Reply {
    const name = args.find((word) => !word.startsWith("-")) ?? "";
    if (command === "define") return this.#define(name);
    const { name: defined, uuid } = this.persistent ?? {};
    if (command === "dominfo" && [defined, uuid].includes(name))
      return { stdout: `Id:   -\nName:   ${defined}\nUUID:   ${uuid}\nPersistent:   yes\nAutostart:   disable\n` };
    if (command === "net-info") return failure(`failed to get network '${name}'`);

    const domain = this.domains.get(name);
    const xml = this.defined.get(name) ?? domain?.xml;
    if (xml === undefined) return failure(`failed to get domain '${name}'`);
    if (command === "start") return this.#start(name, xml);
    if (command === "dominfo") return { stdout: `Persistent:   ${this.defined.has(name) ? "yes" : "no"}\n` };
    if (command === "domstate") return { stdout: `${domain?.state ?? "shut off (destroyed)"}\n` };
    if (command === "dumpxml")
      return { stdout: domain && !args.includes("--inactive") ? domain.xml.replace(">", " id='1'>") : xml };

    if (domain === undefined) return failure("Requested operation is not valid: domain is not running");
    if (command === "migrate" && !this.canMigrate) return failure("Cannot recv data: Host key verification failed.");

    if (command === "resume") domain.state = "running (unpaused)";
    // The world is the target too.
    if (command === "migrate") domain.state = "running (migrated)";
    if (command === "shutdown") domain.offAtMs ??= this.world.nowMs() + this.#shutdownMs;
    if (command === "destroy" || this.world.nowMs() >= (domain.offAtMs ?? Number.POSITIVE_INFINITY)) this.#end(name);
    return {};
  }
}
