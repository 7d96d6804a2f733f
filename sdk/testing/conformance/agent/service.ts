// What the fake world of a resource agent may tell the kit about its service.

import type { FakeWorld } from "../../fakes.ts";

/** A fake world that exposes the actual state of the service, so that the kit need not trust `monitor`. */
export interface TruthfulService {
  readonly world: FakeWorld;
  readonly state: () => "running" | "promoted" | "stopped";
  /** Crashes the service, without calling `stop`. */
  readonly kill?: () => void;
  /**
   * Makes the service hang: it ignores graceful requests until it is killed. A no-op for a resource that cannot hang,
   * such as an address.
   */
  readonly hang?: () => void;
  /**
   * Makes the running service refuse the agent's login, or its connection, while it serves its clients. With it, the
   * kit also delays and withholds its answers.
   */
  readonly busy?: (how: "login" | "connections") => void;
  /**
   * Makes the next graceful stop take this long by `world.nowMs()`, because the service saves its data. A no-op for a
   * daemon, which the kit delays itself.
   */
  readonly save?: (durationMs: number) => void;
}

export type AgentWorld = FakeWorld | TruthfulService;
