// Processes of a fake world that are not its daemon.

import type { FakeProcess, FakeWorld } from "systole/sdk/testing";

export function showProcess({ processes }: FakeWorld, pid: number, members: Partial<FakeProcess>): void {
  processes.push({ identity: { pid, startTicks: 100 * pid, bootId: "boot" }, environment: {}, ...members });
}

export function hideProcess({ processes }: FakeWorld, pid: number): void {
  processes.splice(0, processes.length, ...processes.filter(({ identity }) => identity.pid !== pid));
}
