// Podman 4.3 for a fake world, with the processes and the pid file of each container.

import { createFakeWorld, type FakeWorld, type ScriptedRun, type TruthfulService } from "systole/sdk/testing";
import { hideProcess, showProcess } from "./process-fake.ts";

export interface FakeContainer {
  readonly id: string;
  readonly name: string;
  readonly owner: string;
  pid: number;
  mounts?: readonly object[];
  status: "running" | "paused" | "exited";
}

type Reply = ReturnType<ScriptedRun>;

const failure = (message: string): Reply => ({ code: 125, stderr: `Error: ${message}\n` });

function storageEntry([name, tool]: readonly [string, string]): object {
  return { Id: `id-${name}`, Names: [name], State: "storage", Command: [tool] };
}

export class FakePodman implements TruthfulService {
  readonly containers = new Set<FakeContainer>();
  /** The containers that only the storage has: by name, the tool that has created it. */
  readonly external = new Map<string, "storage" | "buildah">();
  /** Set while every command fails. */
  isBroken = false;
  hasImage = true;
  #isHung = false;
  #created = 0;

  readonly world: FakeWorld = createFakeWorld({
    commands: {
      podman: (args) => (this.isBroken ? failure("database is locked") : this.#podman(args)),
    },
  });

  readonly state = () => ([...this.containers].some(({ pid }) => pid > 0) ? "running" : "stopped");
  readonly save = () => {};

  readonly kill = () => {
    for (const container of this.containers) this.#end(container);
  };

  readonly hang = () => {
    this.#isHung = true;
  };

  #end(container: FakeContainer): void {
    for (const pid of [container.pid, container.pid - 1]) hideProcess(this.world, pid);
    Object.assign(container, { pid: 0, status: "exited" });
  }

  #run(args: readonly string[]): Reply {
    const option = (key: string) => args.find((word) => word.startsWith(key))?.slice(key.length) ?? "";
    const [name, pidFile] = [option("--name="), option("--pidfile=")];
    if (this.external.has(name) || [...this.containers].some((one) => one.name === name))
      return failure(`creating container storage: the container name "${name}" is already in use`);

    this.#created += 1;
    const pid = 3_000 + 2 * this.#created;
    const id = `${this.#created}`.padStart(64, "c");
    const container: FakeContainer = { id, name, owner: option("--label=systole.resource="), pid, status: "running" };
    const onSignal = (signal: string) => {
      if (signal === "SIGKILL" || !this.#isHung) this.#end(container);
    };
    this.containers.add(container);
    showProcess(this.world, pid - 1, { command: ["/usr/bin/conmon", "-p", pidFile] });
    showProcess(this.world, pid, { command: ["server"], parent: pid - 1, onSignal });
    this.world.files.set(pidFile, `${pid}`);
    return { stdout: `${id}\n` };
  }

  #podman(args: readonly string[]): Reply {
    const [command] = args;
    if (command === "run") return this.#run(args);
    if (command === "image") return { code: this.hasImage ? 0 : 1 };
    if (command === "ps") return { stdout: JSON.stringify([...this.external].map(storageEntry)) };
    if (command === "rm" && this.external.delete(args.at(-1)?.replace(/^id-/, "") ?? "")) return {};

    const wanted = command === "exec" ? args[1] : args.at(-1);
    const container = [...this.containers].find(({ id, name }) => id === wanted || name === wanted);
    if (container === undefined) return failure(`no such container ${wanted}`);

    const { id, name, status, pid, owner, mounts = [] } = container;
    if (command === "container")
      return { stdout: `${id} ${name} ${status} ${pid} ${pid > 0 ? 0 : 137} ${owner} ${JSON.stringify(mounts)}\n` };
    if (command === "stop" && status === "paused") return failure("container state improper");

    if (command === "unpause") container.status = "running";
    if (command === "stop" || command === "rm") this.#end(container);
    if (command === "rm") this.containers.delete(container);
    return {};
  }
}
