// libvirt 9 for a fake world, with the QEMU process and the pid file of each transient domain.

import { createFakeWorld, type FakeWorld, type ScriptedRun, type TruthfulService } from "systole/sdk/testing";
import { hideProcess, showProcess } from "./process-fake.ts";

export interface FakeDomain {
  readonly pid: number;
  /** With its reason, as `virsh domstate` prints it. */
  state: string;
  offAtMs?: number;
}

type Reply = ReturnType<ScriptedRun>;

const failure = (message: string): Reply => ({ code: 1, stderr: `error: ${message}\n` });
const definition = (name: string) => `<!-- <name>template</name> -->\n<domain type='kvm'><name>${name}</name></domain>`;

export class FakeLibvirt implements TruthfulService {
  readonly domains = new Map<string, FakeDomain>();
  /** A domain that is defined, and shut off. */
  persistent: { readonly name: string; readonly uuid: string } | undefined;
  isDown = false;
  canMigrate = true;
  #shutdownMs = 0;
  #created = 0;

  readonly world: FakeWorld = createFakeWorld({
    commands: {
      virsh: (args) => (this.isDown ? failure("failed to connect to the hypervisor") : this.#virsh(args.slice(3))),
      test: ([, path = ""]) => ({ code: this.world.files.has(path) ? 0 : 1 }),
    },
    files: { "/srv/guest.xml": definition("guest"), "/srv/other.xml": definition("other") },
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

  #create(path: string): Reply {
    const name = /<domain.*<name>(.*)<\/name>/.exec(this.world.files.get(path) ?? "")?.[1];
    if (name === undefined) return failure(`Failed to open file '${path}': No such file or directory`);
    if (this.domains.has(name)) return failure(`Requested operation is not valid: domain '${name}' is already active`);

    this.#created += 1;
    const pid = 4_000 + this.#created;
    this.domains.set(name, { pid, state: "paused (user)" });
    showProcess(this.world, pid, {
      command: ["/usr/bin/qemu-system-x86_64", "-name", `guest=${name},debug-threads=on`],
      onSignal: () => this.#end(name),
    });
    this.world.files.set(`/run/libvirt/qemu/${name}.pid`, `${pid}`);
    return {};
  }

  #virsh([command, ...args]: readonly string[]): Reply {
    const name = args.find((word) => !word.startsWith("-")) ?? "";
    if (command === "create") return this.#create(name);
    const { name: defined, uuid } = this.persistent ?? {};
    if (command === "dominfo" && [defined, uuid].includes(name))
      return { stdout: `Id:   -\nName:   ${defined}\nUUID:   ${uuid}\nPersistent:   yes\nAutostart:   disable\n` };
    if (command === "net-info") return failure(`failed to get network '${name}'`);

    const domain = this.domains.get(name);
    if (domain === undefined) return failure(`failed to get domain '${name}'`);
    if (command === "domstate") return { stdout: `${domain.state}\n` };
    if (command === "migrate" && !this.canMigrate) return failure("Cannot recv data: Host key verification failed.");

    if (command === "resume") domain.state = "running (unpaused)";
    // The world is the target too.
    if (command === "migrate") domain.state = "running (migrated)";
    if (command === "shutdown") domain.offAtMs ??= this.world.nowMs() + this.#shutdownMs;
    if (command === "destroy" || this.world.nowMs() >= (domain.offAtMs ?? Number.POSITIVE_INFINITY)) this.#end(name);
    return {};
  }
}
