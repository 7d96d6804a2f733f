// Simulated host of a remote or guest node in a test cluster: the real daemon, and the agents under test.

import type { ResourceIdentity } from "../services/calls.ts";
import type { DaemonEnvironment } from "../sim/daemon-process.ts";
import type { ResourceState } from "../sim/observations.ts";
import type { Random } from "../sim/random.ts";
import { RemoteMachine } from "../sim/remote-machine.ts";
import type { AgentRunner } from "./agent-runner.ts";
import type { NamedRemote } from "./scenario.ts";

const TIMINGS = { clockRate: 1, bootMs: 1_000, restartMs: 1_000, syncMs: 1 };

export class RemoteHost extends RemoteMachine {
  readonly agents: AgentRunner;
  /** The resource that runs a guest's machine. */
  readonly machineResource: string | undefined;

  constructor(
    harness: DaemonEnvironment,
    { id, name, host }: NamedRemote,
    random: Random,
    createAgents: (home: RemoteHost) => AgentRunner,
  ) {
    // After a reset by its watchdog, the host stays off until the test boots it, like any fenced node.
    super(harness, { id, name, random, ...TIMINGS, bootsAfterReset: false });
    this.machineResource = host;
    this.agents = createAgents(this);
  }

  state(resource: string): ResourceState {
    return this.power === "off" ? "stopped" : this.agents.state(resource);
  }

  active(): readonly string[] {
    return this.power === "off" ? [] : this.agents.active();
  }

  /** The resources that have a start record. If there are none, the daemon disarms its watchdog when its lease ends. */
  recorded(): readonly ResourceIdentity[] {
    return this.agents.recorded();
  }
}
