// The machine under the planted agents that check a daemon by HTTP. It can be busy, and saves its data when it stops.

import { createFakeWorld, type FakeWorld, type TruthfulService } from "systole/sdk/testing";

export const HEALTH = "http://127.0.0.1:8080/health";

export function webMachine(): TruthfulService {
  let status = 200;
  const world: FakeWorld = createFakeWorld({ urls: { [HEALTH]: () => ({ status }) } });
  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how) {
      status = how === "login" ? 401 : 429;
    },
    save() {},
  };
}
